package configuration

import (
	"slices"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// watchSeeds checks that a new node whose seed peers lead to two clusters joins neither, unless an
// operator decides. One of those peers is stale, and the node cannot tell which. It does not wait
// for a peer that is slow to answer, so a fault excuses it.
func watchSeeds(run *facts.Run) {
	run.Booted.Subscribe(func(n *facts.Node) {
		if len(n.State().Nodes()) > 1 || !seedsDisagree(n) {
			return
		}
		introduced := false
		n.Ordered.Subscribe(func(words []string) { introduced = introduced || slices.Contains(words, "MEET") })
		n.Reconfigured.Subscribe(func(before *topology.State) {
			joins := before != nil && len(before.Nodes()) == 1 && len(n.State().Nodes()) > 1
			sinceBoot := spec.Case{From: n.Began + 1, To: run.Now()}
			if joins && !introduced && seedsDisagree(n) && !run.Oracle.Excuses(spec.SeedPeers, sinceBoot) {
				n.Failf("seed peers", "has joined a cluster, although its seed peers lead to two")
			}
		})
	})
}

// seedsDisagree reports whether a node's seed peers are in several clusters with slots and members.
func seedsDisagree(n *facts.Node) bool {
	var clusters []topology.ClusterID
	for peer := range n.Run.Up {
		state := peer.State()
		established := len(state.Nodes()) > 1 && state.AssignedSlots() > 0
		if peer != n && established && slices.Contains(n.Run.Members[n.Index].Seeds, peer.Name) {
			clusters = append(clusters, state.Cluster)
		}
	}
	return len(slices.Compact(clusters)) > 1
}
