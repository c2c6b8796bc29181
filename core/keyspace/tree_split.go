package keyspace

import (
	"encoding/binary"
	"slices"
)

// split writes a run's rows to as many leaves as they need, and appends those to children. The
// first leaf reuses c's node, unless that is 0.
func (t *tree) split(children []child, c child, r *run, added edge) []child {
	s := t.store
	if len(r.data) > s.leafBytes {
		taken := len(s.halvesScratch)
		if left, right, key, ok := t.halves(r, added); ok {
			children = t.split(children, c, &left, added)
			children = t.split(children, child{key: key}, &right, added)
			s.halvesScratch = s.halvesScratch[:taken]
			return children
		}
	}
	c.count = uint32(r.count())
	if c.node == 0 {
		c.node = s.makeNode(text, r.data)
	} else {
		s.writeNode(c.node, r.data)
	}
	return append(children, c)
}

// maxHalvesBytes limits halvesScratch. It is enough to split a leaf that has overflowed by one row.
const maxHalvesBytes = 2 * maxNodeBytes

// roomForHalf returns an empty slice with the given capacity, valid until split has written the
// half. Without this scratch space, a growing collection would produce as much garbage as data.
func (s *store) roomForHalf(size int) []byte {
	from := len(s.halvesScratch)
	if from+size > maxHalvesBytes {
		return make([]byte, 0, size)
	}
	s.halvesScratch = slices.Grow(s.halvesScratch, size)[:from+size]
	return s.halvesScratch[from : from : from+size]
}

// halves splits a run in two and returns the separator key. It returns false if the run cannot be
// split.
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

// sortKey returns the separator key for a row of a sorted set or dictionary.
func (r *run) sortKey(w *row) uint64 {
	if r.kind == Stream {
		element := r.element(w)
		return textPrefix(element.text)
	}
	score := r.second(w)
	return uint64(score.score())
}

// middle returns the offset and index of the row at which to split a run. The run must have at
// least two rows.
func (r *run) middle(limit int, added edge) (at, number int) {
	at, number = r.row(r.start()).next, 1
	for last := r.count() - 1; number < last; number++ {
		next := r.row(at).next
		switch added {
		case atEnd:
			if next > limit {
				return at, number
			}
		case atStart:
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

// halvesByHash splits a run at the median hash. It uses only the hash bits that fit in a cursor, so
// that a scan can stop between any two leaves.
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
	left, right = r.filter(hashes, func(hash uint64) bool { return hash < key }), r.filter(hashes, func(hash uint64) bool { return hash >= key })
	return left, right, key, true
}

// filter returns the rows of a grouped run whose hashes satisfy take.
func (r *run) filter(hashes []uint64, take func(hash uint64) bool) run {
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

// mergeRuns concatenates two runs, group by group if they are grouped.
func mergeRuns(left, right *run) []byte {
	merged := make([]byte, 0, len(left.data)+len(right.data))
	merged = binary.LittleEndian.AppendUint16(merged, left.head()|right.head()&flagExternal)
	if !left.grouped() {
		merged = append(append(merged, left.data[headBytes:]...), right.data[headBytes:]...)
	} else {
		merged = merged[:groupedBytes]
		fromLeft, fromRight := groupedBytes, groupedBytes
		for group := range groups {
			merged = append(append(merged, left.data[fromLeft:left.end(group)]...), right.data[fromRight:right.end(group)]...)
			fromLeft, fromRight = left.end(group), right.end(group)
			binary.LittleEndian.PutUint16(merged[headBytes+2*group:], uint16(len(merged)))
		}
	}
	binary.LittleEndian.PutUint16(merged, binary.LittleEndian.Uint16(merged)+uint16(right.count()))
	return merged
}
