package membership

import (
	"crypto/sha256"
	"net/netip"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// A meetMessage passes between nodes that need not be in the same cluster. It begins with its kind
// (1) and the sender's bus port (2), which the receiver needs to answer a message that came on a
// stream. Numbers are uvarints.
//
//	hello     seen (16 or 4 bytes, with length), number (8), party
//	party     seen, number, party: the answer to a hello
//	invite    seen, party: the receiver should join the sender
//	join      seen, a topology.Join (the rest)
//	abort     token (16)
//	others    count and addresses of members of the sender's cluster
//	outcome   token (16), outcome (1), a node (20) and its address (if busy: the sender's own
//	          host; if redirect: another member), a text (the rest)
//	challenge a nonce as the token (16); see admission
//	proof     that token, and HMACs of 32 bytes each (the rest)
//
//	party     number of nodes in the cluster, flags (1), if joining: host (20), its address,
//	          and in standalone mode the number of databases (2)
//
// seen is the IP address at which the sender sees the receiver, which may not know its own.
type meetMessage struct {
	kind    meetKind
	port    uint16
	seen    netip.Addr
	number  uint64
	party   party
	join    []byte
	token   topology.JoinToken
	outcome outcome
	text    string
	others  []netip.AddrPort
	proofs  []byte
}

type meetKind uint8

const (
	meetHello meetKind = iota + 1
	meetParty
	meetInvite
	meetJoin
	meetAbort
	meetOutcome
	meetOthers
	meetChallenge
	meetProof
)

// outcome is a host's reply to a join or abort request.
type outcome uint8

const (
	outcomeJoined   outcome = iota + 1 // committed: the node is a member
	outcomeAborted                     // committed: this attempt can never succeed
	outcomeRefused                     // not committed: the node cannot join at present
	outcomeBusy                        // not committed: the host is itself joining a cluster
	outcomeRedirect                    // not committed: the host names another member to ask
)

// party describes a node in a meeting. hostAt is the address of the host that it is joining.
type party struct {
	topology.Party
	hostAt netip.AddrPort
	// databases is the node's mode; see topology.State.Databases.
	databases int
}

// The flags of a party. The byte was once a boolean for partyJoining, so the other flags are 0 in
// the common case: a cluster has slots if and only if it has several nodes. partyUnusual marks the
// exceptions, a cluster of several nodes without slots and a single node with slots.
const (
	partyJoining byte = 1 << iota
	partyUnusual
	partyStandalone
)

// maxMeetText bounds the length of a refusal's text, in bytes.
const maxMeetText = 512

func (m *meetMessage) append(dst []byte) []byte {
	dst = wire.AppendUint16(append(dst, byte(m.kind)), m.port)
	switch m.kind {
	case meetHello, meetParty, meetInvite, meetJoin:
		dst = wire.AppendPrefixed(dst, m.seen.AsSlice())
	case meetOthers:
		dst = appendAddresses(dst, m.others)
	default:
		dst = append(dst, m.token[:]...)
	}
	switch m.kind {
	case meetHello, meetParty:
		dst = m.party.append(wire.AppendUint64(dst, m.number))
	case meetInvite:
		dst = m.party.append(dst)
	case meetJoin:
		dst = append(dst, m.join...)
	case meetProof:
		dst = append(dst, m.proofs...)
	case meetOutcome:
		dst = append(dst, byte(m.outcome))
		if m.outcome >= outcomeBusy {
			dst = append(dst, m.party.Host[:]...)
			dst = appendAddress(dst, m.party.hostAt)
		}
		dst = append(dst, m.text[:min(len(m.text), maxMeetText)]...)
	}
	return dst
}

func (p *party) append(dst []byte) []byte {
	flags := byte(0)
	if p.Joining {
		flags |= partyJoining
	}
	if p.Slots != (p.Nodes > 1) {
		flags |= partyUnusual
	}
	if p.databases > 0 {
		flags |= partyStandalone
	}
	dst = append(wire.AppendUvarint(dst, uint64(p.Nodes)), flags)
	if p.Joining {
		dst = appendAddress(append(dst, p.Host[:]...), p.hostAt)
	}
	if p.databases > 0 {
		dst = wire.AppendUint16(dst, uint16(p.databases))
	}
	return dst
}

// decodeMeet is the inverse of append. The sender's IDs are in the envelope. The error is a
// *wire.Error.
func decodeMeet(payload []byte) (*meetMessage, error) {
	r := wire.NewReader(payload)
	m := &meetMessage{kind: meetKind(r.Uint8()), port: r.Uint16()}
	if m.port == 0 || m.kind == 0 || m.kind > meetProof {
		r.Fail(wire.Malformed)
	}
	switch m.kind {
	case meetHello, meetParty, meetInvite, meetJoin:
		if seen := r.Prefixed(16); len(seen) > 0 {
			var ok bool
			m.seen, ok = netip.AddrFromSlice(seen)
			if !ok {
				r.Fail(wire.Malformed)
			}
		}
	case meetOthers:
		m.others = readAddresses(&r)
	default:
		copy(m.token[:], r.Bytes(len(m.token)))
	}
	switch m.kind {
	case meetHello, meetParty:
		m.number = r.Uint64()
		m.party = readParty(&r)
	case meetInvite:
		m.party = readParty(&r)
	case meetJoin:
		m.join = r.Bytes(r.Len())
	case meetProof:
		m.proofs = r.Bytes(min(r.Len()/sha256.Size, maxProofs) * sha256.Size)
	case meetOutcome:
		m.readOutcome(&r)
	}
	return m, r.Finish()
}

func (m *meetMessage) readOutcome(r *wire.Reader) {
	m.outcome = outcome(r.Uint8())
	if m.outcome == 0 || m.outcome > outcomeRedirect || r.Len() > maxMeetText+64 {
		r.Fail(wire.Malformed)
	}
	if m.outcome >= outcomeBusy {
		m.party.Host = r.NodeID()
		m.party.hostAt = readAddress(r)
	}
	m.text = string(r.Bytes(r.Len()))
}

func readParty(r *wire.Reader) party {
	var p party
	nodes, flags := r.Uvarint(), r.Uint8()
	if nodes == 0 || nodes > topology.MaxNodes || flags > partyJoining|partyUnusual|partyStandalone {
		r.Fail(wire.Malformed)
		return p
	}
	p.Nodes = int(nodes)
	p.Joining = flags&partyJoining != 0
	p.Slots = (p.Nodes > 1) != (flags&partyUnusual != 0)
	if p.Joining {
		p.Host = r.NodeID()
		p.hostAt = readAddress(r)
	}
	if flags&partyStandalone != 0 {
		p.databases = int(r.Uint16())
		if p.databases == 0 {
			r.Fail(wire.Malformed)
		}
	}
	return p
}

// sendMeet sends a message to an address, as a datagram if it fits and otherwise on a new stream.
func (n *Node) sendMeet(to netip.AddrPort, m *meetMessage) {
	if n.asserts() {
		n.assertMeet(m)
	}
	m.port = n.announced().BusPort
	m.seen = to.Addr()
	payload := m.append(nil)
	if len(payload) <= n.options.datagramRoom() {
		n.counters.DatagramsSent++
		n.at.Emit(step.Effect{Kind: step.SendDatagram, To: to, Bytes: n.Seal(wire.KindMeet, payload)})
		return
	}
	if s := n.streams.dial(wire.NodeID{}, to); s != nil {
		n.counters.FramesSent++
		n.at.Emit(step.Effect{Kind: step.SendStream, Stream: s.id, Bytes: n.Seal(wire.KindMeet, payload)})
	}
}

// receiveMeet handles a meet message from a node of any cluster. The error is a *wire.Error.
func (n *Node) receiveMeet(envelope *wire.Envelope, from netip.AddrPort, reliable bool) error {
	m, err := decodeMeet(envelope.Payload)
	if err != nil {
		return err
	}
	if reliable { // a stream's source port is not the peer's bus port
		from = netip.AddrPortFrom(from.Addr(), m.port)
	}
	switch m.kind { // their senders are not admitted, so nothing else may see them
	case meetChallenge:
		n.handleChallenge(envelope.Cluster, m.token, from)
		return nil
	case meetProof:
		n.handleProof(m)
		return nil
	}
	m.party.Node = envelope.Sender
	m.party.Cluster = envelope.Cluster
	if envelope.Sender == n.self && m.kind != meetHello && m.kind != meetParty {
		n.countMisdirected() // this node now has its host's former address
		return nil
	}
	hasParty := m.kind == meetHello || m.kind == meetParty || m.kind == meetInvite
	if hasParty && envelope.Sender != n.self && n.host.Ignores(m.party.Party, from) {
		return nil
	}
	if m.kind == meetHello { // a host that has left its cluster sends those, but ignores requests to join
		n.join.locateHost(envelope.Sender, from, reliable)
	} else {
		n.join.heardHost(n.at.Now, envelope, from, reliable)
	}
	n.recordObservedHost(envelope.Sender, m.seen)
	if member, ok := n.state.Node(envelope.Sender); ok && envelope.Cluster == n.state.Cluster &&
		envelope.Sender != n.self && !reliable {
		n.observeAddr(&member, envelope.Boot, from)
	}
	switch m.kind {
	case meetHello:
		n.sendOthers(from, &m.party)
		n.sendMeet(from, &meetMessage{kind: meetParty, number: m.number, party: n.join.party(n.view())})
	case meetParty:
		n.meetAnswered(m, envelope, from)
	case meetInvite:
		n.handleInvite(&m.party, from)
	case meetOthers:
		n.join.hintsFrom = envelope.Sender
		n.join.hints = m.others
		if n.join.adoptHints() && n.adoption.state == nil && n.log.err == nil {
			n.WriteRecord()
		}
		n.trySeedsOf(envelope.Sender, m.others)
	case meetJoin:
		return n.handleJoin(m.party.Party, m.join, from)
	case meetAbort:
		n.handleAbort(envelope.Sender, m.token, from)
	case meetOutcome:
		n.handleJoinOutcome(envelope, m)
	}
	return nil
}

// meetAnswered passes the answer to a hello to the protocol that sent the hello.
func (n *Node) meetAnswered(m *meetMessage, envelope *wire.Envelope, from netip.AddrPort) {
	if n.bootstrap.seedAnswered(n.at.Now, m) || n.conflict.suspectAnswered(n.at.Now, &n.options, m) ||
		n.seedChecked(m) {
		return
	}
	if n.join.attempt != nil && m.number == n.join.attempt.cycle.number {
		n.cycleAnswered(m.party)
		return
	}
	if n.join.attempt != nil && m.number == n.join.attempt.search.number {
		n.join.searchAnswered(n.at.Now, n.options.Marks, &m.party, from)
		return
	}
	for _, meeting := range n.meetings.active {
		if meeting.number == m.number {
			n.advanceMeeting(meeting, m.party, envelope, from)
			return
		}
	}
}

// handleInvite starts to join the sender's cluster if topology.Meet agrees with the invitation.
func (n *Node) handleInvite(host *party, from netip.AddrPort) {
	const mayRecruit = true // only the sender knows whether it does
	if host.databases == n.options.Databases && meet(host.Party, n.join.party(n.view()).Party, mayRecruit) == topology.TargetJoins {
		n.options.Marks.Hit(marks.Invited)
		n.beginAttempt(host, from)
	}
}
