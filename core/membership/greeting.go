package membership

import (
	"net/netip"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A node that the configuration does not lead to its cluster, or the cluster to it, greets the members wherever they may be: where the
// configuration has them, where they were heard, and at its seed peers. Whoever hears a greeting knows from then on where its sender is,
// and answers with where it has heard others, who are greeted next. So nodes that have all moved find each other by any one that is told
// of another.
//
//	n1, moved            n2, at its place         n3, moved
//	 ├──── greeting ─────►│◄──── greeting ──────┤
//	 ◄── n3 is at … ──────┤                     │
//	 ├──────────── greeting ────────────────────►
//
// Messages are datagrams of wire.KindWhereabouts. Numbers are uvarints.
//
//	greeting   1, seen, sightings
//	answer     2, seen, sightings
//	claim      3, life (8): see tenure.go
//	objection  4, life (8) of whoever has claimed
//
//	seen       the address at which the sender finds the receiver (length, bytes)
//	sightings  count, and for each: node (20), boot, address (length, bytes, port (2))
type whereaboutsKind uint8

const (
	greeting whereaboutsKind = iota + 1
	greetingAnswer
	identityClaim
	identityObjection
)

// greetings are how a node looks for its cluster.
type greetings struct {
	// greetAt is when the next round is due, greeted counts the members that had their turn.
	greetAt time.Duration
	greeted int
	// seeds are where members may be found, beside Options.SeedPeers, as the driver has said last.
	seeds []netip.AddrPort
	// sightingsTold counts the sightings that were told, so that each has its turn where there are too many for a datagram.
	sightingsTold int
	// accompanied says whether the cluster has slots in the configuration companyFor: it is asked often.
	companyFor  *topology.State
	accompanied bool
}

const (
	greetInterval = time.Second
	// greetedAtOnce is how many members a round greets beside the voters.
	greetedAtOnce = 8
	// maxSightingBytes is the size of one in a message, and maxSightings how many a message may have.
	maxSightingBytes = 20 + 10 + 1 + 16 + 2
	maxSightings     = wire.MaxDatagram / (20 + 1 + 1 + 4 + 2)
)

// astray reports whether the node may lack the way to its cluster, or the cluster the way to it: a voter knows nobody who leads, or the
// configuration does not say yet where the node is in this start. Nor may the node know that itself before a greeting is answered, and
// greetings and answers get lost.
func (n *Node) astray() bool {
	if len(n.state.Nodes()) == 1 || n.attempt != nil || !n.maySpeak {
		return false
	}
	return n.trueIn != n.state || n.untold || n.machine.Role() != consensus.Observer && n.machine.Leader().IsZero()
}

// advanceGreetings greets members, again and again, as long as that may help.
func (n *Node) advanceGreetings() {
	if n.at.Now < n.greetAt || !n.astray() {
		return
	}
	n.greetAt = n.at.Now + greetInterval
	for _, voter := range n.state.Voters() {
		n.greetMember(voter)
	}
	nodes := n.state.Nodes()
	for range min(greetedAtOnce, len(nodes)) {
		n.greeted = (n.greeted + 1) % len(nodes)
		if id := nodes[n.greeted].ID; !slices.Contains(n.state.Voters(), id) {
			n.greetMember(id)
		}
	}
	for _, seed := range n.seedPeers() {
		n.greet(seed)
	}
	if at, left := n.recorded(); left && !n.back { // another member may be there now
		n.greet(at)
	}
}

func (n *Node) greetingDeadline() time.Duration {
	if !n.astray() {
		return step.Never
	}
	return n.greetAt
}

// greetMember greets a member wherever it may be.
func (n *Node) greetMember(id wire.NodeID) {
	if id == n.self {
		return
	}
	first, second := n.busAddresses(id)
	for _, at := range [...]netip.AddrPort{first, second} {
		if at.IsValid() {
			n.greet(at)
		}
	}
}

// greet sends a greeting to an address.
func (n *Node) greet(at netip.AddrPort) {
	payload := wire.AppendPrefixed([]byte{byte(greeting)}, at.Addr().AsSlice())
	n.sendWhereabouts(at, n.appendSightings(payload, nil))
}

// answerGreeting tells a member where others were heard, and where the configuration has the member itself.
func (n *Node) answerGreeting(member *topology.Node, from netip.AddrPort) {
	payload := wire.AppendPrefixed([]byte{byte(greetingAnswer)}, from.Addr().AsSlice())
	var known []sighting
	if at, ok := listensAt(member); ok && at != from {
		known = append(known, sighting{node: member.ID, boot: member.Boot, at: at})
	}
	n.sendWhereabouts(from, n.appendSightings(payload, known))
}

func (n *Node) sendWhereabouts(at netip.AddrPort, payload []byte) {
	n.counters.DatagramsSent++
	n.at.Emit(step.Effect{Kind: step.SendDatagram, To: at, Bytes: n.Seal(wire.KindWhereabouts, payload)})
}

// appendSightings appends what is known and as many sightings as a datagram has room for: those of voters first, since they have to find each other before
// anything can be decided, and of the others some each time.
func (n *Node) appendSightings(dst []byte, known []sighting) []byte {
	room := (n.datagramRoom() - len(dst) - 2) / maxSightingBytes
	chosen := make([]*sighting, 0, min(room, len(n.sightings)+len(known)))
	for i := range known {
		chosen = append(chosen, &known[i])
	}
	choose := func(i int, voters bool) {
		if s := &n.sightings[i]; len(chosen) < room && slices.Contains(n.state.Voters(), s.node) == voters {
			chosen = append(chosen, s)
		}
	}
	for i := range n.sightings {
		choose(i, true)
	}
	for i := range n.sightings {
		choose((n.sightingsTold+i)%len(n.sightings), false)
	}
	n.sightingsTold += len(chosen)
	dst = wire.AppendUvarint(dst, uint64(len(chosen)))
	for _, s := range chosen {
		dst = wire.AppendUvarint(append(dst, s.node[:]...), s.boot)
		dst = appendAddress(dst, s.at)
	}
	return dst
}

// receiveWhereabouts handles a message of another member about where nodes are. The error is a *wire.Error.
func (n *Node) receiveWhereabouts(sender *topology.Node, payload []byte, from netip.AddrPort) error {
	r := wire.NewReader(payload)
	kind := whereaboutsKind(r.Uint8())
	if kind == identityClaim || kind == identityObjection {
		r.Uint64() // who is at that address now is another node, which has made itself known by the message
		return r.Finish()
	}
	if kind != greeting && kind != greetingAnswer {
		r.Fail(wire.Malformed)
	}
	seen, ok := netip.AddrFromSlice(r.Prefixed(16))
	if !ok {
		r.Fail(wire.Malformed)
	}
	told := make([]sighting, r.Count(maxSightings, 20+1+1+4+2))
	for i := range told {
		told[i] = sighting{node: r.NodeID(), boot: r.Uvarint(), at: readAddress(&r)}
	}
	if err := r.Finish(); err != nil {
		return err
	}
	n.foundBy(sender.ID, seen)
	if kind == greeting {
		n.answerGreeting(sender, from)
	}
	for i := range told {
		n.try(&told[i])
	}
	return nil
}

// try greets a member at an address that another one has told, unless this node knows better.
func (n *Node) try(told *sighting) {
	member, ok := n.state.Node(told.node)
	if !ok || told.boot < member.Boot {
		return
	}
	if told.node == n.self {
		n.doubt(told.at)
		return
	}
	if i, seen := n.whereabouts.find(told.node); seen && n.sightings[i].boot >= told.boot {
		return
	}
	if configured, _ := listensAt(&member); configured == told.at {
		return
	}
	n.options.Marks.Hit(marks.MemberFound)
	n.greet(told.at)
}

// seedPeers returns where members may be found.
func (n *Node) seedPeers() []netip.AddrPort {
	if len(n.seeds) == 0 {
		return n.options.SeedPeers
	}
	return slices.Concat(n.options.SeedPeers, n.seeds)
}

// settledIn reports whether the node is in a cluster that has begun to serve, so that it need not look for one. One of several nodes
// without a slot waits for the node that brings them.
func (n *Node) settledIn() bool {
	if n.companyFor != n.state {
		n.companyFor, n.accompanied = n.state, len(n.state.Nodes()) > 1 && n.state.AssignedSlots() > 0
	}
	return n.accompanied
}

// Seeking reports whether the node would use a Seeds event: it looks for nodes to be one cluster with, for its own cluster, or for a member.
func (n *Node) Seeking() bool { return !n.settledIn() || n.astray() || n.missesMember() }

// missesMember reports whether a member has failed. It may only have moved, and know of no address that is still right: a seed peer's name may lead to it.
func (n *Node) missesMember() bool {
	return n.maySpeak && slices.ContainsFunc(n.state.Nodes(), func(member topology.Node) bool { return n.Health(member.ID) == topology.Failed })
}
