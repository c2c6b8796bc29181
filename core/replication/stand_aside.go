package replication

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// Under appendfsync always, a primary whose sync hangs commits nothing, but its beacons would keep
// the replicas from taking over. It therefore stands aside: it sends them nothing, like a primary
// whose write to the disk blocks, and one of them takes over after the grace period.
//
// It does not hand over, because a handover waits for the log to commit unless the log has failed,
// and this sync may still return. If it does so before the takeover, the primary goes on, and no
// client loses its connection. To the replicas all this is a loss of messages, so safety does not
// depend on it.

// ownSync is the primary's record of its own disk.
type ownSync struct {
	// behind counts the consecutive beats in which the node has synced nothing, although a replica
	// that could replace it has synced more.
	behind int
	// aside is set while the node stands aside.
	aside bool
}

// watchOwnSync updates ownSync at each beat. If no replica has taken over after handoverBeats, the
// primary serves reads for as long again before it tries once more.
func (m *Machine) watchOwnSync() {
	s := &m.primary.ownSync
	if !m.holdsUpSuccessor() {
		*s = ownSync{}
		return
	}
	s.behind++
	overdue := s.behind - m.syncBeats(m.log.since(m.durable))
	aside := overdue > 0 && overdue%(2*handoverBeats) < handoverBeats
	if aside && !s.aside {
		m.Marks.Hit(marks.PrimaryStandsAside)
		m.report(step.SyncHangs, wire.NodeID{})
	}
	s.aside = aside
}

// holdsUpSuccessor reports whether commits wait for this primary's sync, and would not if a replica
// took over.
func (m *Machine) holdsUpSuccessor() bool {
	// A replica keeps the old primary in the set if too few members would remain.
	dispensable := len(m.shard.InSync) > m.options.Minimum
	if !m.options.Always || m.fitness == Stalled || !m.labeled || !dispensable {
		return false
	}
	// Entries from before a change of appendfsync may be committed, but not synced.
	settled := max(m.durable, m.committed)
	isAhead := func(f *follower) bool { return f.durable > settled && m.isWilling(f) && m.isIntact(f) }
	// This node's vote would wait for the same disk.
	votes := func(id wire.NodeID) bool { return id != m.start.Self && !m.hasFailed(id) }
	return slices.ContainsFunc(m.primary.others, isAhead) && m.config.HasQuorum(votes)
}

// onOwnSync records that the primary's disk has synced more entries.
func (p *primaryState) onOwnSync() {
	p.beaconWanted = p.beaconWanted || p.ownSync.aside
	p.ownSync = ownSync{}
}

// syncBeats returns how many beats a working disk may take to sync that many bytes.
func (m *Machine) syncBeats(bytes uint64) int {
	writeTime := time.Duration(bytes/slowestSync) * time.Second
	return beats + int(writeTime/m.options.beat())
}
