package netsim

import "slices"

// receiveStream passes a stream event to the process at its side.
func (n *Network) receiveStream(d Delivery, o *event) {
	switch o.kind {
	case onConnect, onAccept:
		n.receiveOpened(d, o)
	case onRead:
		n.receiveBytes(d, o)
	default:
		n.receiveClosed(d, o.connection, int(o.side), o.reason)
	}
}

func (n *Network) receiveOpened(d Delivery, o *event) {
	number, side := o.connection, int(o.side)
	n.Discard(d)
	c := &n.connections[number]
	me := &c.ends[side]
	if me.endpoint == nil { // closed since the arrival
		return
	}
	me.announced = true
	me.endpoint.receiver.StreamOpened(streamID(number, c.generation, side), me.peer, side == acceptor)
}

// receiveBytes reads some bytes or the FIN from a flow.
func (n *Network) receiveBytes(d Delivery, o *event) {
	number, side := o.connection, int(o.side)
	c := &n.connections[number]
	f := &c.flows[1-side]
	stale := o.ticket != f.ticket
	n.Discard(d)
	if stale {
		return
	}
	f.armed = false
	if !c.ends[side].active() {
		return // closed or broken since the arrival; unread bytes are lost
	}
	length := min(f.admitted, maxRead)
	if length == 0 && f.ended {
		n.closed(number, side, nil)
		return
	}
	if draws := n.link(c.ends[1-side].host, c.ends[side].host).streams.At(n.scheduler.Now()); draws.Chance(n.streams.Split) {
		length = 1 + draws.IntN(length)
	}
	endpoint, id := c.ends[side].endpoint, streamID(number, c.generation, side)
	data := f.buffer[f.head : f.head+length : f.head+length]
	endpoint.receiver.StreamData(id, data)
	// The receiver may have closed this stream or opened others, which can move the connections.
	c = &n.connections[number]
	if me := &c.ends[side]; me.active() {
		c.flows[1-side].consume(length)
		n.arm(number, 1-side)
	} else if me.state == endBroken { // receiveClosed must not deliver them again
		c.flows[1-side].consume(length)
	}
	n.free(number)
}

// arm schedules the next read of a flow that has readable or in-flight data.
func (n *Network) arm(number int32, sender int) {
	c := &n.connections[number]
	f := &c.flows[sender]
	side := 1 - sender
	if f.armed || !f.readable() && !f.inFlight() || c.ends[side].state == endIdle || c.ends[side].gone() {
		return
	}
	f.armed = true
	l := n.link(c.ends[sender].host, c.ends[side].host)
	now := n.scheduler.Now()
	at := f.next(now)
	if draws := l.streams.At(now); draws.Chance(n.streams.Join) {
		at += l.latency(draws)
	}
	d, o := n.prepare(onRead)
	o.side, o.host = uint8(side), c.ends[side].host
	o.connection, o.generation, o.ticket = number, c.generation, f.ticket
	o.link = l
	n.scheduler.Schedule(at, d)
}

// receiveClosed reports a close to a side, unless it has already been reported.
func (n *Network) receiveClosed(d Delivery, number int32, side int, reason error) {
	n.Discard(d)
	c := &n.connections[number]
	me, f := &c.ends[side], &c.flows[1-side]
	if me.tcp == nil || reason == nil || me.endpoint == nil {
		n.closed(number, side, reason)
		return
	}
	// On Linux, what has arrived before a reset or a timeout can still be read.
	if f.admitted > 0 {
		data := slices.Clone(f.buffer[f.head : f.head+f.admitted])
		f.consume(len(data))
		n.scheduleLocal(n.scheduler.Now(), onClosed, number, side, reason)
		me.endpoint.receiver.StreamData(streamID(number, c.generation, side), data)
		return
	}
	if f.ended {
		reason = nil
	}
	n.closed(number, side, reason)
}

func (n *Network) closed(number int32, side int, reason error) {
	c := &n.connections[number]
	me := &c.ends[side]
	endpoint := me.endpoint
	if endpoint == nil {
		return
	}
	id := streamID(number, c.generation, side)
	me.state, me.endpoint = endClosed, nil
	endpoint.receiver.StreamClosed(id, reason)
	n.free(number)
}
