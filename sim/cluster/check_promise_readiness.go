package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Invariant: the promises that a node is ready to make are true, even if nobody asks for them.
//
// The other checks of promises need a command or a message to arrive while the node is mistaken.
// These ask the node after each step (core.Inspector): which records it takes for durable, which
// keys of an open slot it would serve or redirect, and for which slots a replica would answer.

// readinessAccount is the monitor's account for these checks.
type readinessAccount struct {
	// newest has, for each step with a mutation, the end of the data log and the last mutation. An
	// element stays until the node takes its position for durable. All are dropped if era changes.
	newest []loggedWrite
	era    logEra
	// vanished has, for each slot, the key that has disappeared last.
	vanished map[slots.Slot][]byte
	// offset is how much of the ledger vanished covers.
	offset int
	// heardPrimary is set once this boot has received a message from a primary.
	heardPrimary bool
}

type loggedWrite struct {
	position uint64
	write    writeTime
}

// logEra identifies a period in which the positions in a data log keep their meaning.
type logEra struct {
	changes, reopenings int
	term                uint64
}

// slotMove is the last entry with which a migration has added keys to a shard's slot, or removed
// them. stamp is the primary's configuration at that time.
type slotMove struct {
	slot    slots.Slot
	arrives bool
	entry   replication.Position
	stamp   topology.Stamp
}

// recordMove records a mutation that a primary makes for a migration.
func (m *monitor) recordMove(slot slots.Slot, arrives bool, at writeTime) {
	h, move := m.history, slotMove{slot, arrives, at.entry, m.d.node.State().Stamp()}
	i := slices.IndexFunc(h.moves, func(old slotMove) bool { return old.slot == slot && old.arrives == arrives })
	if i >= 0 {
		h.moves[i] = move
	} else {
		h.moves = append(h.moves, move)
	}
}

// checkReadiness is called after each step, once its records are mirrored.
func (m *monitor) checkReadiness() {
	node, a := m.d.node, &m.readiness
	from := a.offset
	a.offset = m.d.ledger.Len()
	if node.Loading() {
		return
	}
	m.checkSyncedRecords()
	if m.now.repl != nil && m.now.term == 0 {
		a.newest = nil
		m.checkReadable()
		return
	}
	m.checkDurableRecords()
	if !m.d.cluster.reconfigures() {
		return
	}
	for _, mutation := range m.d.ledger.Mutations(from, a.offset) {
		if _, found := node.Space().Peek(mutation.Slot, mutation.Key); !found && len(mutation.Key) > 0 {
			if a.vanished == nil {
				a.vanished = map[slots.Slot][]byte{}
			}
			a.vanished[mutation.Slot] = mutation.Key
		}
	}
	if len(node.State().OpenSlots()) > 0 && m.d.servesKeys() {
		m.checkOpenSlots(from < a.offset)
	}
}

// checkSyncedRecords compares what the node believes of its data log with the disk.
func (m *monitor) checkSyncedRecords() {
	if !m.logOpen() {
		return
	}
	log := m.disk.log
	if synced := core.Inspect(m.d.node).Synced(); synced != log.Synced.Record {
		m.fail("synced records", "takes its data log for synced up to record %d, but the disk has synced %d",
			synced, log.Synced.Record)
	}
	committed := m.d.node.DataLog().Committed()
	if m.syncsAlways() && committed > m.disk.opened && !log.Ends(committed) {
		m.fail("synced records", "takes record %d for committed, but a restart would discard it without the rest of its step",
			committed)
	}
}

// checkDurableRecords checks the position up to which a primary would tell the other end of a
// migration that its changes survive a crash and a failover.
func (m *monitor) checkDurableRecords() {
	a, at := &m.readiness, core.Inspect(m.d.node).Positions()
	if era := (logEra{m.changes, m.disk.reopenings, m.now.term}); era != a.era {
		a.newest = nil
		a.era = era
	} else if m.writes.last.count > m.writes.beforeStep && at.Newest > 0 {
		a.newest = append(a.newest, loggedWrite{at.Newest, m.writes.last})
	}
	log := m.disk.log
	if at.Durable > 0 && m.logOpen() && log.Gaps > m.disk.loadedGaps && log.Synced.Record < log.Whole {
		m.fail("durable keys", "takes record %d for durable, but a restart would ignore it because of a gap",
			at.Durable)
	}
	var last writeTime
	for len(a.newest) > 0 && a.newest[0].position <= at.Durable {
		last = a.newest[0].write
		a.newest = a.newest[1:]
	}
	if last.count > 0 && !m.durable(last) {
		m.fail("durable keys", "takes record %d for durable, but %s", at.Durable, m.whyNotDurable(last))
	}
}

