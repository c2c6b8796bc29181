package keyspace

import (
	"encoding/binary"
	"slices"
)

// A run is a packed sequence of rows. A small collection is one run, and a large one a tree of
// runs.
//
//	 0        2                 18
//	┌────────┬─────────────────┬─────────────────────┐
//	│ head   │ group ends      │ row │ row │ row │ … │
//	│ 2 B    │ 8 × 2 B, only   │                     │
//	│        │ if grouped      │                     │
//	└────────┴─────────────────┴─────────────────────┘
//
//	head   row count (12 bits), flagExternal, flagGrouped, flagPairs, flagIntegers
//	row    code │ data                    list, set
//	       code │ code │ data │ data      hash (field, value), sorted set (member, score)
//
// List rows are ordered by position, and sorted set rows by (score, member). Hashes and sets are
// searched linearly. To shorten the search, a long run is partitioned into eight groups by hash mod
// 8, and the offset of each group's end is stored. A short run keeps insertion order, which clients
// expect from Redis.
type run struct {
	store *store
	kind  Type
	// inPlace is set if data aliases a block and may grow into its slack; see tree.edit.
	inPlace bool
	// countBefore is the leaf's row count before the edit.
	countBefore uint16
	// ofEntry is set if that block is an entry rather than a leaf. An entry that is edited in place
	// has no external strings.
	ofEntry bool
	data    []byte
}

const (
	headBytes    = 2
	groups       = 8
	groupedBytes = headBytes + 2*groups

	countMask    = 1<<12 - 1
	flagExternal = 1 << 12
	flagGrouped  = 1 << 13
	flagPairs    = 1 << 14
	// flagIntegers marks a set that holds only integers; see run_integers.go.
	flagIntegers = 1 << 15

	// A run becomes grouped above groupedAbove rows, and ungrouped below groupedFrom.
	groupedAbove = 32
	groupedFrom  = 16
)

// isPair reports whether the rows of a type have two elements.
func (t Type) isPair() bool { return t >= Hash }

// isHashed reports whether the rows of a type are found by their hash.
func (t Type) isHashed() bool { return t == Hash || t == PlainSet }

// clear empties the run and keeps its memory.
func (r *run) clear() {
	head := uint16(0)
	if r.kind.isPair() {
		head = flagPairs
	} else if r.kind == PlainSet {
		head = flagIntegers
	}
	r.data = binary.LittleEndian.AppendUint16(r.data[:0], head)
}

func (r *run) head() uint16        { return binary.LittleEndian.Uint16(r.data) }
func (r *run) setHead(head uint16) { binary.LittleEndian.PutUint16(r.data, head) }
func (r *run) count() int          { return int(r.head() & countMask) }
func (r *run) grouped() bool       { return r.head()&flagGrouped != 0 }
func (r *run) hasExternal() bool   { return r.head()&flagExternal != 0 }

// start returns the offset of the first row.
func (r *run) start() int {
	if r.grouped() {
		return groupedBytes
	}
	return headBytes
}

func (r *run) end(group int) int {
	return int(binary.LittleEndian.Uint16(r.data[headBytes+2*group:]))
}

func (r *run) setEnd(group, end int) {
	binary.LittleEndian.PutUint16(r.data[headBytes+2*group:], uint16(end))
}

func groupOf(hash uint64) int { return int(hash % groups) }

// span returns the range of offsets to search for an element with the given hash.
func (r *run) span(hash uint64) (from, to int) {
	if !r.grouped() {
		return headBytes, len(r.data)
	}
	group := groupOf(hash)
	from = groupedBytes
	if group > 0 {
		from = r.end(group - 1)
	}
	return from, r.end(group)
}

// row holds the offsets and codes of a row within its run. It has four fields and four words,
// because the compiler keeps no larger struct in registers.
type row struct {
	at, next int
	// secondData is the offset of the second element's data, if there is one.
	secondData int
	rowCodes
}

