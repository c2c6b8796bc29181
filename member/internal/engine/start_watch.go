package engine

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// A startWatch finds out why Start is waiting. A member with another secret drops datagrams without
// an answer, so only a TCP connection can tell it from one that is down.
type startWatch struct {
	member *Member
	// findings is what the last connections to the silent seeds have shown.
	findings atomic.Pointer[string]
}

const (
	// startPatience is how long a start may take before the watch begins. It is longer than listenTime.
	startPatience = 2 * time.Second
	dialTimeout   = time.Second
	// maxDials bounds the connections of one look.
	maxDials = 8
)

// run logs each new obstacle until the context ends.
func (w *startWatch) run(ctx context.Context) {
	for logged := ""; ; {
		select {
		case <-ctx.Done():
			return
		case <-time.After(startPatience):
		}
		var silent []netip.AddrPort
		_ = w.member.do(func(p *Process) { silent = p.silentSeeds() }) // it may have stopped
		findings := dialAll(ctx, silent[:min(len(silent), maxDials)])
		if ctx.Err() != nil {
			return
		}
		w.findings.Store(&findings)
		if obstacle := w.obstacle(); obstacle != logged && obstacle != "" {
			logged = obstacle
			w.member.process.logger.Warn("the member cannot start yet", "cause", obstacle)
		}
	}
}

// obstacle says why the member has no view, or returns "" if it has one or has stopped.
func (w *startWatch) obstacle() (obstacle string) {
	_ = w.member.do(func(p *Process) { // it may have stopped
		if !p.stopped && p.view == nil {
			obstacle = p.obstacle()
		}
	})
	if findings := w.findings.Load(); findings != nil && obstacle != "" {
		obstacle += *findings
	}
	return obstacle
}

// dialAll connects to some addresses, and describes each outcome after a semicolon.
func dialAll(ctx context.Context, addresses []netip.AddrPort) string {
	findings := make([]string, len(addresses))
	var group sync.WaitGroup
	for i, address := range addresses {
		group.Go(func() {
			connection, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", address.String())
			if failure, ok := errors.AsType[*net.OpError](err); ok {
				err = failure.Err
			}
			if err != nil {
				findings[i] = fmt.Sprintf("; %v is unreachable (%v)", address, err)
				return
			}
			_ = connection.Close() // nothing was written
			const causes = "its Secret differs, UDP is blocked, or it waits for another cluster"
			findings[i] = fmt.Sprintf("; %v is up but does not answer (%s)", address, causes)
		})
	}
	group.Wait()
	return strings.Join(findings, "")
}
