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
	if !s.readiness.spare {
		s.readiness.spare = !slices.ContainsFunc(s.loop.node.Info("cluster"), func(f command.Field) bool {
			return f.Name == "cluster_placement_state" && f.Value != "manual" && f.Value != "settled"
		})
	}
	if !s.readiness.spare {
		return "the node is empty, and the cluster may need it for a shard that is incomplete"
	}
	return ""
}

// readinessFields returns the fields of INFO server that show the readiness.
func (s *Server) readinessFields() []command.Field {
	if reason := s.whyNotReady(); reason != "" {
		return []command.Field{{Name: "ember_ready", Value: "0"}, {Name: "ember_not_ready_reason", Value: reason}}
	}
	return []command.Field{{Name: "ember_ready", Value: "1"}}
}
