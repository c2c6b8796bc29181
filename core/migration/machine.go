package migration

import (
	"fmt"
	"slices"
	"time"

	slotset "github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Node is what a Machine needs from the node that runs it.
type Node interface {
	// Propose proposes a configuration change. It calls done once, when the outcome has been
	// applied on this node or cannot be learned. If it returns an error, nothing was proposed.
	Propose(change topology.Command, done func(topology.Result, error)) error
	// Send sends a message on a stream, and loses it if the stream breaks. The payload is borrowed
	// for the call.
	Send(to wire.NodeID, payload []byte)
	// Apply applies a mutation on behalf of a migration.
	Apply(mutation *keyspace.Mutation)
	// Logged returns the data log's positions. All are 0 if there is no log, and Durable is 0 while
	// the log has a gap (see datalog.Rewrite).
	Logged() Positions
	// Secure starts an fsync of the data log now, here and on the in-sync replicas, whatever
	// appendfsync says. It returns the position that Durable will reach.
	Secure() (position uint64)
	// Loading reports whether the node is still loading its data.
	Loading() bool
	// Imports reports whether the node still accepts keys for an IMPORTING slot.
	Imports(slot slotset.Slot) bool
	// Assigns reports whether a MIGRATING slot may already be assigned to its target, in which case
	// its keys must not be returned.
	Assigns(slot slotset.Slot) bool
	// Room returns the reason why the node cannot accept more keys now, or nil.
	Room() error
	// ExpireHidden deletes some of the keys and fields that the node has shown as expired but still
	// stores. It reports whether none are left.
	ExpireHidden() (done bool)
	// MakeRoom evicts keys if the node is over its memory limit, and reports false if that does not help.
	MakeRoom() bool
	// InSnapshot reports whether a snapshot has yet to write keys of some slots. An atomic
	// migration waits for that before it freezes them.
	InSnapshot(slots slotset.Set) bool
	// TargetRefusal returns why no slot with expiry times may migrate atomically to a node, or "".
	TargetRefusal(target wire.NodeID) string
}

// Positions are positions in the data log: the newest record, the last one that this node and all
// in-sync replicas have on disk (so it survives failovers and power losses), and the last committed
// one.
type Positions struct{ Newest, Durable, Committed uint64 }

// Clock is the time of a step.
type Clock struct {
	Now time.Duration
	// Wall is in Unix milliseconds. It is only used for display.
	Wall int64
	// Commands counts the commands that the node has executed. Copying slows down while it rises.
	Commands uint64
}

// Never is the deadline of a Machine that is not waiting for a time.
const Never = step.Never

// transitions lists the phases that may follow each phase. doc.go draws them.
type transitions[P ~uint8] map[P][]P

// move returns to, and panics if it may not follow from.
func (t transitions[P]) move(from, to P) P {
	if !slices.Contains(t[from], to) {
		panic(fmt.Sprintf("migration: %T %d cannot follow %d", to, to, from))
	}
	return to
}

// Machine is one node's state machine for slot migration, as source and as target.
type Machine struct {
	node  Node
	space *keyspace.Space
	marks *marks.Set
	// Points lets a simulation force rare branches. It is nil in production.
	Points marks.Buggify
	at     Clock
	// self and boot identify the node and its boot, and state is the current configuration.
	self  wire.NodeID
	boot  uint64
	state *topology.State
	// exports and imports are the atomic migrations from and to this node. Invariant: both are
	// sorted by name, and the configuration lists each, except for exports that it has just ended.
	exports []*export
	imports []*incoming
	// jobs are the statuses shown to operators, newest first.
	jobs []*Job
	// Frozen are the outgoing slots on which commands wait. Awaited are the incoming slots that
	// this node will probably own in a moment.
	Frozen, Awaited slotset.Set
	// Unusable are the slots whose keys here are not the copy that the configuration lists. The
	// machine neither sends nor receives their keys. The node sets it.
	Unusable slotset.Set
	// Bandwidth limits the copying of keys in bytes per second. Zero means no limit. Forwarded
	// client writes do not count.
	Bandwidth int64
	// Congested applies backpressure while the disk lags: the node stops acknowledging imported
	// bytes until it is cleared.
	Congested bool
	// ScriptSuspended keeps Follow from changing the data and from beginning a purge. The node sets
	// it during a script, and calls Follow again after clearing it.
	ScriptSuspended bool
	// lastStaged numbers the staged values of this boot.
	lastStaged uint64
	// decoded and sendBuffer are reusable buffers for an item's mutations and for a message.
	decoded    []keyspace.Mutation
	sendBuffer []byte
	keyByKey
	keyLookups
}

// New returns the machine for one boot of a node.
func New(node Node, space *keyspace.Space, set *marks.Set) *Machine {
	return &Machine{node: node, space: space, marks: set}
}

// Busy reports whether a migration is active, so that the node must call Wrote for each mutation.
func (m *Machine) Busy() bool {
	// An arriving purge holds no keys, so no mutation concerns it, and Advance does not report it.
	receivesKeys := func(a *arrival) bool { return !a.isWhole() && a.kind != purging }
	return len(m.exports)+len(m.transfers) > 0 || !m.leaving.Empty() || slices.ContainsFunc(m.arrivals, receivesKeys)
}

// Follow applies a new configuration and the node's identity. The node also calls it when it has
// finished loading.
func (m *Machine) Follow(at Clock, state *topology.State, self wire.NodeID, boot uint64) {
	m.at = at
	m.state = state
	m.self = self
	m.boot = boot
	if m.asserts() {
		defer m.assertFollowed()
	}
	m.updateOpenSlots()
	if len(state.Migrations())+len(m.exports)+len(m.imports) == 0 {
		m.updateGates()
		return
	}
	own, _ := state.ShardOf(self)
	var leaving, coming []topology.Migration
	for _, record := range state.Migrations() {
		switch {
		case own.Primary != self || record.Committed: // the cluster may have yet to leave format level 2
		case record.Target == own.ID:
			coming = append(coming, record)
		case record.Source == own.ID:
			leaving = append(leaving, record)
		}
	}
	m.updateExports(leaving)
	m.updateImports(coming)
	m.updateGates()
}

// updateGates recomputes the slots on which commands wait.
func (m *Machine) updateGates() {
	m.Frozen = slotset.Set{}
	m.Awaited = slotset.Set{}
	for _, e := range m.exports {
		if e.frozen || e.overrun || m.uncertain(&e.record) {
			m.Frozen = m.Frozen.Union(e.record.Slots)
		}
	}
	for _, i := range m.imports {
		if i.phase == importReady {
			m.Awaited = m.Awaited.Union(i.record.Slots)
		}
	}
	m.updateKeyGates()
}

// LogEndsAt tells the machine that the data log has been renumbered and ends at last, or is closed
// (0). Everything that waits for the log then waits for that position. The log may take long to
// reach a later one, and an earlier one no longer stands for what the replicas have.
func (m *Machine) LogEndsAt(last uint64) {
	for _, i := range m.imports {
		i.pages = last
		i.seal = last
		i.hints.position = last
	}
	for _, t := range m.transfers {
		if t.phase == transferDeleted {
			t.deletion = last
		}
	}
	for _, a := range m.arrivals {
		a.end = last
	}
	for i := range m.removals {
		m.removals[i].position = last
	}
	for i := range m.owed {
		m.owed[i].position = last
	}
}

// Staged returns the slots whose keys are being imported and that this node does not own yet.
func (m *Machine) Staged() (staged slotset.Set) {
	for _, i := range m.imports {
		staged = staged.Union(i.record.Slots)
	}
	return staged
}

// Advance runs the timers that are due and sends pending messages. It reports whether waiting
// commands must be checked again.
func (m *Machine) Advance(at Clock) (gated bool) {
	keyWork := len(m.transfers) + len(m.arrivals) + len(m.early) + len(m.removals) + len(m.owed) + len(m.withheld)
	if len(m.exports)+len(m.imports)+keyWork == 0 && !m.released {
		return false
	}
	m.at = at
	frozen, awaited, held, doubtful, copied := m.Frozen, m.Awaited, m.HeldKeys, m.Doubtful, m.Copied
	var durable uint64
	if m.asserts() {
		durable = m.node.Logged().Durable
	}
	m.advanceKeys()
	for _, e := range slices.Clone(m.exports) {
		m.advanceExport(e)
	}
	for _, i := range slices.Clone(m.imports) {
		m.advanceImport(i)
	}
	m.updateGates()
	if m.asserts() {
		m.assertAdvanced(durable)
	}
	released := m.released
	m.released = false
	slotGatesChanged := frozen != m.Frozen || awaited != m.Awaited
	keyGatesChanged := held != m.HeldKeys || doubtful != m.Doubtful || copied != m.Copied
	return released || slotGatesChanged || keyGatesChanged
}

// NextDeadline returns when Advance must be called next.
func (m *Machine) NextDeadline() time.Duration {
	deadline := Never
	for _, e := range m.exports {
		deadline = min(deadline, m.exportDeadline(e))
	}
	for _, i := range m.imports {
		if i.flushed && !i.proposing {
			deadline = min(deadline, i.proposeAt)
		}
		deadline = min(deadline, m.manifestDeadline(i))
	}
	for _, t := range m.transfers {
		deadline = min(deadline, m.transferDeadline(t))
	}
	for _, w := range m.withheld {
		deadline = min(deadline, w.askAt)
	}
	return deadline
}

// Wrote is called before a mutation is applied. It forwards the mutation if the slot's target needs
// it, and reports whether Advance must run at the end of the step.
func (m *Machine) Wrote(mutation *keyspace.Mutation) (forwarded bool) {
	if len(m.transfers)+len(m.arrivals) > 0 || !m.leaving.Empty() {
		forwarded = m.wroteKeys(mutation)
	}
	for _, e := range m.exports {
		if e.cursor != nil && m.forward(e, mutation) {
			forwarded = true
		}
	}
	return forwarded
}

// Receive processes a message from the given boot of another node. The error is a *wire.Error.
func (m *Machine) Receive(at Clock, from wire.NodeID, boot uint64, payload []byte) error {
	m.at = at
	if len(payload) > 0 && payload[0] >= messageKeys && payload[0] <= messageLookupReply {
		return m.receiveKeyByKey(from, boot, payload)
	}
	message, err := decodeMessage(payload)
	if err != nil {
		return err
	}
	// Messages of any attempt but the current one are ignored.
	if i := m.importNamed(message.name); i != nil && i.record.Attempt == message.attempt && i.source == from {
		switch {
		case message.kind == messageData:
			return m.take(i, &message)
		case message.kind == messageManifestAck && i.manifest != nil:
			i.manifest.arrived(&message)
		}
	}
	if e := m.exportNamed(message.name); e != nil && e.record.Attempt == message.attempt && e.target == from && e.isRunning() {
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

// receiveKeyByKey processes a message of key-by-key migration.
func (m *Machine) receiveKeyByKey(from wire.NodeID, boot uint64, payload []byte) error {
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
		return m.transferAnswered(from, boot, &answer)
	case messageLookup:
		request, err := decodeLookupRequest(&reader)
		if err == nil {
			m.handleLookup(from, boot, &request)
		}
		return err
	case messageLookupReply:
		answer, err := decodeLookupReply(&reader)
		if err == nil {
			m.handleLookupReply(from, boot, &answer)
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
