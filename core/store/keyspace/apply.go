package keyspace

import (
	"fmt"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/internal/library"
)

// Apply applies a mutation. It copies the mutation's bytes and invalidates all borrowed keys and
// values.
//
// Apply never fails. Set, Append, Overwrite, Add, Insert and ChangeStream create a missing key,
// Rename and Copy of a missing key delete the destination, and other mutations of a missing key do
// nothing. A mutation for one type of value does nothing to a key of another type, except for Set.
func (s *Space) Apply(e Mutation) { s.ApplyBorrowed(&e) }

// ApplyBorrowed is like Apply, but avoids copying the Mutation struct. It neither modifies nor
// retains e.
func (s *Space) ApplyBorrowed(e *Mutation) {
	if e.Standalone {
		s.databases.standalone = true
	}
	switch e.Kind {
	case Set:
		s.set(e)
	case Append:
		s.extend(e, 0)
	case Overwrite:
		s.overwrite(e)
	case Delete:
		s.remove(e.Slot, e.Key)
	case ExpireAt:
		s.changeExpiry(e.Slot, e.Key, e.ExpireAt)
	case Persist:
		s.changeExpiry(e.Slot, e.Key, 0)
	case Add, Remove, Insert, Cut, Replace:
		s.changeCollection(e)
	case RemoveRange:
		s.removeRange(e)
	case ExpireFields:
		s.expireFields(e)
	case ChangeStream:
		s.changeStream(e)
	case Rename:
		s.rename(e)
	case Copy:
		s.copy(e)
	case FlushSlot:
		s.notifyFlush(e)
		s.flushSlot(e.Slot)
	case FlushAll:
		s.notifyFlush(e)
		s.reset()
	case SetLabels:
		s.setLabels(e)
	case SetLibraries:
		s.libraries = library.NewSet(e.Value)
	case PutLibrary:
		s.libraries.Put(string(e.Value))
	case DeleteLibrary:
		s.libraries.Delete(string(e.Value))
	case SetFloor:
		s.expiry.floor = e.ExpireAt
	case SwapDatabases:
		s.swapDatabases(e)
	case Stage:
		s.stage(e)
	case Publish:
		s.publish(e)
	default:
		panic(fmt.Sprintf("keyspace: unknown mutation kind %d", e.Kind))
	}
	if s.needsUpkeep() && e.Kind != FlushSlot { // a node that hands over slots flushes thousands in one Step
		s.upkeep()
	}
	s.store.lastLookup.ref = noReference
	s.store.lastExpired.index = 0
}

// set applies a Set. A value in canonical decimal form is stored as an integer.
func (s *Space) set(e *Mutation) {
	hash, p, found := s.find(e.Slot, e.Key)
	from := s.entryHeader(p, found, e.Key)
	to := from.withExpiry(e.ExpireAt != 0)
	n, isNumber := ParseInteger(e.Value)
	if isNumber {
		to = to.withValue(number, numberBytes)
	} else {
		to = to.withText(len(e.Value))
	}
	var ref reference
	accounted := false
	if found {
		ref, accounted = s.reshape(e.Slot, p.reference(), from, to, e.ExpireAt, false)
	} else {
		ref = s.insert(e.Slot, e.Key, hash, to, e.ExpireAt)
	}
	if isNumber {
		s.store.arena.at(ref).setNumber(to, n)
	} else {
		s.store.setText(ref, to, e.Value)
	}
	if !accounted {
		s.account(e.Slot, s.store.footprint(ref))
	}
}

// extend appends e.Value and then the given number of zero bytes to a string. It never stores the
// result as an integer, because a string that was appended to is likely to be appended to again.
func (s *Space) extend(e *Mutation, zeros int) {
	var old Value
	_, p, found := s.find(e.Slot, e.Key)
	var grown header
	if found {
		old, grown = s.store.value(*p.reference()), headerGrown
		if old.Type() != String {
			return
		}
	}
	var scratch [MaxIntegerLength]byte
	var head []byte // the old value, if it must be rewritten in a new encoding
	before := old.Len()
	after := before + len(e.Value) + zeros
	if old.isInteger() || before <= maxInlineValue && after > maxInlineValue {
		head = append(scratch[:0], old.Bytes(&scratch)...)
	}
	shape := func(h header) header { return h.withText(after) | grown }
	ref, accounted := s.write(e.Slot, e.Key, shape, old.ExpireAt(), !old.isInteger())
	b := s.store.arena.at(ref)
	h := b.header()
	switch {
	case h.encoding() == external && s.store.outside.keepFrom > 0 && after == len(e.Value):
		s.store.outside.setValue(b.index(h), e.Value)
	case h.encoding() == external:
		s.store.outside.appendValue(b.index(h), head, e.Value, zeros)
	default:
		value := b.inlineText(h)
		copy(value, head)
		copy(value[before:], e.Value)
		clear(value[before+len(e.Value):])
	}
	if !accounted {
		s.account(e.Slot, s.store.footprint(ref))
	}
}

// account adds bytes to the memory usage of a slot and of the Space.
func (s *Space) account(slot slots.Slot, bytes int64) {
	s.bytes += bytes
	s.tables[slot].bytes += bytes
}

// entryHeader returns the header of the entry at p if found, or else a header for a new entry
// without a value.
func (s *Space) entryHeader(p place, found bool, key []byte) header {
	if found {
		return s.store.arena.header(*p.reference())
	}
	return newHeader(key).withAccess(s.access.fresh)
}

