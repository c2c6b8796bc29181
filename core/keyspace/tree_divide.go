package keyspace

import (
	"encoding/binary"
	"slices"
)

// divide writes the rows of a run to as many leaves as they need, and appends these to children. The first is the part of c, or a
// new one if that is 0.
func (t *tree) divide(children []child, c child, r *run, added edge) []child {
	s := t.store
	if len(r.data) > s.leafBytes {
		taken := len(s.halvesScratch)
		if left, right, key, ok := t.halves(r, added); ok {
			children = t.divide(children, c, &left, added)
			children = t.divide(children, child{key: key}, &right, added)
			s.halvesScratch = s.halvesScratch[:taken]
			return children
		}
	}
	c.count = uint32(r.count())
	if c.part == 0 {
		c.part = s.makePart(text, r.data)
	} else {
		s.writePart(c.part, r.data)
	}
	return append(children, c)
}

// maxHalvesBytes bounds the memory that is kept for halves. It is enough for a leaf that one row has made too long.
const maxHalvesBytes = 2 * maxPartBytes

// roomForHalf returns an empty slice with room for so many bytes, until divide has written them: a collection that grows would leave as much garbage as it has data.
func (s *store) roomForHalf(size int) []byte {
	from := len(s.halvesScratch)
	if from+size > maxHalvesBytes {
		return make([]byte, 0, size)
	}
	s.halvesScratch = slices.Grow(s.halvesScratch, size)[:from+size]
	return s.halvesScratch[from : from : from+size]
}

// halves divides the rows of a run, and returns the key of the second half. It reports false if that cannot be.
func (t *tree) halves(r *run, added edge) (left, right run, key uint64, ok bool) {
	if t.kind.isHashed() {
		return r.halvesByHash()
	}
	if r.count() < 2 {
		return run{}, run{}, 0, false
	}
	at, number := r.middle(t.store.leafBytes, added)
	right = run{store: r.store, kind: r.kind}
	right.data = r.store.roomForHalf(headBytes + len(r.data) - at)
	right.clear()
	right.data = append(right.data, r.data[at:]...)
	right.setHead(r.head() - uint16(number))
	left = *r
	left.data = left.data[:at:at]
	left.setHead(r.head() - uint16(right.count()))
	if t.kind != List {
		w := right.row(right.start())
		key = right.sortKey(&w)
	}
	return left, right, key, true
}

// sortKey returns what inner nodes know of a row of a sorted set or a dictionary.
func (r *run) sortKey(w *row) uint64 {
	if r.kind == Stream {
		element := r.element(w)
		return textPrefix(element.text)
	}
	score := r.second(w)
	return uint64(score.score())
}

// middle returns where the second half of a run begins, and how many rows are before. There must be two.
func (r *run) middle(limit int, added edge) (at, number int) {
	at, number = r.row(r.start()).next, 1
	for last := r.count() - 1; number < last; number++ {
		next := r.row(at).next
		switch added {
		case behind:
			if next > limit {
				return at, number
			}
		case ahead:
			if headBytes+len(r.data)-at <= limit {
				return at, number
			}
		default:
			if at >= len(r.data)/2 {
				return at, number
			}
		}
		at = next
	}
	return at, number
}

// halvesByHash divides rows by the median of their hashes. Only the bits of a hash that a cursor has count, so that a scan can stop between any
// two leaves.
func (r *run) halvesByHash() (left, right run, key uint64, ok bool) {
	hashes := r.store.hashes[:0]
	for at := r.start(); at < len(r.data); {
		w := r.row(at)
		element := r.element(&w)
		hashes = append(hashes, r.store.hashCell(&element)>>cursorShift<<cursorShift)
		at = w.next
	}
	r.store.hashes = append(hashes, hashes...)
	sorted := r.store.hashes[len(hashes):]
	slices.Sort(sorted)
	median := len(sorted) / 2
	for median < len(sorted) && sorted[median] == sorted[0] {
		median++
	}
	if median == len(sorted) {
		return run{}, run{}, 0, false
	}
	key = sorted[median]
	left, right = r.part(hashes, func(hash uint64) bool { return hash < key }), r.part(hashes, func(hash uint64) bool { return hash >= key })
	return left, right, key, true
}

// part returns the rows of a grouped run whose hashes are taken.
func (r *run) part(hashes []uint64, take func(hash uint64) bool) run {
	taken := run{store: r.store, kind: r.kind, data: r.store.roomForHalf(len(r.data))[:groupedBytes]}
	at, number, count := r.start(), 0, 0
	for group := range groups {
		for at < r.end(group) {
			next := r.row(at).next
			if take(hashes[number]) {
				taken.data = append(taken.data, r.data[at:next]...)
				count++
			}
			number++
			at = next
		}
		taken.setEnd(group, len(taken.data))
	}
	taken.setHead(r.head()&^countMask | uint16(count))
	return taken
}

// joinRuns returns the rows of two runs, all of the first before those of the second, as far as their order counts.
func joinRuns(left, right *run) []byte {
	joined := make([]byte, 0, len(left.data)+len(right.data))
	joined = binary.LittleEndian.AppendUint16(joined, left.head()|right.head()&flagOutside)
	if !left.grouped() {
		joined = append(append(joined, left.data[headBytes:]...), right.data[headBytes:]...)
	} else {
		joined = joined[:groupedBytes]
		fromLeft, fromRight := groupedBytes, groupedBytes
		for group := range groups {
			joined = append(append(joined, left.data[fromLeft:left.end(group)]...), right.data[fromRight:right.end(group)]...)
			fromLeft, fromRight = left.end(group), right.end(group)
			binary.LittleEndian.PutUint16(joined[headBytes+2*group:], uint16(len(joined)))
		}
	}
	binary.LittleEndian.PutUint16(joined, binary.LittleEndian.Uint16(joined)+uint16(right.count()))
	return joined
}
