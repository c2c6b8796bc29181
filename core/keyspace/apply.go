package keyspace

import (
	"bytes"
	"fmt"

	"github.com/ember-cluster/ember/core/slots"
)

// Apply changes the data as the effect says. It is total: an effect on a key that is not there, other than Set, Append, Overwrite, Add, Insert,
// ChangeStream and Rename, changes nothing, nor does one on a key of another type, other than Set. The bytes of the effect are copied; keys and
// values lent before are no longer valid.
func (s *Space) Apply(e Effect) { s.ApplyLent(&e) }

// ApplyLent is Apply for callers that have the effect in memory already. It stays as it is.
func (s *Space) ApplyLent(e *Effect) {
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
		s.tellFlush(e)
		s.flushSlot(e.Slot)
	case FlushAll:
		s.tellFlush(e)
		s.reset()
	case SetLibraries:
		s.libraries = bytes.Clone(e.Value)
	default:
		panic(fmt.Sprintf("keyspace: effect of unknown kind %d", e.Kind))
	}
	if e.Kind != FlushSlot { // a node that gives slots away empties thousands in one Step
		s.upkeep()
	}
	s.store.located.ref = noReference
}

// set writes a key's value and expiry time. A value that is a number's decimal form is kept as the number.
func (s *Space) set(e *Effect) {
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
	settled := false
	if found {
		ref, settled = s.reshape(e.Slot, p.reference(), from, to, e.ExpireAt, false)
	} else {
		ref = s.insert(e.Slot, e.Key, hash, to, e.ExpireAt)
	}
	if isNumber {
		s.store.arena.at(ref).setNumber(to, n)
	} else {
		s.store.setText(ref, to, e.Value)
	}
	if !settled {
		s.account(e.Slot, s.store.footprint(ref))
	}
}

// extend appends the value of an effect, and then so many zero bytes, to a key's value. The result stays a text even if it spells a
// number: what is appended to is likely to be again.
func (s *Space) extend(e *Effect, zeros int) {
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
	var head []byte // what comes before the appended bytes and is not in its place already
	before := old.Len()
	after := before + len(e.Value) + zeros
	if old.isInteger() || before <= maxInlineValue && after > maxInlineValue {
		head = append(scratch[:0], old.Bytes(&scratch)...)
	}
	shape := func(h header) header { return h.withText(after) | grown }
	ref, settled := s.write(e.Slot, e.Key, shape, old.ExpireAt(), !old.isInteger())
	b := s.store.arena.at(ref)
	h := b.header()
	if h.encoding() == outside {
		s.store.outside.appendValue(b.index(h), head, e.Value, zeros)
	} else {
		value := b.inlineText(h)
		copy(value, head)
		copy(value[before:], e.Value)
		clear(value[before+len(e.Value):])
	}
	if !settled {
		s.account(e.Slot, s.store.footprint(ref))
	}
}

// account adds to the footprints of a slot's entries.
func (s *Space) account(slot slots.Slot, bytes int64) {
	s.bytes += bytes
	s.tables[slot].bytes += bytes
}

// entryHeader returns the header of an entry that was found, or else of a new one with the key and no value yet.
func (s *Space) entryHeader(p place, found bool, key []byte) header {
	if found {
		return s.store.arena.header(*p.reference())
	}
	return newHeader(key).withAccess(s.access.fresh)
}

// write finds or makes the entry of a key and gives it the header that shape makes of the one before. The caller writes
// the value and then, unless it is settled, accounts for the entry's footprint.
func (s *Space) write(slot slots.Slot, key []byte, shape func(header) header, expireAt int64, keep bool) (_ reference, settled bool) {
	hash, p, found := s.find(slot, key)
	from := s.entryHeader(p, found, key)
	if found {
		return s.reshape(slot, p.reference(), from, shape(from), expireAt, keep)
	}
	return s.insert(slot, key, hash, shape(from), expireAt), false
}

// insert makes the entry of a key that is not there. The caller writes the value and then accounts for the entry's footprint.
func (s *Space) insert(slot slots.Slot, key []byte, hash uint64, h header, expireAt int64) reference {
	t := s.tables[slot]
	if t == nil {
		t = newTable()
		s.roomFor(slot, t)
		s.tables[slot] = t
		s.occupied.Add(slot)
		s.tableBytes += t.memory()
	}
	s.window.tablesChange()
	ref := s.store.create(h, key)
	if expireAt != 0 {
		s.expiry.add(expiryItem{at: expireAt, ref: ref, slot: slot})
		t.expiring++
	}
	s.tableBytes -= t.memory()
	t.insert(&s.store, hash, ref)
	s.tableBytes += t.memory()
	s.population.add(slot, 1)
	s.noteTable(slot, t)
	return ref
}

// reshape gives an entry another header and expiry time, and writes where it is now to at, the field of its table. It
// takes the entry's footprint off, for the caller to account for the new one; that is settled if nothing of the entry moves.
func (s *Space) reshape(slot slots.Slot, at *reference, from, to header, expireAt int64, keep bool) (ref reference, settled bool) {
	ref, to = *at, s.access.used(to)
	if !to.sameShape(from) || to.hasOutside() {
		return s.rebuild(slot, at, from, to, expireAt, keep), false
	}
	b := s.store.arena.at(ref)
	b.setHeader(to)
	if to.ends() {
		s.expiry.reschedule(ref, b.expireAt(from), expireAt)
	}
	return ref, true
}

// rebuild is reshape for an entry whose parts get other places.
func (s *Space) rebuild(slot slots.Slot, at *reference, from, to header, expireAt int64, keep bool) reference {
	ref := *at
	b := s.store.arena.at(ref)
	before := b.expireAt(from)
	s.account(slot, -s.store.footprint(ref))
	if from.kind() != to.kind() {
		s.store.releaseCollection(b, from)
	}
	if from.ends() && !to.ends() {
		s.expiry.remove(b.due())
		s.tables[slot].expiring--
	}
	ref = s.store.reshape(ref, to, keep)
	*at = ref
	switch {
	case from.ends() && to.ends():
		s.expiry.items.at(s.store.arena.at(ref).due()).ref = ref
		s.expiry.reschedule(ref, before, expireAt)
	case to.ends():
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
	s.window.tablesChange()
	ref := *p.reference()
	t := s.tables[slot]
	s.account(slot, -s.store.footprint(ref))
	if s.store.arena.at(ref).header().ends() {
		t.expiring--
	}
	s.tableBytes -= t.memory()
	t.remove(&s.store, hash, p)
	s.directory.note(slot, t)
	s.tableBytes += t.memory()
	s.population.add(slot, -1)
	s.forget(ref)
	if t.count == 0 {
		s.detach(slot)
	}
}

// forget frees an entry that is in no table any more.
func (s *Space) forget(ref reference) {
	b := s.store.arena.at(ref)
	if b.header().ends() {
		s.expiry.remove(b.due())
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
		s.changeHashExpiry(ref, expireAt)
		return
	}
	if ref, settled := s.reshape(slot, p.reference(), from, from.withExpiry(expireAt != 0), expireAt, true); !settled {
		s.account(slot, s.store.footprint(ref))
	}
}

// reset forgets all keys, but not what the hashes of expected keys are.
func (s *Space) reset() {
	s.window.tablesChange()
	clear(s.tables[:])
	s.directory = nil
	s.occupied = slots.Set{}
	s.store.reset()
	s.expiry = expiryIndex{store: &s.store}
	s.population, s.dropped, s.droppedExpiring = population{}, nil, 0
	s.candidates.clear()
	s.bytes, s.tableBytes = 0, 0
}
