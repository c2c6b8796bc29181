package membership

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// observedAddrs holds the source addresses of members that send from somewhere other than their
// configured address: they have restarted elsewhere, announce a wrong address, or are behind a
// proxy. Datagrams to such a member go to both addresses, so that it can get its new address
// committed.
//
// Only a member's own datagram sets its address. An address reported by a third node (see
// discovery.go) is tried but not trusted.
type observedAddrs struct {
	// addrs is sorted by node and never contains this node.
	addrs []observedAddr
	// cursor rotates through addrs when they do not fit into one datagram.
	cursor int
}

// observedAddr is the source address of a member's last datagram.
type observedAddr struct {
	node wire.NodeID
	// boot is the boot number in that datagram.
	boot uint64
	at   netip.AddrPort
	// unanswered is the address at which a stream last got no answer, if any. The next stream tries
	// the member's other address.
	unanswered netip.AddrPort
}

func (o *observedAddrs) find(id wire.NodeID) (int, bool) {
	return slices.BinarySearchFunc(o.addrs, id, func(s observedAddr, id wire.NodeID) int { return s.node.Compare(id) })
}

// listensAt returns a node's configured bus address, or false if it has none.
func listensAt(node *topology.Node) (netip.AddrPort, bool) {
	host, err := netip.ParseAddr(node.Host)
	return netip.AddrPortFrom(host, node.BusPort), err == nil
}

// observeAddr records the source of a member's datagram, unless that is from an earlier boot.
func (n *Node) observeAddr(member *topology.Node, boot uint64, from netip.AddrPort) {
	i, seen := n.observed.find(member.ID)
	if boot < member.Boot || (seen && boot < n.observed.addrs[i].boot) || boot < n.Incarnation(member.ID)>>bootBits {
		return
	}
	if configured, ok := listensAt(member); ok && configured == from {
		// Another member that was observed here has left. It may never send again, and addrTaken
		// would forbid dialing this member for ever.
		n.observed.addrs = slices.DeleteFunc(n.observed.addrs, func(s observedAddr) bool {
			return s.node == member.ID || s.at == from
		})
		return
	}
	if seen && n.observed.addrs[i].at == from {
		n.observed.addrs[i].boot = boot
		return
	}
	n.options.Marks.Hit(marks.MemberMoved)
	if !seen {
		n.observed.addrs = slices.Insert(n.observed.addrs, i, observedAddr{})
	}
	n.observed.addrs[i] = observedAddr{node: member.ID, boot: boot, at: from}
	n.streams.closeStale(member.ID, boot, from)
	if n.canSend {
		n.sendDiscoveryReply(member, from)
	}
}

// closeStale closes the streams of a member's earlier boots, whose end may have gone unnoticed. It
// also closes streams dialed for other members at this member's new address, because they reach the
// wrong node.
func (t *streamTable) closeStale(id wire.NodeID, boot uint64, at netip.AddrPort) {
	for _, s := range slices.Clone(t.open) {
		ofEarlierBoot := s.peer == id && s.boot < boot && s.remote != at
		reachesWrongNode := s.peer != id && s.remote == at && s.id&step.InboundStream == 0
		if ofEarlierBoot || reachesWrongNode {
			t.close(s)
		}
	}
}

// prune drops the addresses that the current configuration has made obsolete.
func (o *observedAddrs) prune(view clusterView) {
	o.addrs = slices.DeleteFunc(o.addrs, func(s observedAddr) bool {
		member, ok := view.state.Node(s.node)
		configured, _ := listensAt(&member)
		return !ok || s.node == view.self || s.boot < member.Boot || s.at == configured
	})
}

// closeMoved closes the stale streams of members whose address has changed since before.
func (t *streamTable) closeMoved(view clusterView, before *topology.State) {
	nodes, old := view.state.Nodes(), before.Nodes()
	for i := range nodes {
		for len(old) > 0 && old[0].ID != nodes[i].ID && old[0].ID.Compare(nodes[i].ID) < 0 {
			old = old[1:]
		}
		if len(old) == 0 || old[0].ID != nodes[i].ID {
			continue
		}
		member := &old[0]
		old = old[1:]
		if member.Host == nodes[i].Host && member.BusPort == nodes[i].BusPort {
			continue
		}
		if at, ok := listensAt(&nodes[i]); ok && member.ID != view.self {
			if was, _ := listensAt(member); was != at {
				t.closeStale(member.ID, nodes[i].Boot, at)
			}
		}
	}
}

