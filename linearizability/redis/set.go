package redis

import "slices"

// setSpecs holds the set commands. The elements are sorted.
var setSpecs = map[string]spec{
	"SADD":       {-3, setKind.writing(positiveReply, setAdd)},
	"SREM":       {-3, setKind.writing(positiveReply, setRemove)},
	"SISMEMBER":  {3, setKind.reading(setHas)},
	"SMISMEMBER": {-3, setKind.reading(each(setHas))},
	"SCARD":      {2, setKind.reading(count(1))},
	"SMEMBERS":   {2, setKind.unordered(1, func(elements, _ []string) Reply { return arrayReply(elements) })},
	"SPOP":       {2, parseSetPop},
	"SMOVE":      {4, parseSetMove},

	"SUNION":      {-2, replying(union)},
	"SINTER":      {-2, replying(intersection)},
	"SDIFF":       {-2, replying(difference)},
	"SUNIONSTORE": {-3, storing(union)},
	"SINTERSTORE": {-3, storing(intersection)},
	"SDIFFSTORE":  {-3, storing(difference)},
}

func setAdd(elements, args []string) (Reply, []string) {
	added := int64(0)
	for _, member := range args {
		if at, found := slices.BinarySearch(elements, member); !found {
			elements = slices.Insert(elements, at, member)
			added++
		}
	}
	return integerReply(added), elements
}

func setRemove(elements, args []string) (Reply, []string) {
	removed := int64(0)
	for _, member := range args {
		if at, found := slices.BinarySearch(elements, member); found {
			elements = slices.Delete(elements, at, at+1)
			removed++
		}
	}
	return integerReply(removed), elements
}

func setHas(elements, args []string) Reply {
	if _, found := slices.BinarySearch(elements, args[0]); found {
		return integerReply(1)
	}
	return integerReply(0)
}

// parseSetPop parses SPOP. It may pop any member, so it emits one world for each.
func parseSetPop(args []string) command {
	return command{keys: args, changed: someReply, run: func(x *step, w world) {
		pos := x.positions[0]
		elements, ok := setKind.elements(w[pos])
		switch {
		case !ok:
			x.emit(errorReply(errWrongType), w)
			return
		case len(elements) == 0:
			x.emit(Reply{Kind: Nil}, w)
			return
		}
		for i, member := range elements {
			rest := slices.Delete(slices.Clone(elements), i, i+1)
			x.emit(bulkReply(member), x.arena.with(w, pos, setKind.withElements(x.arena, w[pos], rest)))
		}
	}}
}

func parseSetMove(args []string) command {
	return command{keys: args[:2], changed: positiveReply, run: func(x *step, w world) {
		from, to := x.positions[0], x.positions[1]
		source, ok := setKind.elements(w[from])
		target, alsoOK := setKind.elements(w[to])
		at, found := slices.BinarySearch(source, args[2])
		switch {
		case w[from] == nil || ok && alsoOK && !found:
			x.emit(integerReply(0), w)
		case !ok || !alsoOK:
			x.emit(errorReply(errWrongType), w)
		case from == to:
			x.emit(integerReply(1), w)
		default:
			_, target = setAdd(target, args[2:])
			next := x.arena.with(w, from, setKind.withElements(x.arena, w[from], slices.Delete(source, at, at+1)))
			x.emit(integerReply(1), x.arena.with(next, to, setKind.withElements(x.arena, w[to], target)))
		}
	}}
}

// A setOp combines two sets. It may modify the first.
type setOp func(a, b []string) []string

func union(a, b []string) []string {
	_, all := setAdd(a, b)
	return all
}

func difference(a, b []string) []string {
	_, rest := setRemove(a, b)
	return rest
}

func intersection(a, b []string) []string { return difference(a, difference(slices.Clone(a), b)) }

// of combines the sets at the given positions from left to right. It returns false if a key has
// another type.
func (j setOp) of(w world, positions []int) (result []string, ok bool) {
	for i, pos := range positions {
		elements, ok := setKind.elements(w[pos])
		switch {
		case !ok:
			return nil, false
		case i == 0:
			result = elements
		default:
			result = j(result, elements)
		}
	}
	return result, true
}

// replying returns the parser of a command that replies with the result of a set operation.
func replying(j setOp) func([]string) command {
	return func(args []string) command {
		return command{keys: args, reads: true, run: anyOrder(func(x *step, w world) {
			if result, ok := j.of(w, x.positions); ok {
				x.emit(arrayReply(result), w)
			} else {
				x.emit(errorReply(errWrongType), w)
			}
		}, 1)}
	}
}

// storing returns the parser of a command that stores the result of a set operation in its first
// key, replacing any value and TTL.
func storing(j setOp) func([]string) command {
	return func(args []string) command {
		return command{keys: args, changed: positiveReply, run: func(x *step, w world) {
			if result, ok := j.of(w, x.positions[1:]); ok {
				x.emit(integerReply(int64(len(result))), x.arena.with(w, x.positions[0], setKind.withElements(x.arena, nil, result)))
			} else {
				x.emit(errorReply(errWrongType), w)
			}
		}}
	}
}
