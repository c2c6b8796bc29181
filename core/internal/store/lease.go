package store

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
)

// This file limits how long clients wait for a primary that has no lease. Normally it regains the
// lease, or learns of its successor, within a second or two. A primary that is cut off, or has no
// majority of the voters, does neither:
//
//	serving ─lease expires─► LeaseLost: ─node timeout─► LeaseTimedOut: CLUSTERDOWN, as in the
//	   ▲                     commands wait              minority of a Redis Cluster
//	   │                         │                           │
//	   └─────────────────────────┴── regains the lease, or becomes a replica

// DecisionTimeout returns how long clients wait for a decision of the cluster. It is the node
// timeout, but long enough for a failover.
func (s *Store) DecisionTimeout() time.Duration {
	return max(time.Duration(s.settings.NodeTimeout)*time.Millisecond, 2*s.options.Replication.Grace)
}

// leaseTimeoutAt returns when clients stop waiting for the lease, or Never.
func (s *Store) leaseTimeoutAt() time.Duration {
	if !s.Status.LeaseLost || s.Status.LeaseTimedOut || s.Status.Loading || s.held {
		return step.Never
	}
	return s.leaseLostAt + s.DecisionTimeout()
}

// checkLeaseTimeout stops waiting for the lease once the timeout has passed. It runs between
// commands.
func (s *Store) checkLeaseTimeout() {
	if s.Status.Loading {
		s.leaseLostAt = s.at.Now
	}
	if s.leaseTimeoutAt() <= s.at.Now {
		s.marks.Hit(marks.LeaseLapsed)
		s.host.Abandon(false)
		s.role = s.role.after(waitedTooLong)
		s.updateLogStatus()
	}
}

// WhyDown returns why this node does not serve although the cluster may be healthy, or "".
func (s *Store) WhyDown() string {
	if !s.Status.LeaseTimedOut {
		return ""
	}
	if s.machine != nil {
		const remedy = "; CLUSTER FAILOVER TAKEOVER on this node continues with the data that it has"
		if member, waiting := s.machine.AwaitedMember(); waiting {
			return "this primary has restarted and waits for replica " + member.String() + ", which may have data that it has lost" + remedy
		}
		if s.machine.Incomplete() {
			return "this primary has only a part of a full sync" + remedy
		}
	}
	return "this primary has no lease: it cannot reach all in-sync replicas, and their removal has not been committed"
}

// HoldsLease reports whether the node is the primary of a replicated shard and relies on a lease
// that is valid at now.
func (s *Store) HoldsLease(now time.Duration) bool {
	return s.Status.Replicated && s.Status.Primary && s.machine != nil && !s.Status.QuorumReads && s.machine.Leased(max(now, s.at.Now))
}

// watchClock drops the lease if the wall clock has jumped ahead of the monotonic clock since the
// last step, because the monotonic clock stops while the host is suspended.
func (s *Store) watchClock() {
	ahead := time.Duration(s.at.Wall)*time.Millisecond - s.at.Now
	if s.machine != nil && ahead-s.wallAhead > s.maxClockJump() {
		s.machine.ExpireLease(s.at.Now)
	}
	s.wallAhead = ahead
}

// maxClockJump returns the largest jump that keeps the lease. It is a small part of the margin
// between lease and grace period, which exists for clock drift. The wall clock counts milliseconds.
func (s *Store) maxClockJump() time.Duration {
	replication := &s.options.Replication
	return min(max((replication.Grace-replication.Lease)/5, 2*time.Millisecond), 100*time.Millisecond)
}
