package netsim

import (
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/transport"
)

// sendDatagram decides what happens to a datagram and schedules its arrival.
func (n *Network) sendDatagram(from *Endpoint, to transport.Address, data []byte) {
	n.counters.Datagrams++
	number := n.directory.find(to)
	if number < 0 {
		n.counters.Undelivered++
		return
	}
	now := n.scheduler.Now()
	target := n.sockets[number].host
	l := n.link(from.host, target)
	if l.loopback {
		n.scheduleDatagram(now+loopbackLatency, from, number, l, data)
		return
	}
	if l.now.Tunnels {
		l.arrival = max(l.arrival, l.segment(now, len(data)))
		n.scheduleDatagram(l.arrival, from, number, l, data)
		return
	}
	// Always make the same draws, whatever the rates and whether or not the link is cut. Removing a
	// fault from a plan then does not change the packets that it did not affect.
	draws := l.datagrams.At(now)
	lost := draws.Chance(l.now.Loss)
	twice := draws.Chance(l.now.Duplicate)
	overtaken := draws.Chance(l.now.Reorder)
	corrupted := draws.Chance(l.now.Corrupt)
	latency := l.latency(draws)
	details := draws.Uint64() // seeds the draws that only some datagrams need
	sent, waited := l.transmit(now, len(data))
	if lost {
		l.strike(packetLost)
	}
	if lost || l.cut || l.exceedsMTU(len(data)) || waited > l.now.QueueDelay {
		n.counters.Lost++
		return
	}
	l.free = sent
	arrival := sent + latency
	if !overtaken {
		arrival = max(arrival, l.arrival)
		l.arrival = arrival
	}
	if !overtaken && !corrupted && !twice {
		n.scheduleDatagram(arrival, from, number, l, data)
		return
	}
	o := event{kind: onDatagram, host: target, socket: number, from: from.address, link: l, since: now, data: data}
	n.scheduleFaulty(arrival, o, random.New(details), overtaken, corrupted, twice)
}

// scheduleDatagram schedules the arrival of an unmodified datagram.
func (n *Network) scheduleDatagram(at time.Duration, from *Endpoint, to int32, l *link, data []byte) {
	d, o := n.prepare(onDatagram)
	o.host, o.socket = l.to, to
	o.from = from.address
	o.link = l
	o.since = n.scheduler.Now()
	o.data = append(o.data, data...)
	n.scheduler.Schedule(at, d)
}

// scheduleFaulty schedules a datagram that is reordered, corrupted or duplicated.
func (n *Network) scheduleFaulty(arrival time.Duration, o event, source *random.Stream, overtaken, corrupted, twice bool) {
	delay := o.link.now.ReorderDelay
	if overtaken {
		n.counters.Reordered++
		o.link.strike(packetReordered)
		arrival += source.Duration(0, delay)
	}
	d := n.schedule(arrival, o)
	if corrupted {
		n.counters.Corrupted++
		o.link.strike(packetCorrupted)
		corrupt(n.events[d.number].data, source)
	}
	if twice {
		n.counters.Duplicated++
		o.link.strike(packetDuplicated)
		n.schedule(arrival+source.Duration(0, delay), o)
	}
}

// corrupt flips one to eight distinct bits.
func corrupt(data []byte, source *random.Stream) {
	if len(data) == 0 {
		return
	}
	size := 8 * len(data)
	bit := source.IntN(size)
	for range source.Between(1, 8) {
		data[bit/8] ^= 1 << (bit % 8)
		bit = (bit + 1 + source.IntN(size/8)) % size // seven steps never wrap around fully
	}
}

// datagramArrives reports whether a datagram has reached a listening endpoint.
func (n *Network) datagramArrives(d Delivery, o *event) bool {
	switch {
	case o.link.clogged:
		o.link.hold(d)
		return false
	case o.link.now.Tunnels && !o.link.loopback && !n.passesTunnel(d, o):
		return false
	case o.link.cut:
		o.link.strike(packetArrives)
		n.counters.Lost++
		n.Discard(d)
		return false
	case n.sockets[o.socket].endpoint == nil:
		n.counters.Undelivered++
		n.Discard(d)
		return false
	}
	return true
}

// SentAt returns the time at which the latest datagram that a Receiver has got was sent.
func (n *Network) SentAt() time.Duration { return n.sentAt }

func (n *Network) receiveDatagram(d Delivery, o *event) {
	if endpoint := n.sockets[o.socket].endpoint; endpoint != nil {
		n.sentAt = o.since
		// The receiver may send, which can move the events, but this buffer stays valid until
		// Discard.
		endpoint.receiver.Datagram(o.from, o.data)
	} else {
		n.counters.Undelivered++
	}
	n.Discard(d)
}
