package netsim

import (
	"slices"
	"time"
)

// These follow package udp.
const (
	// tunnelTimeout is how long a sender waits for a connection or an acknowledgement.
	tunnelTimeout = 2 * time.Second
	// handshakeTrips is the number of round trips that TCP and TLS need before the first datagram.
	handshakeTrips = 2
)

// A tunnel is the connection that carries the datagrams of a link.
type tunnel struct {
	// trips counts the round trips of the handshake that have succeeded.
	trips int
	// waiting are the datagrams that are due, oldest first. Only the first is scheduled.
	waiting []Delivery
	// attempts counts the retransmissions since the tunnel last made progress, at stalled.
	attempts uint8
	stalled  time.Duration
}

// passesTunnel reports whether a datagram that is due arrives now. Otherwise the tunnel keeps or
// drops it.
func (n *Network) passesTunnel(d Delivery, o *event) bool {
	l, t, now := o.link, &o.link.tunnel, n.scheduler.Now()
	if len(t.waiting) == 0 || t.waiting[0] != d {
		t.waiting = append(t.waiting, d)
	}
	if t.waiting[0] != d {
		return false
	}
	back, connects := n.link(l.to, l.from), t.trips < handshakeTrips
	unanswered := back.cut || n.hosts[l.to].silent || (connects && back.loses(now))
	if l.loses(now) || unanswered || (!connects && l.exceedsMTU(len(o.data))) {
		n.retransmitInTunnel(t)
		return false
	}
	t.attempts = 0
	if connects {
		t.trips++
		n.retry(now+l.now.Latency+back.now.Latency, d)
		return false
	}
	t.waiting = slices.Delete(t.waiting, 0, 1)
	if len(t.waiting) > 0 {
		n.retry(now, t.waiting[0])
	}
	return true
}

// retransmitInTunnel tries the oldest datagram again later, or gives the tunnel up with all that waits.
func (n *Network) retransmitInTunnel(t *tunnel) {
	now := n.scheduler.Now()
	if t.attempts == 0 {
		t.stalled = now
	}
	left, wait := t.stalled+tunnelTimeout-now, n.backoff(t.attempts)
	if t.trips == 0 {
		wait = doubled(synTimeout, int(t.attempts))
	}
	if left > 0 {
		t.attempts++
		n.retry(now+min(wait, left), t.waiting[0])
		return
	}
	for _, d := range t.waiting {
		n.counters.Lost++
		n.Discard(d)
	}
	*t = tunnel{}
}
