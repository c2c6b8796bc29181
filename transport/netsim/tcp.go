package netsim

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/transport"
)

// TCP holds the socket options of one end of a stream, on a host for which [Network.UseTCP] was
// called. The zero value gives the defaults of Linux.
type TCP struct {
	// SYNRetries is how often an open is retried. The default of 6 gives up after 127 seconds.
	SYNRetries int
	// UserTimeout is how long data or keep-alive probes may stay unacknowledged. By default data
	// are retransmitted for about 15 minutes.
	UserTimeout time.Duration
	// KeepAliveIdle, unless it is 0, is the silence after which the end sends a probe. It repeats
	// the probe every KeepAliveInterval, and gives up when KeepAliveCount of them were not
	// answered.
	KeepAliveIdle, KeepAliveInterval time.Duration
	KeepAliveCount                   int
	// Aborts, if not nil, is called when the end is closed or its process ends. If it returns true,
	// the peer gets a reset instead of the remaining data.
	Aborts func() bool
}

// The constants of Linux.
const (
	synRetries = 6
	synTimeout = time.Second
	// maxTimeout is the longest wait between two retransmissions.
	maxTimeout = 2 * time.Minute
	// giveUpAfter results from net.ipv4.tcp_retries2.
	giveUpAfter = 924600 * time.Millisecond
	// sentAtOnce is how many bytes in flight have left the sender, so that a reset cannot stop
	// them.
	sentAtOnce = 64 << 10
)

// UseTCP makes the stream ends that a host creates until its next PowerOn behave like sockets of
// Linux, instead of following the timeouts of the StreamProfile. See "TCP" in the package comment.
func (n *Network) UseTCP(address netip.Addr) { n.host(address).tcp = true }

// UsesTCP reports whether UseTCP applies to a host.
func (n *Network) UsesTCP(address netip.Addr) bool { return n.host(address).tcp }

// SetTCP sets the options of the stream end with the given ID. It does nothing if that end is
// closed, or if UseTCP does not apply to it. It panics if keep-alive has no interval.
func (n *Network) SetTCP(id transport.StreamID, options TCP) {
	if options.KeepAliveIdle > 0 && options.KeepAliveInterval <= 0 {
		panic("netsim: keep-alive needs a positive interval")
	}
	number, side, ok := n.locate(id)
	if !ok {
		return
	}
	if me := &n.connections[number].ends[side]; me.tcp != nil && me.active() {
		me.tcp.TCP = options
		n.armKeepAlive(number, side)
	}
}

// A tcpEnd is the additional state of an end that behaves like a socket of Linux.
type tcpEnd struct {
	TCP
	heard  time.Duration // when the last packet of the peer arrived
	probes int           // keep-alive probes since then
	// timer is the time of the onKeepAlive that counts, or 0. Others are ignored.
	timer time.Duration
}

// newTCP returns the state of a new end on a host, or nil.
func (n *Network) newTCP(host int32) *tcpEnd {
	if !n.hosts[host].tcp {
		return nil
	}
	return &tcpEnd{heard: n.scheduler.Now()}
}

// hear records that a packet of the peer has arrived.
func (e *end) hear(now time.Duration) {
	if e.tcp != nil {
		e.tcp.heard, e.tcp.probes = now, 0
	}
}

// doubled returns a timeout of Linux after the given number of retransmissions.
func doubled(first time.Duration, attempts int) time.Duration {
	return min(first<<min(attempts, 16), maxTimeout)
}

// SetConnectTimeout makes the opens of a host until its next PowerOn fail after exactly the given time,
// as those of a program that dials with a timeout do. It replaces the StreamProfile's ConnectTimeout.
func (n *Network) SetConnectTimeout(address netip.Addr, timeout time.Duration) {
	n.host(address).connectTimeout = timeout
}

// connectTimeout returns how long an opener retransmits its SYN.
func (n *Network) connectTimeout(opener *end) (total time.Duration) {
	if opener.tcp == nil {
		return cmp.Or(n.hosts[opener.host].connectTimeout, n.streams.ConnectTimeout)
	}
	for attempt := range cmp.Or(opener.tcp.SYNRetries, synRetries) + 1 {
		total += doubled(synTimeout, attempt)
	}
	return min(total, cmp.Or(opener.tcp.UserTimeout, total))
}

// nextAttempt returns how long a sender waits before it retransmits, given the number of its
// retransmissions and the time since the first loss. It returns false if the sender gives up.
func (n *Network) nextAttempt(sender *end, attempts uint8, stalled time.Duration) (wait time.Duration, ok bool) {
	if sender.tcp == nil {
		return n.backoff(attempts), stalled < n.streams.ResetAfter
	}
	left := cmp.Or(sender.tcp.UserTimeout, giveUpAfter) - stalled
	return min(doubled(n.streams.RetransmitAfter, int(attempts)), left), left > 0
}

// giveUp ends a stream at a side whose packets have not been acknowledged. Linux sends no reset.
func (n *Network) giveUp(number int32, side int) {
	c := &n.connections[number]
	crashed := c.flows[side].orphaned
	if c.ends[side].tcp == nil && (!crashed || c.ends[1-side].tcp == nil) {
		n.breakStream(number, side, transport.ErrTimeout)
		return
	}
	n.notifyBroken(number, side, transport.ErrTimeout)
	c.flows[side].dropInFlight()
	n.arm(number, side)
	n.vanish(number, side)
}

