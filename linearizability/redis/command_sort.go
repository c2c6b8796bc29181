package redis

import (
	"slices"
	"strings"
)

func init() { specs["SORT"] = spec{3, reading(sortAlphabetically)} }

// isModelledSort reports whether a SORT has the option ALPHA. Its arity allows no other.
func isModelledSort(args []string) bool { return strings.EqualFold(args[2], "alpha") }

func sortAlphabetically(x *step, w world, pos int) {
	for _, kind := range []collectionKind{listKind, setKind, sortedSetKind} {
		elements, ok := kind.elements(w[pos])
		if !ok {
			continue
		}
		var members []string
		for i, element := range elements {
			if kind != sortedSetKind || i%2 == 0 {
				members = append(members, element)
			}
		}
		slices.Sort(members)
		x.emit(arrayReply(members), w)
		return
	}
	x.emit(errorReply(errWrongType), w)
}
