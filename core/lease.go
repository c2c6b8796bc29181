package core

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
)

// This file limits how long clients wait for a primary that has no lease. Normally it regains the
// lease, or learns of its successor, within a second or two. A primary that is cut off, or has no
// majority of the voters, does neither:
//
//	serving ─lease expires─► leaseLost: ─node timeout─► leaseTimedOut: CLUSTERDOWN, as in the
//	   ▲                     commands wait              minority of a Redis Cluster
//	   │                         │                           │
//	   └─────────────────────────┴── regains the lease, or becomes a replica

// restartLeaseTimeout is called when the primary loses or regains its lease.
func (n *Node) restartLeaseTimeout() {
	n.repl.leaseLostAt = n.at.Now
	if n.repl.leaseTimedOut {
		n.setLeaseTimedOut(false)
	}
}

// decisionTimeout returns how long clients wait for a decision of the cluster. It is the node
// timeout, but long enough for a failover.
func (r *replicationState) decisionTimeout() time.Duration {
	return max(time.Duration(r.settings.NodeTimeout)*time.Millisecond, 2*r.options.Replication.Grace)
}

// leaseTimeoutAt returns when clients stop waiting for the lease, or Never.
func (r *replicationState) leaseTimeoutAt() time.Duration {
	if !r.leaseLost || r.leaseTimedOut || r.data.loading() || r.scripts.suspended() {
		return Never
	}
	return r.leaseLostAt + r.decisionTimeout()
}

// checkLeaseTimeout stops waiting for the lease once the timeout has passed. It runs between
// commands.
func (n *Node) checkLeaseTimeout() {
	if n.Loading() {
		n.repl.leaseLostAt = n.at.Now
	}
	if n.repl.leaseTimeoutAt() <= n.at.Now {
		n.options.Marks.Hit(marks.LeaseLapsed)
		n.closeUncommitted()
		n.setLeaseTimedOut(true)
	}
}

func (n *Node) setLeaseTimedOut(timedOut bool) {
	n.repl.leaseTimedOut, n.dirty.admission, n.dirty.cluster = timedOut, true, true
	n.updateGates()
	n.updateServing()
}

// whyDown returns why this node does not serve although the cluster may be healthy, or "".
func (r *replicationState) whyDown() string {
	if !r.leaseTimedOut {
		return ""
	}
	if r.machine != nil {
		const remedy = "; CLUSTER FAILOVER TAKEOVER on this node continues with the data that it has"
		if member, waiting := r.machine.AwaitedMember(); waiting {
			return "this primary has restarted and waits for replica " + member.String() + ", which may have data that it has lost" + remedy
		}
		if r.machine.Incomplete() {
			return "this primary has only a part of a full sync" + remedy
		}
	}
	return "this primary has no lease: it cannot reach all in-sync replicas, and their removal has not been committed"
}

// HoldsLease reports whether the node is the primary of a replicated shard and relies on a lease
// that is valid at now.
func (n *Node) HoldsLease(now time.Duration) bool {
	return n.repl.replicated && n.repl.isPrimary && n.repl.machine != nil && !n.repl.quorumReads && n.repl.machine.Leased(max(now, n.at.Now))
}

// watchClock drops the lease if the wall clock has jumped ahead of the monotonic clock since the
// last step, because the monotonic clock stops while the host is suspended.
func (r *replicationState) watchClock() {
	ahead := time.Duration(r.at.Wall)*time.Millisecond - r.at.Now
	if r.machine != nil && ahead-r.wallAhead > maxClockJump {
		r.machine.ExpireLease(r.at.Now)
	}
	r.wallAhead = ahead
}

// maxClockJump is the largest jump that keeps the lease. It is a small part of the margin between
// lease and grace period, which exists for clock drift.
const maxClockJump = 100 * time.Millisecond
