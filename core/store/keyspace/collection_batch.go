package keyspace

import (
	"bytes"
	"math"
)

// An Add of many rows to a large collection collects them in a batch and sorts it. The rows that
// belong in one leaf are then added together, which saves a search for each and the repeated
// splitting of the leaf. That is two thirds of the time to RESTORE a hash.

// A batch holds at most batchRows rows and about batchBytes.
const (
	batchRows  = 1024
	batchBytes = 64 << 10
)

// batch holds the rows that an editor is about to add. None has an external string.
type batch struct {
	data []byte
	// rows are keyed by hash.
	rows []keyedRow
	// repeated collects the rows that may have the same element as an existing or earlier row.
	repeated []keyedRow
}

// add adds a row, and reports whether the batch must now be flushed.
func (b *batch) add(kind Type, first, second *cell, hash uint64) (full bool) {
	from := len(b.data)
	b.data = appendRow(b.data, kind, first, second)
	b.rows = append(b.rows, keyedRow{key: hash, from: uint32(from), to: uint32(len(b.data))})
	return len(b.rows) == batchRows || len(b.data) >= batchBytes
}

// reset empties the batch and keeps its memory.
func (b *batch) reset() { *b = batch{data: b.data[:0], rows: b.rows[:0], repeated: b.repeated[:0]} }

// setLater is like set for a large collection, but the row may wait until the next flush.
func (e *editor) setLater(first, second *cell) {
	s := &e.space.store
	if max(first.code, second.code) == codeExternal {
		e.flush()
		e.set(first, second)
		return
	}
	if full := s.batch.add(e.kind, first, second, s.hashCell(first)); full {
		e.flush()
	}
}

// flush adds the rows of the batch to the collection.
func (e *editor) flush() {
	s := &e.space.store
	b := &s.batch
	if len(b.rows) == 0 {
		return
	}
	s.lastLookup.ref = noReference
	if e.addUnindexed(b) {
		return
	}
	s.sorter.sort(b.rows)
	t, root := e.tree(), &e.meta.root
	if e.kind == SortedSet {
		t, root = e.memberTree(), &e.meta.index
	}
	added := t.addBatch(b)
	*root, e.meta.count = t.root, e.meta.count+int64(len(added))
	all := run{store: s, kind: e.kind, data: b.data}
	if e.kind == SortedSet {
		t = e.tree()
		t.insertScored(&all, added)
		e.meta.root = t.root
	}
	for _, repeated := range b.repeated {
		w := all.row(int(repeated.from))
		first, second := all.element(&w), cell{}
		if e.kind.isPair() {
			second = all.second(&w)
		}
		e.set(&first, &second)
	}
	b.reset()
}

// mergedFrom is the number of new rows from which it is faster to rebuild a leaf than to insert
// each, as a fraction of the leaf's rows.
const mergedFrom = 2

// addBatch adds a sorted batch to a tree that is ordered by hash, except for the rows that it moves
// to b.repeated. It returns the added rows.
func (t *tree) addBatch(b *batch) (added []keyedRow) {
	added = b.rows[:0]
	for rows := b.rows; len(rows) > 0; {
		p := t.toHash(rows[0].key)
		leaf, last := t.edit(&p), t.lastKey(&p)
		count := 1
		for count < len(rows) && rows[count].key <= last {
			count++
		}
		if count > leaf.count()/mergedFrom {
			added, rows = t.mergeRows(&p, b, rows[:count], added), rows[count:]
			continue
		}
		for _, w := range rows[:count] {
			rows = rows[1:]
			if leaf.addNew(b.data[w.from:w.to], w.key) {
				added = append(added, w)
			} else {
				b.repeated = append(b.repeated, w)
			}
			if len(leaf.data) > t.store.leafBytes {
				break // put splits the leaf
			}
		}
		t.put(&p, &leaf, inMiddle)
	}
	return added
}

