package replication

import (
	"errors"
	"slices"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// reviewInSync proposes a new in-sync set if one is needed. It runs at each beat.
func (m *Machine) reviewInSync() {
	p := m.primary
	if p.proposing || p.yielded || len(p.others) == 0 && m.entitled() {
		return
	}
	if !p.owned {
		m.choosePrimary()
		return
	}
	next, joining := m.wanted()
	switch {
	case m.allSilent() && !p.quorumSeen:
		m.checkQuorum()
	// Proposing the same set fences off earlier proposals whose outcome is unknown.
	case !slices.Equal(next, m.inSyncSet()) || len(p.adding) > 0:
		p.quorumSeen = false
		m.proposeInSync(next, joining)
	}
}

// checkQuorum proposes the unchanged set to test whether the primary still receives raft's commits.
// A primary that can send but not receive must not remove its replicas: the removal would commit,
// and no member could take over.
func (m *Machine) checkQuorum() {
	m.Marks.Hit(marks.QuorumChecked)
	p := m.primary
	p.proposing = m.propose(m.self(), m.inSyncSet(), false, func(bool) { p.proposing = false })
}

// renewed returns the current set with this node's entry updated to this boot.
func (m *Machine) renewed() []topology.InSyncReplica {
	next := m.inSyncSet()
	for i := range next {
		if next[i].Node == m.start.Self {
			next[i] = m.self()
		}
	}
	return next
}

// wanted returns the desired in-sync set: the members that keep up, plus those that have caught up,
// which it also returns as joining.
func (m *Machine) wanted() (next, joining []topology.InSyncReplica) {
	next = []topology.InSyncReplica{m.self()}
	var lagging []topology.InSyncReplica
	for _, f := range m.primary.others {
		listed, ok := m.shard.InSyncReplica(f.id)
		switch {
		case !ok:
			if m.canJoin(f) && len(joining)+len(m.shard.InSync) < topology.MaxInSync {
				listed = topology.InSyncReplica{Node: f.id, Boot: f.boot}
				joining = append(joining, listed)
				next = append(next, listed)
			}
		// R8: it lacks entries that it should have
		case f.needsFullSync || f.boot > 0 && listed.Boot < f.since:
		case f.silent() || m.log.lag(f.match) > m.options.Lag && f.matched:
			lagging = append(lagging, listed)
		default:
			next = append(next, listed)
		}
	}
	if len(next) < m.options.Minimum {
		// R2: without them too few would remain to commit anything. Removing them gains nothing,
		// and in the set they stay eligible to take over.
		next = append(next, lagging...)
	}
	slices.SortFunc(next, func(a, b topology.InSyncReplica) int { return a.Node.Compare(b.Node) })
	return next, joining
}

// proposeInSync proposes a set. Joining members count from now on, because the proposal may commit
// at any moment. Leaving members count until it is applied. (R2)
func (m *Machine) proposeInSync(next, joining []topology.InSyncReplica) {
	m.Marks.HitIf(len(joining) > 0, marks.InSyncJoinProposed)
	m.Marks.HitIf(len(next)-len(joining) < len(m.shard.InSync), marks.InSyncRemovalProposed)
	p := m.primary
	before := p.adding
	for _, listed := range joining {
		p.adding = slices.DeleteFunc(slices.Clone(p.adding), func(c topology.InSyncReplica) bool { return c.Node == listed.Node })
		p.adding = append(p.adding, listed)
	}
	p.proposing = true
	if !m.propose(m.self(), next, false, func(bool) { p.proposing = false }) {
		p.proposing, p.adding = false, before
	}
}

// Errors that prevent a manual failover.
var (
	ErrNotPrimary   = errors.New("replication: this node is not the primary, or does not serve yet")
	ErrNotInSync    = errors.New("replication: that member is not in sync")
	ErrBusy         = errors.New("replication: another failover is in progress")
	ErrIncomplete   = errors.New("replication: this node has not finished its full sync")
	ErrIsPrimary    = errors.New("replication: this node is the primary")
	ErrNotDecidable = errors.New("replication: the configuration cannot be changed now")
)

// HandOver begins a coordinated failover (CLUSTER FAILOVER). The primary pauses writes until the
// successor has every entry, then tells it to take over without waiting for the grace period. After
// a timeout the primary resumes.
func (m *Machine) HandOver(successor wire.NodeID) error {
	if !m.Serves() || !m.primary.owned {
		return ErrNotPrimary
	}
	f := m.primary.follower(successor)
	listed, ok := m.shard.InSyncReplica(successor)
	switch {
	case !m.primary.successor.IsZero():
		return ErrBusy
	case f == nil || !ok || !f.matched || listed.Boot < f.since:
		return ErrNotInSync
	}
	m.Marks.Hit(marks.HandoverBegun)
	m.primary.successor, m.primary.giveUpAt = successor, m.now+handoverBeats*m.options.beat()
	return nil
}

// advanceHandOver drives a coordinated failover.
func (m *Machine) advanceHandOver() {
	p := m.primary
	if p.successor.IsZero() {
		return
	}
	if m.now >= p.giveUpAt {
		p.successor, p.yielded = wire.NodeID{}, false // answers to new beacons renew the lease
		return
	}
	f := p.follower(p.successor)
	if f == nil || f.match < m.log.last().Number || m.committed < m.log.last().Number {
		return
	}
	m.Marks.HitIf(!p.yielded, marks.HandoverYielded)
	// Each yield gives up the lease again, because the answers to an entry that the node itself has
	// made since the last one, such as a purge, may have renewed it.
	p.yielded, p.leaseFloor = true, p.stamp
	m.send(f.id, &message{kind: messageYield, stamp: m.primary.stamp, since: m.start.Since})
}

// TakeOver makes this node the primary whatever it lacks (CLUSTER FAILOVER TAKEOVER). That may lose
// acknowledged writes, so only an operator may ask for it, when the members that have them are gone
// for good. A restarted primary stops waiting for the members that it has not heard. (R9)
func (m *Machine) TakeOver() error {
	switch {
	case m.primary != nil:
		return m.stopWaiting()
	case m.incomplete:
		return ErrIncomplete
	}
	m.replica.proposing = true
	m.estimateLoss()
	if !m.propose(m.self(), []topology.InSyncReplica{m.self()}, true, func(bool) { m.replica.proposing = false }) {
		m.replica.proposing = false
		return ErrNotDecidable
	}
	return nil
}
