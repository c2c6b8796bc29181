package keyspace

import (
	"github.com/ember-cluster/ember/core/internal/decimal"
	"github.com/ember-cluster/ember/core/store/internal/listpack"
)

// This file has the sizes from which OBJECT ENCODING derives the encoding that Redis would use.

// LongestText returns the length of the longest field, value or member of a hash, set or sorted
// set. It ignores the integers of a set, and returns -1 if that has nothing else.
func (v Value) LongestText() int {
	longest := -1
	for r := range v.runs {
		if r.head()&flagIntegers != 0 {
			continue
		}
		for at := r.start(); at < len(r.data); {
			w := r.row(at)
			longest = max(longest, r.textLength(w.code, w.data()))
			if r.kind == Hash {
				longest = max(longest, r.textLength(w.secondCode, w.secondData))
			}
			at = w.next
		}
	}
	return longest
}

// textLength returns the length of the element whose data are at an offset, or -1 for an integer in
// a set.
func (r *run) textLength(code uint8, at int) int {
	switch {
	case code <= maxShortText:
		return int(code)
	case code >= codeLongText:
		return len(r.store.longTextOf(code, r.data[at:], nil))
	case r.kind == PlainSet:
		return -1
	}
	return decimal.Length(int64(readNumber(code, r.data, at)))
}

// runs yields the run of a small collection, or the leaves of a large one.
func (v Value) runs(yield func(run) bool) {
	switch {
	case v.Count() == 0:
	case v.isLarge():
		t := v.tree()
		for p, _ := t.toRow(0, v.Count()); yield(t.leaf(&p)) && t.next(&p); {
		}
	default:
		yield(v.run())
	}
}

// ListpackSize returns how many bytes the elements of a list would take in one of Redis's
// listpacks. Once the size is known to exceed limit, it returns any number above that.
func (v Value) ListpackSize(limit int) int {
	// size is a lower bound, in which each element that has not been read has the least size.
	size := listpack.LeastSize * v.Count()
	for r := range v.runs {
		if size > limit {
			break
		}
		size += r.listpackSize() - listpack.LeastSize*r.count()
	}
	return size
}

// listpackSize implements ListpackSize for one run of a list.
func (r *run) listpackSize() (size int) {
	data := r.store.padded(r.data)
	for at := r.start(); at < len(data); {
		code := data[at]
		at++
		switch {
		case code <= maxShortText:
			size += listpack.TextSize(int(code))
			at += int(code)
		case isShortInteger(code):
			number, width := shortInteger(code, spanAt(data, at).word(0))
			size += listpack.IntegerSize(int64(number))
			at += int(width)
		case code < codeScore:
			size += listpack.MaxIntegerSize
			at += dataSize(code, data, at)
		default:
			size += listpack.TextSize(r.textLength(code, at))
			at += dataSize(code, data, at)
		}
	}
	return size
}
