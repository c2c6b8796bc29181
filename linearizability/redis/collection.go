package redis

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// collectionKind is the type prefix of an encoded collection. The model stores a hash, set, list,
// sorted set or stream in entry.value as a zero byte, a letter for the type, and the
// length-prefixed elements. Unordered elements are sorted, so equal collections have equal
// encodings.
//
// A key is expected to keep its type while it exists: string commands treat a collection as a
// string.
type collectionKind string

const (
	hashKind      collectionKind = "\x00h"
	setKind       collectionKind = "\x00s"
	listKind      collectionKind = "\x00l"
	sortedSetKind collectionKind = "\x00z"
)

const errWrongType = "WRONGTYPE Operation against a key holding the wrong kind of value"

func init() {
	for _, more := range []map[string]spec{
		hashSpecs, setSpecs, listSpecs, sortedSetSpecs, sortedRangeSpecs, blockingSpecs,
		streamSpecs, streamGroupSpecs, streamReferenceSpecs, conditionalSpecs,
	} {
		maps.Copy(specs, more)
	}
}

// elements decodes e. A nil entry has no elements. It returns false if e has another type.
func (k collectionKind) elements(e *entry) (elements []string, ok bool) {
	if e == nil {
		return nil, true
	}
	rest, ok := strings.CutPrefix(e.value, string(k))
	if !ok {
		return nil, false
	}
	for rest != "" {
		digits, after, _ := strings.Cut(rest, ":")
		length, err := strconv.Atoi(digits)
		if err != nil {
			panic("linearizability: invalid element length in an encoded collection: " + digits)
		}
		elements, rest = append(elements, after[:length]), after[length:]
	}
	return elements, true
}

// withElements returns an entry with the given elements and e's deadline, or nil if there are no
// elements.
func (k collectionKind) withElements(m *arena, e *entry, elements []string) *entry {
	if len(elements) == 0 {
		return nil
	}
	var value strings.Builder
	value.WriteString(string(k))
	for _, element := range elements {
		value.WriteString(strconv.Itoa(len(element)) + ":" + element)
	}
	return m.withValue(e, value.String())
}

// on returns the run function of a command on one collection. The function do may modify the
// elements that it receives, and returns the reply and the new elements.
func (k collectionKind) on(do func(elements []string) (Reply, []string)) func(*step, world) {
	return func(x *step, w world) {
		pos := x.positions[0]
		elements, ok := k.elements(w[pos])
		if !ok {
			x.emit(errorReply(errWrongType), w)
			return
		}
		reply, after := do(elements)
		x.emit(reply, x.arena.with(w, pos, k.withElements(x.arena, w[pos], after)))
	}
}

// reading returns the parser of a command that reads one collection. The function look receives the
// arguments after the key.
func (k collectionKind) reading(look func(elements, args []string) Reply) func([]string) command {
	return func(args []string) command {
		run := k.on(func(elements []string) (Reply, []string) { return look(elements, args[1:]), elements })
		return command{keys: args[:1], reads: true, run: run}
	}
}

// writing returns the parser of a command that changes one collection.
func (k collectionKind) writing(changed func(Reply) bool, change func(elements, args []string) (Reply, []string)) func([]string) command {
	return func(args []string) command {
		run := k.on(func(elements []string) (Reply, []string) { return change(elements, args[1:]) })
		return command{keys: args[:1], changed: changed, run: run}
	}
}

// arrayReply returns an array of bulk strings.
func arrayReply(texts []string) Reply {
	reply := Reply{Kind: Array}
	for _, text := range texts {
		reply.Items = append(reply.Items, bulkReply(text))
	}
	return reply
}

// anyOrder wraps run so that the order of an array reply is ignored. It sorts the recorded reply in
// groups of width items, to match the sorted reply of the model.
func anyOrder(run func(*step, world), width int) func(*step, world) {
	return func(x *step, w world) {
		if x.seen != nil && x.seen.Kind == Array && len(x.seen.Items)%width == 0 {
			groups := slices.Collect(slices.Chunk(x.seen.Items, width))
			slices.SortStableFunc(groups, func(a, b []Reply) int { return strings.Compare(a[0].Text, b[0].Text) })
			sorted := Reply{Kind: Array, Items: slices.Concat(groups...)}
			inner := *x
			inner.seen = &sorted
			run(&inner, w)
			return
		}
		run(x, w)
	}
}

// unordered is like reading, for a command whose reply has no defined order.
func (k collectionKind) unordered(width int, look func(elements, args []string) Reply) func([]string) command {
	parse := k.reading(look)
	return func(args []string) command {
		c := parse(args)
		c.run = anyOrder(c.run, width)
		return c
	}
}

// count implements HLEN and similar commands, for collections whose items occupy width strings.
func count(width int) func(elements, args []string) Reply {
	return func(elements, _ []string) Reply { return integerReply(int64(len(elements) / width)) }
}

// each turns a lookup of one argument into one of all arguments, such as HMGET.
func each(look func(elements, args []string) Reply) func(elements, args []string) Reply {
	return func(elements, args []string) Reply {
		reply := Reply{Kind: Array}
		for i := range args {
			reply.Items = append(reply.Items, look(elements, args[i:]))
		}
		return reply
	}
}

// someItems is a value for command.changed.
func someItems(r Reply) bool { return len(r.Items) > 0 }

// popCount parses the optional count after a key. It returns the text of an error, or "".
func popCount(args []string, tooMany string) (count int64, failure string) {
	if len(args) == 1 {
		return 1, ""
	}
	count, ok := parseInteger(args[1])
	switch {
	case len(args) > 2:
		return 0, tooMany
	case !ok || count < 0:
		return 0, "ERR value is out of range, must be positive"
	}
	return count, ""
}
