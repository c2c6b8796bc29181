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
		if t.kind.isHashed() {
			return s.writeHashed(children, c, r.head(), r.data, r.sortedByHash())
		}
		taken := len(s.halvesScratch)
		if left, right, key, ok := t.halves(r, added); ok {
			children = t.split(children, c, &left, added)
			children = t.split(children, child{key: key}, &right, added)
			s.halvesScratch = s.halvesScratch[:taken]
			return children
		}
	}
	return append(children, s.writeChild(c, r))
}

// writeChild writes a run to c's leaf, or to a new one if c has none or shares it, and returns the
// updated c.
func (s *store) writeChild(c child, r *run) child {
	c.count = uint32(r.count())
	if c.node == 0 {
		c.node = s.makeNode(text, r.data)
	} else {
		c.node = s.unshare(c.node)
		s.writeNode(c.node, r.data)
	}
	return c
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

// halves splits a run that is not grouped in two and returns the separator key. It returns false if
// the run cannot be split.
func (t *tree) halves(r *run, added edge) (left, right run, key uint64, ok bool) {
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
	return uint64(r.score(w))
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

// sortedByHash is hashedRows in the order of the hashes.
func (r *run) sortedByHash() []keyedRow {
	rows := r.hashedRows()
	r.store.sorter.sort(rows)
	return rows
}

// writeHashed is split for rows of data that are sorted by hash. It fills the leaves evenly, and
// gives them the flags of head. Separators use only the hash bits that fit in a cursor.
func (s *store) writeHashed(children []child, c child, head uint16, data []byte, rows []keyedRow) []child {
	room, left := s.leafBytes-groupedBytes, 0
	for _, w := range rows {
		left += w.size()
	}
	for {
		count, size := len(rows), left
		if left > room {
			share := left / (left/(room-room/nodeSlack) + 1)
			for count, size = 1, rows[0].size(); count < len(rows); count++ {
				w := rows[count]
				if (size >= share || size+w.size() > room) && w.key>>cursorShift != rows[count-1].key>>cursorShift {
					break
				}
				size += w.size()
			}
		}
		leaf := s.groupRows(head, data, rows[:count])
		children = append(children, s.writeChild(c, &leaf))
		last := rows[count-1].key
		if rows, left = rows[count:], left-size; len(rows) == 0 {
			return children
		}
		c = child{key: separator(last, rows[0].key)}
	}
}

// groupRows returns a grouped run of some rows of data, which are keyed by hash. The run has the
// flags of head, and is valid until the next call.
func (s *store) groupRows(head uint16, data []byte, rows []keyedRow) run {
	var starts [groups]int
	for _, w := range rows {
		starts[groupOf(w.key)] += w.size()
	}
	end := groupedBytes
	for group, size := range starts {
		starts[group], end = end, end+size
	}
	s.groupScratch = slices.Grow(s.groupScratch[:0], end)
	r := run{data: s.groupScratch[:end]}
	for _, w := range rows {
		at := &starts[groupOf(w.key)]
		*at += copy(r.data[*at:], data[w.from:w.to])
	}
	for group, end := range starts {
		r.setEnd(group, end)
	}
	r.setHead(head&^countMask | flagGrouped | uint16(len(rows)))
	return r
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