// busAddresses returns a member's bus addresses, the more likely one first. second is invalid if
// there is only one.
func (n *Node) busAddresses(id wire.NodeID) (first, second netip.AddrPort) {
	if n.join.attempt != nil && n.join.attempt.host == id {
		return n.join.attempt.at, netip.AddrPort{}
	}
	member, ok := n.state.Node(id)
	if !ok {
		return first, second
	}
	first, ok = listensAt(&member)
	if !ok {
		first = netip.AddrPort{}
	}
	i, seen := n.observed.find(id)
	if !seen {
		return first, second
	}
	s := &n.observed.addrs[i]
	// Prefer the observed address if the member has not registered its current boot. Otherwise the
	// configured address is the one that the member itself announces.
	if moved := s.boot > member.Boot; (moved && s.unanswered != s.at) || s.unanswered == first || !first.IsValid() {
		return s.at, first
	}
	return first, s.at
}

// busAddress returns the address to dial for a member. It returns false if there is none, or if
// another live member has that address now.
func (n *Node) busAddress(id wire.NodeID) (netip.AddrPort, bool) {
	first, _ := n.busAddresses(id)
	if !first.IsValid() || n.addrTaken(first, id) {
		return netip.AddrPort{}, false
	}
	return first, true
}

// addrTaken reports whether an address belongs to a member other than by.
func (n *Node) addrTaken(at netip.AddrPort, by wire.NodeID) bool {
	// A joining node dials only its host, which may have this node's old address.
	if n.join.attempt != nil {
		return false
	}
	if i, seen := n.observed.find(by); seen && n.observed.addrs[i].at == at {
		return false
	}
	if slices.ContainsFunc(n.observed.addrs, func(s observedAddr) bool { return s.at == at && s.node != by }) {
		return true
	}
	_, left := n.recordedAddr() // this node may have moved, and the member may have its old address
	nodes, host := n.state.Nodes(), at.Addr().String()
	for i := range nodes {
		if at.Addr().Is4() && nodes[i].Host != host { // only IPv6 has several spellings
			continue
		}
		if nodes[i].BusPort != at.Port() || nodes[i].ID == by || (left && nodes[i].ID == n.self) {
			continue
		}
		if _, elsewhere := n.observed.find(nodes[i].ID); elsewhere || n.Health(nodes[i].ID) != topology.Alive {
			continue
		}
		// Of two members with one address, the one that was heard last has it.
		if configured, ok := listensAt(&nodes[i]); ok && configured == at && !n.heardAfter(by, nodes[i].ID) {
			return true
		}
	}
	return false
}

// streamFailed switches to a member's other address if an outbound stream has had no answer. Call
// it when the stream closes, and when this node stops waiting for the answer.
func (o *observedAddrs) streamFailed(s *busStream) {
	if i, seen := o.find(s.peer); seen && s.id&step.InboundStream == 0 && s.boot == 0 {
		o.addrs[i].unanswered = s.remote
	}
}

// streamAnswered undoes streamFailed when the first answer on an outbound stream arrives late.
func (o *observedAddrs) streamAnswered(s *busStream) {
	if i, seen := o.find(s.peer); seen && o.addrs[i].unanswered == s.remote {
		o.addrs[i].unanswered = netip.AddrPort{}
	}
}

// abandonDials is called when a member has opened a stream, which shows that it has received
// nothing on another. If it sends from somewhere else than an unanswered stream was dialed to, it
// has probably left that address, and messages would wait there until the dial times out.
func (o *observedAddrs) abandonDials(streams *streamTable, id wire.NodeID) {
	i, seen := o.find(id)
	if !seen {
		return
	}
	for _, s := range streams.open {
		if s.peer == id && s.id&step.InboundStream == 0 && s.boot == 0 && s.remote != o.addrs[i].at {
			s.stale = true
		}
	}
}

// ObservedAddr returns the source address and boot number of a member's last datagram. It returns false
// unless that address differs from the configured one.
func (n *Node) ObservedAddr(id wire.NodeID) (at netip.AddrPort, boot uint64, elsewhere bool) {
	i, seen := n.observed.find(id)
	if !seen {
		return at, 0, false
	}
	return n.observed.addrs[i].at, n.observed.addrs[i].boot, true
}

func (o *observedAddrs) check(self wire.NodeID) error {
	for i, s := range o.addrs {
		if s.node == self || (i > 0 && o.addrs[i-1].node.Compare(s.node) >= 0) || !s.at.IsValid() {
			return fmt.Errorf("membership: invalid observed address of node %v: %v at index %d", s.node, s.at, i)
		}
	}
	return nil
}

// BusAddress returns the address at which a member's bus is dialed, or false if there is none.
func (n *Node) BusAddress(id wire.NodeID) (netip.AddrPort, bool) { return n.busAddress(id) }
