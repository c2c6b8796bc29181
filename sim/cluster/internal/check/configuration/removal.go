package configuration

import (
	"slices"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: a removed voter discards its raft log only once the remaining voters have applied the
// removal. If the leader failed then, one that has not might need that vote for ever.

func watchRemovals(run *facts.Run) {
	run.Booted.Subscribe(func(n *facts.Node) {
		var id uint64
		var group facts.Group
		n.StepEnds.Call(func() {
			if id != 0 && n.Consensus().ID() == 0 && facts.GroupOf(n.State()) == group {
				checkRemoved(n, consensus.Member{ID: id, Node: n.ID()})
			}
			id = n.Consensus().ID()
			group = facts.GroupOf(n.State())
		})
	})
}

// checkRemoved checks a node that has just given up its raft ID.
func checkRemoved(n *facts.Node, removed consensus.Member) {
	var members []*facts.Node
	newest := n.Consensus()
	for other := range n.Run.Up {
		// A disk that has gone back may have forgotten the removal.
		if !facts.SameGroup(other.State(), n.State()) || n.Run.RestoredVoters[other.Index] || other.Excuses(spec.NodeLog) {
			continue
		}
		members = append(members, other)
		if other.Consensus().Applied() > newest.Applied() {
			newest = other.Consensus()
		}
	}
	if slices.Contains(newest.Members(), removed) {
		return // the nodes that know the remaining voters are down
	}
	for _, other := range members {
		raft := other.Consensus()
		remains := hasVoter(newest, consensus.Member{ID: raft.ID(), Node: other.ID()})
		if remains && hasVoter(raft, removed) {
			n.Failf("removed voter", "has discarded its log as raft member %d, but the voter %s still counts it", removed.ID, other.Name)
		}
	}
}

// hasVoter reports whether a member votes, as far as a machine has applied its log.
func hasVoter(raft *consensus.Machine, member consensus.Member) bool {
	status := raft.Status()
	votes := slices.Contains(status.Voters, member.Node) || slices.Contains(status.Outgoing, member.Node)
	return votes && slices.Contains(raft.Members(), member)
}
