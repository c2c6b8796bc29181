package core

import (
	"cmp"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// WhyNotReady returns why a rolling update must not stop the next node yet, or "" if this node does
// its part in the cluster. Unlike Ready, that can change back and forth. Only a new node, or one that
// has replaced a member, waits for other shards, because otherwise one lost shard would take every
// node out of its load balancer. Call it between steps, or from Options.Process.
func (n *Node) WhyNotReady() string {
	switch {
	case n.Loading():
		return "the node is loading its keys"
	case !n.Ready():
		return cmp.Or(n.View().FailReason, "the node waits for a majority of the voters to commit its start")
	case n.Joining():
		return "the node has not joined a cluster that has slots"
	case n.store.SyncHangs():
		return "the disk hangs, and the node acknowledges no write"
	}
	shard, _ := n.State().ShardOf(n.ID())
	if shard.Primary != n.ID() {
		return cmp.Or(n.whyReplicaNotReady(), n.placement.WhyNotReady())
	}
	return cmp.Or(n.whyPrimaryNotReady(&shard), n.placement.WhyNotReady())
}

func (n *Node) whyReplicaNotReady() string {
	switch m := n.Replication(); {
	case m == nil || m.Incomplete():
		return "the replica has not finished its full sync"
	case !m.HearsAt(n.at.Now):
		return "the replica does not hear its primary"
	case !m.InSync():
		return "the replica is not in sync"
	// In the last two cases it may have left the in-sync set, and not know yet.
	case m.Status().Resumes:
		return "the replica has only just heard its primary again"
	case n.cluster.Outdated():
		return "the replica lacks the newest configuration"
	}
	return ""
}

func (n *Node) whyPrimaryNotReady(shard *topology.Shard) string {
	neverReplicated := shard.Revision == 0
	switch m := n.Replication(); {
	case len(shard.Members) == 1 && (neverReplicated || n.State().SlotsOf(shard.ID).Empty()):
	case m == nil || !m.Serves():
		return "the primary waits for the other members of its shard"
	case n.View().Outdated, n.settings.ReadConsistency != settings.ReadQuorum && !n.HoldsLease(0):
		return "the primary has no lease"
	}
	return ""
}
