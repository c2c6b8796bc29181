package keyspace

import (
	"bytes"
	"math/bits"
	"slices"
)

// keyedRow is the position of a row in a buffer, and the hash or score by which it is sorted.
type keyedRow struct {
	key      uint64
	from, to uint32
}

func (w keyedRow) size() int { return int(w.to - w.from) }

// rowSorter holds the scratch space for sorting rows. Compared with package slices, it saves a quarter
// of the time to RESTORE a hash.
type rowSorter struct {
	unsorted []keyedRow
	starts   []uint32
}

// crowdedBin is the number of rows above which a bin is too large for an insertion sort.
const crowdedBin = 16

// cachedRows is the number of rows that are assumed to fit into the CPU cache.
const cachedRows = 1 << 16

// sort sorts rows by key. It is stable. It distributes the rows over about as many bins, and
// those of a crowded bin again. Hashes need only one such pass, because they are spread evenly.
func (z *rowSorter) sort(rows []keyedRow) {
	if len(rows) > crowdedBin {
		z.distribute(rows)
	}
	for i := 1; i < len(rows); i++ {
		w, to := rows[i], i
		for ; to > 0 && rows[to-1].key > w.key; to-- {
			rows[to] = rows[to-1]
		}
		rows[to] = w
	}
}

// distribute moves each row to within crowdedBin places of its final position.
func (z *rowSorter) distribute(rows []keyedRow) {
	low, high := rows[0].key, rows[0].key
	descents := uint64(0)
	for _, w := range rows {
		_, descends := bits.Sub64(w.key, high, 0) // without a branch, which would be unpredictable
		descents += descends
		low, high = min(low, w.key), max(high, w.key)
	}
	if descents == 0 {
		return
	}
	binBits := bits.Len(uint(len(rows)))
	if len(rows) > cachedRows { // two passes that stay in the CPU cache are faster
		binBits /= 2
	}
	shift := uint(max(0, bits.Len64(high-low)-binBits)) % 64
	z.unsorted = append(z.unsorted[:0], rows...)
	z.starts = append(z.starts[:0], make([]uint32, int((high-low)>>shift)+1)...)
	starts := z.starts
	for _, w := range rows {
		starts[(w.key-low)>>shift]++
	}
	sum, most := uint32(0), uint32(0)
	for bin, count := range starts {
		starts[bin], sum, most = sum, sum+count, max(most, count)
	}
	for _, w := range z.unsorted {
		next := &starts[(w.key-low)>>shift]
		rows[*next] = w
		*next++
	}
	if most <= crowdedBin {
		return
	}
	for len(rows) > 0 {
		bin, count := (rows[0].key-low)>>shift, 1
		for count < len(rows) && (rows[count].key-low)>>shift == bin {
			count++
		}
		if count > crowdedBin {
			z.distribute(rows[:count])
		}
		rows = rows[count:]
	}
}

// Arrange prepares the elements of a new collection for Add. It reports whether the fields of a
// hash, or the members of a set or sorted set, are distinct. If they are, it returns the elements
// in the order in which Add stores them fastest: by hash for a large hash or set, and unchanged
// otherwise. It does not copy their bytes. The fields and values of a hash alternate.
func (s *Space) Arrange(kind Type, elements [][]byte) (arranged [][]byte, distinct bool) {
	width := 1
	if kind == Hash {
		width = 2
	}
	rows := s.store.roomForRows(len(elements) / width)
	for i := range len(elements) / width {
		rows = append(rows, keyedRow{key: s.store.hashText(elements[i*width]), from: uint32(i * width)})
	}
	if !s.store.sortDistinct(rows, func(w keyedRow) []byte { return elements[w.from] }) {
		return nil, false
	}
	if !isStoredByHash(kind, len(rows)) {
		return elements, true
	}
	arranged = make([][]byte, 0, len(elements))
	for _, w := range rows {
		arranged = append(arranged, elements[w.from:][:width]...)
	}
	return arranged, true
}

// ArrangeAdds is Arrange for well-formed Add mutations of one type, which have count rows together.
// If the rows are distinct and another order is faster, it calls visit with each in that order.
func (s *Space) ArrangeAdds(adds []Mutation, count int, visit func(row []byte)) (distinct bool) {
	kind := Type(adds[0].Value[0])
	if count <= groupedAbove && len(adds) == 1 && isClearlyDistinct(kind, adds[0].Value) {
		return true
	}
	rows := s.store.roomForRows(count) // to is the index of the mutation
	for i := range adds {
		for value, at := adds[i].Value, 1; at < len(value); {
			element, next := addedRow(kind, value, at)
			rows = append(rows, keyedRow{key: s.store.hashText(element), from: uint32(at), to: uint32(i)})
			at = next
		}
	}
	distinct = s.store.sortDistinct(rows, func(w keyedRow) []byte {
		element, _ := addedRow(kind, adds[w.to].Value, int(w.from))
		return element
	})
	if distinct && isStoredByHash(kind, count) {
		for _, w := range rows {
			value := adds[w.to].Value
			_, next := addedRow(kind, value, int(w.from))
			visit(value[w.from:next])
		}
	}
	return distinct
}

// isClearlyDistinct reports whether a filter proves that the fields or members of an Add are
// distinct. For a few rows it usually does, and is much faster than hashing and sorting them.
func isClearlyDistinct(kind Type, value []byte) bool {
	var seen elementFilter
	var element cell
	for at := 1; at < len(value); {
		if element.text, at = addedRow(kind, value, at); !seen.add(&element) {
			return false
		}
	}
	return true
}

// isStoredByHash reports whether the rows of a new collection should be added in the order of
// their hashes. Clients expect a small hash to keep its order.
func isStoredByHash(kind Type, count int) bool { return kind.isHashed() && count > batchRows }

// addedRow returns the field or member of the row at an offset of an Add's Value, and the offset of
// the next row.
func addedRow(kind Type, value []byte, at int) (element []byte, next int) {
	const scoreBytes = 8
	if kind == SortedSet {
		at += scoreBytes
	}
	length, at := uvarintAt(value, at)
	next = at + int(length)
	element = value[at:next]
	if kind == Hash {
		length, at = uvarintAt(value, next)
		next = at + int(length)
	}
	return element, next
}

// hashText returns the hash of an element.
func (s *store) hashText(text []byte) uint64 {
	var element cell
	element.set(text)
	return s.hashCell(&element)
}

// roomForRows returns an empty slice with room for count rows.
func (s *store) roomForRows(count int) []keyedRow {
	if count > batchRows { // too large to keep as scratch space
		return make([]keyedRow, 0, count)
	}
	s.leafRows = slices.Grow(s.leafRows[:0], count)
	return s.leafRows
}

// sortDistinct sorts rows that are keyed by hash, and reports whether their elements are distinct.
func (s *store) sortDistinct(rows []keyedRow, element func(keyedRow) []byte) bool {
	if len(rows) > batchRows {
		new(rowSorter).sort(rows)
	} else {
		s.sorter.sort(rows)
	}
	for i, w := range rows {
		for before := i - 1; before >= 0 && rows[before].key == w.key; before-- {
			if bytes.Equal(element(rows[before]), element(w)) {
				return false
			}
		}
	}
	return true
}
