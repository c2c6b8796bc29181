package server

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// A node is ready while it does its part in the cluster, so that a rolling update may stop the next
// node. Readiness ignores other shards, because otherwise one lost shard would take every node out
// of its load balancer.

// readinessCheck is the state of whyNotReady.
type readinessCheck struct {
	// stop is closed when the node has been asked to stop.
	stop <-chan struct{}
	// spare is set once the cluster has had no use for this empty node.
	spare bool
}

// whyNotReady returns why the node is not ready, or "" if it is. It must run on the loop.
func (s *Server) whyNotReady() string {
	node := s.loop.node
	select {
	case <-s.readiness.stop:
		return "the node is stopping"
	default:
	}
	switch {
	case node.Loading():
		return "the node is loading its keys"
	case s.loop.logs[core.NodeLog].failure != nil || s.loop.logs[core.DataLog].failure != nil || node.DataLog().Failure() != "":
		return "the disk has failed"
	case !node.Ready():
		return cmp.Or(node.View().FailReason, "the node waits for a majority of the voters to commit its start")
	case node.Joining() || !s.ready():
		return "the node has not joined a cluster that has slots"
	case replacesVoter(node):
		return "the node's predecessor, which had the same name, is still a voter"
	}
	shard, _ := node.State().ShardOf(node.ID())
	switch {
	case shard.Primary != node.ID():
		return whyReplicaNotReady(node)
	case len(shard.Members) == 1 && node.State().SlotsOf(shard.ID).Empty():
		return s.whyEmptyNodeNotReady()
	}
	return s.whyPrimaryNotReady(&shard)
}

func whyReplicaNotReady(node *core.Node) string {
	switch m := node.Replication(); {
	case m == nil || m.Incomplete():
		return "the replica has not finished its full sync"
	case !m.Hears():
		return "the replica does not hear its primary"
	case !m.InSync():
		return "the replica is not in sync"
	}
	return ""
}

func (s *Server) whyPrimaryNotReady(shard *topology.Shard) string {
	node := s.loop.node
	switch m := node.Replication(); {
	case shard.Revision == 0 && len(shard.Members) == 1: // it has never had a replica
	case m == nil || !m.Serves():
		return "the primary waits for the other members of its shard"
	case node.View().Outdated, s.settings.ReadConsistency != settings.ReadQuorum && !node.HoldsLease(0):
		return "the primary has no lease"
	}
	return ""
}

// whyEmptyNodeNotReady holds back a node without slots while the cluster may still make it a
// replica. It may be a node that has lost its disk, and the next one to stop may have the last copy
// of its data. A spare stays ready when another node fails later.
func (s *Server) whyEmptyNodeNotReady() string {
	node := s.loop.node
	s.readiness.spare = s.readiness.spare || node.State().Policy().Members == 0 || hasProbedAll(node) &&
		slices.Contains(node.Info("cluster"), command.Field{Name: "cluster_placement_state", Value: "settled"})
	if !s.readiness.spare {
		return "the node is empty, and the cluster may need it for a shard that is incomplete"
	}
	return ""
}

// hasProbedAll reports whether every other member has answered the node or has failed. Until then a
// member that has just died still counts as alive.
func hasProbedAll(node *core.Node) bool {
	view := node.View()
	return !slices.ContainsFunc(view.State.Nodes(), func(n topology.Node) bool {
		return n.ID != view.Self && !view.HasFailed(n.ID) && view.PongReceived(n.ID) == 0
	})
}

// replacesVoter reports whether the node's predecessor is still a voter, so that stopping another
// node could cost the majority.
func replacesVoter(node *core.Node) bool {
	state := node.State()
	return state.Policy().Members > 0 && slices.ContainsFunc(state.Voters(), func(voter topology.NodeID) bool {
		successor, ok := state.Successor(voter, node.Health)
		return ok && successor == node.ID()
	})
}

// readinessFields returns the fields of INFO server that show the readiness.
func (s *Server) readinessFields() []command.Field {
	if reason := s.whyNotReady(); reason != "" {
		return []command.Field{{Name: "ember_ready", Value: "0"}, {Name: "ember_not_ready_reason", Value: reason}}
	}
	return []command.Field{{Name: "ember_ready", Value: "1"}}
}
