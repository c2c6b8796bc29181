package store

import (
	"math"
	"time"

	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/settings"
)

// This file says when writes are committed, and what happens to those that never will be.

// Withholds implements replies.Gate. A reply waits until this boot is durable and its writes are
// committed.
func (s *Store) Withholds(until uint64) bool {
	return !s.cluster.BootDurable() || s.log.Awaits(until)
}

// Doubts implements replies.Gate.
func (s *Store) Doubts(read time.Duration) bool {
	return s.Status.QuorumReads && !s.machine.Confirms(read)
}

// Reading implements replies.Gate.
func (s *Store) Reading() time.Duration {
	if !s.Status.QuorumReads {
		return 0
	}
	return s.machine.Confirm()
}

// CommitsStalled reports whether the data log has failed and nothing can commit until it recovers,
// not even through replicas.
func (s *Store) CommitsStalled() bool {
	return s.log.Failure() != "" && (s.syncsAlways() || s.log.NeedsAcks() && !s.canAck())
}

// checkAckMode releases the replies that wait for replicas once none is in sync. If that leaves
// fewer copies than min-in-sync, or only the one in memory because the data log has failed, it
// closes their connections instead, because the writes were executed and must not be acknowledged.
func (s *Store) checkAckMode() {
	if s.held {
		return // the script may still write, and those writes must wait too
	}
	if s.machine != nil && s.log.NeedsAcks() && !s.needsAcks() {
		unlogged := s.log.Failure() != "" && !s.syncsAlways()
		if s.Status.Primary && s.settings.ReplicationAck == settings.AckInSync && (unlogged || !s.machine.Enough(1)) {
			s.host.Abandon(false)
		}
		s.log.SetNeedsAcks(false)
		s.dirty.Replies, s.dirty.Cluster = true, true
		s.updateLogStatus()
	}
}

// endPrimaryTerm is called when the node is deposed or starts a new term as primary. It abandons
// everything that waits for replicas, because it cannot learn whether those writes survive.
func (s *Store) endPrimaryTerm() {
	s.host.Abandon(true)
	s.abandonAcks()
}

// parkUntilRenumbered is called before the data log is renumbered. It parks the replies that await
// replica acks at the maximum position, until clampPositions gives them a new one.
func (s *Store) parkUntilRenumbered() {
	if !s.log.Replicates() {
		return
	}
	s.host.Renumber(func(until uint64) uint64 {
		if s.log.Awaits(until) {
			return math.MaxUint64
		}
		return until
	})
}

// clampPositions is called when the data log continues from an earlier position. It lowers every
// awaited position to the log's end, because the log may take long to reach the old ones. The
// rewrite that has just begun restores what was written there.
func (s *Store) clampPositions() {
	last := s.log.Last()
	s.host.Renumber(func(until uint64) uint64 { return min(until, last) })
	for i := range s.acks.waits {
		s.acks.waits[i].position = min(s.acks.waits[i].position, last)
	}
	s.host.LogRestarted(last)
}

// Positions returns the progress of the data log. Durable ignores appendfsync and replication-ack,
// because those may lose recent writes, but the keys of a migration can be old.
func (s *Store) Positions() migration.Positions {
	log := &s.log
	if !log.TakesMutations() {
		return migration.Positions{}
	}
	positions := migration.Positions{Newest: log.Last(), Durable: log.Committed(), Committed: log.Committed()}
	if s.machine != nil && s.machine.NeedsAcks() {
		positions.Durable = log.Replicated()
	}
	if log.IsOpen() {
		positions.Durable = min(positions.Durable, s.synced)
		if s.HasGap() {
			positions.Durable = 0
		}
	}
	return positions
}
