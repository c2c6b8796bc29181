package shard

import (
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Status is all that the command path must know about the store. deriveStatus computes it, and
// Host.StatusChanged reports each change.
type Status struct {
	Role Role

	// These fields follow from the role alone.

	// Replicated is set if the shard has, or has had, other members.
	Replicated bool
	// Primary is set if the applied configuration names this node as its shard's primary.
	Primary bool
	// Recovering is set on a primary that may lack keys that other members have.
	Recovering bool
	// LeaseLost is set while data commands wait for the lease (lease.go).
	LeaseLost bool
	// LeaseTimedOut is set once they are refused instead. It implies LeaseLost.
	LeaseTimedOut bool

	// These fields also depend on the replicas and the settings.

	// WritesPaused is set while writes wait for a lagging replica or for a handover.
	WritesPaused bool
	// BelowMinInSync is set while writes are refused because too few replicas are in sync.
	BelowMinInSync bool
	// QuorumReads is set on a primary whose replicas must confirm each read, because it does not
	// trust clocks (read-consistency quorum).
	QuorumReads bool

	logStatus
}

// logStatus is the part of Status that describes the data log.
type logStatus struct {
	// Loading is set until the data log has been replayed.
	Loading bool
	// LogFailed is set while the data log cannot be written. Writes are refused.
	LogFailed bool
	// ReserveReached is set while the disk is so full that only deletions are accepted
	// (reserve.go).
	ReserveReached bool
	// AwaitsDisk is set while writes wait for the disk, because the unpersisted records are too
	// many (backlog.go) or too old (sync_watch.go), or because a rewrite is behind (rewrite.go).
	AwaitsDisk bool
	// RepliesWait is set if writes commit later than they are executed: when they are synced, or
	// when the replicas have them.
	RepliesWait bool
	// Stopping is set during a clean shutdown. The process exits once the log is synced, so the
	// node must not keep adding to it.
	Stopping bool
}

// Replica reports whether the node is a replica, whose data only its primary changes.
func (s *Status) Replica() bool { return s.Role == Replica || s.Role == Promoting }

// LacksKeys reports whether keys of the node's slots may be missing, because it is loading or
// recovering.
func (s *Status) LacksKeys() bool { return s.Loading || s.Recovering }

// lacksReplicas is BelowMinInSync for a primary that has had the time to hear its replicas.
func (s *Status) lacksReplicas() bool { return s.BelowMinInSync && !s.LacksKeys() }

// progress is what the replication machine last said about a primary's replicas. It is zero while
// there is no machine.
type progress struct {
	known bool
	// paused is set while writes must wait for the replicas, and enough if as many are in sync as
	// the settings ask for.
	paused, enough bool
}

// deriveStatus returns the status of a node in a role.
func deriveStatus(role Role, log logStatus, replicas progress, set *settings.Settings) Status {
	status := Status{
		Role:          role,
		Replicated:    role != Unplaced && role != Alone,
		Primary:       primaries.has(role),
		Recovering:    role == Recovering || role == RecoveryTimedOut || role == Finishing,
		LeaseLost:     withoutLease.has(role),
		LeaseTimedOut: timedOut.has(role),
		logStatus:     log,
	}
	switch {
	case !status.Primary:
	case role == Alone || !replicas.known:
		status.BelowMinInSync = max(set.MinInSync, set.MinReplicas+1) > 1
	default:
		status.WritesPaused = replicas.paused
		status.BelowMinInSync = !replicas.enough
		status.QuorumReads = set.ReadConsistency == settings.ReadQuorum
	}
	return status
}

// currentStatus returns what Status must be.
func (s *Store) currentStatus() Status {
	log := logStatus{
		Loading:        s.integrity.loading(),
		LogFailed:      s.integrity.failed(),
		ReserveReached: s.Rewriter.reserve.reached,
		AwaitsDisk:     s.backlog.level == fullBacklog || s.watch.overdue || s.Rewriter.holdsWrites,
		RepliesWait:    s.log.Waits(),
		Stopping:       s.stopping,
	}
	return deriveStatus(s.role, log, s.progress, s.settings)
}

// updateStatus is called when an input of deriveStatus may have changed. It alone assigns Status.
func (s *Store) updateStatus() {
	old, next := s.Status, s.currentStatus()
	if next == old {
		return
	}
	s.Status = next
	s.StatusChanges++
	if next.LeaseLost != old.LeaseLost {
		s.Lease.lostAt = s.at.Now
	}
	if next.QuorumReads != old.QuorumReads {
		s.dirty.Replies = true
		s.dirty.Cluster = true
	}
	if next.LeaseTimedOut != old.LeaseTimedOut {
		s.dirty.Cluster = true
	}
	if next.lacksReplicas() && !old.lacksReplicas() {
		s.at.Log(step.LogEvent{Event: step.TooFewInSync})
	}
	if old.Recovering && !next.Recovering {
		s.Copies.Reconcile() // before the host serves anything
	}
	s.host.StatusChanged(old)
}

// placement is what the applied configuration says about the node.
type placement struct {
	// replicated is set if the shard has, or has had, other members. A restarted node also assumes
	// so while its data log names another shard than its configuration, which may be outdated.
	replicated bool
	primary    bool
}

// readPlacement reads the node's place from the configuration.
func (s *Store) readPlacement() placement {
	own := s.ownShard()
	// The data log may be ahead of the configuration. If the node is a member of that other shard,
	// its data must stay as they are at that position, so no key may expire.
	at := s.entries.recovered.Place
	ahead := at.Epoch > 0 && at.Shard != own.ID && !s.cluster.BootRegistered()
	return placement{
		replicated: own.Revision > 0 || len(own.Members) > 1 || ahead, primary: own.Primary == s.cluster.ID(),
	}
}

// observe returns the event that describes the node's situation now.
func (s *Store) observe() roleEvent {
	m, primary := s.machine, s.placement.primary
	switch {
	case s.script.termDeferred && primary:
		return newEpochInHold
	case s.script.termDeferred:
		return deposedInHold
	case !s.placement.replicated && primary:
		return isSoleMember // a former replica that is alone still has its machine
	case !s.placement.replicated:
		return hasNoShard
	case !primary && m != nil && m.TakesOver():
		return takesOver
	case !primary:
		return follows
	case m != nil && m.Leased(s.at.Now):
		return hasLease
	case m != nil && m.Serves():
		return lacksLease
	}
	return lacksEntries
}

// updateRole updates the role from the replication machine, and then the status.
func (s *Store) updateRole() {
	m := s.machine
	isPrimary := m != nil && s.placement.primary && s.placement.replicated
	if isPrimary {
		m.Tick(s.at.Now) // its grace period may be over
	}
	s.role = s.role.after(s.observe())
	s.progress = progress{}
	if isPrimary {
		s.progress = progress{known: true, paused: m.WritesPaused(), enough: m.Enough(int(s.settings.MinReplicas) + 1)}
	}
	s.updateStatus()
}
