package gossip

import "github.com/ember-cluster/ember/core/wire"

// Send is a message for the caller to deliver to a member.
type Send struct {
	To      wire.NodeID
	Payload []byte // at most Config.MaxPayload bytes, or MaxStatePayload if Reliable
	// Reliable requests a stream instead of a datagram. It is set for the fallback ping, its ack,
	// and state exchanges.
	Reliable bool
}

// ChangeKind says what a Change is about.
type ChangeKind uint8

const (
	HealthChanged ChangeKind = iota + 1 // a member's health has changed
	VersionSeen                         // a member has a newer configuration than this node
)

// Change is an event that the machine reports to its caller.
type Change struct {
	Kind ChangeKind
	Node wire.NodeID // the member that the change is about

	Health      Health // set for HealthChanged
	Incarnation uint64 // set for HealthChanged
	// By is the source of a HealthChanged: the accuser of a suspicion, otherwise the sender of the
	// message. It is this node's ID if its own probe failed or a suspicion timed out here.
	By wire.NodeID

	Version uint64 // set for VersionSeen
}

// send sends a message in a datagram and fills the remaining space with rumours.
func (m *Machine) send(to slot, msg message) { m.compose(to, msg, m.accusation(to, msg.kind), false) }

// sendReliably sends a message over a stream.
func (m *Machine) sendReliably(to slot, msg message) {
	m.compose(to, msg, m.accusation(to, msg.kind), true)
}

// sendAccused sends a message whose first claim is an accusation against its receiver.
func (m *Machine) sendAccused(to slot, msg message, accusation *wireClaim) {
	m.compose(to, msg, accusation, false)
}

// accusation returns the claim about the receiver that a message must start with, or nil. Every
// ping to a suspect, direct or relayed, carries the suspicion (Lifeguard's Buddy System, section
// IV.C), because only the suspect can refute it. In every variant, every message to a Dead or Left
// member carries that claim; this is how partitions heal.
func (m *Machine) accusation(to slot, kind messageKind) *wireClaim {
	health := m.members.slots[to].health
	if health > Suspect || (health == Suspect && kind == ping && m.config.Buddy) {
		c := m.currentClaim(to)
		return &c
	}
	return nil
}

func (m *Machine) compose(to slot, msg message, accusation *wireClaim, reliable bool) {
	start := m.begin(&msg)
	skip := none
	if accusation != nil {
		m.buffer = accusation.append(m.buffer)
		skip = to
	}
	if own := m.currentClaim(self); m.left {
		m.buffer = own.append(m.buffer) // the receiver may have missed the announcement
	}
	m.appendRumours(start, skip)
	m.finish(to, start, reliable)
}

// begin appends a message header with this node's incarnation and version to the buffer, and
// returns its offset.
func (m *Machine) begin(msg *message) (start int) {
	start = len(m.buffer)
	msg.incarnation = m.members.slots[self].incarnation
	msg.version = m.version
	m.buffer = msg.append(m.buffer)
	return start
}

func (m *Machine) finish(to slot, start int, reliable bool) {
	payload := m.buffer[start:len(m.buffer):len(m.buffer)]
	m.sends = append(m.sends, Send{To: m.members.slots[to].id, Payload: payload, Reliable: reliable})
}
