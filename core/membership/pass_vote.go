package membership

import (
	"slices"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// PassVote takes the next step in giving up the vote of a node that is about to stop. The leader
// would replace it only after the replacement delay, and more voters may have stopped by then. It
// reports whether the node should stay and call it again.
//
// The node proposes the voters that the leader would choose after that delay. It keeps its vote if
// it would be among them, as one of the last three, or if Options.KeepsSoleVote applies.
func (n *Node) PassVote() (waits bool) {
	voters := n.state.Voters()
	live := func(id wire.NodeID) bool { return n.Health(id) != topology.Failed }
	switch {
	case n.gossip == nil || n.Joining() || n.log.err != nil || !n.state.HasQuorum(live):
		return false
	case n.voting.proposing:
		return true
	case !slices.Contains(voters, n.self):
		return n.awaitsRemovalFromRaft()
	case n.options.KeepsSoleVote && len(voters) == 1 && n.ownsAllSlots():
		return false
	}
	choice := topology.ChooseVoters(n.state, n.fitnessWithoutSelf)
	unwilling := func(id wire.NodeID) bool {
		barred := n.state.Excluded(id) || slices.Contains(n.state.Draining(), id)
		return barred && !slices.Contains(voters, id)
	}
	if slices.Contains(choice, n.self) || slices.ContainsFunc(choice, unwilling) {
		return false
	}
	n.options.Marks.Hit(marks.VotePassed)
	n.proposeVoters(choice)
	return n.voting.proposing
}

// ownsAllSlots reports whether this node is the only primary with slots.
func (n *Node) ownsAllSlots() bool {
	shard, _ := n.state.ShardOf(n.self)
	owned := n.state.SlotsOf(shard.ID)
	return n.ownsSlots(n.self) && owned.Len() == n.state.AssignedSlots()
}

// awaitsRemovalFromRaft reports whether raft still counts this node, and the new voters can catch
// up. The node does not wait for all voters to confirm its removal, which may take an election
// timeout, because the leader tells them at the same time.
func (n *Node) awaitsRemovalFromRaft() bool {
	group := n.raft.machine.Status()
	removed := group.Role == consensus.Observer || group.Role == consensus.Leaving
	neverVotes := func(id wire.NodeID) bool {
		return !slices.Contains(group.Voters, id) && n.Health(id) == topology.Failed
	}
	return !removed && !slices.ContainsFunc(n.state.Voters(), neverVotes)
}

// fitnessWithoutSelf rates a node as a voter after this one has stopped. Unlike fitness it does not
// ask raft, where only the leader hears the other voters.
func (n *Node) fitnessWithoutSelf(id wire.NodeID) topology.Fitness {
	switch {
	case id == n.self:
		return topology.Replaced
	case n.Health(id) == topology.Alive && (n.HasHeard(id) || slices.Contains(n.state.Voters(), id)):
		return topology.Fit
	}
	return topology.Doubtful
}
