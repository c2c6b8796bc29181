package membership

import (
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Nodes that join each other in a cycle would wait forever. A node whose host is itself joining
// therefore follows the attempts from host to host. If they lead back to it and it has the lowest
// ID in the cycle, it aborts its own attempt.
//
//	a ──joins──► b ──joins──► c ──joins──► a     a has the lowest ID, and asks b for the abort
//	a ◄─────────────────────── c, then b         the others now find a host that can admit them

// cycleCheck is the chain of hosts that a node has followed so far.
type cycleCheck struct {
	// number identifies the check's hellos. It is 0 before the first check.
	number uint64
	// nodes is the chain, starting with this node.
	nodes []wire.NodeID
}

// maxCycle bounds the length of the chain.
const maxCycle = 256

// beginCycleCheck starts a new chain. next is the host's own host.
func (n *Node) beginCycleCheck(next wire.NodeID, at netip.AddrPort) {
	a := n.join.attempt
	a.cycle = cycleCheck{number: n.options.Random.Uint64() | 1, nodes: []wire.NodeID{n.self, a.host}}
	n.followHost(next, at)
}

// cycleAnswered extends the chain if its last node has answered that it is joining too.
func (n *Node) cycleAnswered(p party) {
	a := n.join.attempt
	if p.Joining && len(a.cycle.nodes) > 0 && a.cycle.nodes[len(a.cycle.nodes)-1] == p.Node {
		n.followHost(p.Host, p.hostAt)
	}
}

// followHost asks the next node in the chain for its host, or breaks the cycle if it has closed.
func (n *Node) followHost(next wire.NodeID, at netip.AddrPort) {
	a := n.join.attempt
	if next == n.self {
		if !a.aborting && topology.StaysHost(a.cycle.nodes) == n.self {
			n.options.Marks.Hit(marks.RingBroken)
			a.aborting = true
			a.requestAt = n.at.Now
		}
		return
	}
	if slices.Contains(a.cycle.nodes, next) || len(a.cycle.nodes) == maxCycle {
		return // a cycle without this node, which its own members will break
	}
	a.cycle.nodes = append(a.cycle.nodes, next)
	n.sendMeet(at, &meetMessage{kind: meetHello, number: a.cycle.number, party: n.join.party(n.view())})
}
