package relay

import (
	"net"
	"time"

	"github.com/ember-cluster/ember/internal/server/clientio"
)

// This file finds the primary: for a client, and for the probe that decides whether the primary
// port stays open.

const (
	// redialPause is the time between a link's failure and the next attempt at the same address.
	redialPause = 100 * time.Millisecond
	// probeInterval is the time between two probes that succeed.
	probeInterval = 500 * time.Millisecond
	// promptTime is how long the primary may take to accept a client that does not count as
	// delayed.
	promptTime = time.Second
	// mostUnread is a size of input that leaves room in a socket's receive buffer. Behind more, the
	// end of the input may still be waiting in the client's kernel.
	mostUnread = 32 << 10
)

// way is the way to a primary that serves.
type way struct {
	// channel is the one that the primary has accepted, or nil if this node is the primary.
	channel *channel
	// delayed is set unless the first attempt has succeeded promptly.
	delayed bool
	// slow is set if the search has taken longer than promptTime, or the node may have been frozen.
	slow bool
}

func (w way) close() {
	if w.channel != nil {
		_ = w.channel.Close()
	}
}

// search waits until a primary serves. It reports false after the timeout, or if the relay is
// dismissed.
func (r *Relay) search(from clientio.Origin, timeout time.Duration) (found way, ok bool) {
	began := time.Now()
	expiry := time.NewTimer(timeout)
	defer expiry.Stop()
	for expired := false; !expired && !r.isDismissed(); found.delayed = true {
		now := r.current()
		if now.route.Self {
			found.slow = time.Since(began) > promptTime
			return found, true
		}
		var attempt way
		var accepted, refused <-chan struct{}
		link := r.linkTo(now.route.Bus)
		if link != nil {
			attempt.channel = link.open(request{
				cluster: now.route.Cluster, remote: from.Remote, local: from.Local, tls: from.TLS, certified: from.Certified,
			})
			accepted, refused = attempt.channel.ready, attempt.channel.gone
		}
		select {
		case <-accepted:
			// If this node was frozen, it has lost its link, and its clients have waited in the
			// kernel.
			wasCutOff := began.Sub(r.current().cutOffAt) < promptTime
			attempt.slow = wasCutOff || time.Since(began) > promptTime
			attempt.delayed = found.delayed || attempt.slow
			return attempt, true
		case <-refused:
			if link.hasFailed() {
				<-time.After(redialPause)
			}
		case <-now.outdated:
		case <-r.dismissed:
		case <-expiry.C:
			expired = true
		}
		attempt.close()
	}
	return way{}, false
}

// connect waits for the primary and opens a client there. It returns nil if it has passed the
// client's socket to the driver, or has given up.
func (r *Relay) connect(connection Conn, from clientio.Origin, session []byte) *channel {
	now := r.current()
	found, ok := way{}, false
	if !now.down {
		found, ok = r.search(from, now.limits.Wait)
	}
	if !ok {
		if !r.isDismissed() {
			r.Counters.Timeouts.Add(1)
			r.host.Log.Warn("closing a client of the primary port: no primary can be reached", "remote", from.String())
		}
		refuse(connection, "")
		return nil
	}
	// A client that has closed during its wait may have sent a newer command on another connection
	// since. One that has not waited may only have closed its sending side.
	hasClosed := (found.delayed || session != nil) && inputEnded(connection)
	mayHaveClosed := found.slow && session == nil && clientio.HasUnread(socketOf(connection), mostUnread)
	if hasClosed || mayHaveClosed {
		found.close()
		refuse(connection, "")
		return nil
	}
	if c := found.channel; c != nil {
		_ = c.write(frameSession, session) // the pump sees any error too
		c.link.signal(frameBegin, c.id)
		return c
	}
	r.adopt(connection, from, session)
	return nil
}

// inputEnded reports whether a client has closed its connection, or at least its sending side.
func inputEnded(connection net.Conn) bool { return clientio.InputEnded(socketOf(connection)) }

func socketOf(connection net.Conn) *net.TCPConn {
	if wrapper, encrypted := connection.(interface{ NetConn() net.Conn }); encrypted {
		connection = wrapper.NetConn()
	}
	return connection.(*net.TCPConn)
}

// Probe starts to check whether a new client would reach a primary, until the relay is dismissed.
// It reports each result to Host.Probed.
func (r *Relay) Probe() {
	// The primary never opens a probe's client, but requires valid addresses.
	nowhere := clientio.AddrPort(&net.TCPAddr{IP: net.IPv4zero})
	r.running.Go(func() {
		// A node that starts needs time to join its cluster.
		for timeout := r.current().limits.Wait; ; timeout = r.current().limits.Outage {
			found, ok := r.search(clientio.Origin{Remote: nowhere, Local: nowhere}, timeout)
			found.close()
			if r.isDismissed() {
				return
			}
			r.setDown(!ok)
			r.host.Post(func() { r.host.Probed(ok) })
			if ok {
				r.pause(probeInterval)
			}
		}
	})
}

func (r *Relay) setDown(down bool) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.state.down = down
}

// pause waits for a time, or until the relay is dismissed.
func (r *Relay) pause(d time.Duration) {
	select {
	case <-time.After(d):
	case <-r.dismissed:
	}
}

func (r *Relay) isDismissed() bool {
	select {
	case <-r.dismissed:
		return true
	default:
		return false
	}
}
