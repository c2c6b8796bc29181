package migration

import (
	"errors"
	"slices"

	slotset "github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// keyByKey is a node's state in key-by-key migration (CLUSTER SETSLOT and MIGRATE). In an open
// slot, one that is MIGRATING or IMPORTING, the source serves the keys that it has and the target
// serves all others. doc.go has the phases. Returned keys replace none that the source has. The
// target closes the slot once the source has taken them, which makes its own copies stale.
//
// Exactly one node is responsible for a key at any time, whichever messages are lost and whichever
// nodes crash:
//
//   - Commands on a key in transit wait until the receiver answers. There is no timeout, because
//     the sender never guesses the outcome.
//   - Each transfer has a number, under which the receiver accepts it once. If the receiver
//     restarts or stops being the primary, the transfer starts over with a new number. If it is
//     then refused, the target may still have copies from before and must purge them. No transfer
//     begins with a message from an earlier epoch of either shard (see primaries).
//   - The source's keys are authoritative, except for those that the target has served (see
//     adoption). A restarted source does not know which of them the target has, so it makes the
//     target purge or claim them before it serves the slot. It purges only once no earlier boot's
//     proposal can give the slot away (see fence). It purges again if the target restarts or fails
//     over, because the target may have lost the purge with the end of its log (see suspects).
//     Writes wait meanwhile, because the copy would revive a key deleted here.
//   - A client may reach the target late, or after a redirect for another key. The target serves it
//     only once the source has confirmed that it lacks the key (see keyLookups). Until then it
//     does not publish the key's expiry either (see withheldEvents).
//   - The source serves returned keys once the slot is closed. That succeeds only if the target has
//     not restarted since it stopped accepting keys.
type keyByKey struct {
	// sources and targets are the records of the open slots at which this node is that end, sorted
	// by slot.
	sources []*sourceSlot
	targets []*targetSlot

	transfers []*transfer
	arrivals  []*arrival
	declined  []declined
	// early holds messages that arrived before the configuration that they refer to.
	early []earlyKeys
	// lastTransfer is the number of the newest transfer.
	lastTransfer uint64
	// responders are the nodes that have answered a transfer in this boot.
	responders []wire.NodeID
	// floors hold each sender's lowest live transfer number.
	floors []floor
	// held is the set of keys on which commands wait.
	held map[heldKey]bool
	// pinned are those of them that must not expire (pin.go).
	pinned map[string]bool
	// holds are the calls of Hold that are not released yet.
	holds []*Hold
	// HeldKeys are the slots that have held keys. Doubtful are the slots in which a command waits
	// if its key is not here.
	HeldKeys, Doubtful slotset.Set
	// Copied are the slots in which the target may have stale copies of local keys. Writes wait
	// until the target has purged them, because after a delete and a restart this node would not
	// know of the copy and would redirect clients to it.
	Copied slotset.Set
	// unverified are the slots that an earlier boot may have given away, or in which the target may
	// claim keys. All commands on them wait.
	unverified slotset.Set
	// released is set if some waiting commands may be able to proceed.
	released bool
	// known is the configuration version at which this node saw its boot recorded or became the
	// primary, or 0. Slots opened at or before it may date from an earlier boot or another primary.
	known uint64
	// isPrimary is set while the node is the primary of its shard.
	isPrimary bool
	// leaving are the slots that this node is migrating away key by key. A client that misses a key
	// there is redirected and may create the key at the target, so the key's removal must be
	// durable first.
	leaving slotset.Set
	// removals lists the slots with removals that may not be durable yet.
	removals []removal
	// Applying is set while the mutations being applied belong to a transfer.
	Applying bool
}

// removal is a log position that must be durable before clients are redirected from a slot.
type removal struct {
	slot     slotset.Slot
	position uint64
}

// floor is the lowest transfer number that is still valid for one boot of a node.
type floor struct {
	node         wire.NodeID
	boot, number uint64
}

// Errors with which a transfer can end, besides a *RefusedError.
var (
	// ErrSilent means that the receiver does not answer. It may still accept the keys.
	ErrSilent = errors.New("migration: the other node does not answer")
	// ErrClosed means that the slot is no longer open.
	ErrClosed = errors.New("migration: the slot is no longer being migrated")
)

// RefusedError carries the receiver's reason for refusing a transfer.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return "migration: " + e.Reason }

// Waits reports whether a command on a key must wait, given whether the key is on this node and
// whether the command writes.
func (m *Machine) Waits(slot slotset.Slot, key []byte, here, writes bool) bool {
	if m.unverified.Contains(slot) {
		return true
	}
	doubtfulMiss := !here && m.Doubtful.Contains(slot)
	writesCopied := writes && m.Copied.Contains(slot)
	return m.isHeld(slot, key) || doubtfulMiss || writesCopied
}

// Unresolved reports whether a slot has incoming keys, or outgoing keys that the receiver may not
// have yet.
func (m *Machine) Unresolved(slot slotset.Slot) bool {
	return m.receives(slot) || slices.ContainsFunc(m.transfers, func(t *transfer) bool {
		return t.openSlot.Slot == slot && t.phase != transferDeleted && !t.isBarrier()
	})
}

// sends reports whether a slot has an outgoing transfer.
func (m *Machine) sends(slot slotset.Slot) bool {
	return slices.ContainsFunc(m.transfers, func(t *transfer) bool { return t.openSlot.Slot == slot })
}

// receives reports whether a slot has an unfinished incoming transfer. Returned keys count until
// the slot is closed.
func (m *Machine) receives(slot slotset.Slot) bool {
	return slices.ContainsFunc(m.arrivals, func(a *arrival) bool {
		return a.openSlot.Slot == slot && (!a.isWhole() || a.kind == returning)
	})
}

// Hold is a set of keys of one slot on which commands wait.
type Hold struct {
	slot slotset.Slot
	keys []string
}

// Hold blocks commands on the keys until Release is called.
func (m *Machine) Hold(slot slotset.Slot, keys [][]byte) *Hold {
	h := &Hold{slot: slot}
	for _, key := range keys {
		m.hold(slot, string(key))
		h.keys = append(h.keys, string(key))
	}
	m.holds = append(m.holds, h)
	m.updateKeyGates()
	return h
}

// Release ends a hold. The next Advance reports that commands may proceed.
func (m *Machine) Release(h *Hold) {
	m.holds = slices.DeleteFunc(m.holds, func(other *Hold) bool { return other == h })
	m.release(h.slot, h.keys)
}

// heldKey names a key. In standalone mode a name has a slot in each database.
type heldKey struct {
	slot slotset.Slot
	name string
}

func (m *Machine) isHeld(slot slotset.Slot, key []byte) bool {
	return m.held[heldKey{slot, string(key)}]
}

// hold blocks commands on a key.
func (m *Machine) hold(slot slotset.Slot, key string) {
	if m.held == nil {
		m.held = map[heldKey]bool{}
	}
	m.held[heldKey{slot, key}] = true
}

// release unblocks commands on the keys.
func (m *Machine) release(slot slotset.Slot, keys []string) {
	for _, key := range keys {
		delete(m.held, heldKey{slot, key})
		delete(m.pinned, key)
	}
	m.released = m.released || len(keys) > 0
}

// mayRemove reports whether a mutation may delete a key, for example by removing its last element.
func mayRemove(kind keyspace.MutationKind) bool {
	switch kind {
	case keyspace.Set, keyspace.Append, keyspace.Overwrite, keyspace.Add, keyspace.Insert, keyspace.Replace,
		keyspace.ExpireAt, keyspace.Persist, keyspace.ChangeStream:
		return false
	}
	return true
}

// recordRemoval records that a key of a leaving slot may be deleted, and requests a sync.
func (m *Machine) recordRemoval(slot slotset.Slot) {
	i := slices.IndexFunc(m.removals, func(r removal) bool { return r.slot == slot })
	if i >= 0 && m.removals[i].position == m.node.Logged().Newest {
		return // another key in the same step
	}
	position := m.node.Secure()
	if position <= m.node.Logged().Durable {
		return
	}
	if i < 0 {
		i = len(m.removals)
		m.removals = append(m.removals, removal{slot: slot})
	}
	m.removals[i].position = position
	m.Doubtful.Add(slot)
}

// recordEarlierRemovals covers the deletions in newly opened slots that are not durable yet.
func (m *Machine) recordEarlierRemovals(leaving slotset.Set) {
	if logged := m.node.Logged(); leaving.Empty() || logged.Durable >= logged.Newest {
		return
	}
	position := m.node.Secure()
	for slot, ok := leaving.Next(0); ok; slot, ok = leaving.Next(slot + 1) {
		m.removals = append(m.removals, removal{slot, position})
	}
}

// delete deletes keys that belong to another node.
func (m *Machine) delete(slot slotset.Slot, keys []string) {
	m.Applying = true
	for _, key := range keys {
		if _, here := m.space.Peek(slot, []byte(key)); here {
			m.node.Apply(&keyspace.Mutation{Kind: keyspace.Delete, Slot: slot, Key: []byte(key)})
		}
	}
	m.Applying = false
}

// updateKeyGates recomputes the slots in which commands on keys may wait.
func (m *Machine) updateKeyGates() {
	m.HeldKeys = slotset.Set{}
	m.Doubtful = slotset.Set{}
	m.Copied = slotset.Set{}
	m.unverified = slotset.Set{}
	for _, t := range m.transfers {
		switch t.kind {
		case migrating:
			m.HeldKeys.Add(t.openSlot.Slot)
		case purging:
			m.Doubtful.Add(t.openSlot.Slot)
			m.Copied.Add(t.openSlot.Slot)
			if m.sourceOf(t.openSlot.Slot).isUnverified() && m.known > 0 { // earlier, the node serves no keys
				m.unverified.Add(t.openSlot.Slot)
			}
		default:
			m.Doubtful.Add(t.openSlot.Slot)
		}
	}
	for _, h := range m.holds {
		m.HeldKeys.Add(h.slot)
	}
	for _, r := range m.removals {
		m.Doubtful.Add(r.slot)
	}
	for _, a := range m.arrivals {
		if a.holding {
			m.HeldKeys.Add(a.openSlot.Slot)
		}
		if a.kind == returning {
			m.Doubtful.Add(a.openSlot.Slot)
		}
	}
}

// updateOpenSlots reacts to a new configuration or to the end of loading. It ends the transfers of
// closed slots, restarts those whose other end has changed, and forgets what it knew about closed
// slots. Once the keys are loaded, it begins the purges that outgoing slots need.
func (m *Machine) updateOpenSlots() {
	for _, t := range slices.Clone(m.transfers) {
		switch receiver := m.receiverOf(t); {
		case !m.isOpen(t.openSlot, t.kind != returning):
			m.end(t, ErrClosed)
		case (receiver.ID != t.to || receiver.Boot != t.boot) && !t.isTaken():
			m.open(t)
		}
	}
	own, _ := m.state.ShardOf(m.self)
	for _, a := range slices.Clone(m.arrivals) {
		switch sender := m.senderOf(a); {
		case a.abandoned && own.Primary == m.self:
			m.abandon(a) // even if the slot has closed since, because these keys are stale
		case !m.isOpen(a.openSlot, a.kind == returning):
			m.marks.HitIf(a.kind == returning && a.isWhole(), marks.KeysReturned)
			m.forget(a) // the keys are complete if this node owns the slot now, and stale otherwise
		case sender.ID != a.from || sender.Boot > a.boot:
			// The sender has restarted or failed over, and will not continue this transfer.
			m.abandon(a)
		}
	}
	m.updateOrigins()
	m.updateRecords()
	wasPrimary := m.isPrimary
	m.isPrimary = own.Primary == m.self
	if self, _ := m.state.Node(m.self); self.Boot == m.boot && (m.known == 0 || (m.isPrimary && !wasPrimary)) {
		m.known = m.state.Version
	}
	before := m.leaving
	m.leaving = slotset.Set{}
	for _, s := range m.sources {
		m.leaving.Add(s.openSlot.Slot)
	}
	m.removals = slices.DeleteFunc(m.removals, func(r removal) bool { return !m.leaving.Contains(r.slot) })
	m.recordEarlierRemovals(m.leaving.Subtract(before))
	// A purge names all local keys. During a script, even an aborted one, those may include the
	// keys of an abandoned return, which this node is about to delete too.
	if m.node.Loading() || m.ScriptSuspended {
		return
	}
	for _, s := range m.sources {
		if s.phase == sourceWaiting {
			m.beginSource(s)
		}
	}
	for _, s := range m.sources {
		m.repeatPurge(s)
	}
	for _, t := range m.targets {
		m.loadAdoption(t)
	}
}

// abandon drops an arrival whose sender is gone. A suspended script must not see keys disappear, so
// they stay, and stay blocked, until the node calls Follow after the script.
func (m *Machine) abandon(a *arrival) {
	a.abandoned = true
	if !m.ScriptSuspended {
		m.drop(a)
	}
}

// isOpen reports whether the configuration still has this open slot, and this node is the primary
// of its source (if source is set) or of its target.
func (m *Machine) isOpen(openSlot topology.OpenSlot, source bool) bool {
	own, _ := m.state.ShardOf(m.self)
	now, open := m.state.OpenSlotOf(openSlot.Slot)
	side := openSlot.Target
	if source {
		side = openSlot.Source
	}
	return open && now == openSlot && side == own.ID && own.Primary == m.self
}

// advanceKeys is Advance for key-by-key migration.
func (m *Machine) advanceKeys() {
	for len(m.early) > 0 && m.early[0].version <= m.state.Version { // most arrive in that order
		next := m.early[0]
		m.early = m.early[1:]
		// The error has no stream to close any more.
		_ = m.receiveKeys(next.from, next.boot, &next.keysMessage)
	}
	if pending := len(m.removals); pending > 0 {
		durable := m.node.Logged().Durable
		m.removals = slices.DeleteFunc(m.removals, func(r removal) bool { return r.position <= durable })
		m.released = m.released || len(m.removals) < pending
	}
	m.sendOwed()
	m.advanceWithheld()
	for _, t := range slices.Clone(m.transfers) {
		m.advanceTransfer(t)
	}
	for _, a := range m.arrivals {
		if a.phase == arrivalSyncing && m.isDurable(a) {
			m.answer(a)
		}
	}
}

// flushes reports whether a mutation deletes all keys of a slot.
func flushes(mutation *keyspace.Mutation, slot slotset.Slot) bool {
	return mutation.Kind == keyspace.FlushAll || (mutation.Kind == keyspace.FlushSlot && mutation.Slot == slot)
}

// wroteKeys is Wrote for key-by-key migration. A key in transit can still be evicted.
func (m *Machine) wroteKeys(mutation *keyspace.Mutation) (forwarded bool) {
	for _, t := range m.transfers {
		if t.kind == returning && !t.isTaken() && flushes(mutation, t.openSlot.Slot) {
			m.open(t) // start over, so that the source drops what it has received and nothing else
			continue
		}
		forwarded = t.wrote(mutation) || forwarded
	}
	if m.Applying {
		return forwarded
	}
	switch {
	case mutation.Kind == keyspace.FlushAll:
		hasSuspects := func(s *sourceSlot) bool { return s.suspects.keys != nil }
		forwarded = forwarded || slices.ContainsFunc(m.sources, hasSuspects) // they must be logged again in this step
		for slot, ok := m.leaving.Next(0); ok; slot, ok = m.leaving.Next(slot + 1) {
			m.recordRemoval(slot)
		}
	case m.leaving.Contains(mutation.Slot) && mayRemove(mutation.Kind):
		m.recordRemoval(mutation.Slot)
	}
	if mutation.Kind == keyspace.Delete && m.isHeld(mutation.Slot, mutation.Key) {
		for _, a := range m.arrivals {
			if a.phase == arrivalReceiving && slices.Contains(a.keys, string(mutation.Key)) {
				a.setPhase(arrivalBroken)
			}
		}
	}
	return forwarded
}
