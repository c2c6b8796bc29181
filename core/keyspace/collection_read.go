package keyspace

import (
	"encoding/binary"
	"fmt"
	"iter"
)

// A Row is a hash's field and value, a set's member, a sorted set's member and score, or a list's
// element. Like a Value, it is valid until the next Apply.
type Row struct {
	store *store
	// codes has the code of each element, and their data follow within its capacity. That keeps a
	// Row at four words, the most that the compiler holds in registers. Copying a larger struct
	// that was just written stalls the CPU.
	codes []byte
}

// first returns the code of the first element, and the bytes from its data on.
func (r Row) first() (code uint8, data []byte) {
	if len(r.codes) == 0 {
		return 0, nil
	}
	return r.codes[0], r.codes[len(r.codes):cap(r.codes)]
}

// second is like first for the second element. A row that has none gives an empty string.
func (r Row) second() (code uint8, data []byte) {
	if len(r.codes) < 2 {
		return 0, nil
	}
	data = r.codes[2:cap(r.codes)]
	return r.codes[1], data[dataSize(r.codes[0], data, 0):]
}

// Element returns the field, member or list element.
func (r Row) Element() Element {
	code, data := r.first()
	return Element{r.store.cellAt(code, data, 0)}
}

// Value returns the value of a field.
func (r Row) Value() Element {
	code, data := r.second()
	return Element{r.store.cellAt(code, data, 0)}
}

// Text is a faster equivalent of Element().Bytes(scratch).
func (r Row) Text(scratch *[MaxIntegerLength]byte) []byte {
	code, data := r.first()
	return r.store.textOf(code, data, scratch)
}

// ValueText is a faster equivalent of Value().Bytes(scratch).
func (r Row) ValueText(scratch *[MaxIntegerLength]byte) []byte {
	code, data := r.second()
	return r.store.textOf(code, data, scratch)
}

// Score returns the score of a member of a sorted set.
func (r Row) Score() Score {
	code, data := r.second()
	if code <= maxShortText { // the row has no score
		return IntegerScore(0)
	}
	return scoreFrom(code, readNumber(code, data, 0))
}

// asRow returns the exported form of a row.
func (r *run) asRow(w row) Row { return Row{store: r.store, codes: r.data[w.at:w.data()]} }

// meta returns the meta of a large collection.
func (v Value) meta() meta { return readMeta(v.store.arena.at(v.ref).inlineText(v.header)) }

// isLarge reports whether the value is a large collection.
func (v Value) isLarge() bool { return v.header.encoding() == treeEncoding }

// run returns the run of a small collection. It aliases the entry.
func (v Value) run() run { return v.store.runIn(v.store.arena.at(v.ref), v.header) }

// tree returns the main tree of a large collection.
func (v Value) tree() tree { return tree{store: v.store, kind: v.Type(), root: v.meta().root} }

// hashTreeRoot returns the root of the tree that indexes a large collection's fields or members by
// hash, or 0 if there is no such tree.
func (v Value) hashTreeRoot() uint32 {
	switch kind := v.Type(); {
	case v.isLarge() && kind.isHashed():
		return v.meta().root
	case v.isLarge() && kind == SortedSet:
		return v.meta().members
	}
	return 0
}

// Count returns the number of rows in a collection.
func (v Value) Count() int {
	if v.store == nil {
		return 0
	}
	if v.isLarge() {
		return int(binary.LittleEndian.Uint64(v.store.arena.slice(v.ref, v.header.valueOffset()+countOffset, 8)))
	}
	return int(binary.LittleEndian.Uint16(v.store.arena.slice(v.ref, v.header.valueOffset(), headBytes)) & countMask)
}

// Describe returns a summary for debugging: the start of a string, or a collection's type and size.
func (v Value) Describe() string {
	if v.Type() == String {
		return fmt.Sprintf("%.60q", v.Append(nil))
	}
	return fmt.Sprintf("%v of %d", v.Type(), v.Count())
}

// Find returns the row of a field or member.
func (v Value) Find(element []byte) (Row, bool) {
	if v.store == nil {
		return Row{}, false
	}
	var c cell
	c.set(element)
	var r run
	hash := uint64(0)
	if v.isLarge() {
		t := v.tree()
		if t.kind == SortedSet {
			t = tree{store: v.store, kind: Hash, root: v.meta().members}
		}
		hash = v.store.hashCell(&c)
		p := t.toHash(hash)
		r = t.leaf(&p)
	} else if r = v.run(); r.grouped() {
		hash = v.store.hashCell(&c)
	}
	w, found := r.find(&c, hash)
	return r.asRow(w), found
}

// Rows iterates over the rows from index number on. Lists are ordered by position and sorted sets
// by score. The order of a hash or set is unspecified, but stable while the collection is
// unchanged.
func (v Value) Rows(number int) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		if number >= v.Count() {
			return
		}
		if !v.isLarge() {
			r := v.run()
			r.each(r.offset(number), yield)
			return
		}
		t := v.tree()
		p, rest := t.toRow(number, v.Count())
		leaf := t.leaf(&p)
		for at := leaf.offset(rest); leaf.each(at, yield) && t.next(&p); at = leaf.start() {
			leaf = t.leaf(&p)
		}
	}
}

