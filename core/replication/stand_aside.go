package replication

import (
	"slices"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

// A primary accepts no write if its sync hangs, if it hears no replica, or if writes wait for a
// change of the in-sync set that it cannot commit. Its beacons, which may still arrive, would keep the
// replicas from taking over, so it stands aside: it sends them nothing but commit notices,
// and one of them takes over after the grace period.
//
// It does not hand over, because a handover waits for the log to commit unless the log has failed,
// and the obstacle may still go away. If it does so before the takeover, the primary goes on, and
// no client loses its connection. To the replicas all this is a loss of messages, so safety does
// not depend on it.

// An obstacle keeps a primary from accepting writes, and might not keep a successor.
type obstacle uint8

const (
	noObstacle obstacle = iota
	hungDisk
	unheardReplicas
	uncommittedChange
)

// standAside is the primary's record of its obstacles.
type standAside struct {
	// obstacle is the one at the last beat, and beats counts the consecutive beats that had any.
	obstacle obstacle
	beats    int
	// reason is the obstacle for which the node stands aside now.
	reason obstacle
}

func (s *standAside) active() bool { return s.reason != noObstacle }

// admitsFault reports whether the node stands aside, and knows that no replica is the cause.
func (s *standAside) admitsFault() bool { return s.active() && s.reason != unheardReplicas }

// findObstacle returns the primary's obstacle, and for how many beats it puts up with it.
func (m *Machine) findObstacle() (found obstacle, patience int) {
	switch {
	case m.primary.health.disk.hangs:
		return hungDisk, 0
	case m.allSilent(), m.doubtsLastRemoval():
		return unheardReplicas, beats - 1
	case m.changeHoldsUpSuccessor():
		return uncommittedChange, patienceBeats
	}
	return noObstacle, 0
}

// watchObstacles decides at each beat whether the primary stands aside.
func (m *Machine) watchObstacles() {
	s := &m.primary.aside
	before := s.reason
	found, patience := m.findObstacle()
	*s = standAside{obstacle: found, beats: countWhile(found != noObstacle, s.beats)}
	if isSilentAfter(s.beats - patience) {
		s.reason = found
	}
	if s.reason == hungDisk && before != hungDisk {
		m.Marks.Hit(marks.PrimaryStandsAside)
		m.report(step.SyncHangs, wire.NodeID{})
	}
	if s.reason == uncommittedChange && before != uncommittedChange {
		m.Marks.Hit(marks.PrimaryLacksVoters)
		m.report(step.ChangeUncommitted, wire.NodeID{})
	}
}

// isSilentAfter reports whether a primary stands aside that many beats after it has begun to. If no
// replica has taken over after handoverBeats, it serves reads for as long before it tries again.
func isSilentAfter(elapsed int) bool { return elapsed > 0 && elapsed%(2*handoverBeats) < handoverBeats }

// wouldNotWait reports whether writes wait for this primary's sync, and would not if a replica took over.
func (m *Machine) wouldNotWait(f *follower) bool {
	// A replica keeps the old primary in the set if too few members would remain.
	dispensable := len(m.shard.InSync) > m.options.Minimum
	if m.fitness == Stalled || m.format < standingFormat || !dispensable {
		return false
	}
	// Entries from before a change of appendfsync may be committed, but not synced.
	isAhead := m.options.Always && f.durable > max(m.durable, m.committed)
	// A replica whose own sync is overdue is Impaired, and so cannot succeed.
	return (isAhead || m.overdue.is) && m.canSucceed(f)
}

// changeHoldsUpSuccessor reports whether writes wait for a change of the in-sync set while a
// replica could take over. That replica may reach the voters although this node does not.
func (m *Machine) changeHoldsUpSuccessor() bool {
	p := m.primary
	isSuccessor := func(f *follower) bool { return m.canSucceed(f) && !f.stalled() }
	if !m.ownsEpoch() || !slices.ContainsFunc(p.others, m.blocksCommits) || !slices.ContainsFunc(p.others, isSuccessor) {
		return false
	}
	next, _ := m.wanted()
	pending := !slices.Equal(next, m.inSyncSet()) || len(p.adding) > 0
	// A primary that serves reads does not stop for a takeover that is known to lack a majority.
	return pending && (!m.Leased(m.now) || m.hasQuorum())
}

// blocksCommits reports whether nothing commits until the in-sync set has changed for a member.
func (m *Machine) blocksCommits(f *follower) bool {
	listed, counts := m.counted(f.id)
	storesNothing := f.stalled() || f.lacksEntries() || f.heard.fitness == Stalled
	return counts && (storesNothing || listed.Boot < f.boot)
}

// onOwnSync records that the primary's disk has made progress.
func (p *primaryState) onOwnSync() {
	p.health.disk.onProgress()
	p.overcome(hungDisk)
}

// onChangeCommitted records that the in-sync set has a new revision.
func (p *primaryState) onChangeCommitted() {
	p.overcome(unheardReplicas)
	p.overcome(uncommittedChange)
}

// overcome lets the primary go on at once if that was its obstacle.
func (p *primaryState) overcome(gone obstacle) {
	if p.aside.obstacle == gone {
		p.beaconWanted = p.beaconWanted || p.aside.active()
		p.aside = standAside{}
	}
}
