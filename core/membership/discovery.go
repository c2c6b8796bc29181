package membership

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Discovery reconnects a node and its cluster when the addresses in the configuration are out of
// date. The node sends requests to every address where a member may be: the configured ones, the
// observed ones, those in unapplied raft entries and the seed peers. The receiver learns the
// sender's address from the request, and replies with the addresses at which it has observed other
// members, which the node tries next. Nodes that have all moved thus find each other as soon as one
// of them learns of another.
//
//	n1, moved            n2, not moved            n3, moved
//	 ├──── request ──────►│◄──── request ───────┤
//	 ◄── n3 is at … ──────┤                     │
//	 ├──────────── request ─────────────────────►
//
// The messages are datagrams. Numbers are uvarints.
//
//	request    1, seen, observed
//	reply      2, seen, observed
//	claim      3, nonce (8): see identity_check.go
//	objection  4, nonce (8) of the claim
//
//	seen       the IP address at which the sender sees the receiver (length, bytes)
//	observed   count, and for each: node (20), boot, address (length, bytes, port (2))
type discoveryKind uint8

const (
	discoveryRequest discoveryKind = iota + 1
	discoveryReply
	identityClaim
	identityObjection
)

// discovery is the state of a node's search for its cluster.
type discovery struct {
	// nextAt is when the next requests are due.
	nextAt time.Duration
	// memberCursor is the index of the last member that had its turn.
	memberCursor int
	// seeds are the addresses last given to SetSeeds. They add to Options.SeedPeers.
	seeds []netip.AddrPort
	// established caches the result of inEstablishedCluster for the configuration establishedIn.
	establishedIn *topology.State
	established   bool
}

const (
	discoveryInterval = time.Second
	// discoveryFanout is how many members are tried at a time, in addition to the voters.
	discoveryFanout = 8
	// maxObservedBytes bounds the encoded size of one observed address.
	maxObservedBytes = 20 + 10 + 1 + 16 + 2
	// maxObserved bounds the number of observed addresses in a message.
	maxObserved = wire.MaxDatagram / (20 + 1 + 1 + 4 + 2)
)

// needsDiscovery reports whether the node and its cluster may be unable to reach each other: the
// node is a voter and knows no leader, or its entry in the configuration is not accurate for this
// boot, or it is still waiting for a peer to report its IP address.
func (n *Node) needsDiscovery() bool {
	if len(n.state.Nodes()) == 1 || n.join.attempt != nil || !n.canSend {
		return false
	}
	if n.registration.accurateIn != n.state || n.registration.hostUnknown {
		return true
	}
	return n.raft.machine.Role() != consensus.Observer && n.raft.machine.Leader().IsZero()
}

// advanceDiscovery sends discovery requests periodically while they are needed.
func (n *Node) advanceDiscovery() {
	if n.at.Now < n.discovery.nextAt || !n.needsDiscovery() {
		return
	}
	n.discovery.nextAt = n.at.Now + discoveryInterval
	for _, voter := range n.state.Voters() {
		n.discoverMember(voter)
	}
	nodes := n.state.Nodes()
	for range min(discoveryFanout, len(nodes)) {
		n.discovery.memberCursor = (n.discovery.memberCursor + 1) % len(nodes)
		if id := nodes[n.discovery.memberCursor].ID; !slices.Contains(n.state.Voters(), id) {
			n.discoverMember(id)
		}
	}
	for _, seed := range n.discovery.seedPeers(n.options.SeedPeers) {
		n.sendDiscoveryRequest(seed)
	}
	// Another member may now have the address that this node has left.
	if at, left := n.recordedAddr(); left && !n.identity.loopsBack {
		n.sendDiscoveryRequest(at)
	}
	// A restarted voter applies its last entries only when a leader confirms that they are
	// committed, and it may need the addresses in them to elect one.
	for entry := range n.raft.machine.Unapplied() {
		if change, err := topology.DecodeCommand(entry); err == nil {
			for _, at := range addressesIn(change) {
				n.sendDiscoveryRequest(at)
			}
		}
	}
}

// addressesIn returns the bus addresses that a change gives to members.
func addressesIn(change topology.Command) (all []netip.AddrPort) {
	switch c := change.(type) {
	case topology.SetAddress:
		if host, err := netip.ParseAddr(c.Host); err == nil {
			all = append(all, netip.AddrPortFrom(host, c.BusPort))
		}
	case topology.Batch:
		for _, one := range c.Commands {
			all = append(all, addressesIn(one)...)
		}
	}
	return all
}

func (n *Node) discoveryDeadline() time.Duration {
	if !n.needsDiscovery() {
		return step.Never
	}
	return n.discovery.nextAt
}

// discoverMember sends a discovery request to each known address of a member.
func (n *Node) discoverMember(id wire.NodeID) {
	if id == n.self {
		return
	}
	first, second := n.busAddresses(id)
	for _, at := range [...]netip.AddrPort{first, second} {
		if at.IsValid() {
			n.sendDiscoveryRequest(at)
		}
	}
}

// sendDiscoveryRequest sends a discovery request to an address.
func (n *Node) sendDiscoveryRequest(at netip.AddrPort) {
	payload := wire.AppendPrefixed([]byte{byte(discoveryRequest)}, at.Addr().AsSlice())
	n.sendDiscovery(at, n.observed.appendTo(payload, n.options.datagramRoom(), n.state, nil))
}

