package detection

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/transport"
)

const (
	gossipPort = 7946
	// checkInterval is the time between checks of a state machine's invariants, which cost more
	// than running it.
	checkInterval = 10 * time.Second
)

// detector is a member's failure detector: a *gossip.Machine, or a test's substitute.
type detector interface {
	Receive(now time.Duration, from wire.NodeID, payload []byte, reliable bool) error
	Advance(now time.Duration)
	NextDeadline() time.Duration
	Take() ([]gossip.Send, []gossip.Change)
	Health(id wire.NodeID) gossip.Health
	Check() error
}

// member is a process that runs only a failure detector. Datagrams carry bare payloads, and the
// source address identifies the sender. Each reliable message uses its own stream and ends when the
// stream closes.
type member struct {
	trial    *trial
	index    int
	host     *sim.Host
	machine  detector
	bus      transport.Bus
	arriving map[transport.StreamID]*arrival // inbound streams
	checkAt  time.Duration
	blocked
}

// arrival is a partly received reliable message.
type arrival struct {
	from    wire.NodeID
	payload []byte
}

// memberProgram is the sim.Program of a member's host.
type memberProgram struct {
	trial *trial
	index int
}

// Describe implements sim.Describer.
func (p memberProgram) Describe(_ sim.EventKind, _ uint16, data []byte) string {
	return gossip.Describe(data)
}

// Boot implements sim.Program.
func (p memberProgram) Boot(h *sim.Host) sim.Process {
	t, index := p.trial, p.index
	machine := t.variant.build(t.variant.config, index, t.ids, h.Random("gossip"))
	m := &member{trial: t, index: index, host: h, machine: machine, bus: h.Listen(gossipPort), arriving: map[transport.StreamID]*arrival{}}
	t.members[index] = m
	m.flush()
	return m
}

// NextDeadline implements sim.Process.
func (m *member) NextDeadline() time.Duration {
	switch deadline := m.machine.NextDeadline(); {
	case m.until == 0:
		return deadline
	case m.stuck:
		return m.until
	default:
		return min(deadline, m.until)
	}
}

// Handle implements sim.Process.
func (m *member) Handle(e sim.Event) {
	now := m.host.Now()
	m.updateAnomaly(now)
	switch e.Kind {
	case sim.EventDatagram:
		m.receive(memberAt(e.From.Addr()), e.Data, false)
	case sim.EventStreamOpened:
		if e.Inbound {
			m.arriving[e.Stream] = &arrival{from: memberAt(e.From.Addr())}
		}
	case sim.EventStreamData:
		if a := m.arriving[e.Stream]; a != nil {
			a.payload = append(a.payload, e.Data...)
		}
	case sim.EventStreamClosed:
		a := m.arriving[e.Stream]
		delete(m.arriving, e.Stream)
		if a != nil && e.Reason == nil { // ignore outbound and broken streams
			m.receive(a.from, a.payload, true)
		}
	default:
		m.advance(now)
	}
}

func (m *member) receive(from wire.NodeID, payload []byte, reliable bool) {
	if m.until > 0 {
		m.inbox = append(m.inbox, queuedMessage{from, bytes.Clone(payload), reliable})
		return
	}
	if err := m.machine.Receive(m.host.Now(), from, payload, reliable); err != nil {
		m.trial.violated("%s refuses a message of %v: %v: %s", m.host.Name(), from, err, gossip.Describe(payload))
	}
	m.flush()
}

func (m *member) advance(now time.Duration) {
	if !m.stuck {
		m.machine.Advance(now)
		m.flush()
	}
}

// flush carries out the state machine's output and periodically checks its invariants.
func (m *member) flush() {
	sends, changes := m.machine.Take()
	for i := range sends {
		m.send(&sends[i])
	}
	for i := range changes {
		m.trial.changed(m.index, &changes[i])
	}
	if now := m.host.Now(); now >= m.checkAt {
		m.checkAt = now + checkInterval
		m.check()
	}
}

func (m *member) check() {
	if err := m.machine.Check(); err != nil {
		m.trial.violated("%s: %v", m.host.Name(), err)
	}
}

// send sends a message, or queues it until the anomaly ends.
func (m *member) send(s *gossip.Send) {
	if m.until > 0 {
		m.outbox = append(m.outbox, queuedMessage{s.To, bytes.Clone(s.Payload), s.Reliable})
		m.stuck = m.stuck || isProbe(s.Payload)
		return
	}
	m.transmit(s.To, s.Payload, s.Reliable)
}

// transmit passes a message to the network. Its size is counted with the envelope that production
// adds.
func (m *member) transmit(to wire.NodeID, payload []byte, reliable bool) {
	length := len(payload) + wire.Overhead
	m.trial.sent(length)
	address := memberAddress(memberIndex(to))
	switch {
	case reliable:
		stream := m.bus.OpenStream(address)
		m.bus.SendStream(stream, payload)
		m.bus.CloseStream(stream)
	case length > wire.MaxDatagram:
		m.trial.violated("%s sends a datagram of %d bytes, at most %d are allowed", m.host.Name(), length, wire.MaxDatagram)
	default:
		m.bus.SendDatagram(address, payload)
	}
}

// Members are numbered from 0. A member's name, ID and address each encode its number.
func memberName(index int) string { return fmt.Sprintf("member-%d", index+1) }

func memberID(index int) wire.NodeID {
	var id wire.NodeID
	binary.BigEndian.PutUint32(id[:], uint32(index)+1) // traces show these bytes
	return id
}

func memberIndex(id wire.NodeID) int { return int(binary.BigEndian.Uint32(id[:])) - 1 }

func memberAddress(index int) netip.AddrPort {
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 1, byte(index >> 8), byte(index)}), gossipPort)
}

func memberAt(address netip.Addr) wire.NodeID {
	four := address.As4()
	return memberID(int(four[2])<<8 | int(four[3]))
}
