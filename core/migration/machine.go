package migration

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	slotset "github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Node is what a Machine needs of the node around it.
type Node interface {
	// Propose has a change of the configuration decided. Settled is told of the outcome, once, when it is in force here or will not be known. With
	// an error nobody was asked.
	Propose(change topology.Command, settled func(topology.Result, error)) error
	// Send sends a message to a member on a stream, with which it may be lost. The payload is lent for the call.
	Send(to wire.NodeID, payload []byte)
	// Apply changes the data of a slot that comes here.
	Apply(effect *keyspace.Effect)
	// Logged returns how far the log of the data has come. All are 0 if there is none, and Durable is 0 while the log lacks what was done before it began.
	Logged() Positions
	// Secure has all that is in the log of the data so far put on the disk at once, whatever the settings say of when, and returns the position that is
	// Durable then.
	Secure() (position uint64)
	// Loading reports whether the node is still loading its data.
	Loading() bool
	// Imports reports whether the node takes keys of a slot that comes to it key by key.
	Imports(slot slotset.Slot) bool
	// Assigns reports whether a slot that leaves the node key by key may be its target's already, so that no keys may come back.
	Assigns(slot slotset.Slot) bool
	// Room returns why the node cannot take more keys at present, or nil.
	Room() error
	// ExpireHidden removes some of the keys that clients may have been told have ended while the node could not remove them, and reports whether none
	// is left.
	ExpireHidden() (done bool)
}

// Positions are how far a log of data has come: the newest record, the last one that neither a crash nor a failover takes back, since the disk and all members in sync
// have it, and the last one that is committed.
type Positions struct{ Newest, Durable, Committed uint64 }

// Clock is the time of a Step.
type Clock struct {
	Now time.Duration
	// Wall is in Unix milliseconds. It is for people to read.
	Wall int64
	// Commands counts those that the node has executed: while there are some, copying leaves them room.
	Commands uint64
}

// Never is the deadline of one who waits for nothing.
const Never = time.Duration(1<<63 - 1)

// Machine has a node's part in moves of slots.
type Machine struct {
	node  Node
	space *keyspace.Space
	marks *marks.Set
	// Points says where unlikely turns are taken. Optional.
	Points points.Turns
	// MakeRoom evicts keys if the node is over its memory limit, and reports false if that does not
	// help. Optional: without it an atomic migration is accepted whatever its size.
	MakeRoom func() bool
	at       Clock
	// self and boot are the node's identity and start, state the configuration in force.
	self  wire.NodeID
	boot  uint64
	state *topology.State
	// exports are the moves of which this node is the source, imports those of which it is the target. Invariant: both are sorted by name; the
	// configuration has each of them, but for exports that it has just ended.
	exports []*export
	imports []*incoming
	// jobs are what operators are shown, the newest first.
	jobs []*Job
	// Frozen are the slots on which commands wait until the configuration says whose they are, Awaited those that will probably be this node's at once.
	Frozen, Awaited slotset.Set
	// Bandwidth bounds how fast keys are copied from here, in bytes a second, 0 for no bound. What clients write meanwhile comes on top.
	Bandwidth int64
	// Congested says that so much waits for the disk that keys must not go on coming: what comes is not confirmed until the disk has caught up.
	Congested bool
	// decoded has room for the effects of an item, letter for a message with a part of a stream.
	decoded []keyspace.Effect
	letter  []byte
	keyed
	whereabouts
}

// New returns the machine of a node in one of its starts.
func New(node Node, space *keyspace.Space, set *marks.Set) *Machine {
	return &Machine{node: node, space: space, marks: set}
}

// Busy reports whether slots or keys are on their way from this node, or keys to it, so that it wants to know of effects.
func (m *Machine) Busy() bool {
	return len(m.exports)+len(m.transfers) > 0 || !m.leaving.Empty() || slices.ContainsFunc(m.arrivals, func(a *arrival) bool { return !a.ended })
}

// Follow takes a configuration that is in force now, and who the node is. It is told too when all data are loaded.
func (m *Machine) Follow(at Clock, state *topology.State, self wire.NodeID, boot uint64) {
	m.at, m.state, m.self, m.boot = at, state, self, boot
	m.followMarks()
	if len(state.Migrations())+len(m.exports)+len(m.imports) == 0 {
		m.regate()
		return
	}
	own, _ := state.ShardOf(self)
	var leaving, coming []topology.Migration
	for _, record := range state.Migrations() {
		switch {
		case own.Primary != self:
		case record.Target == own.ID:
			coming = append(coming, record)
		case record.Source == own.ID && !record.Committed:
			leaving = append(leaving, record)
		}
	}
	m.followExports(leaving)
	m.followImports(coming)
	m.regate()
}

// regate finds out anew on which slots commands wait.
func (m *Machine) regate() {
	m.Frozen, m.Awaited = slotset.Set{}, slotset.Set{}
	for _, e := range m.exports {
		if e.frozen || e.overrun || m.uncertain(&e.record) {
			m.Frozen = m.Frozen.Union(e.record.Slots)
		}
	}
	for _, i := range m.imports {
		if i.ready && !i.record.Committed {
			m.Awaited = m.Awaited.Union(i.record.Slots)
		}
	}
	m.regateKeys()
}

