package netsim

import (
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// sendStream queues bytes from one side.
func (n *Network) sendStream(number int32, side int, data []byte) {
	c := &n.connections[number]
	me := &c.ends[side]
	if !me.active() || len(data) == 0 {
		return
	}
	f := &c.flows[side]
	if f.unread()+len(data) > n.streams.Buffer {
		n.breakStream(number, side, transport.ErrTooSlow)
		return
	}
	if other := c.ends[1-side].state; other == endBroken || other == endClosed {
		// There is no reader. If the other side closed or reset the stream, its FIN or reset is
		// already in flight.
		n.sendToUnknown(number, side)
		return
	}
	f.buffer = append(f.buffer, data...)
	if me.state == endOpen {
		n.transmit(number, side, len(data))
	}
}

// transmit sends the last length bytes of a flow's buffer.
func (n *Network) transmit(number int32, side int, length int) {
	c := &n.connections[number]
	l := n.link(c.ends[side].host, c.ends[1-side].host)
	now := n.scheduler.Now()
	f := &c.flows[side]
	for length > 0 {
		size := min(length, maxSegment)
		f.send(l.segment(now, size), size, false)
		length -= size
	}
	n.arm(number, side)
}

// closeStream starts an orderly close of one side.
func (n *Network) closeStream(number int32, side int) {
	me := &n.connections[number].ends[side]
	switch {
	case me.tcp != nil && me.active():
		n.closeTCP(number, side)
		if me.state == endOpening { // no more SYNs are sent
			me.state = endBroken
		} else {
			me.state = endClosing
		}
		n.scheduleLocal(n.scheduler.Now(), onClosed, number, side, nil)
	case me.state == endOpening: // if the open succeeds, the queued bytes and then the FIN are sent
		me.state = endClosing
	case me.state == endOpen:
		me.state = endClosing
		n.finish(number, side)
		n.scheduleLocal(n.scheduler.Now(), onClosed, number, side, nil)
	}
}

// finish sends the FIN after a flow's last byte.
func (n *Network) finish(number int32, side int) {
	c := &n.connections[number]
	f := &c.flows[side]
	if c.ends[1-side].gone() {
		return
	}
	l := n.link(c.ends[side].host, c.ends[1-side].host)
	f.send(l.segment(n.scheduler.Now(), 0), 0, true)
	n.arm(number, side)
}

// established starts the opener's flow with the bytes queued during the handshake.
func (n *Network) established(number int32) {
	c := &n.connections[number]
	if length := c.flows[opener].unread(); length > 0 {
		n.transmit(number, opener, length)
	}
	if c.ends[opener].state == endClosing {
		n.finish(number, opener)
	} else {
		c.ends[opener].state = endOpen
	}
	c.ends[opener].hear(n.scheduler.Now())
	n.arm(number, acceptor)
}

// breakStream resets a stream from one side. That side is notified immediately and the other when
// the reset arrives. Bytes in flight are lost.
func (n *Network) breakStream(number int32, side int, reason error) {
	n.notifyBroken(number, side, reason)
	c := &n.connections[number]
	if c.ends[1-side].state != endIdle && c.ends[1-side].state != endClosed {
		n.scheduleControl(n.scheduler.Now(), onReset, number, 1-side)
	}
}

// notifyBroken marks one side as broken and schedules the notification of its process.
func (n *Network) notifyBroken(number int32, side int, reason error) {
	if n.markBroken(number, side) {
		n.scheduleLocal(n.scheduler.Now(), onClosed, number, side, reason)
	}
}

// markBroken marks an active side as broken and reports whether it was active.
func (n *Network) markBroken(number int32, side int) bool {
	c := &n.connections[number]
	me := &c.ends[side]
	if !me.active() {
		return false
	}
	if me.tcp != nil && me.state == endOpen {
		// The process can still read what has arrived. See receiveClosed.
		f := &c.flows[1-side]
		if l := n.link(c.ends[1-side].host, me.host); !l.clogged {
			f.admit(n.scheduler.Now(), l)
		}
		f.ticket++ // cancels the scheduled read
		f.armed = false
		if f.inFlight() {
			n.sendToUnknown(number, 1-side)
		}
	}
	n.counters.Resets++
	me.state = endBroken
	return true
}

// ResetStreams immediately breaks every stream between two hosts, as a middlebox might. Both sides
// are notified.
func (n *Network) ResetStreams(a, b netip.Addr) {
	first, second := n.host(a).index, n.host(b).index
	for number := range n.connections {
		ends := &n.connections[number].ends
		if ends[opener].gone() && ends[acceptor].gone() {
			continue
		}
		if x, y := ends[opener].host, ends[acceptor].host; x == first && y == second || x == second && y == first {
			n.notifyBroken(int32(number), opener, transport.ErrReset)
			n.notifyBroken(int32(number), acceptor, transport.ErrReset)
		}
	}
}

// abandonStreams closes the stream ends of a crashed host. Peers hear of it unless the crash is
// silent.
func (n *Network) abandonStreams(host int32, silent bool) {
	for i := range n.connections {
		for side := range 2 {
			c := &n.connections[i]
			if c.ends[side].state == endIdle || c.ends[side].host != host {
				continue
			}
			// A host without power also stops sending for streams that were already closed.
			switch alive := !c.ends[side].gone(); {
			case alive && !silent && c.ends[side].tcp != nil:
				n.closeOrphan(int32(i), side)
			case alive || silent:
				n.abandon(int32(i), side, silent)
			}
		}
	}
}

func (n *Network) abandon(number int32, side int, silent bool) {
	c := &n.connections[number]
	c.ends[side].state, c.ends[side].endpoint = endClosed, nil
	c.vanished = true
	c.flows[side].orphan(n.scheduler.Now() + n.streams.RetransmitAfter)
	if silent {
		n.vanish(number, side)
	} else if !c.ends[1-side].gone() {
		n.scheduleControl(n.scheduler.Now(), onReset, number, 1-side)
	}
	n.free(number)
}

// closeStreams closes all streams of a closing endpoint without notifying it.
func (n *Network) closeStreams(e *Endpoint) {
	for i := range n.connections {
		for side := range 2 {
			if me := &n.connections[i].ends[side]; me.endpoint == e {
				n.closeSilently(int32(i), side)
			}
		}
	}
}

func (n *Network) closeSilently(number int32, side int) {
	c := &n.connections[number]
	switch c.ends[side].state {
	case endOpening:
		// If the other side has already accepted the stream, it must be reset.
		if c.ends[1-side].active() {
			n.scheduleControl(n.scheduler.Now(), onReset, number, 1-side)
		}
	case endOpen:
		n.finish(number, side)
	}
	c.ends[side].state, c.ends[side].endpoint = endClosed, nil
	n.free(number)
}

// backoff returns the retransmission timeout after the given number of attempts.
func (n *Network) backoff(attempts uint8) time.Duration {
	return n.streams.RetransmitAfter << min(attempts, maxBackoff)
}
