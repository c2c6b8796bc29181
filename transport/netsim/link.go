package netsim

import (
	"time"

	"github.com/ember-cluster/ember/core/random"
)

// A link is the one-way path from one host to another.
type link struct {
	from, to  int32
	loopback  bool
	datagrams *random.Moments // random stream "net/from→to"
	streams   *random.Moments // random stream "net/from→to/streams"

	profile Profile // without conditions
	own     bool    // the profile was set by SetLink
	now     Profile // with all conditions applied
	cut     bool
	clogged bool
	mtu     int        // the largest payload that arrives, or 0 for any
	held    []Delivery // arrivals while clogged, in order

	conditions []*imposed // those that apply to the link

	free    time.Duration // when the send queue will be empty; matters only with limited bandwidth
	arrival time.Duration // arrival time of the last in-order datagram
	tunnel  tunnel        // matters only with Profile.Tunnels
}

// link returns the link from one host to another, creating it on first use.
func (n *Network) link(from, to int32) *link {
	h := n.hosts[from]
	if int(to) < len(h.links) && h.links[to] != nil {
		return h.links[to]
	}
	for len(h.links) <= int(to) {
		h.links = append(h.links, nil)
	}
	l := &link{from: from, to: to, loopback: from == to}
	name := "net/" + h.address.String() + "→" + n.hosts[to].address.String()
	l.datagrams, l.streams = random.DeriveMoments(n.seed, name), random.DeriveMoments(n.seed, name+"/streams")
	h.links[to] = l
	n.updateLink(l, n.profile)
	return l
}

// transmit returns when a packet will have left the sender and how long it is queued.
func (l *link) transmit(now time.Duration, size int) (sent, waited time.Duration) {
	if l.now.Bandwidth <= 0 {
		return now, 0
	}
	begin := max(now, l.free)
	took := int64(size+packetHeader) * int64(time.Second) / l.now.Bandwidth
	return begin + time.Duration(took), begin - now
}

// latency draws a packet's travel time.
func (l *link) latency(source *random.Stream) time.Duration {
	if l.loopback {
		return loopbackLatency
	}
	l.strike(packetSent)
	return l.now.Latency + source.Exponential(l.now.Jitter)
}

// segment draws the arrival time of a stream segment that is sent now, assuming that it is not
// lost.
func (l *link) segment(now time.Duration, size int) time.Duration {
	if l.loopback {
		return now + l.latency(l.streams.At(now))
	}
	l.free, _ = l.transmit(now, size)
	return l.free + l.latency(l.streams.At(now))
}

// loses draws whether a stream segment that is due now is lost.
func (l *link) loses(now time.Duration) bool {
	if l.cut {
		l.strike(packetArrives)
		return true
	}
	// A corrupted segment fails TCP's checksum, so it counts as lost.
	lost := !l.loopback && l.streams.At(now).Chance(l.now.Loss+l.now.Corrupt)
	if lost {
		l.strike(packetLost)
		l.strike(packetCorrupted)
	}
	return lost
}

// exceedsMTU reports whether a packet with a payload of that size is too large to arrive.
func (l *link) exceedsMTU(size int) bool {
	exceeds := l.mtu > 0 && size > l.mtu
	if exceeds {
		l.strike(packetTooLarge)
	}
	return exceeds
}

// hold keeps an arrival until the link is no longer clogged.
func (l *link) hold(d Delivery) {
	l.strike(packetArrives)
	l.held = append(l.held, d)
}
