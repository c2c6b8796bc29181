package membership

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// whereabouts are where members were heard that were not heard where the configuration has them: they have come back at another
// address, or what they announce is wrong, or lies behind a forwarder. Who answers such a member answers it there too, so that it can have
// its new address decided.
//
// Only a member's own datagram says where it is. What others tell of it (greeting.go) is tried, never believed.
type whereabouts struct {
	// sightings are sorted by node. Invariant: unique, and of other nodes than this one.
	sightings []sighting
}

// sighting is where a member was heard last.
type sighting struct {
	node wire.NodeID
	// boot is the start of the member in which it was heard there.
	boot uint64
	at   netip.AddrPort
	// elsewhere says that the next stream to the member goes to the other one of its two addresses, since the last one led to nobody.
	elsewhere bool
}

func (w *whereabouts) find(id wire.NodeID) (int, bool) {
	return slices.BinarySearchFunc(w.sightings, id, func(s sighting, id wire.NodeID) int { return s.node.Compare(id) })
}

// listensAt returns where the configuration has a node listen for its peers; false if it does not say.
func listensAt(node *topology.Node) (netip.AddrPort, bool) {
	host, err := netip.ParseAddr(node.Host)
	return netip.AddrPortFrom(host, node.BusPort), err == nil
}

// sight notes where a datagram of a member has come from. What an earlier life of it has sent says nothing any more.
func (n *Node) sight(member *topology.Node, boot uint64, from netip.AddrPort) {
	i, seen := n.whereabouts.find(member.ID)
	if boot < member.Boot || seen && boot < n.sightings[i].boot || boot < n.Incarnation(member.ID)>>bootBits {
		return
	}
	if configured, ok := listensAt(member); ok && configured == from {
		if seen {
			n.sightings = slices.Delete(n.sightings, i, i+1)
		}
		return
	}
	if seen && n.sightings[i].at == from {
		n.sightings[i].boot = boot
		return
	}
	n.options.Marks.Hit(marks.MemberMoved)
	if !seen {
		n.sightings = slices.Insert(n.sightings, i, sighting{})
	}
	n.sightings[i] = sighting{node: member.ID, boot: boot, at: from}
	n.closeStale(member.ID, boot, from)
	if n.maySpeak {
		n.answerGreeting(member, from)
	}
}

// closeStale closes the streams of a member's earlier life, whose end may not have been told, and those to others that were opened to
// where the member is now: what is sent on them reaches the wrong node.
func (n *Node) closeStale(id wire.NodeID, boot uint64, at netip.AddrPort) {
	for _, s := range slices.Clone(n.streams.open) {
		if s.peer == id && s.boot < boot && s.remote != at || s.peer != id && s.remote == at && s.id&step.InboundStream == 0 {
			n.closeStream(s)
		}
	}
}

// forgetSightings drops those that a new configuration has made void.
func (n *Node) forgetSightings() {
	n.sightings = slices.DeleteFunc(n.sightings, func(s sighting) bool {
		member, ok := n.state.Node(s.node)
		configured, _ := listensAt(&member)
		return !ok || s.node == n.self || s.boot < member.Boot || s.at == configured
	})
}

// followMoves closes the streams to where members are no more, as the configuration says since another one was in force.
func (n *Node) followMoves(before *topology.State) {
	nodes := n.state.Nodes()
	for i := range nodes {
		at, ok := listensAt(&nodes[i])
		if member, known := before.Node(nodes[i].ID); known && ok && nodes[i].ID != n.self {
			if was, _ := listensAt(&member); was != at {
				n.closeStale(member.ID, nodes[i].Boot, at)
			}
		}
	}
}

// busAddresses returns where a member listens for its peers, the likelier address first; the second is not valid if there is one only.
func (n *Node) busAddresses(id wire.NodeID) (first, second netip.AddrPort) {
	if n.attempt != nil && n.attempt.host == id {
		return n.attempt.at, netip.AddrPort{}
	}
	member, ok := n.state.Node(id)
	if !ok {
		return first, second
	}
	first, ok = listensAt(&member)
	if !ok {
		first = netip.AddrPort{}
	}
	i, seen := n.whereabouts.find(id)
	if !seen {
		return first, second
	}
	s := &n.sightings[i]
	// In its present start the member has not had its address decided yet, or it says itself that it is found there.
	if moved := s.boot > member.Boot; moved != s.elsewhere || !first.IsValid() {
		return s.at, first
	}
	return first, s.at
}

// busAddress returns where a stream to a member is to be opened: not where another living member is found by now.
func (n *Node) busAddress(id wire.NodeID) (netip.AddrPort, bool) {
	first, _ := n.busAddresses(id)
	if !first.IsValid() || n.taken(first, id) {
		return netip.AddrPort{}, false
	}
	return first, true
}

// taken reports whether an address is that of another member than the one that is to be found there.
func (n *Node) taken(at netip.AddrPort, by wire.NodeID) bool {
	if n.attempt != nil { // it speaks to its host alone, which may be where this node was
		return false
	}
	if i, seen := n.whereabouts.find(by); seen && n.sightings[i].at == at {
		return false
	}
	if slices.ContainsFunc(n.sightings, func(s sighting) bool { return s.at == at && s.node != by }) {
		return true
	}
	_, left := n.recorded() // this node may have come back elsewhere, and the other one have its old address
	nodes := n.state.Nodes()
	for i := range nodes {
		if nodes[i].BusPort != at.Port() || nodes[i].ID == by || left && nodes[i].ID == n.self {
			continue
		}
		if _, elsewhere := n.whereabouts.find(nodes[i].ID); elsewhere || n.Health(nodes[i].ID) != topology.Alive {
			continue
		}
		if configured, ok := listensAt(&nodes[i]); ok && configured == at {
			return true
		}
	}
	return false
}

// streamFailed has the next stream to a member try its other address, if the last one was never answered.
func (n *Node) streamFailed(s *busStream) {
	if i, seen := n.whereabouts.find(s.peer); seen && s.id&step.InboundStream == 0 && s.boot == 0 {
		n.sightings[i].elsewhere = !n.sightings[i].elsewhere
	}
}

// HeardAt returns where a member was heard that was not heard where the configuration has it, and in which of its starts; false if there is
// no such place.
func (n *Node) HeardAt(id wire.NodeID) (at netip.AddrPort, boot uint64, elsewhere bool) {
	i, seen := n.whereabouts.find(id)
	if !seen {
		return at, 0, false
	}
	return n.sightings[i].at, n.sightings[i].boot, true
}

func (n *Node) checkWhereabouts() error {
	for i, s := range n.sightings {
		if s.node == n.self || i > 0 && n.sightings[i-1].node.Compare(s.node) >= 0 || !s.at.IsValid() {
			return fmt.Errorf("membership: node %v was heard at %v, in place %d", s.node, s.at, i)
		}
	}
	return nil
}