// rowCodes holds the codes of a row's elements, and their number.
type rowCodes struct{ code, secondCode, codes uint8 }

// data returns the offset of the first element's data.
func (w row) data() int { return w.at + int(w.codes) }

// row returns the row at an offset.
func (r *run) row(at int) row {
	code := r.data[at]
	if !r.kind.isPair() {
		return row{at: at, next: at + 1 + dataSize(code, r.data, at+1), rowCodes: rowCodes{code: code, codes: 1}}
	}
	second := r.data[at+1]
	middle := at + 2 + dataSize(code, r.data, at+2)
	return row{at: at, next: middle + dataSize(second, r.data, middle), secondData: middle, rowCodes: rowCodes{code, second, 2}}
}

// element returns a row's first element: a field, member or list element.
func (r *run) element(w *row) cell { return r.store.cellAt(w.code, r.data, w.data()) }

// second returns the value of a field, or the score of a member.
func (r *run) second(w *row) cell { return r.store.cellAt(w.secondCode, r.data, w.secondData) }

// score returns the score of a member.
func (r *run) score(w *row) Score {
	return scoreFrom(w.secondCode, readNumber(w.secondCode, r.data, w.secondData))
}

// find returns the row of an element. hash is used only if the run is grouped.
func (r *run) find(c *cell, hash uint64) (row, bool) {
	if r.head()&flagIntegers != 0 {
		return r.findInteger(c)
	}
	at, to := r.span(hash)
	data, pairs := r.data[:to], r.kind.isPair()
	// Compare a string's last byte first, because the elements of a collection tend to share a
	// prefix.
	last, isText := byte(0), c.code > 0 && c.code <= maxShortText
	if isText {
		last = c.text[len(c.text)-1]
		if pairs {
			if at = pairOf(data, at, c.text); at == len(data) {
				return row{}, false
			}
			return r.row(at), true
		}
	}
	for at < len(data) {
		code, start := data[at], at+1
		if pairs {
			start++
		}
		next := start + dataSize(code, data, start)
		if code == c.code && (!isText || data[next-1] == last) && r.store.is(c, data, start) {
			return r.row(at), true
		}
		if pairs {
			next += dataSize(data[at+1], data, next)
		}
		at = next
	}
	return row{}, false
}

// pairOf searches a run of pairs, from offset at, for the row whose first element is the short
// string text. It returns the row's offset, or len(data). This is the hot loop for small hashes and
// sorted sets.
func pairOf(data []byte, at int, text []byte) int {
	size, last := uint8(len(text)), text[len(text)-1]
	for at+1 < len(data) {
		first, second := data[at], data[at+1]
		next := at + 2 + int(dataSizes[first])
		if first == size && data[next-1] == last && string(data[at+2:next]) == string(text) {
			return at
		}
		if max(first, second) < codeLongText {
			at = next + int(dataSizes[second])
			continue
		}
		next = at + 2 + dataSize(first, data, at+2)
		at = next + dataSize(second, data, next)
	}
	return len(data)
}

// skip returns the row at index number, which must be in range.
func (r *run) skip(number int) row {
	w := r.row(r.start())
	for ; number > 0; number-- {
		w = r.row(w.next)
	}
	return w
}

// offset returns the offset of the row at index number, or the run's length if number is the row
// count.
func (r *run) offset(number int) int {
	if number == r.count() {
		return len(r.data)
	}
	at := r.start()
	for ; number > 0; number-- {
		at = r.row(at).next
	}
	return at
}

// appendRow appends a row to dst.
func appendRow(dst []byte, kind Type, first, second *cell) []byte {
	if !kind.isPair() {
		return first.appendData(append(dst, first.code))
	}
	return second.appendData(first.appendData(append(dst, first.code, second.code)))
}