// vanish handles a side that has forgotten a stream without telling its peer. A peer that behaves
// like Linux finds out only by sending.
func (n *Network) vanish(number int32, side int) {
	c := &n.connections[number]
	c.vanished = true
	switch peer := &c.ends[1-side]; {
	case peer.gone():
	case peer.tcp == nil:
		n.scheduleLocal(n.scheduler.Now()+n.streams.ResetAfter, onTimeout, number, 1-side, transport.ErrTimeout)
	case c.flows[1-side].inFlight():
		n.sendToUnknown(number, 1-side)
	}
}

// sendToUnknown handles data from a side whose peer no longer reads.
func (n *Network) sendToUnknown(number int32, side int) {
	c := &n.connections[number]
	if c.ends[side].tcp == nil && !c.vanished || c.flows[side].unanswered {
		return
	}
	// Linux retransmits only its oldest data, however often the process writes.
	c.flows[side].unanswered = c.ends[side].tcp != nil
	n.scheduleControl(n.scheduler.Now(), onUnknown, number, 1-side)
}

// closeTCP sends the FIN or the reset of an active end that behaves like Linux. It resets a stream
// that the process has not seen open.
func (n *Network) closeTCP(number int32, side int) {
	c := &n.connections[number]
	me := &c.ends[side]
	if me.announced && (me.tcp.Aborts == nil || !me.tcp.Aborts()) {
		n.finish(number, side)
		return
	}
	n.abort(number, side)
}

// abort sends a reset after the bytes that have already left a side.
func (n *Network) abort(number int32, side int) {
	c := &n.connections[number]
	c.vanished = true
	if c.ends[1-side].gone() {
		return
	}
	c.flows[side].truncate(sentAtOnce)
	l := n.link(c.ends[side].host, c.ends[1-side].host)
	now := n.scheduler.Now()
	n.schedule(max(l.segment(now, 0), c.flows[side].arrival), event{
		kind: onReset, side: uint8(1 - side), host: c.ends[1-side].host, connection: number,
		generation: c.generation, since: now, link: l,
	})
}

// closeOrphan closes an end that behaves like Linux, because its process has ended. The operating
// system goes on sending what the process has written.
func (n *Network) closeOrphan(number int32, side int) {
	c := &n.connections[number]
	me := &c.ends[side]
	if me.active() {
		n.closeTCP(number, side)
	}
	me.state, me.endpoint = endClosed, nil
	if c.flows[1-side].inFlight() {
		n.sendToUnknown(number, 1-side)
	}
	n.free(number)
}

// armKeepAlive makes sure that an onKeepAlive is due no later than a side's next probe.
func (n *Network) armKeepAlive(number int32, side int) {
	tcp := n.connections[number].ends[side].tcp
	if tcp.KeepAliveIdle <= 0 {
		return
	}
	at := max(tcp.heard+tcp.KeepAliveIdle, n.scheduler.Now())
	if tcp.timer == 0 || at < tcp.timer && tcp.probes == 0 {
		tcp.timer = at
		n.scheduleLocal(at, onKeepAlive, number, side, nil)
	}
}

// keepAliveArrives handles the keep-alive timer of a side.
func (n *Network) keepAliveArrives(d Delivery, number int32, side int) {
	c := &n.connections[number]
	tcp, now := c.ends[side].tcp, n.scheduler.Now()
	if tcp.timer != now {
		n.Discard(d)
		return
	}
	tcp.timer = 0
	if tcp.KeepAliveIdle > 0 && c.ends[side].active() {
		tcp.timer = n.keepAlive(number, side)
	}
	if tcp.timer == 0 {
		n.Discard(d)
	} else {
		n.retry(tcp.timer, d)
	}
}

// keepAlive sends a probe if one is due. It returns when to look again, or 0 if the side has given
// up. The probe and its answer take no time.
func (n *Network) keepAlive(number int32, side int) (next time.Duration) {
	c := &n.connections[number]
	me, peer, now := &c.ends[side], &c.ends[1-side], n.scheduler.Now()
	tcp, silence := me.tcp, now-me.tcp.heard
	exhausted := tcp.probes >= tcp.KeepAliveCount
	if tcp.UserTimeout > 0 {
		exhausted = tcp.probes > 0 && silence >= tcp.UserTimeout
	}
	switch {
	case me.state == endOpening || c.flows[side].retransmitting(): // another timer is in charge
		return now + tcp.KeepAliveIdle
	case silence < tcp.KeepAliveIdle:
		return tcp.heard + tcp.KeepAliveIdle
	case exhausted:
		n.breakStream(number, side, transport.ErrTimeout)
		return 0
	}
	there, back := n.link(me.host, peer.host), n.link(peer.host, me.host)
	if n.hosts[peer.host].silent || there.clogged || back.clogged || there.loses(now) || back.loses(now) {
		tcp.probes++
		return now + tcp.KeepAliveInterval
	}
	if c.forgotten(1 - side) {
		n.scheduleControl(now, onReset, number, side)
	}
	me.hear(now)
	peer.hear(now)
	return now + tcp.KeepAliveIdle
}

// forgotten reports whether a side's operating system answers the stream's packets with a reset.
func (c *connection) forgotten(side int) bool {
	return c.ends[side].state == endBroken || c.vanished && !c.ends[side].active()
}
