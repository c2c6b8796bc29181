package redis

import "slices"

// setDefinitions are the commands on sets. The elements are sorted.
var setDefinitions = map[string]definition{
	"SADD":      {-3, setKind.writing(positiveReply, setAdd)},
	"SREM":      {-3, setKind.writing(positiveReply, setRemove)},
	"SISMEMBER": {3, setKind.reading(setHas)},
	"SCARD":     {2, setKind.reading(count(1))},
	"SMEMBERS":  {2, setKind.unordered(1, func(elements, _ []string) Reply { return arrayReply(elements) })},
	"SPOP":      {2, parseSetPop},
	"SMOVE":     {4, parseSetMove},

	"SUNION":      {-2, joining(unite)},
	"SINTER":      {-2, joining(common)},
	"SDIFF":       {-2, joining(subtract)},
	"SUNIONSTORE": {-3, storing(unite)},
	"SINTERSTORE": {-3, storing(common)},
	"SDIFFSTORE":  {-3, storing(subtract)},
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

// parseSetPop takes any member: there is a world for each.
func parseSetPop(args []string) command {
	return command{keys: args, changed: someReply, run: func(x *step, w world) {
		place := x.places[0]
		elements, ok := setKind.elements(w[place])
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
			x.emit(bulkReply(member), x.memory.with(w, place, setKind.changed(x.memory, w[place], rest)))
		}
	}}
}

func parseSetMove(args []string) command {
	return command{keys: args[:2], changed: positiveReply, run: func(x *step, w world) {
		from, to := x.places[0], x.places[1]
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
			next := x.memory.with(w, from, setKind.changed(x.memory, w[from], slices.Delete(source, at, at+1)))
			x.emit(integerReply(1), x.memory.with(next, to, setKind.changed(x.memory, w[to], target)))
		}
	}}
}

// A join makes one set of two. It may change the first.
type join func(a, b []string) []string

func unite(a, b []string) []string {
	_, all := setAdd(a, b)
	return all
}

func subtract(a, b []string) []string {
	_, rest := setRemove(a, b)
	return rest
}

func common(a, b []string) []string { return subtract(a, subtract(slices.Clone(a), b)) }

// of joins the sets at some places, from the left. It reports false if one is of another type.
func (j join) of(w world, places []int) (joined []string, ok bool) {
	for i, place := range places {
		elements, ok := setKind.elements(w[place])
		switch {
		case !ok:
			return nil, false
		case i == 0:
			joined = elements
		default:
			joined = j(joined, elements)
		}
	}
	return joined, true
}

// joining returns the parser of a command that answers with a join of sets.
func joining(j join) func([]string) command {
	return func(args []string) command {
		return command{keys: args, reads: true, run: anyOrder(func(x *step, w world) {
			if joined, ok := j.of(w, x.places); ok {
				x.emit(arrayReply(joined), w)
			} else {
				x.emit(errorReply(errWrongType), w)
			}
		}, 1)}
	}
}

// storing returns the parser of one that puts it in the place of its first key, whatever that was, and without its deadline.
func storing(j join) func([]string) command {
	return func(args []string) command {
		return command{keys: args, changed: positiveReply, run: func(x *step, w world) {
			if joined, ok := j.of(w, x.places[1:]); ok {
				x.emit(integerReply(int64(len(joined))), x.memory.with(w, x.places[0], setKind.changed(x.memory, nil, joined)))
			} else {
				x.emit(errorReply(errWrongType), w)
			}
		}}
	}
}
