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
		s := listSearch{backward: backward, length: v.Count()}
		if s.among = min(among, s.length); s.among <= 0 {
			return
		}
		s.wanted.set(element)
		if !v.isLarge() {
			s.inRun(v.run(), yield)
			return
		}
		t := v.tree()
		first := 0
		if backward {
			first = s.length - 1
		}
		p, _ := t.toRow(first, s.length)
		for s.inRun(t.leaf(&p), yield) {
			if hasMore := (backward && t.previous(&p)) || (!backward && t.next(&p)); !hasMore {
				return
			}
		}
	}
}

// listSearch is the state of Indexes.
type listSearch struct {
	wanted   cell
	backward bool
	// length is that of the list. The search ends when examined reaches among.
	length, among, examined int
}

// nearEnd is the number of elements that a search examines before the rest of their run. A job
// queue usually removes one of them, and a run may have hundreds.
const nearEnd = 16

// inRun yields the matches in the next run, and reports whether the search continues.
func (s *listSearch) inRun(r run, yield func(int) bool) bool {
	indexes := make([]int, 0, nearEnd)
	for done := 0; done < r.count() && s.examined < s.among; {
		count := min(r.count()-done, s.among-s.examined)
		if s.examined == 0 {
			count = min(count, nearEnd)
		}
		inRun, inList := done, s.examined // the index of the first of those count elements
		if s.backward {
			inRun, inList = r.count()-done-count, s.length-s.examined-count
		}
		indexes = r.appendIndexes(indexes[:0], &s.wanted, r.offset(inRun), count)
		if s.backward {
			slices.Reverse(indexes)
		}
		for _, index := range indexes {
			if !yield(inList + index) {
				return false
			}
		}
		done += count
		s.examined += count
	}
	return s.examined < s.among
}

// appendIndexes searches count rows of a list's run, from an offset on. It appends the indexes,
// among those rows, that have an element.
func (r *run) appendIndexes(indexes []int, c *cell, from, count int) []int {
	data, wanted := r.data, signatureOf(c)
	for at, index := wanted.skipAlike(data, from, count); index < count; index++ {
		code := data[at]
		if wanted.matches(code, data, at+1) && r.store.is(c, data, at+1) {
			indexes = append(indexes, index)
		}
		at += 1 + dataSize(code, data, at+1)
	}
	return indexes
}

// skipAlike skips up to limit rows of a list's run that have the same code and lack the signature.
// It returns the offset reached and the number of rows skipped. See run_search.go.
func (s signature) skipAlike(data []byte, at, limit int) (next, rows int) {
	if code := data[at]; code != codeLongText {
		for stride := 1 + int(dataSizes[code]); rows < limit && data[at] == code && !s.matches(code, data, at+1); rows++ {
			at += stride
		}
	}
	return at, rows
}
