package membership

import (
	"slices"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// PassVote takes the next step in giving up the vote of a node that is about to stop. The leader
// would replace it only after the replacement delay, and more voters may have stopped by then. It
// reports whether the node should stay and call it again.
//
// The node proposes the voters that the leader would choose after that delay. It keeps its vote if
// it would be among them, as one of the last three.
func (n *Node) PassVote() (waits bool) {
	voters := n.state.Voters()
	live := func(id wire.NodeID) bool { return n.Health(id) != topology.Failed }
	switch {
	case n.gossip == nil || n.Joining() || n.log.err != nil || !n.state.HasQuorum(live):
		return false
	case n.voting.proposing:
		return true
	case !slices.Contains(voters, n.self):
		// Raft counts this node until the new voters have caught up and know of its removal.
		return n.raft.machine.Role() != consensus.Observer
	}
	choice := topology.ChooseVoters(n.state, n.fitnessWithoutSelf)
	unwilling := func(id wire.NodeID) bool { return n.state.Excluded(id) && !slices.Contains(voters, id) }
	if slices.Contains(choice, n.self) || slices.ContainsFunc(choice, unwilling) {
		return false
	}
	n.options.Marks.Hit(marks.VotePassed)
	n.proposeVoters(choice)
	return n.voting.proposing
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
