package keyspace

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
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
	data = data[dataSize(r.codes[0], data, 0):]
	if r.codes[1] == codeTimed {
		return data[timedPrefixBytes-1], data[timedPrefixBytes:]
	}
	return r.codes[1], data
}

// Element returns the field, member or list element.
func (r Row) Element() (e Element) {
	e.cell.read(r)
	return e
}

// Value returns the value of a field.
func (r Row) Value() Element {
	code, data := r.second()
	return Element{r.store.cellAt(code, data, 0)}
}

// Integer is a faster equivalent of Element().Integer().
func (r Row) Integer() (int64, bool) {
	code, data := r.first()
	if code < codeSmallInteger || code >= codeScore {
		return 0, false
	}
	return int64(readNumber(code, data, 0)), true
}

// ValueInteger is a faster equivalent of Value().Integer().
func (r Row) ValueInteger() (int64, bool) {
	code, data := r.second()
	if code < codeSmallInteger || code >= codeScore {
		return 0, false
	}
	return int64(readNumber(code, data, 0)), true
}

// Text is a faster equivalent of Element().Bytes(scratch).
func (r Row) Text(scratch *[MaxIntegerLength]byte) []byte {
	code, data := r.first()
	return r.store.textOf(code, data, scratch)
}

// ValueText is a faster equivalent of Value().Bytes(scratch). For a sorted set it returns the score
// if that is stored as an integer, and otherwise nothing.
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

// rowAt returns the exported form of the row at an offset.
func (r *run) rowAt(at int) Row {
	if r.kind.isPair() {
		return Row{store: r.store, codes: r.data[at : at+2]}
	}
	return Row{store: r.store, codes: r.data[at : at+1]}
}

// meta returns the meta of a large collection.
func (v Value) meta() meta { return readMeta(v.store.arena.at(v.ref).inlineText(v.header)) }

// isLarge reports whether the value is a large collection.
func (v Value) isLarge() bool { return v.header.encoding() == treeEncoding }

// run returns the run of a small collection. It aliases the entry.
func (v Value) run() run { return run{store: v.store, kind: v.Type(), data: v.runData()} }

func (v Value) runData() []byte { return v.store.arena.at(v.ref).runData(v.header) }

// tree returns the main tree of a large collection.
func (v Value) tree() tree { return tree{store: v.store, kind: v.Type(), root: v.meta().root} }

// hashTreeRoot returns the root of the tree that indexes a large collection's fields or members by
// hash, or 0 if there is no such tree.
func (v Value) hashTreeRoot() uint32 {
	switch kind := v.Type(); {
	case v.isLarge() && kind.isHashed():
		return v.meta().root
	case v.isLarge() && kind == SortedSet:
		return v.meta().index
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
	r, hash := run{store: v.store, kind: v.Type()}, uint64(0)
	if v.isLarge() {
		trees := v.meta()
		root := trees.root
		if r.kind == SortedSet {
			root = trees.index
		}
		hash = v.store.hashCell(&c)
		r.data = v.store.leafOfHash(root, hash)
	} else if r.data = v.runData(); r.grouped() {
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

// RowsAfter iterates over the members of a sorted set from a bound on. It saves one of the two
// searches of Rows(Rank(bound)).
func (v Value) RowsAfter(bound Bound) iter.Seq[Row] {
	return func(yield func(Row) bool) {
		if v.store == nil {
			return
		}
		if !v.isLarge() {
			r := v.run()
			at, _ := r.toBound(&bound)
			r.each(at, yield)
			return
		}
		t := v.tree()
		p := t.toBound(&bound)
		leaf := t.leaf(&p)
		for at, _ := leaf.toBound(&bound); leaf.each(at, yield) && t.next(&p); at = leaf.start() {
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
		row := r.rowAt(at)
		at += len(row.codes)
		at += dataSize(row.codes[0], r.data, at)
		if len(row.codes) > 1 {
			at += dataSize(row.codes[1], r.data, at)
		}
		if !yield(row) {
			return false
		}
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

// eachBackward yields the rows from index number down to 0. Rows can only be parsed forward, so it
// collects their offsets first: those of the last few, which most callers stop at, and then the
// rest.
func (r *run) eachBackward(number int, yield func(Row) bool) bool {
	const few = 16
	offsets := make([]uint16, 0, 256)
	for from, to := max(number+1-few, 0), number+1; to > 0; from, to = 0, from {
		offsets = offsets[:0]
		for at := r.advance(r.start(), from); len(offsets) < to-from; at = r.row(at).next {
			offsets = append(offsets, uint16(at))
		}
		for _, at := range slices.Backward(offsets) {
			if !yield(r.rowAt(int(at))) {
				return false
			}
		}
	}
	return true
}

// Row returns the row at index number, which must be in range.
func (v Value) Row(number int) Row {
	count := v.Count()
	if number >= count {
		panic("keyspace: row index out of range")
	}
	r := run{store: v.store, kind: v.Type()}
	if v.isLarge() {
		t := v.tree()
		p, inLeaf := t.toRow(number, count)
		r.data, _ = v.store.node(p.leaf)
		number = inLeaf
	} else {
		r.data = v.runData()
	}
	return r.rowAt(r.advance(r.start(), number))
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
		t = tree{store: v.store, kind: Hash, root: v.meta().index}
	}
	from := cursor << cursorShift
	p := t.toHash(from)
	for {
		leaf := t.leaf(&p)
		limit -= leaf.visitFrom(from, visit)
		from = 0 // all later leaves hold greater hashes
		if !t.next(&p) {
			return 0
		}
		if limit <= 0 && t.key(&p)%(1<<stopShift) == 0 {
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
