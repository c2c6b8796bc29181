package keyspace

import (
	"bytes"
	"iter"
	"slices"
)

// Indexes iterates over the indexes at which a list has an element, from the front or from the
// back. It examines at most among elements. It compares them in their stored form, so it is faster
// than Rows.
func (v Value) Indexes(element []byte, backward bool, among int) iter.Seq[int] {
	return func(yield func(int) bool) {
		count, wanted := v.Count(), cellOf(element)
		if count == 0 {
			return
		}
		// examined is the number of elements in the earlier runs.
		examined, buffer := 0, make([]int, 0, 16)
		search := func(r run) bool {
			buffer = r.appendIndexes(buffer[:0], &wanted)
			first := examined
			if backward {
				first = count - examined - r.count()
				slices.Reverse(buffer)
			}
			for _, index := range buffer {
				index += first
				if beyond := !backward && index >= among || backward && count-index > among; beyond || !yield(index) {
					return false
				}
			}
			examined += r.count()
			return examined < among
		}
		if !v.isLarge() {
			search(v.run())
			return
		}
		t := v.tree()
		if backward {
			for p, _ := t.toRow(count-1, count); search(t.leaf(&p)) && t.previous(&p); {
			}
			return
		}
		for p, _ := t.toRow(0, count); search(t.leaf(&p)) && t.next(&p); {
		}
	}
}

// appendIndexes appends the indexes at which a list's run has an element.
func (r *run) appendIndexes(indexes []int, c *cell) []int {
	if !r.mayContain(c) {
		return indexes
	}
	data, wanted := r.data, signatureOf(c)
	for at, index := headBytes, 0; at < len(data); index++ {
		code := data[at]
		if wanted.matches(code, data, at+1) && r.store.is(c, data, at+1) {
			indexes = append(indexes, index)
		}
		at += 1 + dataSize(code, data, at+1)
	}
	return indexes
}

// mayContain returns false if a list's run lacks one of the bytes of an element's signature. A
// search for a byte uses vector instructions, so it is many times faster than parsing the rows.
func (r *run) mayContain(c *cell) bool {
	for s := signatureOf(c); s.mask != 0; s.bits, s.mask = s.bits>>8, s.mask>>8 {
		if byte(s.mask) != 0 && bytes.IndexByte(r.data, byte(s.bits)) < 0 {
			return false
		}
	}
	return true
}
