package redis

import (
	"slices"
	"strings"
)

// blockingSpecs holds the commands that block until one of their keys has an element. Each takes
// effect at one instant, at which there was an element or, if it timed out, there was none. The
// order in which blocked clients are served is not modelled.
var blockingSpecs = map[string]spec{
	"BLPOP": {-3, parseBlockingPop(listKind, func(elements []string) (Reply, []string) { return pop(elements, true) })},
	"BRPOP": {-3, parseBlockingPop(listKind, func(elements []string) (Reply, []string) { return pop(elements, false) })},
	"BZPOPMIN": {-3, parseBlockingPop(sortedSetKind, func(elements []string) (Reply, []string) {
		return arrayReply(elements[:2]), elements[2:]
	})},
	"BZPOPMAX": {-3, parseBlockingPop(sortedSetKind, func(elements []string) (Reply, []string) {
		last := len(elements) - 2
		return arrayReply(elements[last:]), elements[:last]
	})},
	"BRPOPLPUSH": {4, func(args []string) command { return moveElement(args[:2], false, true) }},
	"BLMOVE":     {6, func(args []string) command { return parseListMove(args[:4]) }},

	"LMPOP":  {-4, parseMultiPop(listKind, "LEFT", 1)},
	"ZMPOP":  {-4, parseMultiPop(sortedSetKind, "MIN", 2)},
	"BLMPOP": {-5, func(args []string) command { return parseMultiPop(listKind, "LEFT", 1)(args[1:]) }},
	"BZMPOP": {-5, func(args []string) command { return parseMultiPop(sortedSetKind, "MIN", 2)(args[1:]) }},
}

// parseBlockingPop returns the parser of a command that pops from the first non-empty key and
// replies with that key and the element. The last argument is the timeout.
func parseBlockingPop(kind collectionKind, take func(elements []string) (Reply, []string)) func([]string) command {
	return func(args []string) command {
		keys := args[:len(args)-1]
		return command{keys: keys, changed: someReply, run: func(x *step, w world) {
			for i, key := range keys {
				pos := x.positions[i]
				elements, ok := kind.elements(w[pos])
				if !ok {
					x.emit(errorReply(errWrongType), w)
					return
				}
				if len(elements) == 0 {
					continue
				}
				taken, rest := take(elements)
				if taken.Kind != Array {
					taken = Reply{Kind: Array, Items: []Reply{taken}}
				}
				taken.Items = append([]Reply{bulkReply(key)}, taken.Items...)
				x.emit(taken, x.arena.with(w, pos, kind.withElements(x.arena, w[pos], rest)))
				return
			}
			x.emit(Reply{Kind: Nil}, w)
		}}
	}
}

// parseMultiPop returns the parser of a command that pops several elements from the first non-empty
// key. Its arguments are numkeys, the keys, the end to pop from, and optionally COUNT n. An element
// occupies width strings.
func parseMultiPop(kind collectionKind, front string, width int) func([]string) command {
	return func(args []string) command {
		count, ok := parseInteger(args[0])
		if !ok || count < 1 || count+1 >= int64(len(args)) {
			return rejected(args[1:2], errSyntax)
		}
		keys, options, most := args[1:count+1], args[count+1:], int64(1)
		if len(options) == 3 {
			most, _ = parseInteger(options[2])
		}
		return command{keys: keys, changed: someReply, run: func(x *step, w world) {
			for i, key := range keys {
				pos := x.positions[i]
				elements, ok := kind.elements(w[pos])
				if !ok {
					x.emit(errorReply(errWrongType), w)
					return
				}
				if len(elements) == 0 {
					continue
				}
				taken := Reply{Kind: Array}
				for range min(most, int64(len(elements)/width)) {
					at := 0
					if !strings.EqualFold(options[0], front) {
						at = len(elements) - width
					}
					item := bulkReply(elements[at])
					if width > 1 {
						item = arrayReply(elements[at : at+width])
					}
					taken.Items = append(taken.Items, item)
					elements = slices.Delete(elements, at, at+width)
				}
				x.emit(Reply{Kind: Array, Items: []Reply{bulkReply(key), taken}}, x.arena.with(w, pos, kind.withElements(x.arena, w[pos], elements)))
				return
			}
			x.emit(Reply{Kind: Nil}, w)
		}}
	}
}
