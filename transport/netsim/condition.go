package netsim

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
)

// A Condition is a temporary fault on some links. Conditions combine: rates and delays are summed,
// the lowest bandwidth and MTU apply, and a link is cut as long as any condition cuts it.
type Condition struct {
	From []netip.Addr
	To   []netip.Addr // if empty, every host that is not in From
	// OneWay restricts the condition to the links from From to To. Otherwise it affects both
	// directions.
	OneWay bool

	Cut       bool          // drop everything
	Clog      bool          // hold arrivals until the condition is lifted
	Loss      int           // parts per million of packets
	Duplicate int           // parts per million of datagrams
	Reorder   int           // parts per million of datagrams
	Corrupt   int           // parts per million of packets
	Delay     time.Duration // extra latency
	Bandwidth int64         // bytes per second; 0 leaves it unchanged
	MTU       int           // drop packets with a larger payload, in bytes; 0 drops none
}

// A ConditionID identifies an imposed condition. It is never 0.
type ConditionID int

type imposed struct {
	id        ConditionID
	condition Condition
	from, to  hostSet // the condition's From and To
	struck    bool
}

// hostSet is a set of host indexes.
type hostSet []bool

// hostSet returns the set of hosts with the given IP addresses.
func (n *Network) hostSet(addresses []netip.Addr) hostSet {
	var set hostSet
	for _, address := range addresses {
		index := int(n.host(address).index)
		for len(set) <= index {
			set = append(set, false)
		}
		set[index] = true
	}
	return set
}

func (s hostSet) has(host int32) bool { return int(host) < len(s) && s[host] }

// Impose applies a condition until it is lifted.
func (n *Network) Impose(c Condition) ConditionID {
	n.nextCondition++
	n.conditions = append(n.conditions, &imposed{id: n.nextCondition, condition: c, from: n.hostSet(c.From), to: n.hostSet(c.To)})
	n.updateLinks()
	return n.nextCondition
}

// Lift ends a condition. A clogged link immediately delivers what it held, in order, unless another
// condition also clogs it. Lifting a condition that is not imposed does nothing.
func (n *Network) Lift(id ConditionID) {
	n.conditions = slices.DeleteFunc(n.conditions, func(c *imposed) bool { return c.id == id })
	n.updateLinks()
}

// Struck reports whether a condition that is still imposed has affected a packet. If several
// conditions on a link could have caused an effect, it counts for each.
func (n *Network) Struck(id ConditionID) bool {
	return slices.ContainsFunc(n.conditions, func(c *imposed) bool { return c.id == id && c.struck })
}

// Heal lifts every condition.
func (n *Network) Heal() {
	n.conditions = nil
	n.updateLinks()
}

// Exempt exempts the links among these hosts from all current and future conditions. It replaces
// any earlier exemption.
func (n *Network) Exempt(hosts []netip.Addr) {
	n.exempt = n.hostSet(hosts)
	n.updateLinks()
}

// Cut drops everything from one host to another until the returned condition is lifted.
func (n *Network) Cut(from, to netip.Addr) ConditionID {
	return n.Impose(Condition{From: []netip.Addr{from}, To: []netip.Addr{to}, OneWay: true, Cut: true})
}

// Clog holds everything from one host to another until the returned condition is lifted.
func (n *Network) Clog(from, to netip.Addr) ConditionID {
	return n.Impose(Condition{From: []netip.Addr{from}, To: []netip.Addr{to}, OneWay: true, Clog: true})
}

// Separates reports whether the link between two hosts is cut or clogged in either direction.
func (n *Network) Separates(a, b netip.Addr) bool {
	if len(n.conditions) == 0 {
		return false
	}
	from, to := n.directory.find(netip.AddrPortFrom(a, 0)), n.directory.find(netip.AddrPortFrom(b, 0))
	if from < 0 || to < 0 || from == to || n.exempt.has(from) && n.exempt.has(to) {
		return false
	}
	return slices.ContainsFunc(n.conditions, func(c *imposed) bool {
		return (c.condition.Cut || c.condition.Clog) && (c.affects(from, to) || c.affects(to, from))
	})
}

// affects reports whether the condition applies to the link from one host to another.
func (i *imposed) affects(from, to int32) bool {
	return i.matches(from, to) || !i.condition.OneWay && i.matches(to, from)
}

func (i *imposed) matches(from, to int32) bool {
	if !i.from.has(from) {
		return false
	}
	if len(i.to) == 0 {
		return !i.from.has(to)
	}
	return i.to.has(to)
}

