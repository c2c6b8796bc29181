package netsim

import "github.com/ember-cluster/ember/transport"

// streamArrives runs the operating system's part of a stream event. It reports whether the side's
// process has something to receive.
func (n *Network) streamArrives(d Delivery, o *event) bool {
	if o.link != nil && o.link.clogged && o.kind != onRead {
		o.link.hold(d)
		return false
	}
	if o.kind == onRead {
		return n.bytesArrive(d, o)
	}
	lost := o.link != nil && o.link.loses(n.scheduler.Now())
	switch o.kind {
	case onConnect:
		return n.connectArrives(d, o, lost)
	case onAccept:
		return n.acceptArrives(d, o, lost)
	case onAcknowledge:
		n.acknowledgeArrives(d, o, lost)
		return false
	case onUnknown:
		n.unknownArrives(d, o, lost)
		return false
	case onReset:
		return n.resetArrives(d, o, lost)
	case onTimeout:
		return n.timeoutArrives(d, o)
	case onKeepAlive:
		n.keepAliveArrives(d, o.connection, int(o.side))
		return false
	}
	return true // onClosed
}

// connectArrives handles a SYN at its destination.
func (n *Network) connectArrives(d Delivery, o *event, lost bool) bool {
	number := o.connection
	c := &n.connections[number]
	if c.ends[opener].state == endBroken {
		n.Discard(d)
		return false
	}
	if lost || o.link == nil || n.hosts[o.host].silent {
		return n.retryHandshake(d, o)
	}
	var endpoint *Endpoint
	if socket := n.directory.find(c.ends[opener].peer); socket >= 0 {
		endpoint = n.sockets[socket].endpoint
	}
	if endpoint == nil {
		n.refuse(d, o)
		return false
	}
	c.ends[acceptor].state, c.ends[acceptor].endpoint = endOpen, endpoint
	c.ends[acceptor].tcp = n.newTCP(o.host)
	n.scheduleControl(n.scheduler.Now(), onAccept, number, opener)
	return true
}

// refuse answers a SYN with a reset, because nothing is listening.
func (n *Network) refuse(d Delivery, o *event) {
	c := &n.connections[o.connection]
	o.kind, o.side, o.reason = onReset, opener, transport.ErrRefused
	o.link, o.host = n.link(o.host, c.ends[opener].host), c.ends[opener].host
	n.retry(o.link.segment(n.scheduler.Now(), 0), d)
}

// refusalLost retransmits a SYN whose refusal was lost. There may be a listener by then.
func (n *Network) refusalLost(d Delivery, o *event) bool {
	c := &n.connections[o.connection]
	o.kind, o.side, o.reason = onConnect, acceptor, nil
	o.link, o.host = n.link(o.host, c.ends[acceptor].host), c.ends[acceptor].host
	return n.retryHandshake(d, o)
}

// acceptArrives handles the reply to a SYN at the opener.
func (n *Network) acceptArrives(d Delivery, o *event, lost bool) bool {
	number := o.connection
	me := &n.connections[number].ends[opener]
	if lost && !me.gone() && me.state != endBroken {
		return n.retryHandshake(d, o)
	}
	switch me.state {
	case endOpening:
		n.established(number)
		return true
	case endClosing: // closed during the handshake: send the queued bytes, then report the close
		n.established(number)
		n.scheduleLocal(n.scheduler.Now(), onClosed, number, opener, nil)
	}
	n.Discard(d)
	return false
}

// retryHandshake retransmits a lost handshake packet, or fails the open after its timeout.
func (n *Network) retryHandshake(d Delivery, o *event) bool {
	number, now := o.connection, n.scheduler.Now()
	me := &n.connections[number].ends[opener]
	if left := n.connectTimeout(me) - (now - o.since); left > 0 {
		wait := n.backoff(o.attempt)
		if me.tcp != nil {
			wait = min(doubled(synTimeout, int(o.attempt)), left)
		} else if n.hosts[me.host].connectTimeout > 0 {
			wait = min(wait, left)
		}
		o.attempt++
		n.retry(now+wait, d)
		return false
	}
	n.Discard(d)
	if me.state == endClosing {
		n.scheduleLocal(now, onClosed, number, opener, transport.ErrTimeout)
	}
	n.giveUp(number, opener)
	return false
}

// bytesArrive admits a flow's due segments and reports whether there is something to read.
func (n *Network) bytesArrive(d Delivery, o *event) bool {
	number, side, l := o.connection, int(o.side), o.link
	c := &n.connections[number]
	f := &c.flows[1-side]
	switch {
	case o.ticket != f.ticket:
		n.Discard(d)
		return false
	case c.ends[side].state == endOpening:
		// The reply to the SYN is late. established will rearm the flow.
		f.armed = false
		n.Discard(d)
		return false
	case !c.ends[side].active(): // there is no reader any more
		unanswered := f.unanswered
		f.reset()
		f.unanswered = unanswered
		n.Discard(d)
		n.sendToUnknown(number, 1-side)
		return false
	}
	lost := false
	if !l.clogged {
		lost = f.admit(n.scheduler.Now(), l)
	}
	if lost && !n.retransmit(&c.ends[1-side], f, l) {
		n.Discard(d)
		f.armed = false
		n.giveUp(number, 1-side)
		return false
	}
	switch {
	case f.readable():
		n.acknowledge(number, side)
		return true
	case l.clogged:
		l.hold(d)
	case lost:
		n.retry(f.segments[f.first].arrives, d)
	default: // the expected segment was dropped or rescheduled
		f.armed = false
		n.Discard(d)
		n.arm(number, 1-side)
	}
	return false
}