// checkReadable checks the slots for which a replica would answer READONLY clients.
func (m *monitor) checkReadable() {
	now, h, node := &m.now, m.history, m.d.node
	if !now.repl.Readable() || !m.trusted() {
		return
	}
	if now.incomplete || !h.Committed(now.applied) {
		m.fail("fresh reply", "would serve reads at entry %v, which is not committed, or from incomplete data",
			now.applied)
	}
	inspector, stamp := core.Inspect(node), node.State().Stamp()
	if !m.readiness.heardPrimary && now.applied.Number < h.committed.Number {
		owned := node.State().SlotsOf(now.shard.ID)
		if slot, ok := owned.Next(0); ok && inspector.ServesMisses(slot) {
			m.fail("replica read", "would serve reads at entry %v after a restart, before it has heard from its primary, which has committed %v", now.applied, h.committed)
		}
	}
	for _, open := range node.State().OpenSlots() {
		if inspector.ServesMisses(open.Slot) {
			m.fail("replica read", "would serve reads of slot %d, which is migrating key by key", open.Slot)
		}
	}
	for i := range h.moves {
		move := &h.moves[i]
		applied, known := now.applied.Number >= move.entry.Number, !move.stamp.Newer(stamp)
		switch {
		case applied == known || move.entry.Epoch == 0 || move.arrives != known || !inspector.ServesMisses(move.slot):
		case move.arrives && h.Contains(h.committed, move.entry):
			m.fail("replica read", "would report keys of slot %d as missing that a migration has brought in entry %v, after its %v",
				move.slot, move.entry, now.applied)
		case !move.arrives && h.Contains(now.applied, move.entry):
			m.fail("replica read", "would report keys of slot %d as missing that left in entry %v, by a migration that it does not know",
				move.slot, move.entry)
		}
	}
}

// servesKeys reports whether the node is a primary that executes commands on its keys.
func (d *driver) servesKeys() bool {
	node := d.node
	if core.Inspect(node).LacksKeys() || !node.BootRegistered() || node.ScriptSuspended() {
		return false
	}
	own, _ := node.State().ShardOf(node.ID())
	repl := node.Replication()
	if own.Primary != node.ID() {
		return false
	}
	return (repl == nil && own.Revision == 0) || (repl != nil && repl.Serves())
}

// checkOpenSlots checks the open slots of which the node is the source or the target.
func (m *monitor) checkOpenSlots(wrote bool) {
	state := m.d.node.State()
	own, _ := state.ShardOf(m.d.node.ID())
	changed := wrote || state != m.d.facts.Configured ||
		slices.ContainsFunc(m.received, func(message tap.Message) bool { return message.Kind > tap.Synced })
	for _, open := range state.OpenSlots() {
		if open.Source == own.ID {
			m.checkVanished(open.Slot, m.readiness.vanished[open.Slot])
			m.checkVanished(open.Slot, nil) // a flush has the empty key
		}
		if !changed || (open.Source != own.ID && open.Target != own.ID) {
			continue
		}
		switch other := m.otherEnd(open); {
		case other == nil || !other.servesKeys():
		case open.Source == own.ID:
			checkOneServer(m.d, other, open.Slot)
		default:
			checkOneServer(other, m.d, open.Slot)
		}
	}
}

// checkVanished checks that a source neither redirects a key nor gives its slot away while a crash
// or a failover could bring the key back.
func (m *monitor) checkVanished(slot slots.Slot, key []byte) {
	w := m.writes.of(slot, string(key))
	if _, found := m.d.node.Space().Peek(slot, key); found || w.count == 0 || m.durableRemoval(w) {
		return
	}
	inspector := core.Inspect(m.d.node)
	if !inspector.Blocks(slot, key, false) || (!w.moved && inspector.Migration().Departed(slot)) {
		m.fail("durable keys", "would say that the key %q of the open slot %d is gone, but %s",
			key, slot, m.whyNotDurable(w))
	}
}

// maxProbedKeys is how many of a source's keys checkOneServer tries.
const maxProbedKeys = 16

// checkOneServer checks that a client could not change a key of the source at one end of an open
// slot while the other end has it.
func checkOneServer(source, target *driver, slot slots.Slot) {
	from, to := core.Inspect(source.node), core.Inspect(target.node)
	for key := range source.node.Space().Keys(slot, maxProbedKeys) {
		if value, _ := source.node.Space().Peek(slot, key); value.Expired(source.node.Wall()) {
			continue
		}
		if value, found := target.node.Space().Peek(slot, key); found && !value.Expired(target.node.Wall()) && !from.Blocks(slot, key, true) {
			source.monitor.fail("sole copy", "would let a client write the key %q in the open slot %d, but %s has it too",
				key, slot, target.host.Name())
		}
		if target.node.Imports(slot) && !to.Migration().Elsewhere(slot, key) && !source.node.Sends(slot, key) {
			target.monitor.fail("sole copy", "would serve the key %q in the open slot %d, but %s has it",
				key, slot, source.host.Name())
		}
	}
}
