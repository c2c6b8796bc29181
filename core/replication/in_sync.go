package replication

import (
	"errors"
	"slices"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// reform proposes another in-sync set if it should be another one. It is asked at each beat.
func (m *Machine) reform() {
	o := m.office
	if o.proposing || o.yielded || len(o.others) == 0 && m.entitled() {
		return
	}
	if !o.owned {
		m.choosePrimary()
		return
	}
	next, joining := m.wanted()
	switch {
	case m.deserted() && !o.assured:
		m.assure()
	case !slices.Equal(next, m.copies()) || len(o.adding) > 0: // the same set again voids what was proposed and is not known to be decided
		o.assured = false
		m.ask(next, joining)
	}
}

// assure proposes the set as it is, to see whether the decision comes back. If the primary is the one who hears nobody, it must not go on without the others: that would be
// decided, since it is heard, and nobody could take its place.
func (m *Machine) assure() {
	o := m.office
	o.proposing = m.propose(m.self(), m.copies(), false, func(bool) { o.proposing = false })
}

// renewed returns the set as it is, with this start of the node.
func (m *Machine) renewed() []topology.Copy {
	next := m.copies()
	for i := range next {
		if next[i].Node == m.start.Self {
			next[i] = m.self()
		}
	}
	return next
}

// wanted returns who should be in sync: who is and keeps up, and who has caught up.
func (m *Machine) wanted() (next, joining []topology.Copy) {
	next = []topology.Copy{m.self()}
	var lagging []topology.Copy
	for _, f := range m.office.others {
		copied, ok := m.shard.CopyOf(f.id)
		switch {
		case !ok:
			if m.joins(f) && len(joining)+len(m.shard.InSync) < topology.MaxInSync {
				copied = topology.Copy{Node: f.id, Boot: f.boot}
				joining = append(joining, copied)
				next = append(next, copied)
			}
		case f.lost || f.boot > 0 && copied.Boot < f.since: // R8: it has not what it should have
		case f.silent() || m.log.lag(f.has) > m.options.Lag && f.agrees:
			lagging = append(lagging, copied)
		default:
			next = append(next, copied)
		}
	}
	if len(next) < m.options.Minimum {
		// R2: without them there would be too few to commit anything. So nothing is gained by leaving them out, and they stay fit to take over.
		next = append(next, lagging...)
	}
	slices.SortFunc(next, func(a, b topology.Copy) int { return a.Node.Compare(b.Node) })
	return next, joining
}

// ask proposes a set. Who joins it counts from now on, for the proposal may come true at any moment; who leaves it counts until that is in force. (R2)
func (m *Machine) ask(next, joining []topology.Copy) {
	o := m.office
	before := o.adding
	for _, copied := range joining {
		o.adding = slices.DeleteFunc(slices.Clone(o.adding), func(c topology.Copy) bool { return c.Node == copied.Node })
		o.adding = append(o.adding, copied)
	}
	o.proposing = true
	if !m.propose(m.self(), next, false, func(bool) { o.proposing = false }) {
		o.proposing, o.adding = false, before
	}
}

// The reasons why a failover cannot begin.
var (
	ErrNotPrimary   = errors.New("replication: this node is not the primary, or does not serve yet")
	ErrNotInSync    = errors.New("replication: that member is not in sync")
	ErrBusy         = errors.New("replication: another failover is under way")
	ErrIncomplete   = errors.New("replication: this node has got only a part of the data")
	ErrIsPrimary    = errors.New("replication: this node is the primary")
	ErrNotDecidable = errors.New("replication: the configuration cannot be changed now")
)

// HandOver begins a coordinated failover: writes wait until the successor has everything, then it is told to take over, and need not wait for the grace. It
// comes to nothing if that takes too long; then this node goes on.
func (m *Machine) HandOver(successor wire.NodeID) error {
	if !m.Serves() || !m.office.owned {
		return ErrNotPrimary
	}
	f := m.office.follower(successor)
	copied, ok := m.shard.CopyOf(successor)
	switch {
	case !m.office.successor.IsZero():
		return ErrBusy
	case f == nil || !ok || !f.agrees || copied.Boot < f.since:
		return ErrNotInSync
	}
	m.office.successor, m.office.giveUpAt = successor, m.now+handoverBeats*m.options.beat()
	return nil
}

// handOver goes on with a coordinated failover.
func (m *Machine) handOver() {
	o := m.office
	if o.successor.IsZero() {
		return
	}
	if m.now >= o.giveUpAt {
		o.successor, o.yielded = wire.NodeID{}, false // beacons that are answered from now on count again
		return
	}
	f := o.follower(o.successor)
	if f == nil || f.has < m.log.last().Number || m.committed < m.log.last().Number {
		return
	}
	if !o.yielded {
		o.yielded, o.returned = true, o.stamp
	}
	m.send(f.id, &message{kind: messageYield, stamp: m.office.stamp, since: m.start.Since})
}

// TakeOver makes this node the primary whatever it lacks. Acknowledged writes may be lost by it: only an operator can want that, when everybody who has them
// is gone for good. A restarted primary stops waiting for the members that it has not heard. (R9)
func (m *Machine) TakeOver() error {
	switch {
	case m.office != nil:
		return m.stopWaiting()
	case m.void:
		return ErrIncomplete
	}
	m.replica.proposing = true
	m.risk()
	if !m.propose(m.self(), []topology.Copy{m.self()}, true, func(bool) { m.replica.proposing = false }) {
		m.replica.proposing = false
		return ErrNotDecidable
	}
	return nil
}
