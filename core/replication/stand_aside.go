package replication

import (
	"slices"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// A primary accepts no write if its sync hangs, or if writes wait for a change of the in-sync set
// that it cannot commit. Its beacons would keep the replicas from taking over, so it stands aside:
// it sends them nothing, like a primary whose write to the disk blocks, and one of them takes over
// after the grace period.
//
// It does not hand over, because a handover waits for the log to commit unless the log has failed,
// and the obstacle may still go away. If it does so before the takeover, the primary goes on, and
// no client loses its connection. To the replicas all this is a loss of messages, so safety does
// not depend on it.

// standAside is the primary's record of what keeps it from accepting writes.
type standAside struct {
	// uncommitted counts the consecutive beats in which writes have waited for a change of the
	// in-sync set, and would not have at a successor.
	uncommitted int
	// forDisk and forVoters are set while the node stands aside because its disk hangs, or for that
	// change.
	forDisk, forVoters bool
}

func (s *standAside) active() bool { return s.forDisk || s.forVoters }

// changeBeats is how long a change of the in-sync set may take. It allows for the election of a
// raft leader, because the member that must leave the set may have been the last one.
const changeBeats = 3 * beats

// watchObstacles decides at each beat whether the primary stands aside.
func (m *Machine) watchObstacles() {
	s := &m.primary.aside
	before := *s
	s.uncommitted = countWhile(m.changeHoldsUpSuccessor(), s.uncommitted)
	s.forDisk = isSilentAfter(m.primary.health.hung)
	s.forVoters = isSilentAfter(s.uncommitted - changeBeats)
	if s.forDisk && !before.forDisk {
		m.Marks.Hit(marks.PrimaryStandsAside)
		m.report(step.SyncHangs, wire.NodeID{})
	}
	if s.forVoters && !before.forVoters {
		m.Marks.Hit(marks.PrimaryLacksVoters)
		m.report(step.ChangeUncommitted, wire.NodeID{})
	}
}

// isSilentAfter reports whether a primary stands aside that many beats after it has begun to. If no
// replica has taken over after handoverBeats, it serves reads for as long before it tries again.
func isSilentAfter(elapsed int) bool { return elapsed > 0 && elapsed%(2*handoverBeats) < handoverBeats }

// excuseOfPrimary reports whether writes wait for this primary's sync, and would not if a replica
// took over. If so, it also returns the excuse that the best such replica gives it.
func (m *Machine) excuseOfPrimary() (excuse int, behind bool) {
	// A replica keeps the old primary in the set if too few members would remain.
	dispensable := len(m.shard.InSync) > m.options.Minimum
	if m.fitness == Stalled || !m.labeled || !dispensable {
		return 0, false
	}
	// Entries from before a change of appendfsync may be committed, but not synced.
	settled := max(m.durable, m.committed)
	excuse = maxExcusedBeats
	for _, f := range m.primary.others {
		isAhead := m.options.Always && f.durable > settled
		// A replica whose own sync is overdue is Impaired, and so not willing.
		if (isAhead || m.overdue.is) && m.isWilling(f) && m.isIntact(f) {
			behind = true
			excuse = min(excuse, f.health.excuse())
		}
	}
	// This node's vote would wait for the same disk.
	votes := func(id wire.NodeID) bool { return id != m.start.Self && !m.hasFailed(id) }
	return excuse, behind && m.config.HasQuorum(votes)
}

// changeHoldsUpSuccessor reports whether writes wait for a change of the in-sync set while a
// replica could take over. That replica may reach the voters although this node does not.
func (m *Machine) changeHoldsUpSuccessor() bool {
	p := m.primary
	canSucceed := func(f *follower) bool { return m.isWilling(f) && m.isIntact(f) && !f.stalled() }
	if !p.owned || !slices.ContainsFunc(p.others, m.blocksCommits) || !slices.ContainsFunc(p.others, canSucceed) {
		return false
	}
	next, _ := m.wanted()
	pending := !slices.Equal(next, m.inSyncSet()) || len(p.adding) > 0
	// A primary that serves reads does not stop for a takeover that is known to lack a majority.
	votes := func(id wire.NodeID) bool { return !m.hasFailed(id) }
	return pending && (!m.Leased(m.now) || m.config.HasQuorum(votes))
}

// blocksCommits reports whether nothing commits until the in-sync set has changed for a member.
func (m *Machine) blocksCommits(f *follower) bool {
	listed, counts := m.counted(f.id)
	storesNothing := f.stalled() || f.needsFullSync || f.heard.fitness == Stalled
	return counts && (storesNothing || listed.Boot < f.boot)
}

// onOwnSync records that the primary's disk has made progress.
func (p *primaryState) onOwnSync() {
	p.beaconWanted = p.beaconWanted || p.aside.forDisk
	p.health.onProgress()
	p.aside.forDisk = false
}

// onChangeCommitted records that the in-sync set has a new revision.
func (p *primaryState) onChangeCommitted() {
	p.beaconWanted = p.beaconWanted || p.aside.forVoters
	p.aside.uncommitted = 0
	p.aside.forVoters = false
}
