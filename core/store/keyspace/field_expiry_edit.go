package keyspace

import "github.com/ember-cluster/ember/core/wire"

// This file changes the expiry times of hash fields, and keeps the time index of a large hash in
// step with its rows.

// expireFields applies an ExpireFields.
func (s *Space) expireFields(mutation *Mutation) {
	var e editor
	if !e.open(s, mutation.Slot, mutation.Key, Hash) || !e.found {
		return
	}
	fields := wire.NewReader(mutation.Value)
	e.batchesTimes = fields.Len() >= s.store.leafBytes
	for fields.Len() > 0 {
		at := int64(fields.Uint64())
		var field cell
		field.set(fields.Prefixed(maxText))
		e.setTime(e.locate(&field), &field, at)
	}
	e.flushTimes()
	e.close()
}

// setAndClearTime sets a field of a hash with expiring fields, and removes its expiry time.
func (e *editor) setAndClearTime(field, value *cell) {
	pos := e.locate(field)
	if e.large && pos.time == 0 {
		e.setInTree(pos, field, value)
		return
	}
	e.setTime(pos, field, 0)
	e.set(field, value)
}

// setTime sets the expiry time of the field at pos, if there is one, or removes it if at is 0.
func (e *editor) setTime(pos *elementPos, field *cell, at int64) {
	if !pos.found || pos.time == at {
		return
	}
	e.timed = true
	if !e.large {
		e.run.setTime(&pos.row, pos.hash, at)
		e.grow()
		return
	}
	t := e.tree()
	leaf := t.edit(&pos.path)
	leaf.setTime(&pos.row, pos.hash, at)
	t.put(&pos.path, &leaf, inMiddle)
	e.meta.root = t.root
	if pos.time != 0 {
		e.unindexTime(field, pos.time)
	}
	if at != 0 {
		e.indexTime(field, at)
	}
}

// timeIndex returns the time index of a large hash.
func (e *editor) timeIndex() tree {
	return tree{store: &e.space.store, kind: SortedSet, root: e.meta.index}
}

// indexTimes builds the time index of a small hash that is becoming large.
func (e *editor) indexTimes() {
	for at := e.run.start(); at < len(e.run.data); {
		w := e.run.row(at)
		if time := e.run.timeOf(&w); time != 0 {
			field := e.run.element(&w)
			e.indexTime(&field, time)
		}
		at = w.next
	}
}

// indexTime adds a field to the time index, or to the batch that flushTimes adds. It changes the
// external index in field, because the time index has its own copy of a long name.
func (e *editor) indexTime(field *cell, at int64) {
	s, t := &e.space.store, e.timeIndex()
	e.mayChangeFirstTime(at)
	var score cell
	score.code, score.number = integerCode(at), uint64(at)
	if e.batchesTimes && t.root != 0 && field.code != codeExternal {
		if full := s.batch.add(SortedSet, field, &score, 0); full {
			e.flushTimes()
		}
		return
	}
	s.storeExternal(field)
	var scratch [MaxIntegerLength]byte
	t.insertAt(&Bound{order: byScoreAndMember, inclusive: true, score: timeScore(at), member: field.bytes(&scratch)}, field, &score)
	e.meta.index = t.root
}

// flushTimes adds the fields of the batch to the time index.
func (e *editor) flushTimes() {
	s := &e.space.store
	if len(s.batch.rows) == 0 {
		return
	}
	t := e.timeIndex()
	t.insertScored(&run{store: s, kind: SortedSet, data: s.batch.data}, s.batch.rows)
	e.meta.index = t.root
	s.batch.reset()
}

// unindexTime removes a field that had the given expiry time from the time index.
func (e *editor) unindexTime(field *cell, at int64) {
	e.flushTimes() // the field may be in the batch
	e.mayChangeFirstTime(at)
	t := e.timeIndex()
	t.takeMember(field, timeScore(at))
	e.meta.index = t.root
	if field.code == codeExternal {
		t.store.releaseExternal(uint32(field.number))
	}
}

// mayChangeFirstTime is called for each time that enters or leaves the time index.
func (e *editor) mayChangeFirstTime(at int64) {
	if at <= e.nextExpiry {
		e.nextExpiry = 0
	}
}

// firstTime returns the earliest expiry time of a hash's fields, or 0.
func (e *editor) firstTime() int64 {
	if !e.large {
		_, first := e.run.scanTimes(0)
		return first
	}
	t := e.timeIndex()
	if t.root == 0 {
		return 0
	}
	r, w := t.first(t.root)
	return r.score(&w).time()
}

// manyFieldsBytes is the size of a Remove from which removeEarliestFields saves time.
const manyFieldsBytes = 64

// removeEarliestFields removes the leading fields of a Remove while they are the first of the time
// index, as expired fields are, and returns the others. It edits each leaf of the index once. In
// the main tree the fields are scattered, so it overlaps their cache misses.
func (e *editor) removeEarliestFields(fields []byte) (rest []byte) {
	s := &e.space.store
	s.lastLookup.ref = noReference
	var room [windowKeys]cell
	var pos elementPos
	for len(fields) > 0 && e.meta.index != 0 {
		var taken []cell
		if taken, fields = e.unindexEarliest(&room, fields); len(taken) == 0 {
			break
		}
		hashes := s.fetchFields(e.meta.root, taken)
		for i := range taken {
			pos.search(s, Hash, e.meta.root, &taken[i], hashes[i])
			e.removeRow(&pos)
		}
	}
	return fields
}

// unindexEarliest removes rows from the first leaf of the time index while they match the leading
// fields of a Remove, and returns those fields in room.
func (e *editor) unindexEarliest(room *[windowKeys]cell, fields []byte) (taken []cell, rest []byte) {
	t := e.timeIndex()
	p, _ := t.toRow(0, t.count())
	leaf := t.edit(&p)
	count := 0
	for at := leaf.start(); count < len(room) && at < len(leaf.data) && len(fields) > 0; count++ {
		text, others := cutElement(fields)
		field, w := &room[count], leaf.row(at)
		field.set(text)
		if w.code != field.code || !t.store.is(field, leaf.data, w.data()) {
			break
		}
		at, fields = w.next, others
	}
	if count > 0 {
		leaf.cut(0, count)
		t.putSorted(&p, &leaf, inMiddle)
		e.meta.index = t.root
		e.nextExpiry = 0
	}
	return room[:count], fields
}
