package sim

import (
	"testing"
	"time"
)

// busyProbe is a probe whose second thread tells a peer once a second how long it has been busy.
type busyProbe struct{ *probe }

func (p busyProbe) Busy(took time.Duration) time.Duration {
	p.bus.SendDatagram(p.host.world.hosts[0].process.(*probe).address(), []byte(took.String()))
	return time.Second
}

// A busy process handles no event but can send, until the fault ends or a pause stops it.
func TestBusy(t *testing.T) {
	w, p := probes(t, 2, HostOptions{})
	a, b := p[0], p[1]
	b.host.process = busyProbe{b}
	apply(t, w, "busy hosts=b for=2500ms")
	a.bus.SendDatagram(b.address(), []byte("waits"))
	pass(w, 2400*time.Millisecond)
	b.expect(t)
	pass(w, 5*time.Second)
	a.expect(t, "datagram 0s", "datagram 1s", "datagram 2s")
	b.expect(t, "datagram waits")

	apply(t, w, "busy hosts=b for=5s")
	pass(w, 500*time.Millisecond)
	apply(t, w, "pause hosts=b for=10s")
	pass(w, 20*time.Second)
	a.expect(t, "datagram 0s")
}
