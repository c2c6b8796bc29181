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
	// secondData is the offset of the second element's data, if there is one. For a field that
	// expires, it and secondCode describe the value within the codeTimed.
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
	next := middle + dataSize(second, r.data, middle)
	if second == codeTimed {
		middle += timedPrefixBytes
		second = r.data[middle-1]
	}
	return row{at: at, next: next, secondData: middle, rowCodes: rowCodes{code, second, 2}}
}

// element returns a row's first element: a field, member or list element.
func (r *run) element(w *row) cell { return r.store.cellAt(w.code, r.data, w.data()) }

// second returns the value of a field, or the score of a member.
func (r *run) second(w *row) cell { return r.store.cellAt(w.secondCode, r.data, w.secondData) }

// score returns the score of a member.
func (r *run) score(w *row) Score {
	return scoreFrom(w.secondCode, readNumber(w.secondCode, r.data, w.secondData))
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
