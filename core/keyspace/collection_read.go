package keyspace

import (
	"encoding/binary"
	"fmt"
	"iter"
)

// A Row is a field of a hash with its value, a member of a set, a member of a sorted set with its score, or an element of a list. It is lent
// as a Value is.
type Row struct {
	store *store
	// data are those of the row's run.
	data []byte
	row  row
}

// Element returns the field, the member, or the element of the list.
func (r Row) Element() Element { return Element{r.store.cellAt(r.row.code, r.data, r.row.data)} }

// Value returns the value of a field.
func (r Row) Value() Element {
	return Element{r.store.cellAt(r.row.secondCode, r.data, r.row.secondData)}
}

// Text returns the bytes of the Element. Like ValueText it is quicker than that.
func (r Row) Text(scratch *[MaxIntegerLength]byte) []byte {
	if code := int(r.row.code); code <= maxShortText {
		return r.data[r.row.data : r.row.data+code]
	}
	return r.Element().Bytes(scratch)
}

// ValueText returns the bytes of the Value.
func (r Row) ValueText(scratch *[MaxIntegerLength]byte) []byte {
	if code := int(r.row.secondCode); code <= maxShortText {
		return r.data[r.row.secondData : r.row.secondData+code]
	}
	return r.Value().Bytes(scratch)
}

// Score returns the score of a member of a sorted set.
func (r Row) Score() Score {
	score := r.Value().cell
	return score.score()
}

// lend returns a row as it is seen from outside.
func (r *run) lend(w row) Row { return Row{store: r.store, data: r.data, row: w} }

// root returns the root of a large collection.
func (v Value) root() root { return readRoot(v.store.arena.at(v.ref).inlineText(v.header)) }

// isLarge reports whether the value is a large collection.
func (v Value) isLarge() bool { return v.header.encoding() == rootPlace }

// run lends the run of a small collection.
func (v Value) run() run { return v.store.runIn(v.store.arena.at(v.ref), v.header) }

// tree returns the tree of a large collection.
func (v Value) tree() tree { return tree{store: v.store, kind: v.Type(), top: v.root().top} }

// hashedTop returns the top of the tree that finds the fields or members of a large collection by their hashes, 0 if the value has none.
func (v Value) hashedTop() uint32 {
	switch kind := v.Type(); {
	case v.isLarge() && kind.isHashed():
		return v.root().top
	case v.isLarge() && kind == SortedSet:
		return v.root().members
	}
	return 0
}

// Count returns the number of elements of a collection: of a hash, its fields.
func (v Value) Count() int {
	if v.store == nil {
		return 0
	}
	if v.isLarge() {
		return int(binary.LittleEndian.Uint64(v.store.arena.part(v.ref, v.header.valueOffset()+countOffset, 8)))
	}
	return int(binary.LittleEndian.Uint16(v.store.arena.part(v.ref, v.header.valueOffset(), headBytes)) & countMask)
}

// Describe returns the beginning of a string, and of a collection the type and the number of elements, for people.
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
	c := cellOf(element)
	var r run
	hash := uint64(0)
	if v.isLarge() {
		t := v.tree()
		if t.kind == SortedSet {
			t = tree{store: v.store, kind: Hash, top: v.root().members}
		}
		hash = v.store.hashCell(&c)
		p := t.toHash(hash)
		r = t.leaf(&p)
	} else if r = v.run(); r.grouped() {
		hash = v.store.hashCell(&c)
	}
	w, found := r.find(&c, hash)
	return r.lend(w), found
}

// Rows returns the rows from the one with a number on: in the order of positions, of scores, or of a hash's or set's own, which stays as long as
// the collection does.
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

// Texts visits the bytes of the elements of so many rows, from the one with a number on. It is Rows for who wants no more of them. A text that is
// built in scratch is valid until the next one.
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

// texts visits the bytes of so many elements from an offset on, and returns how many of them are not in the run.
func (r *run) texts(at, count int, scratch *[MaxIntegerLength]byte, visit func(text []byte)) (left int) {
	data, codes := r.data, 1
	if r.kind.isPair() {
		codes = 2
	}
	for ; at < len(data) && count > 0; count-- {
		code, start := data[at], at+codes
		next := start + int(dataSizes[code])
		if code <= maxShortText { // as most are
			visit(data[start:next:next])
		} else {
			next = start + dataSize(code, data, start)
			visit(r.longText(code, start, scratch))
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

// longText returns the bytes of an element that is no short text.
func (r *run) longText(code uint8, at int, scratch *[MaxIntegerLength]byte) []byte {
	return Element{r.store.cellAt(code, r.data, at)}.Bytes(scratch)
}

// each yields the rows from an offset on. It reports false if it was stopped.
func (r *run) each(at int, yield func(Row) bool) bool {
	for at < len(r.data) {
		w := r.row(at)
		if !yield(r.lend(w)) {
			return false
		}
		at = w.next
	}
	return true
}

// RowsBackward returns the rows from the one with a number back to the first.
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

// eachBackward yields the rows from one with a number back to the first. Rows can be walked forward only, so it notes where they are.
func (r *run) eachBackward(number int, yield func(Row) bool) bool {
	var few [64]int
	offsets := few[:0]
	for at := r.start(); len(offsets) <= number; at = r.row(at).next {
		offsets = append(offsets, at)
	}
	for i := number; i >= 0; i-- {
		if !yield(r.lend(r.row(offsets[i]))) {
			return false
		}
	}
	return true
}

// Row returns the row with a number. There must be one.
func (v Value) Row(number int) Row {
	for row := range v.Rows(number) {
		return row
	}
	panic("keyspace: a row with a number that there is not")
}

// Rank returns how many members of a sorted set come before a bound.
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

// RankOf returns how many members of a sorted set come before one of them.
func (v Value) RankOf(member []byte) (rank int, score Score, found bool) {
	row, found := v.Find(member)
	if !found {
		return 0, 0, false
	}
	score = row.Score()
	return v.Rank(Bound{order: byScoreAndMember, score: score, member: member}), score, true
}

// cursorShift is how many bits of a hash a cursor lacks.
const cursorShift = 64 - CursorBits

// ScanElements visits the fields or members of a hash, set or sorted set from a cursor on, and returns the cursor at which to go on, 0 at the
// end. A small collection is visited at once, a large one about limit elements at a time. Any number is a valid cursor.
//
// What is there from the scan's start to its end is visited exactly once, for the cursor is a position in the order of hashes.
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
		t = tree{store: v.store, kind: Hash, top: v.root().members}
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

// visitFrom visits the rows of which the hash is at least from, and returns how many there are.
func (r *run) visitFrom(from uint64, visit func(Row)) (visited int) {
	r.each(r.start(), func(row Row) bool {
		if element := r.element(&row.row); from == 0 || r.store.hashCell(&element) >= from {
			visit(row)
			visited++
		}
		return true
	})
	return visited
}
