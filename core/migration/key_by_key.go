package migration

import (
	"errors"
	"slices"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	slotset "github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// keyed is a node's part in slots that move key by key (CLUSTER SETSLOT, MIGRATE). In a marked slot the source serves the keys that it has, the target
// all others:
//
//	source                                                     target
//	MIGRATE: commands on the keys wait ──── their copies ────► in the place of whatever it has of them
//	they go from here: ASK for them ◄────── taken ──────────── they are committed
//
//	SETSLOT STABLE
//	the keys that come back wait ◄───────── its keys ───────── takes no more keys
//	they are committed ──────────────────── taken ───────────► has the mark closed: the source serves all keys, those of the target are void
//
// A key is served by one node at any time, whatever gets lost and whoever crashes:
//
//   - Commands on a key that is under way wait until the other node has answered. What has become of it is never guessed, so no time is long enough.
//   - A transfer has a number, under which the receiver takes it once. One whose receiver has started again, or does not lead its shard any more, begins anew, under another
//     number. If it is refused then, there may be copies from before: the target has to delete them.
//   - What the source has is the truth. If it has started again it does not know which of its keys the target may have a copy of: before it sends
//     anybody there, it has these deleted. Until then they stay as they are: one that was deleted here would come back with the copy.
//   - A client that comes to the target may be late, or have been sent for another key. It is served once the source has said that it does not have this one: see
//     whereabouts.
//   - Keys on their way back are served again once the mark is closed, which is only if the target has not started again since it took no more keys.
type keyed struct {
	transfers []*transfer
	arrivals  []*arrival
	declined  []declined
	// early are messages that have come before the configuration of which they speak.
	early []earlyKeys
	// lastTransfer is the number of the newest transfer.
	lastTransfer uint64
	// acquainted are the nodes that have answered to a transfer in this start of the node.
	acquainted []wire.NodeID
	// floors are the first numbers of other nodes that still count, outdated those for keys that come back to this node.
	floors   []floor
	outdated []outdated
	// held are the keys on which commands wait, holds those that wait for a reason of the node's own.
	held  map[string]bool
	holds []*Hold
	// HeldKeys are the slots with keys on which commands wait, Doubtful those in which commands wait that do not find their keys here.
	HeldKeys, Doubtful slotset.Set
	// Copied are the slots of which the target may have old copies of keys that are here. Nobody may change these until it has deleted its own: if this node started again after
	// a key was deleted, it would not know that there is a copy, and send clients to that.
	Copied slotset.Set
	// released says that there may be keys on which commands need not wait any more.
	released bool
	// known is the version with which this node has learned that the configuration knows of its start, or that it leads its shard, 0 if it has not. Older marks may be
	// from an earlier start, or another primary.
	known uint64
	// leads says that the node is the primary of its shard.
	leads bool
	// settled are the marks of slots that leave this node of which it knows that the target has no copy of a key that is here.
	settled []topology.Mark
	// revocations are for marks that are as old as an earlier start of this node.
	revocations []revocation
	// leaving are the slots that this node gives away key by key. Who does not find a key there is sent to the target, and may make it anew: so the disk must
	// have that it is gone. removals are the slots of which it may not have that yet.
	leaving  slotset.Set
	removals []removal
	// Applying says that what is being applied to the data is a part of a key's way between two nodes.
	Applying bool
}

// removal says up to where the log must be on the disk before anybody is sent away from a slot.
type removal struct {
	slot     slotset.Slot
	position uint64
}

// floor says that transfers of a node's start count from a number on.
type floor struct {
	node         wire.NodeID
	boot, number uint64
}

// outdated says from which number on the target of a slot gives its keys back without those that this node has had it delete.
type outdated struct {
	mark topology.Mark
	floor
}

// Errors that a transfer can end with. Others are the words of the other node.
var (
	// ErrSilent says that the other node does not answer. What has been sent to it may still be taken.
	ErrSilent = errors.New("migration: the other node does not answer")
	// ErrClosed says that the slot is not on its way any more.
	ErrClosed = errors.New("migration: the slot is not on its way any more")
)

// RefusedError is what the other node has against the keys.
type RefusedError struct{ Reason string }

func (e *RefusedError) Error() string { return "migration: " + e.Reason }

// Waits reports whether a command on a key has to wait, which is here or not, and which the command may write.
func (m *Machine) Waits(slot slotset.Slot, key []byte, here, writes bool) bool {
	return m.held[string(key)] || !here && m.Doubtful.Contains(slot) || writes && m.Copied.Contains(slot)
}

// Unresolved reports whether keys of a slot are on their way to another node that may not have them yet, or to this one.
func (m *Machine) Unresolved(slot slotset.Slot) bool {
	return m.receives(slot) || slices.ContainsFunc(m.transfers, func(t *transfer) bool { return t.mark.Slot == slot && !t.deleted })
}

// sends reports whether keys of a slot are on their way to another node.
func (m *Machine) sends(slot slotset.Slot) bool {
	return slices.ContainsFunc(m.transfers, func(t *transfer) bool { return t.mark.Slot == slot })
}

// receives reports whether keys of a slot are on their way to this node: those that come back are until the mark is closed.
func (m *Machine) receives(slot slotset.Slot) bool {
	return slices.ContainsFunc(m.arrivals, func(a *arrival) bool { return a.mark.Slot == slot && (!a.ended || a.way == returning) })
}

// Hold is some keys of a slot on which commands wait.
type Hold struct {
	slot slotset.Slot
	keys []string
}

// Hold has commands on some keys wait until it is released.
func (m *Machine) Hold(slot slotset.Slot, keys [][]byte) *Hold {
	h := &Hold{slot: slot}
	for _, key := range keys {
		m.hold(string(key))
		h.keys = append(h.keys, string(key))
	}
	m.holds = append(m.holds, h)
	m.regateKeys()
	return h
}

// Release ends that. The next Advance tells that commands may go on.
func (m *Machine) Release(h *Hold) {
	m.holds = slices.DeleteFunc(m.holds, func(other *Hold) bool { return other == h })
	m.release(h.keys)
}

// hold has commands on a key wait.
func (m *Machine) hold(key string) {
	if m.held == nil {
		m.held = map[string]bool{}
	}
	m.held[key] = true
}

// release ends that.
func (m *Machine) release(keys []string) {
	for _, key := range keys {
		delete(m.held, key)
	}
	m.released = m.released || len(keys) > 0
}

// mayRemove reports whether an effect may take away a key, be it with its last element.
func mayRemove(kind keyspace.EffectKind) bool {
	switch kind {
	case keyspace.Set, keyspace.Append, keyspace.Overwrite, keyspace.Add, keyspace.Insert, keyspace.Replace, keyspace.ExpireAt, keyspace.Persist, keyspace.ChangeStream:
		return false
	}
	return true
}

// noteRemoval notes that a key may go from a slot that leaves this node.
func (m *Machine) noteRemoval(slot slotset.Slot) {
	i := slices.IndexFunc(m.removals, func(r removal) bool { return r.slot == slot })
	if i >= 0 && m.removals[i].position == m.node.Logged().Newest {
		return // another key in the same Step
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

// noteEarlierRemovals notes that keys may have gone from slots that leave this node from now on.
func (m *Machine) noteEarlierRemovals(leaving slotset.Set) {
	if logged := m.node.Logged(); leaving.Empty() || logged.Durable >= logged.Newest {
		return
	}
	position := m.node.Secure()
	for slot, ok := leaving.Next(0); ok; slot, ok = leaving.Next(slot + 1) {
		m.removals = append(m.removals, removal{slot, position})
	}
}

// delete removes keys that are another node's.
func (m *Machine) delete(slot slotset.Slot, keys []string) {
	m.Applying = true
	for _, key := range keys {
		if _, here := m.space.Peek(slot, []byte(key)); here {
			m.node.Apply(&keyspace.Effect{Kind: keyspace.Delete, Slot: slot, Key: []byte(key)})
		}
	}
	m.Applying = false
}

// regateKeys finds out anew in which slots commands wait for keys.
func (m *Machine) regateKeys() {
	m.HeldKeys, m.Doubtful, m.Copied = slotset.Set{}, slotset.Set{}, slotset.Set{}
	for _, t := range m.transfers {
		switch t.way {
		case bringing:
			m.HeldKeys.Add(t.mark.Slot)
		case disowning:
			m.Doubtful.Add(t.mark.Slot)
			m.Copied.Add(t.mark.Slot)
		default:
			m.Doubtful.Add(t.mark.Slot)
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
			m.HeldKeys.Add(a.mark.Slot)
		}
		if a.way == returning {
			m.Doubtful.Add(a.mark.Slot)
		}
	}
}

// followMarks follows a change of the configuration, or the end of loading.
func (m *Machine) followMarks() {
	for _, t := range slices.Clone(m.transfers) {
		switch receiver := m.receiverOf(t); {
		case !m.isMarked(t.mark, t.way != returning):
			m.end(t, ErrClosed)
		case (receiver.ID != t.to || receiver.Boot != t.boot) && !t.deleted && !t.returned:
			m.open(t)
		}
	}
	for _, a := range slices.Clone(m.arrivals) {
		switch sender := m.senderOf(a); {
		case !m.isMarked(a.mark, a.way == returning):
			m.marks.HitIf(a.way == returning && a.ended, marks.KeysReturned)
			m.forget(a) // whoever has the slot now, what is here of it is whole or void
		case sender.ID != a.from || sender.Boot > a.boot: // now, before the keys come from there once more
			m.drop(a)
		}
	}
	m.followOrigins()
	m.settled = slices.DeleteFunc(m.settled, func(mark topology.Mark) bool { return !m.isMarked(mark, true) })
	m.outdated = slices.DeleteFunc(m.outdated, func(o outdated) bool { return !m.isMarked(o.mark, true) })
	m.revocations = slices.DeleteFunc(m.revocations, func(r revocation) bool { return !m.isMarked(r.mark, true) })
	own, _ := m.state.ShardOf(m.self)
	led := m.leads
	m.leads = own.Primary == m.self
	if self, _ := m.state.Node(m.self); self.Boot == m.boot && (m.known == 0 || m.leads && !led) {
		m.known = m.state.Version
	}
	before := m.leaving
	m.leaving = slotset.Set{}
	for _, mark := range m.state.Marks() {
		if m.isMarked(mark, true) {
			m.leaving.Add(mark.Slot)
		}
	}
	m.removals = slices.DeleteFunc(m.removals, func(r removal) bool { return !m.leaving.Contains(r.slot) })
	m.noteEarlierRemovals(m.leaving.Subtract(before))
	if m.node.Loading() {
		return
	}
	for _, mark := range m.state.Marks() {
		if m.isMarked(mark, true) && !slices.Contains(m.settled, mark) {
			m.settleMark(mark)
		}
	}
}

// isMarked reports whether a mark is in force, and this node leads its source, or its target.
func (m *Machine) isMarked(mark topology.Mark, source bool) bool {
	own, _ := m.state.ShardOf(m.self)
	now, marked := m.state.MarkOf(mark.Slot)
	side := mark.Target
	if source {
		side = mark.Source
	}
	return marked && now == mark && side == own.ID && own.Primary == m.self
}

// settleMark sees to it that the target has no copy of a key that is here, if it may have one.
func (m *Machine) settleMark(mark topology.Mark) {
	m.settled = append(m.settled, mark)
	if m.known > 0 && mark.Version > m.known || m.space.Count(mark.Slot) == 0 {
		return
	}
	m.disown(mark, m.space.Keys(mark.Slot, m.space.Count(mark.Slot)))
}

// advanceKeys does what is due for single keys.
func (m *Machine) advanceKeys() {
	for len(m.early) > 0 && m.early[0].version <= m.state.Version { // most come in that order
		next := m.early[0]
		m.early = m.early[1:]
		_ = m.receiveKeys(next.from, next.boot, &next.keysMessage) // its stream may be another one by now
	}
	if pending := len(m.removals); pending > 0 {
		durable := m.node.Logged().Durable
		m.removals = slices.DeleteFunc(m.removals, func(r removal) bool { return r.position <= durable })
		m.released = m.released || len(m.removals) < pending
	}
	m.giveOwed()
	for _, t := range slices.Clone(m.transfers) {
		m.advanceTransfer(t)
	}
	for _, a := range m.arrivals {
		if a.said == underWay && m.outcomeOf(a) == taken {
			m.answer(a)
		}
	}
}

// flushes reports whether an effect deletes all keys of a slot.
func flushes(effect *keyspace.Effect, slot slotset.Slot) bool {
	return effect.Kind == keyspace.FlushAll || effect.Kind == keyspace.FlushSlot && effect.Slot == slot
}

// wroteKeys follows an effect that is about to be applied. A key that is under way may still be evicted, or end.
func (m *Machine) wroteKeys(effect *keyspace.Effect) (forwarded bool) {
	for _, t := range m.transfers {
		if t.way == returning && !t.returned && flushes(effect, t.mark.Slot) {
			m.open(t) // the source has to forget what it has got, and no other key
			continue
		}
		forwarded = t.wrote(effect) || forwarded
	}
	if m.Applying {
		return forwarded
	}
	switch {
	case effect.Kind == keyspace.FlushAll:
		for slot, ok := m.leaving.Next(0); ok; slot, ok = m.leaving.Next(slot + 1) {
			m.noteRemoval(slot)
		}
	case m.leaving.Contains(effect.Slot) && mayRemove(effect.Kind):
		m.noteRemoval(effect.Slot)
	}
	if effect.Kind == keyspace.Delete && m.held[string(effect.Key)] {
		for _, a := range m.arrivals {
			a.broken = a.broken || !a.ended && slices.Contains(a.keys, string(effect.Key))
		}
	}
	return forwarded
}
