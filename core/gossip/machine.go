package gossip

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// NodeID identifies a member. It must not be zero.
type NodeID = wire.NodeID

// Machine is one node's failure detector. It is not safe for concurrent use.
//
// All times are readings of the node's monotonic clock. A time earlier than a previous one is
// treated as equal to it.
type Machine struct {
	config Config
	source *random.Stream
	now    time.Duration

	members      memberTable
	listed       []wire.NodeID // the argument of the last SetMembers
	order        probeOrder
	probe        probe
	sequence     uint32 // of the latest probe
	localHealth  int    // Invariant: 0 <= localHealth <= LocalHealthMax, and 0 without LHAProbe.
	relays       relays
	suspicions   suspicions
	rumours      rumourQueue
	deathNotices []deathNotice // Invariant: has one entry for each member with noticeQueued set.
	picked       []slot        // scratch space for appendRumours

	version uint64 // this node's configuration version
	// versionSends is the number of gossip messages still to be sent to announce a new version,
	// even if there are no rumours.
	versionSends int
	left         bool // Leave was called

	phase time.Duration // offset of the gossip rounds from the clock
	// Invariant: not never while there is news and a live member to send it to.
	gossipAt     time.Duration
	exchangeAt   time.Duration // next state exchange
	exchangeWait time.Duration // current delay between exchanges
	reconnectAt  time.Duration // Invariant: not never while a member is absent.
	returnAt     time.Duration // earliest time of the next exchangeAfterReturn
	page         slot          // last slot sent in a state exchange

	marks *marks.Set // may be nil

	// Output for the next Take.
	sends   []Send
	changes []Change
	// buffer holds the payloads of sends.
	buffer []byte
	taken  bool // Take was called, so the next call may reuse the output's memory
}

// retainedBuffer is the most payload memory kept between calls: enough for one gossip round.
const retainedBuffer = 8 << 10

// New returns a machine whose only member is the node itself. After a restart, incarnation must be
// higher than any the node had before, so that it overrides old claims about the node. Two machines
// with the same configuration, random source and calls behave identically.
//
// New panics if config is invalid (see Config.Validate) or incarnation exceeds MaxIncarnation.
func New(config Config, id wire.NodeID, incarnation uint64, source *random.Stream) *Machine {
	if err := config.Validate(); err != nil {
		panic(err.Error())
	}
	if incarnation > MaxIncarnation {
		panic(fmt.Sprintf("gossip: incarnation %d is beyond %d", incarnation, uint64(MaxIncarnation)))
	}
	m := &Machine{
		config: config, source: source, members: newMemberTable(id, source.Uint64()), probe: probe{target: none, end: never},
		gossipAt: never, exchangeAt: never, reconnectAt: never,
		// Start at random, so that sequence numbers are unlikely to match those of an earlier boot.
		sequence: uint32(source.Uint64()) &^ 1, relays: relays{first: uint32(source.Uint64()) | 1},
	}
	m.members.slots[self].incarnation = incarnation
	m.resize()
	return m
}

// SetMarks sets where the machine counts rare paths. A nil set disables counting.
func (m *Machine) SetMarks(set *marks.Set) { m.marks = set }

// beginCall advances the clock and discards any output that Take has already returned.
func (m *Machine) beginCall(now time.Duration) {
	m.now = max(m.now, now)
	if !m.taken {
		return
	}
	m.taken = false
	m.sends = m.sends[:0]
	m.changes = m.changes[:0]
	m.buffer = m.buffer[:0]
	if cap(m.buffer) > retainedBuffer {
		m.buffer = nil
	}
}

// Take returns the messages to send, in order, and the changes since the last Take. The slices and
// payloads are valid until the next call to another method that modifies the machine.
func (m *Machine) Take() (sends []Send, changes []Change) {
	if m.taken {
		return nil, nil
	}
	m.taken = true
	return m.sends, m.changes
}

// SetVersion sets this node's configuration version. A higher version is gossiped to the other
// members.
func (m *Machine) SetVersion(version uint64) {
	if version > m.version {
		m.versionSends = len(m.rumours.lists)
		m.scheduleGossip()
	}
	m.version = version
}

// Receive handles a message from a member. reliable is set if it arrived over a stream. Receive
// returns a *wire.Error for a malformed message and an *Error for an invalid one; in both cases the
// machine is unchanged.
func (m *Machine) Receive(now time.Duration, from wire.NodeID, payload []byte, reliable bool) error {
	sender, known := m.members.lookup(from)
	if !known {
		return &Error{Kind: NotMember}
	}
	if sender == self {
		return &Error{Kind: FromSelf}
	}
	msg, err := decode(payload)
	if err != nil {
		return err
	}
	if !reliable && (msg.kind == state || msg.kind == stateReply) {
		return &Error{Kind: NeedsStream}
	}
	if msg.kind == pingReq && (msg.target == from || msg.target == m.members.slots[self].id) {
		return &Error{Kind: BadTarget}
	}
	m.beginCall(now)
	m.handleHeader(sender, &msg)
	m.dispatch(sender, &msg, reliable)
	return nil
}