// sendDiscoveryReply sends a member the observed addresses of other members, and its own configured
// address if it has sent from another.
func (n *Node) sendDiscoveryReply(member *topology.Node, from netip.AddrPort) {
	payload := wire.AppendPrefixed([]byte{byte(discoveryReply)}, from.Addr().AsSlice())
	var known []observedAddr
	if at, ok := listensAt(member); ok && at != from {
		known = append(known, observedAddr{node: member.ID, boot: member.Boot, at: at})
	}
	n.sendDiscovery(from, n.observed.appendTo(payload, n.options.datagramRoom(), n.state, known))
}

func (n *Node) sendDiscovery(at netip.AddrPort, payload []byte) {
	n.counters.DatagramsSent++
	n.at.Emit(step.Effect{Kind: step.SendDatagram, To: at, Bytes: n.Seal(wire.KindDiscovery, payload)})
}

// appendTo appends known, followed by as many observed addresses as fit into a datagram.
// Voters come first, because nothing can be committed until they find each other. The other members
// take turns.
func (o *observedAddrs) appendTo(dst []byte, maxBytes int, state *topology.State, known []observedAddr) []byte {
	room := (maxBytes - len(dst) - 2) / maxObservedBytes
	chosen := make([]*observedAddr, 0, min(room, len(o.addrs)+len(known)))
	for i := range known {
		chosen = append(chosen, &known[i])
	}
	choose := func(i int, voters bool) {
		if s := &o.addrs[i]; len(chosen) < room && slices.Contains(state.Voters(), s.node) == voters {
			chosen = append(chosen, s)
		}
	}
	for i := range o.addrs {
		choose(i, true)
	}
	for i := range o.addrs {
		choose((o.cursor+i)%len(o.addrs), false)
	}
	o.cursor += len(chosen)
	dst = wire.AppendUvarint(dst, uint64(len(chosen)))
	for _, s := range chosen {
		dst = wire.AppendUvarint(append(dst, s.node[:]...), s.boot)
		dst = appendAddress(dst, s.at)
	}
	return dst
}

// readObserved is the inverse of appendTo.
func readObserved(r *wire.Reader) []observedAddr {
	reported := make([]observedAddr, r.Count(maxObserved, 20+1+1+4+2))
	for i := range reported {
		reported[i] = observedAddr{node: r.NodeID(), boot: r.Uvarint(), at: readAddress(r)}
	}
	return reported
}

// receiveDiscovery handles a discovery message from another member. The error is a *wire.Error.
func (n *Node) receiveDiscovery(sender *topology.Node, payload []byte, from netip.AddrPort) error {
	r := wire.NewReader(payload)
	kind := discoveryKind(r.Uint8())
	if kind == identityClaim || kind == identityObjection {
		// The claimed address now belongs to another node. The message has already revealed this
		// node's address to it, so nothing is left to do.
		r.Uint64()
		return r.Finish()
	}
	if kind != discoveryRequest && kind != discoveryReply {
		r.Fail(wire.Malformed)
	}
	seen, ok := netip.AddrFromSlice(r.Prefixed(16))
	if !ok {
		r.Fail(wire.Malformed)
	}
	reported := readObserved(&r)
	if err := r.Finish(); err != nil {
		return err
	}
	n.recordObservedHost(sender.ID, seen)
	if kind == discoveryRequest {
		n.sendDiscoveryReply(sender, from)
	}
	for i := range reported {
		n.tryReportedAddr(&reported[i])
	}
	return nil
}

// tryReportedAddr sends a discovery request to an address that a peer has reported for a member,
// unless this node has information that is at least as recent.
func (n *Node) tryReportedAddr(reported *observedAddr) {
	member, ok := n.state.Node(reported.node)
	if !ok || reported.boot < member.Boot {
		return
	}
	if reported.node == n.self {
		n.checkReportedAddr(reported.at)
		return
	}
	if i, seen := n.observed.find(reported.node); seen && n.observed.addrs[i].boot >= reported.boot {
		return
	}
	if configured, _ := listensAt(&member); configured == reported.at {
		return
	}
	n.options.Marks.Hit(marks.MemberFound)
	n.sendDiscoveryRequest(reported.at)
}

// seedPeers returns the configured and the resolved seed peers.
func (d *discovery) seedPeers(configured []netip.AddrPort) []netip.AddrPort {
	if len(d.seeds) == 0 {
		return configured
	}
	return slices.Concat(configured, d.seeds)
}

// inEstablishedCluster reports whether the node's cluster has both slots and other members, so that
// the node need not look for another. A cluster without slots keeps looking for the node that has
// them.
func (d *discovery) inEstablishedCluster(state *topology.State) bool {
	if d.establishedIn != state {
		d.established = isEstablished(state)
		d.establishedIn = state
	}
	return d.established
}

func isEstablished(state *topology.State) bool {
	return len(state.Nodes()) > 1 && state.AssignedSlots() > 0
}

// Seeking reports whether the node has a use for a Seeds event, because it is looking for a cluster
// to join, for its own cluster, or for a failed member.
func (n *Node) Seeking() bool {
	return !n.discovery.inEstablishedCluster(n.state) || n.needsDiscovery() || n.hasFailedMember()
}

// hasFailedMember reports whether a member has failed. That member may only have moved and know no
// valid address, in which case a seed peer's name may resolve to it.
func (n *Node) hasFailedMember() bool {
	return n.canSend && slices.ContainsFunc(n.state.Nodes(), func(member topology.Node) bool {
		return n.Health(member.ID) == topology.Failed
	})
}
