package migration

import (
	"slices"
	"time"

	slotset "github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// keyLookups lets the target of an open slot ask the source whether it has a key. A client that
// arrives with ASKING may have been redirected during an earlier migration, or for another key. The
// source may then still have this key, even if it has also arrived here, or have it again after a
// crash that lost its deletion. So the target always asks, and the command waits:
//
//	source                                         target
//	has or is sending the key ─────── here ──────► redirects the client back (MOVED)
//	durably lacks the key ─────────── absent ────► executes the command
//	has no keys in the slot ───────── slotEmpty ─► executes all commands and stops asking
//
// The source gains no keys in an open slot, so the last two answers hold until the slot is closed
// or the source restarts. The target concludes nothing from silence and repeats the request while a
// command waits.
type keyLookups struct {
	// Unsure are the IMPORTING slots in which the source may have keys.
	Unsure slotset.Set
	// lookups are the requests sent to sources, oldest first. Invariant: their slots are open, and
	// this node is the primary of their target.
	lookups []lookup
	// lastLookup is the number of this boot's newest lookup.
	lastLookup uint64
	// owed are this node's replies, as a source, that wait for the disk. Invariant: their slots are
	// open, and this node is the primary of their source. Another primary may lack the deletions.
	owed []owedReply
	// withheld are the keyspace events that wait for lookups. The invariant of lookups holds.
	withheld []*withheldEvents
}

// origin is one boot of the primary at the other end of an open slot.
type origin struct {
	openSlot topology.OpenSlot
	node     wire.NodeID
	boot     uint64
}

type lookup struct {
	origin
	keyPrefix
	number uint64
	// result is the source's answer, or unknown.
	result lookupResult
	// foundAt is when the answer arrived.
	foundAt time.Duration
	// repeatAt is when to ask again if a command still waits, and wait the interval after that.
	repeatAt, wait time.Duration
}

type owedReply struct {
	openSlot topology.OpenSlot
	to       wire.NodeID
	lookupReply
	// position must be durable before the reply is sent.
	position uint64
}

// maxLookups bounds a target's lookups, and maxOwed a source's delayed replies. A request that does
// not fit is retried.
const maxLookups, maxOwed = 1024, 1024

// Locate asks the source of an IMPORTING slot whether it has a key. While waits is true, the
// command must wait and call Locate again at the returned time.
func (m *Machine) Locate(at Clock, slot slotset.Slot, key []byte) (until time.Duration, waits bool) {
	m.at = at
	if !m.Unsure.Contains(slot) {
		return 0, false
	}
	return m.locate(slot, prefixOf(key))
}

// locate is Locate for a slot in Unsure.
func (m *Machine) locate(slot slotset.Slot, wanted keyPrefix) (until time.Duration, waits bool) {
	at := m.at
	i := slices.IndexFunc(m.lookups, func(q lookup) bool { return q.openSlot.Slot == slot && q.keyPrefix == wanted })
	// The key may have left the source since.
	if i >= 0 && m.lookups[i].result == here && m.lookups[i].foundAt < at.Now {
		m.lookups = slices.Delete(m.lookups, i, i+1)
		i = -1
	}
	if i < 0 {
		if len(m.lookups) >= maxLookups && !m.evictLookup() {
			return at.Now + firstWait, true
		}
		openSlot, _ := m.state.OpenSlotOf(slot)
		m.lastLookup++
		i = len(m.lookups)
		m.lookups = append(m.lookups, lookup{
			origin: m.originOf(openSlot), keyPrefix: wanted, number: m.lastLookup, repeatAt: at.Now, wait: firstWait,
		})
	}
	q := &m.lookups[i]
	if q.result != unknown {
		return 0, false
	}
	if q.repeatAt <= at.Now {
		request := lookupRequest{
			number: q.number, boot: q.boot, openVersion: q.openSlot.Version, slot: slot, keyPrefix: q.keyPrefix,
		}
		m.node.Send(q.node, request.append(nil))
		q.repeatAt = at.Now + q.wait
		q.wait = min(2*q.wait, lastWait)
	}
	return q.repeatAt, true
}

// Elsewhere reports whether the source of an IMPORTING slot may have a key.
func (m *Machine) Elsewhere(slot slotset.Slot, key []byte) bool {
	if !m.Unsure.Contains(slot) {
		return false
	}
	wanted := prefixOf(key)
	return !slices.ContainsFunc(m.lookups, func(q lookup) bool {
		return q.openSlot.Slot == slot && q.keyPrefix == wanted && q.result == absent
	})
}

// evictLookup drops a lookup for which no command waits any more, and reports whether there was
// one.
func (m *Machine) evictLookup() bool {
	i := slices.IndexFunc(m.lookups, func(q lookup) bool {
		return (q.result != unknown && q.foundAt < m.at.Now) || (q.result == unknown && q.repeatAt+lastWait < m.at.Now)
	})
	if i >= 0 {
		m.lookups = slices.Delete(m.lookups, i, i+1)
	}
	return i >= 0
}

// originOf returns the source of an open slot according to the configuration.
func (m *Machine) originOf(openSlot topology.OpenSlot) origin {
	node := m.primaryOf(openSlot.Source)
	return origin{openSlot: openSlot, node: node.ID, boot: node.Boot}
}

// updateOrigins drops the lookups and replies that a new configuration has invalidated.
func (m *Machine) updateOrigins() {
	m.forgetOrigins(func(o origin) bool { return !m.isOpen(o.openSlot, false) || m.originOf(o.openSlot) != o })
	m.owed = slices.DeleteFunc(m.owed, func(answer owedReply) bool { return !m.isOpen(answer.openSlot, true) })
	m.updateWithheld()
	m.Unsure = slotset.Set{}
	for _, openSlot := range m.state.OpenSlots() {
		if m.isOpen(openSlot, false) && m.targetOf(openSlot.Slot).emptySource == nil {
			m.Unsure.Add(openSlot.Slot)
		}
	}
}

// forgetOrigins drops the answers of the sources that over selects, so that commands wait for new
// ones. A source that restarts with a short log may have keys again, and serves them once they are
// purged here. Its purge can arrive before the configuration that has its new boot.
func (m *Machine) forgetOrigins(over func(origin) bool) {
	m.lookups = slices.DeleteFunc(m.lookups, func(q lookup) bool { return over(q.origin) })
	for _, t := range m.targets {
		if t.emptySource != nil && over(*t.emptySource) {
			t.emptySource = nil
			m.Unsure.Add(t.openSlot.Slot)
			m.released = true // so that the node learns that commands may have to wait
		}
	}
}

// handleLookupReply processes a reply from the given boot of a source.
func (m *Machine) handleLookupReply(from wire.NodeID, boot uint64, answer *lookupReply) {
	i := slices.IndexFunc(m.lookups, func(q lookup) bool {
		return q.number == answer.number && q.node == from && q.boot == boot
	})
	if i < 0 || answer.boot != m.boot || m.lookups[i].result != unknown {
		return
	}
	m.released = true
	target := m.targetOf(m.lookups[i].openSlot.Slot)
	switch answer.result {
	case absent:
		target.adoption.add(m.lookups[i].member())
	case slotEmpty:
		target.adoption.add(wholeSlot)
	}
	m.publishAbsent(&m.lookups[i], answer.result)
	if answer.result != slotEmpty {
		m.lookups[i].result = answer.result
		m.lookups[i].foundAt = m.at.Now
		m.marks.HitIf(answer.result == here, marks.KeyElsewhere)
		return
	}
	source := m.lookups[i].origin
	target.emptySource = &source
	m.Unsure.Remove(source.openSlot.Slot)
	m.lookups = slices.DeleteFunc(m.lookups, func(q lookup) bool { return q.origin == source })
}

// handleLookup answers the target of a MIGRATING slot. It stays silent if the target has a
// different configuration or a purge is pending, and the target asks again.
func (m *Machine) handleLookup(from wire.NodeID, boot uint64, request *lookupRequest) {
	openSlot, _ := m.state.OpenSlotOf(request.slot)
	target, _ := m.state.Shard(openSlot.Target)
	self, _ := m.state.Node(m.self)
	sameBoot := request.boot == m.boot && self.Boot == m.boot
	sameOpenSlot := openSlot.Version == request.openVersion && m.isOpen(openSlot, true)
	if !sameBoot || !sameOpenSlot || target.Primary != from {
		return
	}
	answer := owedReply{
		openSlot: openSlot, to: from, lookupReply: lookupReply{
			number: request.number, boot: boot, result: m.find(request),
		},
	}
	if answer.result != here {
		s := m.sourceOf(request.slot)
		if m.purges(request.slot) || s.mayHaveLostPurge(from, boot) {
			return // the target may have a stale copy
		}
		if !s.targetAdopts() && m.clearSuspects(request.slot, s.suspects.matching(request)) {
			m.recordRemoval(request.slot)
			m.released = true // so that the node learns that commands may have to wait
		}
		// A key that a crash could revive is not absent.
		answer.position = m.lastRemoval(request.slot)
	}
	if !m.trySendReply(&answer) && len(m.owed) < maxOwed {
		m.owed = append(m.owed, answer)
	}
}

// find looks for the requested key. An expired key counts as present, because the redirected
// client's command deletes it. So does a key in transit that has been evicted, flushed or has
// expired since, because its transfer would overwrite what the client writes at the target.
func (m *Machine) find(request *lookupRequest) lookupResult {
	count, sending := m.space.Count(request.slot), false
	for _, t := range m.transfers {
		if t.kind == migrating && t.openSlot.Slot == request.slot && !t.isTaken() {
			sending = true
			if slices.ContainsFunc(t.keys, request.matches) {
				return here
			}
		}
	}
	switch {
	case count == 0 && !sending && !m.HasSuspects(request.slot):
		return slotEmpty
	case request.size == uint64(len(request.prefix)):
		if _, found := m.space.Peek(request.slot, []byte(request.prefix)); found {
			return here
		}
		return absent
	}
	for key := range m.space.Keys(request.slot, count) {
		if request.matches(string(key)) {
			return here
		}
	}
	return absent
}

// Departed reports whether all removals of keys from a MIGRATING slot are durable.
func (m *Machine) Departed(slot slotset.Slot) bool {
	return m.node.Logged().Durable >= m.lastRemoval(slot)
}

// lastRemoval returns the position that must be durable so that a crash revives no key of a slot.
func (m *Machine) lastRemoval(slot slotset.Slot) (position uint64) {
	for _, r := range m.removals {
		if r.slot == slot {
			position = r.position
		}
	}
	for _, t := range m.transfers {
		if t.openSlot.Slot == slot {
			position = max(position, t.deletion)
		}
	}
	return position
}

// trySendReply sends a reply, unless it reports an absence that is not durable yet. The target may
// create the key as soon as it has the reply.
func (m *Machine) trySendReply(answer *owedReply) bool {
	if answer.result != here && m.node.Logged().Durable < answer.position {
		return false
	}
	m.node.Send(answer.to, answer.append(nil))
	return true
}

// sendOwed sends the replies that no longer wait for the disk.
func (m *Machine) sendOwed() {
	m.owed = slices.DeleteFunc(m.owed, func(answer owedReply) bool { return m.trySendReply(&answer) })
}
