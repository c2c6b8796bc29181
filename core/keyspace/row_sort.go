package keyspace

import (
	"bytes"
	"cmp"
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

// sort sorts rows by key. Rows with equal keys that were ordered by position stay so. It
// distributes the rows over about as many bins, which takes linear time for hashes, because they
// are spread evenly.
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
	for _, w := range rows {
		low, high = min(low, w.key), max(high, w.key)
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
	from := uint32(0)
	for _, to := range starts {
		if to-from > crowdedBin {
			slices.SortFunc(rows[from:to], func(a, b keyedRow) int { return cmp.Or(cmp.Compare(a.key, b.key), cmp.Compare(a.from, b.from)) })
		}
		from = to
	}
}

// Arrange prepares the elements of a new collection for Add. It reports whether the fields of a
// hash, or the members of a set or sorted set, are distinct. If they are, it returns the elements
// in the order in which Add stores them fastest: by hash for a large hash or set, and unchanged
// otherwise. The fields and values of a hash alternate.
func (s *Space) Arrange(kind Type, elements [][]byte) (arranged [][]byte, distinct bool) {
	width := 1
	if kind == Hash {
		width = 2
	}
	count, sorter, rows := len(elements)/width, &s.store.sorter, &s.store.leafRows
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
	return gather(elements, sorted, width), true
}

// gather returns the rows of elements in the given order. It copies the short elements, because
// reading them from their scattered places later would miss the cache once for each.
func gather(elements [][]byte, order []keyedRow, width int) [][]byte {
	gathered := make([][]byte, len(elements))
	for i, w := range order {
		for j := range width {
			gathered[i*width+j] = elements[int(w.from)+j]
		}
	}
	const ahead, short = 16, 32
	var room []byte
	for i, element := range gathered {
		if i+ahead < len(gathered) && len(gathered[i+ahead]) > 0 {
			prefetchEntry(&gathered[i+ahead][0])
		}
		if len(element) > short {
			continue
		}
		if len(room) < short {
			room = make([]byte, batchBytes)
		}
		size := copy(room, element)
		gathered[i], room = room[:size:size], room[size:]
	}
	return gathered
}
