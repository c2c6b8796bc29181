package core

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
)

// lapse bounds how long clients wait for a primary without a lease. As a rule it has one again within a second or two, or knows who has taken its place. One that is
// cut off, or finds no majority of the voters, learns neither:
//
//	serves ──lease ends──► suspended: commands wait ──node timeout──► lapsed: CLUSTERDOWN, as on the smaller side of a Redis Cluster
//	   ▲                       │                                         │
//	   └───────────────────────┴──── it has a lease, or is a replica ────┘
type lapse struct {
	// suspendedAt is since when commands wait. Loading the data does not count.
	suspendedAt time.Duration
	// lapsed says that they are refused instead. Invariant: only while the node is suspended.
	lapsed bool
}

// restartLeaseTimeout is called when the primary loses or regains its lease.
func (n *Node) followSuspension() {
	n.suspendedAt = n.at.Now
	if n.lapsed {
		n.setLapsed(false)
	}
}

// decisionTimeout returns how long clients wait for a decision of the cluster. It is the node
// timeout, but long enough for a failover.
func (n *Node) patience() time.Duration {
	return max(time.Duration(n.settings.NodeTimeout)*time.Millisecond, 2*n.options.Replication.Grace)
}

// leaseTimeoutAt returns when clients stop waiting for the lease, or Never.
func (n *Node) lapseDeadline() time.Duration {
	if !n.suspended || n.lapsed || n.Loading() || n.standsStill() {
		return Never
	}
	return n.suspendedAt + n.patience()
}

// checkLeaseTimeout stops waiting for the lease once the timeout has passed. It runs between
// commands.
func (n *Node) lookAtLapse() {
	if n.Loading() {
		n.suspendedAt = n.at.Now
	}
	if n.lapseDeadline() <= n.at.Now {
		n.options.Marks.Hit(marks.LeaseLapsed)
		n.closeUndecided()
		n.setLapsed(true)
	}
}

func (n *Node) setLapsed(lapsed bool) {
	n.lapsed, n.regranted, n.stirred = lapsed, true, true
	n.refreshDuties()
	n.refreshServing()
}

// whyDown returns why this node does not serve although the cluster may be healthy, or "".
func (n *Node) whyDown() string {
	if !n.lapsed {
		return ""
	}
	if n.copies != nil {
		const wayOut = "; CLUSTER FAILOVER TAKEOVER on this node goes on with the data that it has"
		if member, waiting := n.copies.AwaitedMember(); waiting {
			return "this primary has restarted and waits for replica " + member.String() + ", which may have data that it has lost" + wayOut
		}
		if n.copies.Void() {
			return "this primary has only a part of a full sync" + wayOut
		}
	}
	return "this primary has no lease: it hears neither all replicas that are in sync nor a decision to go on without them"
}
