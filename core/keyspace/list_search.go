package keyspace

import (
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
	data, wanted := r.data, signatureOf(c)
	for at, index := wanted.skipAlike(data); at < len(data); index++ {
		code := data[at]
		if wanted.matches(code, data, at+1) && r.store.is(c, data, at+1) {
			indexes = append(indexes, index)
		}
		at += 1 + dataSize(code, data, at+1)
	}
	return indexes
}

// skipAlike skips the leading rows of a list's run that have the same code and lack the signature.
// It returns the offset reached and the number of rows skipped. See run_search.go.
func (s signature) skipAlike(data []byte) (at, rows int) {
	at = headBytes
	if code := data[at]; code != codeLongText {
		for stride := 1 + int(dataSizes[code]); at < len(data) && data[at] == code && !s.matches(code, data, at+1); rows++ {
			at += stride
		}
	}
	return at, rows
}