// addNew adds an encoded row to a grouped run. It returns false if the run has the row's element.
func (r *run) addNew(encoded []byte, hash uint64) bool {
	var element cell
	row := run{store: r.store, kind: r.kind, data: encoded}
	element.read(row.rowAt(0))
	if _, found := r.find(&element, hash); found {
		return false
	}
	_, end := r.span(hash)
	r.splice(end, end, encoded, 1, hash)
	return true
}

// lastKey returns the greatest key that leads to the leaf at the end of p, whatever the element.
func (t *tree) lastKey(p *path) uint64 {
	for level := p.height - 1; level >= 0; level-- {
		step := p.steps[level]
		if inner, _ := t.store.node(step.node); step.index()+1 < len(inner)/childBytes {
			return max(keyAt(inner, step.index()+1), 1) - 1
		}
	}
	return math.MaxUint64
}

// mergeRows rebuilds the leaf at the end of p with some rows of a batch. It appends each of them to
// added or to b.repeated.
func (t *tree) mergeRows(p *path, b *batch, rows, added []keyedRow) []keyedRow {
	s, leaf, size := t.store, t.leaf(p), len(b.data)
	old, merged := leaf.sortedByHash(), s.mergedRows[:0]
	b.data = append(b.data, leaf.data...)
	keepUpTo := func(key uint64) {
		for ; len(old) > 0 && old[0].key <= key; old = old[1:] {
			merged = append(merged, keyedRow{key: old[0].key, from: old[0].from + uint32(size), to: old[0].to + uint32(size)})
		}
	}
	for _, w := range rows {
		if keepUpTo(w.key); len(merged) > 0 && merged[len(merged)-1].key == w.key {
			b.repeated = append(b.repeated, w)
		} else {
			merged, added = append(merged, w), append(added, w)
		}
	}
	keepUpTo(math.MaxUint64)
	changed := p.replacement(s.writeHashed(s.children[:0], child{node: p.leaf}, leaf.head(), b.data, merged))
	t.replace(p, &changed)
	b.data, s.mergedRows = b.data[:size], merged
	return added
}

// insertScored inserts new members into the main tree of a sorted set. rows are positions in all.
func (t *tree) insertScored(all *run, rows []keyedRow) {
	s := t.store
	for i := range rows { // members with equal scores usually arrive in order, so restore that
		rows[i].key = uint64(rows[i].from)
	}
	s.sorter.sort(rows)
	for i := range rows {
		w := all.row(int(rows[i].from))
		rows[i].key = all.sortKey(&w)
	}
	s.sorter.sort(rows)
	var scratch [MaxIntegerLength]byte
	for len(rows) > 0 {
		w := all.row(int(rows[0].from))
		bound := Bound{order: byScoreAndMember, inclusive: true, score: Score(rows[0].key), member: Element{all.element(&w)}.Bytes(&scratch)}
		p := t.toBound(&bound)
		leaf := t.edit(&p)
		at, _ := leaf.toBound(&bound)
		last := t.lastKey(&p)
		if at < len(leaf.data) {
			next := leaf.row(at)
			last = leaf.sortKey(&next) - 1
		}
		piece, count := s.rowScratch[:0], 0
		for ; count == 0 || count < len(rows) && len(piece) < s.maxRun && rows[count].key <= last && all.ascends(rows[count-1:]); count++ {
			piece = append(piece, all.data[rows[count].from:rows[count].to]...)
		}
		added := atEnd
		if len(piece) < s.leafBytes {
			added = t.edge(&p, at == leaf.start(), at == len(leaf.data))
		}
		leaf.splice(at, at, piece, count, 0)
		t.put(&p, &leaf, added)
		s.rowScratch, rows = piece, rows[count:]
	}
}

// ascends reports whether the first two rows, which are sorted by score, are in the order of a
// sorted set.
func (r *run) ascends(rows []keyedRow) bool {
	return rows[0].key != rows[1].key || r.compareMembers(rows[0], rows[1]) < 0
}

// compareMembers compares the members of two rows as strings.
func (r *run) compareMembers(a, b keyedRow) int {
	var first, second [MaxIntegerLength]byte
	return bytes.Compare(r.rowAt(int(a.from)).Text(&first), r.rowAt(int(b.from)).Text(&second))
}
