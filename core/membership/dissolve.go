package membership

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A cluster of several nodes that has no slots dissolves into another one: each of its nodes leaves by itself, and joins the other. So nodes
// that have found each other in the wrong order become one cluster all the same.
//
//	a, b: slots          c, d: none
//	      ◄── join ──────── c, which has met a
//	      ◄── join ──────── d, which has met c there
//
// Nobody decides that. A node that has left is silent in the group for good, as one that has failed. It does not leave while something lies
// before it that gives slots to somebody: so if the group does decide that, a majority has it in its logs, and stays.

// abandon makes the node a cluster of its own that is about to join another one. That is one record: it does either both or neither.
func (n *Node) abandon() {
	n.options.Marks.Hit(marks.ClusterLeft)
	n.becomeSolo()
	n.attempt.recordAt = n.adoptAt
}

// mayLeave reports whether the node can leave its cluster for another one: nothing is lost by that.
func (n *Node) mayLeave() bool {
	if n.state.AssignedSlots() > 0 || n.resetting != nil || n.machine.Restoring() {
		return false
	}
	if held, _ := n.host.Held(); !held.Empty() {
		return false
	}
	for _, p := range n.undecided {
		if givesSlots(p.change) {
			return false
		}
	}
	for entry := range n.machine.Unapplied() {
		if change, err := topology.DecodeCommand(entry); err == nil && givesSlots(change) {
			return false
		}
	}
	return true
}

// givesSlots reports whether a cluster without slots may have some after a change.
func givesSlots(change topology.Command) bool {
	switch c := change.(type) {
	case topology.AddSlots:
		return true
	case topology.Join:
		return !c.Claims.Empty()
	case topology.Batch:
		for _, one := range c.Commands {
			if givesSlots(one) {
				return true
			}
		}
	}
	return false
}

// comesBack has a member forgotten that wants to join as a newcomer: it has left, and the configuration does not know it. It reports whether
// that is so. Who asks asks again.
func (n *Node) comesBack(from wire.NodeID) bool {
	if _, member := n.state.Node(from); !member {
		return false
	}
	for _, r := range n.removals {
		if r.node == from {
			return true
		}
	}
	if n.Health(from) != topology.Failed {
		return true // it is missed soon
	}
	n.ForgetNode(from, func(topology.Result, error) {})
	return true
}

// patientAsks is how often a node asks to join before it takes the host's cluster for one that cannot decide.
const patientAsks = 3

// tellSeeds tells the host of this node's seed peers. Its majority may have moved, or have left for a cluster with slots, and only they may lead there. This
// node cannot go there by itself while the attempt is open.
func (n *Node) tellSeeds() {
	if seeds := n.seedPeers(); len(seeds) > 0 {
		first := n.attempt.asked % len(seeds) // in turns, if they are too many
		seeds = slices.Concat(seeds[first:], seeds[:first])
		n.sendMeet(n.attempt.at, &meetMessage{kind: meetOthers, others: seeds[:min(len(seeds), maxOthers)]})
	}
}

// trySeedsOf tries the seed peers of a node whose join is undecided. A node that is alone needs nobody for the decision.
func (n *Node) trySeedsOf(joiner wire.NodeID, seeds []netip.AddrPort) {
	for _, p := range n.undecided {
		if join, ok := p.change.(topology.Join); ok && join.Node.ID == joiner && len(n.state.Nodes()) > 1 {
			n.trySeeds(seeds)
			return
		}
	}
}

// companions returns where those may be found with whom the node is in a cluster that has no slots, beside its seed peers: who has left
// knows a better one.
func (n *Node) companions() []netip.AddrPort {
	var at []netip.AddrPort
	for _, id := range n.MemberIDs() {
		if first, _ := n.busAddresses(id); first.IsValid() && id != n.self {
			at = append(at, first)
		}
	}
	return at
}
