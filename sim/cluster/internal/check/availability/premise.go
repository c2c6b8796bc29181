package availability

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// This file decides whether a cluster is healthy, and which nodes a fault takes away.

// largestSkew is how far the wall clocks of a healthy cluster may differ. A replica whose clock is
// far ahead delays its takeover.
const largestSkew = 5 * time.Second

// isSuitable reports whether the settings of a run let the laws of service apply.
func isSuitable(run *facts.Run) bool {
	return run.MaxMemory == 0 && !slices.ContainsFunc(run.Nodes, func(n *facts.Node) bool { return n == nil || !isPrompt(n) })
}

// healthyLeader returns the raft leader if the cluster was healthy at a time since which no node
// has made a step, and otherwise nil.
func healthyLeader(run *facts.Run, at time.Duration) *facts.Node {
	index := slices.IndexFunc(run.Nodes, func(n *facts.Node) bool {
		return n != nil && n.Consensus().Role() == consensus.Leader
	})
	if index < 0 || !isSuitable(run) {
		return nil
	}
	leader := run.Nodes[index]
	state, raft := leader.Newest(), leader.Consensus().Status()
	hasSettled := len(raft.Outgoing) == 0 && len(raft.Voters) == len(state.Voters()) && !isMigrating(state)
	if !hasSettled || len(state.Nodes()) != len(run.Nodes) {
		return nil
	}
	for _, n := range run.Nodes {
		if n == nil || n.Began >= at || n.State().Stamp() != state.Stamp() {
			return nil
		}
		skew := time.Duration(n.Host.Wall()-leader.Host.Wall()) * time.Millisecond
		if skew.Abs() >= largestSkew || n.WhyNotReady() != "" {
			return nil
		}
	}
	return leader
}

// lostNodes returns the nodes that a fault stops, or cuts off from all others. It returns nil for
// any other fault, and if the others lack a majority of the voters.
func lostNodes(run *facts.Run, f *sim.Fault, state *topology.State) []topology.NodeID {
	var named, others []topology.NodeID
	cutsAll := true
	for i, host := range run.Hosts {
		if slices.Contains(f.Hosts, host.Name()) {
			named = append(named, run.IDs[i])
			continue
		}
		others = append(others, run.IDs[i])
		cutsAll = cutsAll && (len(f.Peers) == 0 || slices.Contains(f.Peers, host.Name()))
	}
	hasMajority := func(side []topology.NodeID) bool {
		return state.HasQuorum(func(id topology.NodeID) bool { return slices.Contains(side, id) })
	}
	stops := slices.Contains([]sim.FaultKind{sim.FaultCrash, sim.FaultKill, sim.FaultPause, sim.FaultSuspend}, f.Kind)
	separates := slices.Contains([]sim.FaultKind{sim.FaultPartition, sim.FaultPartitionOneWay, sim.FaultClog}, f.Kind)
	onlyNodes := len(named) == len(f.Hosts)
	switch {
	case !onlyNodes || f.Amount != 0 || !cutsAll:
	case (stops || separates) && hasMajority(others):
		return named
	case separates && len(f.Peers) == len(others) && hasMajority(named): // the clients reach both sides
		return others
	}
	return nil
}