// Texts calls visit with the elements of up to count rows, starting at index number. It is faster
// than Rows when only the elements are needed. An element built in scratch is valid until the next
// call of visit.
func (v Value) Texts(number, count int, scratch *[MaxIntegerLength]byte, visit func(text []byte)) {
	total := v.Count()
	if count <= 0 || number >= total {
		return
	}
	if !v.isLarge() {
		r := v.run()
		r.texts(r.offset(number), count, scratch, visit)
		return
	}
	t := v.tree()
	p, rest := t.toRow(number, total)
	leaf := t.leaf(&p)
	for at := leaf.offset(rest); ; at = leaf.start() {
		if count = leaf.texts(at, count, scratch, visit); count == 0 || !t.next(&p) {
			return
		}
		leaf = t.leaf(&p)
	}
}

// texts visits up to count elements, starting at a byte offset, and returns how many remain to be
// visited after this run.
func (r *run) texts(at, count int, scratch *[MaxIntegerLength]byte, visit func(text []byte)) (left int) {
	data, codes := r.data, 1
	if r.kind.isPair() {
		codes = 2
	}
	for ; at < len(data) && count > 0; count-- {
		code, start := data[at], at+codes
		next := start + int(dataSizes[code])
		if code <= maxShortText { // the common case
			visit(data[start:next:next])
		} else {
			next = start + dataSize(code, data, start)
			visit(r.store.longTextOf(code, data[start:], scratch))
		}
		if codes == 2 {
			if code = data[at+1]; code < codeLongText {
				next += int(dataSizes[code])
			} else {
				next += dataSize(code, data, next)
			}
		}
		at = next
	}
	return count
}

// each yields the rows from a byte offset on. It returns false if yield stopped it.
func (r *run) each(at int, yield func(Row) bool) bool {
	for at < len(r.data) {
		w := r.row(at)
		if !yield(r.asRow(w)) {
			return false
		}
		at = w.next
	}
	return true
}

// RowsBackward iterates over the rows from index number down to 0.
func (v Value) RowsBackward(number int) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		count := v.Count()
		if count == 0 || number < 0 {
			return
		}
		number = min(number, count-1)
		if !v.isLarge() {
			r := v.run()
			r.eachBackward(number, yield)
			return
		}
		t := v.tree()
		p, rest := t.toRow(number, count)
		leaf := t.leaf(&p)
		for leaf.eachBackward(rest, yield) && t.previous(&p) {
			leaf = t.leaf(&p)
			rest = leaf.count() - 1
		}
	}
}

// eachBackward yields the rows from index number down to 0. It collects their offsets first,
// because rows can only be parsed forward.
func (r *run) eachBackward(number int, yield func(Row) bool) bool {
	var few [64]int
	offsets := few[:0]
	for at := r.start(); len(offsets) <= number; at = r.row(at).next {
		offsets = append(offsets, at)
	}
	for i := number; i >= 0; i-- {
		if !yield(r.asRow(r.row(offsets[i]))) {
			return false
		}
	}
	return true
}

// Row returns the row at index number, which must be in range.
func (v Value) Row(number int) Row {
	for row := range v.Rows(number) {
		return row
	}
	panic("keyspace: row index out of range")
}

// Rank returns the number of a sorted set's members that come before bound.
func (v Value) Rank(bound Bound) int {
	if v.Count() == 0 {
		return 0
	}
	if !v.isLarge() {
		r := v.run()
		_, before := r.toBound(&bound)
		return before
	}
	t := v.tree()
	return t.rank(&bound)
}

// RankOf returns the rank and score of a sorted set's member.
func (v Value) RankOf(member []byte) (rank int, score Score, found bool) {
	row, found := v.Find(member)
	if !found {
		return 0, 0, false
	}
	score = row.Score()
	return v.Rank(Bound{order: byScoreAndMember, score: score, member: member}), score, true
}

// cursorShift is the number of low hash bits that a cursor omits.
const cursorShift = 64 - CursorBits

// ScanElements visits the rows of a hash, set or sorted set from cursor on, and returns the next
// cursor, or 0 at the end. It visits a small collection in one call, and a large one about limit
// rows at a time. Any number is a valid cursor.
//
// An element that exists throughout the scan is visited exactly once, because the cursor is a
// position in hash order.
func (v Value) ScanElements(cursor uint64, limit int, visit func(Row)) (next uint64) {
	if v.Count() == 0 || cursor>>CursorBits != 0 {
		return 0
	}
	if !v.isLarge() {
		r := v.run()
		r.visitFrom(cursor<<cursorShift, visit)
		return 0
	}
	t := v.tree()
	if t.kind == SortedSet {
		t = tree{store: v.store, kind: Hash, root: v.meta().members}
	}
	from := cursor << cursorShift
	p := t.toHash(from)
	for {
		leaf := t.leaf(&p)
		limit -= leaf.visitFrom(from, visit)
		if !t.next(&p) {
			return 0
		}
		if limit <= 0 {
			return t.key(&p) >> cursorShift
		}
	}
}

// visitFrom visits the rows whose hash is at least from and returns their number.
func (r *run) visitFrom(from uint64, visit func(Row)) (visited int) {
	r.each(r.start(), func(row Row) bool {
		if code, data := row.first(); from == 0 || r.store.hashElement(code, data, 0) >= from {
			visit(row)
			visited++
		}
		return true
	})
	return visited
}