// write finds or creates key's entry and replaces its header h with shape(h). The caller must write
// the value and then, unless accounted is true, account for the entry's footprint.
func (s *Space) write(slot slots.Slot, key []byte, shape func(header) header, expireAt int64, keep bool) (_ reference, accounted bool) {
	hash, p, found := s.find(slot, key)
	from := s.entryHeader(p, found, key)
	if found {
		return s.reshape(slot, p.reference(), from, shape(from), expireAt, keep)
	}
	return s.insert(slot, key, hash, shape(from), expireAt), false
}

// insert creates an entry for a key that does not exist. The caller must write the value and then
// account for the entry's footprint.
func (s *Space) insert(slot slots.Slot, key []byte, hash uint64, h header, expireAt int64) reference {
	t := s.tables[slot]
	if t == nil {
		t = newTable()
		s.presize(slot, t)
		s.tables[slot] = t
		if slot != stagingSlot {
			s.occupied.Add(slot)
		}
		s.tableBytes += t.memory()
	}
	s.window.onTableChanged(slot)
	ref := s.store.create(h, key)
	if expireAt != 0 {
		s.expiry.add(expiryItem{at: expireAt, ref: ref, slot: slot})
		t.expiring++
	}
	s.tableBytes -= t.memory()
	t.insert(&s.store, hash, ref)
	s.tableBytes += t.memory()
	if slot < stagingSlot {
		s.count(slot, 1)
	}
	return ref
}

// reshape changes an entry's header and expiry time. If the entry moves, reshape updates *at, its
// reference in the table. If the layout is unchanged, accounted is true. Otherwise the old
// footprint has been subtracted, and the caller must account for the new one.
func (s *Space) reshape(slot slots.Slot, at *reference, from, to header, expireAt int64, keep bool) (ref reference, accounted bool) {
	ref, to = *at, s.access.used(to)
	if !to.sameShape(from) || to.hasExternal() {
		return s.rebuild(slot, at, from, to, expireAt, keep), false
	}
	if to == from && !to.hasExpiry() { // usual for a key that is written often
		return ref, true
	}
	b := s.store.arena.at(ref)
	b.setHeader(to)
	if to.hasExpiry() {
		s.expiry.reschedule(ref, b.expireAt(from), expireAt)
	}
	return ref, true
}

// rebuild implements reshape for an entry whose layout changes.
func (s *Space) rebuild(slot slots.Slot, at *reference, from, to header, expireAt int64, keep bool) reference {
	ref := *at
	b := s.store.arena.at(ref)
	before := b.expireAt(from)
	s.account(slot, -s.store.footprint(ref))
	if from.hasFieldTimes() && !to.hasFieldTimes() {
		s.countFieldsOnly(slot, ref, -1)
	}
	if from.kind() != to.kind() {
		s.store.releaseCollection(b, from)
	}
	if from.hasExpiry() && !to.hasExpiry() {
		s.expiry.remove(b.heapIndex())
		s.tables[slot].expiring--
	}
	ref = s.store.reshape(ref, to, keep)
	*at = ref
	switch {
	case from.hasExpiry() && to.hasExpiry():
		s.expiry.items.at(s.store.arena.at(ref).heapIndex()).ref = ref
		s.expiry.reschedule(ref, before, expireAt)
	case to.hasExpiry():
		s.expiry.add(expiryItem{at: expireAt, ref: ref, slot: slot})
		s.tables[slot].expiring++
	}
	return ref
}

func (s *Space) remove(slot slots.Slot, key []byte) {
	hash, p, found := s.find(slot, key)
	if !found {
		return
	}
	s.window.onTableChanged(slot)
	ref := *p.reference()
	t := s.tables[slot]
	s.account(slot, -s.store.footprint(ref))
	if h := s.store.arena.at(ref).header(); h.hasExpiry() {
		t.expiring--
		if h.hasFieldTimes() {
			s.countFieldsOnly(slot, ref, -1)
		}
	}
	s.tableBytes -= t.memory()
	t.remove(&s.store, hash, p)
	s.tableBytes += t.memory()
	if slot < stagingSlot {
		s.count(slot, -1)
	}
	s.forget(ref)
	if t.count == 0 {
		s.detach(slot)
	}
}

// forget frees an entry that has been removed from its table.
func (s *Space) forget(ref reference) {
	b := s.store.arena.at(ref)
	if b.header().hasExpiry() {
		s.expiry.remove(b.heapIndex())
	}
	s.store.release(ref)
}

func (s *Space) changeExpiry(slot slots.Slot, key []byte, expireAt int64) {
	_, p, found := s.find(slot, key)
	if !found {
		return
	}
	ref := *p.reference()
	from := s.store.arena.header(ref)
	if from.hasFieldTimes() {
		s.changeHashExpiry(slot, ref, expireAt)
		return
	}
	if ref, accounted := s.reshape(slot, p.reference(), from, from.withExpiry(expireAt != 0), expireAt, true); !accounted {
		s.account(slot, s.store.footprint(ref))
	}
}

// reset removes all keys and staged values. It keeps the hashes cached in the prefetch window.
func (s *Space) reset() {
	s.window.onTablesChanged()
	for slot, ok := s.occupied.Next(0); ok; slot, ok = s.occupied.Next(slot + 1) {
		s.tables[slot] = nil
	}
	s.tables[stagingSlot] = nil
	s.occupied = slots.Set{}
	s.store.reset()
	s.expiry = expiryIndex{store: &s.store}
	s.population, s.dropped, s.droppedExpiring = population{}, nil, 0
	s.countVisible()
	s.candidates.clear()
	s.oldest = nil
	s.bytes, s.tableBytes = 0, 0
}