// updateLinks recomputes the behaviour of every link.
func (n *Network) updateLinks() {
	for _, h := range n.hosts {
		for _, l := range h.links {
			if l != nil {
				n.updateLink(l, l.profile)
			}
		}
	}
}

// updateLink sets a link's profile and combines it with the current conditions.
func (n *Network) updateLink(l *link, p Profile) {
	wasClogged, bandwidth := l.clogged, l.now.Bandwidth
	l.profile, l.now = p, p
	l.cut, l.clogged = false, false
	l.mtu = 0
	l.conditions = l.conditions[:0]
	if !l.loopback && !(n.exempt.has(l.from) && n.exempt.has(l.to)) {
		for _, c := range n.conditions {
			if c.affects(l.from, l.to) {
				l.impose(&c.condition)
				l.conditions = append(l.conditions, c)
			}
		}
	}
	if wasClogged && !l.clogged {
		n.release(l)
	}
	if bandwidth != l.now.Bandwidth {
		n.rescheduleStreams(l)
	}
}

func (l *link) impose(c *Condition) {
	l.cut = l.cut || c.Cut
	l.clogged = l.clogged || c.Clog
	l.now.Loss = min(l.now.Loss+c.Loss, random.Million)
	l.now.Duplicate = min(l.now.Duplicate+c.Duplicate, random.Million)
	l.now.Reorder = min(l.now.Reorder+c.Reorder, random.Million)
	l.now.Corrupt = min(l.now.Corrupt+c.Corrupt, random.Million)
	l.now.Latency += c.Delay
	if c.MTU > 0 && (l.mtu == 0 || c.MTU < l.mtu) {
		l.mtu = c.MTU
	}
	if c.Bandwidth > 0 && (l.now.Bandwidth == 0 || c.Bandwidth < l.now.Bandwidth) {
		l.now.Bandwidth = c.Bandwidth
	}
}

// An effect is something that can happen to a packet.
type effect uint8

const (
	packetSent    effect = iota // it leaves its sender
	packetArrives               // it is due at its receiver
	packetLost
	packetTooLarge
	packetDuplicated
	packetReordered
	packetCorrupted
)

// strike records an effect on a packet with the link's conditions that cause it.
func (l *link) strike(e effect) {
	for _, c := range l.conditions {
		c.struck = c.struck || c.condition.causes(e, l)
	}
}

func (c *Condition) causes(e effect, l *link) bool {
	switch e {
	case packetSent:
		isBottleneck := c.Bandwidth > 0 && c.Bandwidth == l.now.Bandwidth
		return c.Cut || c.Clog || c.Delay > 0 || isBottleneck
	case packetArrives:
		return c.Cut || c.Clog
	case packetLost:
		return c.Loss > 0
	case packetTooLarge:
		return c.MTU == l.mtu
	case packetDuplicated:
		return c.Duplicate > 0
	case packetReordered:
		return c.Reorder > 0
	default:
		return c.Corrupt > 0
	}
}

// rescheduleStreams reschedules the unsent stream data on a link after its bandwidth has changed.
func (n *Network) rescheduleStreams(l *link) {
	now := n.scheduler.Now()
	l.free = now
	for i := range n.connections {
		c := &n.connections[i]
		for side := range 2 {
			if c.used() && c.ends[side].host == l.from && c.ends[1-side].host == l.to {
				n.rescheduleFlow(int32(i), side, l)
			}
		}
	}
}

// rescheduleFlow recomputes the arrival times of a flow's segments.
func (n *Network) rescheduleFlow(number int32, sender int, l *link) {
	f := &n.connections[number].flows[sender]
	f.arrival = n.scheduler.Now()
	for i := f.first; i < len(f.segments); i++ {
		s := &f.segments[i]
		// A segment never arrives later than already planned, because it may have left.
		f.arrival = max(f.arrival, min(s.arrives, l.segment(n.scheduler.Now(), s.length)))
		s.arrives = f.arrival
	}
	if f.armed && f.attempts == 0 && f.inFlight() {
		f.ticket++ // cancels the scheduled read
		f.armed = false
		n.arm(number, sender)
	}
}

// release delivers what a clogged link held.
func (n *Network) release(l *link) {
	now := n.scheduler.Now()
	for _, d := range l.held {
		n.retry(now, d)
	}
	l.held = l.held[:0]
}
