package keyspace

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// This file has the fast paths for setting one field of a hash or one member of a sorted set. They
// edit the row in place, unless external strings are involved or groups or leaves would change. The
// result is identical to an editor's. They save a quarter of the time of HSET, and a tenth in a large
// hash or of ZADD.

// setOne applies an Add of a single field or member in place, if possible, and reports whether it
// did.
func (s *Space) setOne(mutation *Mutation, at place) bool {
	h := s.store.arena.header(*at.reference())
	if len(mutation.Value) == 0 || Type(mutation.Value[0]) != h.kind() {
		return false
	}
	switch h.kind() {
	case Hash:
		return s.setField(mutation, at, h)
	case SortedSet:
		if h.encoding() == treeEncoding {
			return s.moveMember(mutation, *at.reference(), h)
		}
		return s.setMember(mutation, at, h)
	}
	return false
}

// setField implements setOne for a hash.
func (s *Space) setField(mutation *Mutation, at place, h header) bool {
	elements := wire.NewReader(mutation.Value[1:])
	field, value := cellOf(elements.Prefixed(maxText)), cellOf(elements.Prefixed(maxText))
	if elements.Len() > 0 || max(field.code, value.code) >= codeLongText {
		return false
	}
	ref := *at.reference()
	if h.encoding() == treeEncoding {
		return s.overwriteInTree(ref, h, &field, &value)
	}
	r := s.store.runIn(s.store.arena.at(ref), h)
	if r.hasExternal() {
		return false
	}
	hash := uint64(0)
	if r.grouped() {
		hash = s.store.hashCell(&field)
	}
	w, found := r.find(&field, hash)
	if found && r.overwrite(&w, &value) {
		s.recordUse(ref)
		return true
	}
	if h.hasFieldTimes() {
		return false
	}
	added := 0
	if !found {
		w.at, w.next, added = len(r.data), len(r.data), 1
	}
	return !r.grouped() && r.count()+added <= groupedAbove && s.putRow(mutation.Slot, at, h, &r, w, w.at, &field, &value)
}

// setMember implements setOne for a small sorted set.
func (s *Space) setMember(mutation *Mutation, at place, h header) bool {
	elements := wire.NewReader(mutation.Value[1:])
	score, text := Score(elements.Uint64()), elements.Prefixed(maxText)
	member, second := cellOf(text), scoreCell(score)
	ref := *at.reference()
	r := s.store.runIn(s.store.arena.at(ref), h)
	if elements.Len() > 0 || member.code >= codeLongText || r.hasExternal() {
		return false
	}
	l := &s.store.lastLookup
	if !l.take(ref, &member) {
		l.at.find(&r, &member)
	}
	if l.at.found && l.at.score == score {
		s.recordUse(ref)
		return true
	}
	to, _ := r.toBound(&Bound{order: byScoreAndMember, inclusive: true, score: score, member: text})
	w := l.at.row
	if !l.at.found {
		w.at, w.next = to, to
	}
	return s.putRow(mutation.Slot, at, h, &r, w, to, &member, &second)
}

// putRow removes the row old, which may be empty, from a small collection and inserts a new row at
// offset to, which must not be inside old. It returns false if the run would become too long.
func (s *Space) putRow(slot slots.Slot, at place, h header, r *run, old row, to int, first, second *cell) bool {
	rows := appendRow(s.store.rowScratch[:0], r.kind, first, second)
	s.store.rowScratch = rows
	size, head := old.next-old.at, r.head()
	left := len(r.data) - size
	if left+len(rows)+textsBytes > s.store.maxRun {
		return false
	}
	if size == 0 {
		head++
	} else {
		copy(r.data[old.at:], r.data[old.next:])
		if to > old.at {
			to -= size
		}
	}
	r.data = s.resize(slot, at, h, left+len(rows))
	copy(r.data[to+len(rows):], r.data[to:left])
	copy(r.data[to:], rows)
	r.setHead(head)
	return true
}

// overwriteInTree replaces the value of a large hash's field with one of the same size. If it
// cannot, it leaves the field's position in lastLookup for the editor.
func (s *Space) overwriteInTree(ref reference, h header, field, value *cell) bool {
	l := &s.store.lastLookup
	leaf := run{store: &s.store, kind: Hash}
	known := l.holds(ref, field)
	if known {
		leaf.data, _ = s.store.node(l.at.path.leaf)
	} else {
		root := readMeta(s.store.arena.at(ref).inlineText(h)).root
		leaf.data = l.at.search(&s.store, Hash, root, field, s.store.hashCell(field))
	}
	if l.at.found && !s.store.isShared(l.at.path.leaf) && leaf.overwrite(&l.at.row, value) {
		s.recordUse(ref)
		return true
	}
	if !known {
		l.remember(ref, field)
	}
	return false
}

// overwrite replaces a row's second element if the new one has the same size, and reports whether
// it did. second must not be a long or external string.
func (r *run) overwrite(w *row, second *cell) bool {
	if w.secondCode >= codeLongText || dataSizes[w.secondCode] != dataSizes[second.code] {
		return false
	}
	switch {
	case !r.isTimed(w):
		r.data[w.at+1] = second.code
	case r.store.keepsFieldTimes:
		r.data[w.secondData-1] = second.code
	default: // the row loses its time
		return false
	}
	second.appendData(r.data[:w.secondData])
	return true
}

// resize changes the length of a small collection's run, keeping as much of its content as fits.
func (s *Space) resize(slot slots.Slot, at place, from header, length int) []byte {
	ref, to := *at.reference(), from.withCollection(from.kind(), text, length)
	before, after := from.units(), to.units()
	a := &s.store.arena
	switch {
	case before == after:
		to = s.access.used(to)
	case from&headerExtended != 0: // the layout has extra fields to maintain
		ref, _ = s.reshape(slot, at.reference(), from, to, a.at(ref).expireAt(from), true)
		s.account(slot, s.store.footprint(ref))
		return a.at(ref).inlineText(to)
	case before < after:
		to = s.access.used(to)
		ref = a.allocate(after)
		copy(a.at(ref), a.slice(*at.reference(), 0, from.valueOffset()+from.valueLength()))
		a.free(*at.reference(), before)
		*at.reference() = ref
		s.account(slot, int64(after-before)*unitBytes)
	default:
		to = s.access.used(to)
		a.shrink(ref, before, after)
		s.account(slot, -int64(before-after)*unitBytes)
	}
	b := a.at(ref)
	b.setHeader(to)
	return b.inlineText(to)
}