// dispatch applies a message's claims before replying, so that the reply already carries any
// refutation.
func (m *Machine) dispatch(sender slot, msg *message, reliable bool) {
	if msg.kind == state || msg.kind == stateReply {
		m.handleState(sender, msg)
		return
	}
	m.handleClaims(sender, msg, (*Machine).applyClaim)
	switch msg.kind {
	case ping:
		answer := message{kind: ack, sequence: msg.sequence}
		if reliable {
			m.sendReliably(sender, answer)
		} else {
			m.send(sender, answer)
		}
	case pingReq:
		m.handlePingReq(sender, msg)
	case ack:
		m.handleAck(sender, msg.sequence)
	case nack:
		m.handleNack(sender, msg.sequence)
	}
}

// Advance runs the timers that are due. Call it when NextDeadline is reached. An early call does
// nothing, and a late call runs each due timer once.
func (m *Machine) Advance(now time.Duration) {
	m.beginCall(now)
	if m.left || m.alone() {
		return
	}
	m.expireSuspicions(m.NextDeadline())
	m.advanceProbe()
	m.sendNacks()
	m.gossipRound()
	m.exchange()
	m.reconnect()
}

// NextDeadline returns when Advance should next be called. The largest Duration means never.
func (m *Machine) NextDeadline() time.Duration {
	if m.left || m.alone() {
		return never
	}
	return min(m.suspicions.next(), m.probeDeadline(), m.nackDeadline(), m.gossipAt, m.exchangeAt, m.reconnectAt)
}

// Leave announces that this node is leaving, so that the others learn it without a suspicion. The
// node may exit right afterwards, so all retransmissions of the announcement are sent immediately,
// to as many different members as possible. From then on the machine replies to messages but
// initiates none. To rejoin, create a new machine with a higher incarnation.
func (m *Machine) Leave(now time.Duration) {
	m.beginCall(now)
	if m.left {
		return
	}
	m.members.setHealth(self, Left)
	m.left = true
	m.gossipAt = never
	m.dropRumour(self) // every message carries this claim from now on
	limit := len(m.rumours.lists)
	living := m.members.sampleLiving(limit, m.source)
	for i := 0; i < limit && len(living) > 0; i++ {
		m.send(living[i%len(living)], message{kind: gossip})
	}
}

func (m *Machine) alone() bool { return m.members.count() == 1 }

// Health returns a node's health, or Unknown if it is not a member.
func (m *Machine) Health(id wire.NodeID) Health {
	if s, known := m.members.lookup(id); known {
		return m.members.slots[s].health
	}
	return Unknown
}

// HealthSince returns when this machine last changed a member's health, or 0 if id is not a member.
func (m *Machine) HealthSince(id wire.NodeID) time.Duration {
	if s, known := m.members.lookup(id); known {
		return m.members.times[s].changed
	}
	return 0
}

// Incarnation returns the highest known incarnation of a member, which may be this node, or 0 if id
// is not a member.
func (m *Machine) Incarnation(id wire.NodeID) uint64 {
	if s, known := m.members.lookup(id); known {
		return m.members.slots[s].incarnation
	}
	return 0
}

// Reconfigure replaces the configuration. Running timers keep their deadlines. It panics if config
// is invalid.
func (m *Machine) Reconfigure(config Config) {
	if err := config.Validate(); err != nil {
		panic(err.Error())
	}
	m.config = config
	m.resize()
}

// Accusers returns the number of other members known to suspect a member, up to Lifeguard's K+1. It
// returns 0 unless the member is Suspect.
func (m *Machine) Accusers(id wire.NodeID) int {
	s, known := m.members.lookup(id)
	if !known || m.members.slots[s].health != Suspect {
		return 0
	}
	running := &m.suspicions.all[m.members.slots[s].suspicion]
	others := 0
	for _, accuser := range running.accusers[:running.count] {
		if accuser != self {
			others++
		}
	}
	return others
}

// PeerVersion returns the highest configuration version received from a member, or 0 if there is
// none or id is not a member.
func (m *Machine) PeerVersion(id wire.NodeID) uint64 {
	s, known := m.members.lookup(id)
	switch {
	case !known:
		return 0
	case s == self:
		return m.version
	}
	return m.members.slots[s].version
}

// LocalHealth returns the local health multiplier, from 0 (healthy) to LocalHealthMax.
func (m *Machine) LocalHealth() int { return m.localHealth }

// PingSent returns when the current probe pinged the member, or false if the member is not being
// probed.
func (m *Machine) PingSent(id wire.NodeID) (time.Duration, bool) {
	if s, known := m.members.lookup(id); known && s == m.probe.target {
		return m.probe.sent, true
	}
	return 0, false
}

// PongReceived returns when the member last answered a ping, or false if it never has.
func (m *Machine) PongReceived(id wire.NodeID) (time.Duration, bool) {
	if s, known := m.members.lookup(id); known && m.members.times[s].lastAck >= 0 {
		return m.members.times[s].lastAck, true
	}
	return 0, false
}
