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

// rowSorter holds the scratch space for sorting rows.
type rowSorter struct {
	unsorted []keyedRow
	starts   []uint32
}

// crowdedBin is the number of rows above which a bin is too large for an insertion sort.
const crowdedBin = 16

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
	shift := uint(max(0, bits.Len64(high-low)-bits.Len(uint(len(rows))))) % 64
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
	count, sorter, rows := len(elements)/width, &s.store.sorter, &s.store.leafRows
	if count <= fewRows {
		return elements, areDistinct(elements, width)
	}
	if count > batchRows { // too large to keep as scratch space
		sorter, rows = new(rowSorter), new([]keyedRow)
	}
	sorted := slices.Grow((*rows)[:0], count)[:count]
	*rows = sorted
	for i := range sorted {
		var element cell
		element.set(elements[i*width])
		sorted[i] = keyedRow{key: s.store.hashCell(&element), from: uint32(i * width)}
	}
	sorter.sort(sorted)
	for i, w := range sorted {
		for before := i - 1; before >= 0 && sorted[before].key == w.key; before-- {
			if bytes.Equal(elements[sorted[before].from], elements[w.from]) {
				return nil, false
			}
		}
	}
	if count <= batchRows || !kind.isHashed() { // clients expect a small hash to keep its order
		return elements, true
	}
	arranged = make([][]byte, 0, len(elements))
	for _, w := range sorted {
		arranged = append(arranged, elements[w.from])
		if width == 2 {
			arranged = append(arranged, elements[w.from+1])
		}
	}
	return arranged, true
}

// fewRows is the number of rows up to which comparing all pairs would be cheap enough.
const fewRows = 32

// areDistinct reports whether the first elements of a few rows differ.
func areDistinct(elements [][]byte, width int) bool {
	var seen elementFilter
	for i := 0; i < len(elements); i += width {
		if seen.add(&cell{text: elements[i]}) {
			continue
		}
		for before := 0; before < i; before += width {
			if bytes.Equal(elements[before], elements[i]) {
				return false
			}
		}
	}
	return true
}
