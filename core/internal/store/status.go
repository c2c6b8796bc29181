package store

import "github.com/ember-cluster/ember/core/settings"

// Status is all that the command path must know about the store. Only this file changes it, and
// Host.StatusChanged reports each change.
type Status struct {
	// Loading is set until the data log has been replayed.
	Loading bool
	// LogFailed is set while the data log cannot be written. Writes are refused.
	LogFailed bool
	// BacklogFull is set while writes wait for the disk (backlog.go).
	BacklogFull bool
	// RepliesWait is set if writes commit later than they are executed: when they are synced, or
	// when the replicas have them.
	RepliesWait bool
	// Stopping is set during a clean shutdown. The process exits once the log is synced, so the
	// node must not keep adding to it.
	Stopping bool

	// Replicated is set if the shard has, or has had, other members. A restarted node also assumes
	// so while its data log names another shard than its configuration, which may be outdated.
	Replicated bool
	// Primary is set if the applied configuration names this node as its shard's primary.
	Primary bool
	// Promoting is set while the node is about to become the primary.
	Promoting bool
	// Recovering is set on a restarted primary that may lack keys that its replicas have.
	Recovering bool

	// LeaseLost is set on a primary without a valid lease. Data commands wait (lease.go).
	LeaseLost bool
	// LeaseTimedOut is set once they are refused instead. It implies LeaseLost.
	LeaseTimedOut bool
	// WritesPaused is set while writes wait for a lagging replica or for a handover.
	WritesPaused bool
	// BelowMinInSync is set while writes are refused because too few replicas are in sync.
	BelowMinInSync bool
	// QuorumReads is set on a primary whose replicas must confirm each read, because it does not
	// trust clocks (read-consistency quorum).
	QuorumReads bool
}

// Replica reports whether the node is a replica, whose data only its primary changes.
func (s *Status) Replica() bool { return s.Replicated && !s.Primary }

// LacksKeys reports whether keys of the node's slots may be missing, because it is loading or
// recovering.
func (s *Status) LacksKeys() bool { return s.Loading || s.Recovering }

func (s *Store) setStatus(next Status) {
	if old := s.Status; next != old {
		if s.Status = next; old.Recovering && !next.Recovering {
			s.Reconcile() // before the host serves anything
		}
		s.host.StatusChanged(old)
	}
}

// withLogStatus returns the status with the fields that describe the data log recomputed.
func (s *Store) withLogStatus() Status {
	next := s.Status
	next.Loading, next.LogFailed = s.integrity.loading(), s.integrity.failed()
	next.BacklogFull, next.RepliesWait = s.backlog.level == fullBacklog, s.log.Waits()
	return next
}

// updateLogStatus is called when the state of the data log may have changed.
func (s *Store) updateLogStatus() { s.setStatus(s.withLogStatus()) }

// updateRole reads the node's role from the configuration.
func (s *Store) updateRole() {
	own, _ := s.cluster.State().ShardOf(s.cluster.ID())
	next := s.Status
	next.Replicated, next.Primary = own.Revision > 0 || len(own.Members) > 1, own.Primary == s.cluster.ID()
	if at := s.entries.recovered.Place; at.Epoch > 0 && at.Shard != own.ID && !s.cluster.BootRegistered() {
		// The data log may be ahead of the configuration. If the node is a member of that other
		// shard, its data must stay as they are at that position, so no key may expire.
		next.Replicated = true
	}
	s.setStatus(next)
}

// updateStatus recomputes whether the node may serve reads and writes.
func (s *Store) updateStatus() {
	old, next, m := s.Status, s.withLogStatus(), s.machine
	leads := old.Replicated && old.Primary
	leased := leads && m != nil && m.Leased(s.at.Now) // first, because it gives Serves the time
	next.QuorumReads = leads && m != nil && s.settings.ReadConsistency == settings.ReadQuorum
	next.Recovering = leads && (m == nil || !m.Serves())
	next.Promoting = m != nil && m.TakesOver()
	next.LeaseLost, next.WritesPaused, next.BelowMinInSync = leads, false, false
	switch {
	case m == nil || !old.Replicated: // a former replica that is alone still has its machine
		next.BelowMinInSync = old.Primary && max(s.settings.MinInSync, s.settings.MinReplicas+1) > 1
	case leads:
		next.LeaseLost, next.WritesPaused = !leased, m.WritesPaused()
		next.BelowMinInSync = !m.Enough(int(s.settings.MinReplicas) + 1)
	}
	if next.QuorumReads != old.QuorumReads {
		s.dirty.Replies, s.dirty.Cluster = true, true
	}
	if next.LeaseLost != old.LeaseLost {
		s.leaseLostAt, next.LeaseTimedOut = s.at.Now, false
		s.dirty.Admission, s.dirty.Cluster = true, s.dirty.Cluster || old.LeaseTimedOut
	}
	if next.WritesPaused != old.WritesPaused || next.BelowMinInSync != old.BelowMinInSync || next.Promoting != old.Promoting {
		s.dirty.Admission = true
	}
	s.setStatus(next)
}

// setLeaseTimedOut makes data commands fail until the primary regains its lease or is deposed.
func (s *Store) setLeaseTimedOut() {
	next := s.Status
	next.LeaseTimedOut, s.dirty.Admission, s.dirty.Cluster = true, true, true
	s.setStatus(next)
}