// storeExternal stores c's string externally if it is too long for a run, and sets c's index.
func (s *store) storeExternal(c *cell) {
	if c.code == codeExternal {
		number := s.outside.add()
		s.outside.setValue(number, c.text)
		s.elementBytes += int64(len(c.text))
		c.number = uint64(number)
	}
}

// releaseExternal frees an external string that no row refers to any more.
func (s *store) releaseExternal(number uint32) {
	s.elementBytes -= s.outside.at(number).length()
	s.outside.release(number)
}

// splice replaces the bytes between two offsets with rows, which may be empty. count is the change
// in the number of rows. In a grouped run, all affected rows must belong to the group of hash.
func (r *run) splice(from, to int, rows []byte, count int, hash uint64) {
	before, change := len(r.data), len(rows)-(to-from)
	if before+change > cap(r.data) {
		r.copyOut(change)
		r.data = slices.Grow(r.data, change)
	}
	r.data = r.data[:before+max(change, 0)]
	if to < before {
		copy(r.data[to+change:], r.data[to:before])
	}
	copy(r.data[from:], rows)
	r.data = r.data[:before+change]
	if r.grouped() {
		ends := (*[2 * groups]byte)(r.data[headBytes:])
		for at := 2 * (hash % groups); at < 2*groups-1; at += 2 {
			binary.LittleEndian.PutUint16(ends[at:], binary.LittleEndian.Uint16(ends[at:])+uint16(change))
		}
	}
	r.setHead(r.head() + uint16(count))
}

// markIfExternal sets flagExternal if a new row has an external string. The flag stays set until
// the run is cleared.
func (r *run) markIfExternal(first, second *cell) {
	if first.code == codeExternal || r.kind.isPair() && second.code == codeExternal {
		r.markExternal()
	}
}

func (r *run) markExternal() {
	if r.ofEntry {
		r.copyOut(0)
	}
	r.setHead(r.head() | flagExternal)
}

// regroup groups or ungroups the run of a hash or set, according to its row count.
func (r *run) regroup() {
	if !r.kind.isHashed() || r.head()&flagIntegers != 0 {
		return
	}
	switch count := r.count(); {
	case count > groupedAbove && !r.grouped():
		r.putInGroups()
	case count < groupedFrom && r.grouped():
		head := r.head() &^ flagGrouped
		r.data = slices.Delete(r.data, headBytes, groupedBytes)
		r.setHead(head)
	}
}

// putInGroups converts the run to a grouped one. The rows of a group keep their order.
func (r *run) putInGroups() {
	r.copyOut(2 * groups)
	r.data = append(r.data[:0], r.store.groupRows(r.head(), r.data, r.hashedRows()).data...)
}

// hashedRows returns the rows of the run with their hashes. The result is valid until the next
// call.
func (r *run) hashedRows() []keyedRow {
	s := r.store
	rows := s.leafRows[:0]
	for at := r.start(); at < len(r.data); {
		w := r.row(at)
		rows = append(rows, keyedRow{key: s.hashElement(w.code, r.data, w.data()), from: uint32(at), to: uint32(w.next)})
		at = w.next
	}
	s.leafRows = rows
	return rows
}

// releaseTexts frees all external strings of a run.
func (s *store) releaseTexts(data []byte) {
	r := run{store: s, kind: List, data: data}
	if r.head()&flagPairs != 0 {
		r.kind = Hash
	}
	r.externalTexts(s.releaseExternal)
}

// externalTexts calls visit with the index of each external string.
func (r *run) externalTexts(visit func(number uint32)) {
	if !r.hasExternal() {
		return
	}
	for at := r.start(); at < len(r.data); {
		w := r.row(at)
		if w.code == codeExternal {
			visit(uint32(readNumber(codeExternal, r.data, w.data())))
		}
		if r.kind.isPair() && w.secondCode == codeExternal {
			visit(uint32(readNumber(codeExternal, r.data, w.secondData)))
		}
		at = w.next
	}
}
