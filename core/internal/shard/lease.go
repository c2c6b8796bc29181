package shard

import (
	"time"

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

// Lease watches for how long a primary has lost its lease.
type Lease struct {
	// lostAt is when commands began to wait for the lease, not counting the time spent loading.
	lostAt time.Duration

	*member
}

// timeoutAt returns when clients stop waiting for the lease, or Never.
func (l *Lease) timeoutAt() time.Duration {
	if !l.Status.LeaseLost || l.Status.LeaseTimedOut || l.Status.Loading || l.held {
		return step.Never
	}
	return l.lostAt + l.DecisionTimeout()
}

// timesOut reports whether clients have now waited for the lease for too long.
func (l *Lease) timesOut() bool {
	if l.Status.Loading {
		l.lostAt = l.at.Now
	}
	return l.timeoutAt() <= l.at.Now
}

// WhyDown returns why this node does not serve although the cluster may be healthy, or "".
func (l *Lease) WhyDown() string {
	if !l.Status.LeaseTimedOut {
		return ""
	}
	if l.machine != nil {
		const remedy = "; CLUSTER FAILOVER TAKEOVER on this node continues with the longest log that it has heard of"
		if member := l.machine.Status().AwaitedMember; !member.IsZero() {
			return "this primary has restarted and waits for replica " + member.String() +
				", which may have data that it has lost, to answer or to sync its data log" + remedy +
				", and longest-log-timeout does that by itself once the replica has failed"
		}
		if l.machine.Incomplete() {
			return "this primary has only a part of a full sync" + remedy
		}
	}
	return "this primary has no lease: it cannot reach all in-sync replicas, and their removal has not been committed"
}

// Valid reports whether the node is the primary of a replicated shard and relies on a lease
// that is valid at now.
func (l *Lease) Valid(now time.Duration) bool {
	reliesOnLease := l.Status.Replicated && l.Status.Primary && !l.Status.QuorumReads
	return reliesOnLease && l.machine != nil && l.machine.Leased(max(now, l.at.Now))
}