// retransmit resends the lost first segment of a flow. It returns false if the sender gives up.
func (n *Network) retransmit(sender *end, f *flow, l *link) bool {
	now := n.scheduler.Now()
	if f.attempts == 0 {
		f.stalled = now
	}
	wait, ok := n.nextAttempt(sender, f.attempts, now-f.stalled)
	if !ok || f.orphaned {
		return false
	}
	if f.attempts == 0 && len(f.segments)-f.first > fastRetransmit {
		wait = min(wait, 2*l.latency(l.streams.At(now)))
	}
	f.attempts++
	f.segments[f.first].arrives = now + wait
	return true
}

// acknowledge handles data that arrives. While the reverse link is cut, the sender gets no
// acknowledgement, and gives up if the cut lasts.
func (n *Network) acknowledge(number int32, side int) {
	c := &n.connections[number]
	f := &c.flows[1-side]
	back := n.link(c.ends[side].host, c.ends[1-side].host)
	now := n.scheduler.Now()
	c.ends[side].hear(now)
	if !back.cut {
		c.ends[1-side].hear(now)
	}
	if !back.cut || f.unacknowledged {
		return
	}
	f.unacknowledged = true
	n.schedule(now+n.backoff(0), event{
		kind: onAcknowledge, side: uint8(1 - side), host: c.ends[1-side].host, connection: number,
		generation: c.generation, link: back, since: now,
	})
}

func (n *Network) acknowledgeArrives(d Delivery, o *event, lost bool) {
	number, side := o.connection, int(o.side)
	now := n.scheduler.Now()
	c := &n.connections[number]
	if wait, ok := n.nextAttempt(&c.ends[side], o.attempt+1, now-o.since); lost && ok {
		o.attempt++
		n.retry(now+wait, d)
		return
	}
	c.flows[side].unacknowledged = false
	n.Discard(d)
	if lost {
		n.giveUp(number, side)
	} else {
		c.ends[side].hear(now)
	}
}

// unknownArrives makes a host answer data for an unknown stream with a reset. The sender
// retransmits until the reset gets through.
func (n *Network) unknownArrives(d Delivery, o *event, lost bool) {
	number, sender := o.connection, 1-int(o.side)
	now := n.scheduler.Now()
	c := &n.connections[number]
	if !c.ends[sender].active() {
		n.Discard(d)
		return
	}
	if lost || n.hosts[o.host].silent || n.link(o.host, c.ends[sender].host).loses(now) {
		if wait, ok := n.nextAttempt(&c.ends[sender], o.attempt, now-o.since); ok {
			o.attempt++
			n.retry(now+wait, d)
			return
		}
		n.Discard(d)
		n.giveUp(number, sender)
		return
	}
	n.Discard(d)
	c.flows[sender].unanswered = false
	switch {
	case c.ends[sender].tcp == nil:
		n.scheduleControl(now, onReset, number, sender)
	case c.forgotten(1 - sender): // otherwise its FIN is still on the way
		// The loss of this reset has been drawn above.
		back := n.link(c.ends[1-sender].host, c.ends[sender].host)
		n.scheduleLocal(max(back.segment(now, 0), c.flows[1-sender].arrival), onReset, number, sender, nil)
	}
}

// resetArrives handles a reset from the other side.
func (n *Network) resetArrives(d Delivery, o *event, lost bool) bool {
	number, side := o.connection, int(o.side)
	if lost && o.reason == transport.ErrRefused {
		return n.refusalLost(d, o)
	}
	if lost {
		// A reset is not retransmitted, but anything that this side sends triggers another one. If
		// it sends nothing, it eventually times out, unless it behaves like Linux.
		if c := &n.connections[number]; c.ends[side].tcp == nil {
			c.vanished = true
			n.scheduleLocal(n.scheduler.Now()+n.streams.ResetAfter, onTimeout, number, side, transport.ErrTimeout)
		} else {
			n.vanish(number, 1-side)
		}
		n.Discard(d)
		return false
	}
	if o.reason == nil {
		o.reason = transport.ErrReset
	}
	return n.timeoutArrives(d, o)
}

// timeoutArrives ends the stream for one side.
func (n *Network) timeoutArrives(d Delivery, o *event) bool {
	me := &n.connections[o.connection].ends[o.side]
	if me.state == endClosing && !me.announced {
		// Closed during a handshake that then failed. The process still needs StreamClosed.
		return true
	}
	if n.markBroken(o.connection, int(o.side)) {
		return true
	}
	n.Discard(d)
	return false
}