// LogEndsAt follows a log of the data that goes on behind an earlier record than it had come to, or is not written any more: then that is 0. Nobody waits for a
// position that it may take long to come to again. What was written there is in the log, too, once its Durable is more than 0.
func (m *Machine) LogEndsAt(last uint64) {
	for _, i := range m.imports {
		i.pages, i.seal, i.arrived = min(i.pages, last), min(i.seal, last), min(i.arrived, last)
	}
	for _, t := range m.transfers {
		t.deletion = min(t.deletion, last)
	}
	for _, a := range m.arrivals {
		a.end = min(a.end, last)
	}
	for i := range m.removals {
		m.removals[i].position = min(m.removals[i].position, last)
	}
	for i := range m.owed {
		m.owed[i].position = min(m.owed[i].position, last)
	}
}

// Staged returns the slots whose keys have come here and are not this node's yet.
func (m *Machine) Staged() (staged slotset.Set) {
	for _, i := range m.imports {
		if !i.record.Committed {
			staged = staged.Union(i.record.Slots)
		}
	}
	return staged
}

// Advance does what is due. It reports whether the slots on which commands wait have changed.
func (m *Machine) Advance(at Clock) (gated bool) {
	if len(m.exports)+len(m.imports)+len(m.transfers)+len(m.arrivals)+len(m.early)+len(m.removals)+len(m.owed) == 0 && !m.released {
		return false
	}
	m.at = at
	frozen, awaited, held, doubtful, copied := m.Frozen, m.Awaited, m.HeldKeys, m.Doubtful, m.Copied
	m.advanceKeys()
	for _, e := range slices.Clone(m.exports) {
		m.advanceExport(e)
	}
	for _, i := range slices.Clone(m.imports) {
		m.advanceImport(i)
	}
	m.regate()
	released := m.released
	m.released = false
	return released || frozen != m.Frozen || awaited != m.Awaited || held != m.HeldKeys || doubtful != m.Doubtful || copied != m.Copied
}

// NextDeadline returns when Advance has something to do.
func (m *Machine) NextDeadline() time.Duration {
	deadline := Never
	for _, e := range m.exports {
		deadline = min(deadline, m.exportDeadline(e))
	}
	for _, i := range m.imports {
		if m.hasArrived(i) {
			deadline = min(deadline, i.proposeAt)
		}
		deadline = min(deadline, m.listDeadline(i))
	}
	for _, t := range m.transfers {
		deadline = min(deadline, m.transferDeadline(t))
	}
	return deadline
}

// Wrote forwards an effect that is about to be applied to the data, if the new owner of its slot needs it.
func (m *Machine) Wrote(effect *keyspace.Effect) (forwarded bool) {
	if len(m.transfers)+len(m.arrivals) > 0 || !m.leaving.Empty() {
		forwarded = m.wroteKeys(effect)
	}
	for _, e := range m.exports {
		if e.cursor == nil {
			continue
		}
		if needed, ok := e.cursor.Needed(effect); ok {
			e.out.begin(itemEffects)
			e.out.bytes = needed.Append(e.out.bytes)
			forwarded = true
		}
	}
	return forwarded
}

// Receive takes a message of another node, which is at some start. The error is a *wire.Error.
func (m *Machine) Receive(at Clock, from wire.NodeID, boot uint64, payload []byte) error {
	m.at = at
	if len(payload) > 0 && payload[0] >= messageKeys && payload[0] <= messageFinding {
		return m.receiveKeyed(from, boot, payload)
	}
	message, err := decodeMessage(payload)
	if err != nil {
		return err
	}
	// Of any other attempt the configuration does not know yet, or any more.
	if i := m.importNamed(message.name); i != nil && i.record.Attempt == message.attempt && i.source == from {
		switch {
		case message.kind == messageData:
			return m.take(i, &message)
		case message.kind == messageReceipt && i.manifest != nil:
			i.manifest.arrived(&message)
		}
	}
	if e := m.exportNamed(message.name); e != nil && e.record.Attempt == message.attempt && e.target == from && e.phase != waiting {
		switch {
		case message.kind == messageState && message.flags&flagFailed != 0 && message.offset == outOfMemory:
			m.fail(e, reasonOutOfMemory) // another attempt would end the same way
		case message.kind == messageState:
			m.answered(e, boot, &message)
		case message.kind == messageManifest:
			return m.takeManifest(e, boot, &message)
		}
	}
	return nil
}

// receiveKeyed takes a message about single keys.
func (m *Machine) receiveKeyed(from wire.NodeID, boot uint64, payload []byte) error {
	reader := wire.NewReader(payload)
	switch reader.Uint8() {
	case messageKeys:
		keys, err := decodeKeys(&reader)
		if err != nil {
			return err
		}
		return m.receiveKeys(from, boot, &keys)
	case messageKeysAnswer:
		answer, err := decodeKeysAnswer(&reader)
		if err != nil {
			return err
		}
		m.transferAnswered(from, boot, &answer)
		return nil
	case messageInquiry:
		question, err := decodeInquiry(&reader)
		if err == nil {
			m.receiveInquiry(from, boot, &question)
		}
		return err
	case messageFinding:
		answer, err := decodeFinding(&reader)
		if err == nil {
			m.found(from, boot, &answer)
		}
		return err
	}
	return &wire.Error{Kind: wire.Malformed}
}

func (m *Machine) exportNamed(name topology.MigrationName) *export {
	if i := slices.IndexFunc(m.exports, func(e *export) bool { return e.record.Name == name }); i >= 0 {
		return m.exports[i]
	}
	return nil
}

func (m *Machine) importNamed(name topology.MigrationName) *incoming {
	if i := slices.IndexFunc(m.imports, func(i *incoming) bool { return i.record.Name == name }); i >= 0 {
		return m.imports[i]
	}
	return nil
}
