package replication

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
)

// A replica stalls when it is silent for a lease, or when it answers but its disk syncs nothing for
// that long. Each stall of an in-sync replica makes writes wait until it has left the set. One that
// stalls repeatedly, as with a throttled disk, is therefore put on probation: it rejoins only when
// it has gone probationLeases without a stall. Safety does not depend on any of this.
//
// Only appendfsync always makes each acknowledgement wait for a sync. Under the other policies a
// replica stops acknowledging entries while its sync is overdue, so the primary sees the same
// stall.

const (
	// probationLeases is how long a primary remembers a stall.
	probationLeases = 20
	// slowestSync is the rate in bytes per second that a working disk is assumed to reach.
	slowestSync = 16 << 20
	// slowLeases is how long a node takes its own disk for slow after a sync was overdue.
	slowLeases = 10
	// maxExcusedBeats bounds stalls.excused, because the replica's disk may hang for good.
	maxExcusedBeats = 2 * beats
)

// stalls is the primary's record of the stalls of one boot of a replica.
type stalls struct {
	// unsynced counts the beats in which the replica has stored none of the entries that it has
	// received and that the primary has stored.
	unsynced int
	// excused counts the beats that unsynced leaves out, because the primary's disk is slow too.
	// Writes then wait with or without the replica, so removing it would mostly cost a copy.
	excused int
	// syncHangs is set once that has lasted longer than a sync of those entries may take.
	syncHangs bool
	// count is the number of stalls that the primary remembers, and quiet the beats since the last.
	count, quiet int
}

func (f *follower) stalled() bool { return f.silent() || f.stalls.syncHangs }

// awaitsOwnDisk reports whether a replica's sync seems to be overdue, before that counts as a
// stall.
func (f *follower) awaitsOwnDisk() bool { return f.heard.fitness == Impaired && f.stalls.unsynced > 1 }

// onStored records that the replica has stored more entries, or is too busy to say so.
func (s *stalls) onStored() {
	s.unsynced = 0
	s.excused = 0
	s.syncHangs = false
}

// watchStalls updates a follower's stalls at each beat.
func (m *Machine) watchStalls(f *follower) {
	s := &f.stalls
	lags := f.matched && f.fullSync == nil && f.durable < m.acknowledged(f.match)
	primaryIsSlow := m.now < m.overdue.slowUntil && !m.options.Always
	switch {
	case !lags:
		s.onStored()
	case primaryIsSlow && s.excused < maxExcusedBeats:
		s.excused++
	default:
		s.unsynced++
		s.syncHangs = s.unsynced > m.syncBeats(m.log.since(f.durable)-m.log.since(f.match))
	}
	switch {
	case m.slowsShard(f):
		s.count = max(s.count, 2) // its many short waits count as repeated stalls
		s.quiet = 0
	case !f.stalled():
		s.quiet++
		if s.quiet >= probationLeases*beats {
			s.count = 0
		}
	case s.quiet > 0:
		s.count++
		s.quiet = 0
		m.Marks.HitIf(m.onProbation(f), marks.ReplicaOnProbation)
	}
}

// onProbation reports whether a replica must stay out of the in-sync set although it keeps up. It
// need not if the shard refuses writes without it, or if the primary wants a successor.
func (m *Machine) onProbation(f *follower) bool {
	needed := len(m.shard.InSync) < m.fewestMembers() || m.fitness >= Stopping
	return f.stalls.count > 1 && !needed
}

// SetRequired sets how many in-sync members the node requires to accept a write
// (min-replicas-to-write, plus one).
func (m *Machine) SetRequired(members int) { m.required = members }

// overdueSync describes the node's own disk while a sync takes too long.
type overdueSync struct {
	is bool
	// after is the last entry that the node had written before the sync was overdue.
	after uint64
	// bytes is the most that the sync has to write.
	bytes uint64
	// full is set while no more records may queue for the disk.
	full bool
	// slowUntil is when the disk ceases to count as slow, unless another sync is overdue.
	slowUntil time.Duration
}

// SetSyncOverdue sets whether the data log has a record that should have been persisted by now.
// bytes is the most that the running sync has to write, and full says that the node has queued as
// many records for the disk as it may.
func (m *Machine) SetSyncOverdue(overdue bool, bytes uint64, full bool) {
	o := &m.overdue
	switch {
	case overdue && !o.is:
		o.after = min(m.written, m.log.last().Number)
	case !overdue && o.is && m.primary != nil:
		m.primary.onOwnSync()
	case !overdue && o.is:
		m.replica.ackDue = true
	}
	if overdue {
		o.slowUntil = m.now + slowLeases*m.options.Lease
	}
	o.is = overdue
	o.bytes = bytes
	o.full = full
}

// acknowledged caps an entry number at what a replica with this node's disk would acknowledge.
func (m *Machine) acknowledged(number uint64) uint64 {
	if m.overdue.is && !m.options.Always {
		return min(number, m.overdue.after)
	}
	return m.stored(number)
}

// refusesEntries reports whether a replica must leave further entries with its primary, because
// they would only fill its memory. It first takes one that it cannot acknowledge, from which the
// primary learns of the stall.
func (m *Machine) refusesEntries() bool {
	end := m.log.last().Number
	return m.overdue.is && m.overdue.full && m.acknowledged(end) < end
}
