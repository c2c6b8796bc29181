package process

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/storage"
	"github.com/ember-cluster/ember/transport"
)

// machine implements sim.Machine for a Runner. The process calls its methods with the mutex held.
type machine struct{ *Runner }

func (m machine) Now() time.Duration { return time.Since(m.began) }

func (m machine) Wall() int64 { return time.Now().UnixMilli() }

func (m machine) Random(use string) *random.Stream {
	if m.streams[use] == nil {
		m.streams[use] = random.Derive(m.options.Seed, use)
	}
	return m.streams[use]
}

func (m machine) Moments(use string) *random.Moments {
	return random.DeriveMoments(m.options.Seed, use)
}

func (m machine) Boots() int { return m.boots }

func (m machine) Tracing() bool {
	return m.options.Trace != nil
}

func (m machine) Tracef(format string, args ...any) {
	if m.Tracing() {
		m.options.Trace(fmt.Sprintf(format, args...))
	}
}

func (m machine) Crash(reason string) { m.current.crashed, m.current.reason = true, reason }

// Reply implements sim.Host.Reply.
func (m machine) Reply(token uint64, answer string) {
	if waiting := m.current.calls[token]; waiting != nil {
		delete(m.current.calls, token)
		waiting <- answer
	}
}

func (m machine) After(d time.Duration, token uint64) { m.current.setTimer(d, token) }

func (m machine) Listen(port uint16) transport.Bus {
	s := &socket{instance: m.current, port: port}
	address := netip.AddrPortFrom(m.options.Address, port)
	bus, err := m.options.Bus(address, s)
	if err != nil {
		m.Crash(err.Error())
		bus = unopened{address}
	}
	s.Bus = bus
	s.instance.sockets = append(s.instance.sockets, s)
	return s
}

func (m machine) Disk() storage.Directory {
	if m.disk == nil {
		return noDirectory{}
	}
	return directory{m.disk, &m.current.files}
}
