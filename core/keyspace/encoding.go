package keyspace

import "github.com/ember-cluster/ember/core/internal/listpack"

// This file has the sizes from which OBJECT ENCODING derives the encoding that Redis would use.

// LongestText returns the length of the longest field, value or member of a hash, set or sorted
// set. It ignores the integers of a set, and returns -1 if that has nothing else.
func (v Value) LongestText() int {
	longest := -1
	for row := range v.Rows(0) {
		if _, isInteger := row.Integer(); !isInteger || v.Type() != PlainSet {
			longest = max(longest, row.Element().Len())
		}
		if v.Type() == Hash {
			longest = max(longest, row.Value().Len())
		}
	}
	return longest
}

// ListpackSize returns how many bytes the elements of a list would take in one of Redis's
// listpacks. Once the size is known to exceed limit, it returns any number above that.
func (v Value) ListpackSize(limit int) int {
	// size is a lower bound, in which each element that has not been read has the least size.
	size := listpack.LeastSize * v.Count()
	for row := range v.Rows(0) {
		if size > limit {
			break
		}
		if number, isInteger := row.Integer(); isInteger {
			size += listpack.IntegerSize(number) - listpack.LeastSize
		} else {
			size += listpack.TextSize(row.Element().Len()) - listpack.LeastSize
		}
	}
	return size
}
