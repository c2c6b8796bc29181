package redis

import (
	"slices"
	"strings"
)

// listSpecs holds the list commands.
var listSpecs = map[string]spec{
	"LPUSH":     {-3, listKind.writing(anyReply, listPushLeft)},
	"RPUSH":     {-3, listKind.writing(anyReply, listPushRight)},
	"LPUSHX":    {-3, listKind.writing(positiveReply, ifExists(listPushLeft))},
	"RPUSHX":    {-3, listKind.writing(positiveReply, ifExists(listPushRight))},
	"LPOP":      {-2, listPop("lpop", true)},
	"RPOP":      {-2, listPop("rpop", false)},
	"LINDEX":    {3, listKind.reading(listIndex)},
	"LINSERT":   {5, parseListInsert},
	"LREM":      {4, parseListRemove},
	"LLEN":      {2, listKind.reading(count(1))},
	"LRANGE":    {4, parseListRange},
	"LSET":      {4, parseListSet},
	"LTRIM":     {4, parseListTrim},
	"RPOPLPUSH": {3, func(args []string) command { return moveElement(args[:2], false, true) }},
	"LMOVE":     {5, parseListMove},
}

func listPushLeft(elements, args []string) (Reply, []string) {
	for _, element := range args {
		elements = slices.Insert(elements, 0, element)
	}
	return integerReply(int64(len(elements))), elements
}

func listPushRight(elements, args []string) (Reply, []string) {
	elements = append(elements, args...)
	return integerReply(int64(len(elements))), elements
}

// pop removes an element from one end of a list.
func pop(elements []string, left bool) (Reply, []string) {
	last := len(elements) - 1
	switch {
	case last < 0:
		return Reply{Kind: Nil}, nil
	case left:
		return bulkReply(elements[0]), elements[1:]
	}
	return bulkReply(elements[last]), elements[:last]
}

// ifExists makes a push do nothing to a missing list.
func ifExists(push func(elements, args []string) (Reply, []string)) func(elements, args []string) (Reply, []string) {
	return func(elements, args []string) (Reply, []string) {
		if len(elements) == 0 {
			return integerReply(0), nil
		}
		return push(elements, args)
	}
}

// listPop returns the parser of LPOP or RPOP.
func listPop(name string, left bool) func([]string) command {
	return func(args []string) command {
		count, failure := popCount(args, "ERR wrong number of arguments for '"+name+"' command")
		if failure != "" {
			return rejected(args[:1], failure)
		}
		if len(args) == 1 {
			return listKind.writing(someReply, func(elements, _ []string) (Reply, []string) { return pop(elements, left) })(args)
		}
		return listKind.writing(someItems, func(elements, _ []string) (Reply, []string) {
			if len(elements) == 0 {
				return Reply{Kind: Nil}, nil
			}
			reply := Reply{Kind: Array}
			for range min(count, int64(len(elements))) {
				var popped Reply
				popped, elements = pop(elements, left)
				reply.Items = append(reply.Items, popped)
			}
			return reply, elements
		})(args)
	}
}

func listIndex(elements, args []string) Reply {
	at, ok := parseInteger(args[0])
	if at < 0 {
		at += int64(len(elements))
	}
	switch {
	case !ok && len(elements) > 0:
		return errorReply(errNotInteger)
	case at < 0 || at >= int64(len(elements)):
		return Reply{Kind: Nil}
	}
	return bulkReply(elements[at])
}

func parseListInsert(args []string) command {
	if !hasOption(args[1:2], "BEFORE", "AFTER") {
		return rejected(args[:1], errSyntax)
	}
	return listKind.writing(positiveReply, ifExists(func(elements, args []string) (Reply, []string) {
		at := slices.Index(elements, args[1])
		if at < 0 {
			return integerReply(-1), elements
		}
		if hasOption(args[:1], "AFTER") {
			at++
		}
		return integerReply(int64(len(elements) + 1)), slices.Insert(elements, at, args[2])
	}))(args)
}

func parseListRemove(args []string) command {
	count, ok := parseInteger(args[1])
	if !ok {
		return rejected(args[:1], errNotInteger)
	}
	return listKind.writing(positiveReply, func(elements, args []string) (Reply, []string) {
		if count < 0 {
			slices.Reverse(elements)
		}
		var kept []string
		removed := int64(0)
		for _, element := range elements {
			if element == args[1] && (count == 0 || removed != max(count, -count)) {
				removed++
			} else {
				kept = append(kept, element)
			}
		}
		if count < 0 {
			slices.Reverse(kept)
		}
		return integerReply(removed), kept
	})(args)
}

func parseListRange(args []string) command {
	start, ok := parseInteger(args[1])
	end, alsoOK := parseInteger(args[2])
	if !ok || !alsoOK {
		return rejected(args[:1], errNotInteger)
	}
	return listKind.reading(func(elements, _ []string) Reply { return arrayReply(between(elements, start, end, 1)) })(args)
}

func parseListSet(args []string) command {
	index, ok := parseInteger(args[1])
	if !ok {
		return rejected(args[:1], errNotInteger)
	}
	return listKind.writing(anyReply, func(elements, args []string) (Reply, []string) {
		at := index
		if at < 0 {
			at += int64(len(elements))
		}
		switch {
		case len(elements) == 0:
			return errorReply(errNoSuchKey), nil
		case at < 0 || at >= int64(len(elements)):
			return errorReply("ERR index out of range"), elements
		}
		elements[at] = args[1]
		return okReply, elements
	})(args)
}

func parseListTrim(args []string) command {
	start, ok := parseInteger(args[1])
	end, alsoOK := parseInteger(args[2])
	if !ok || !alsoOK {
		return rejected(args[:1], errNotInteger)
	}
	return listKind.writing(noReply, func(elements, _ []string) (Reply, []string) { return okReply, between(elements, start, end, 1) })(args)
}

// between returns the items from start to end inclusive, each of which occupies width strings.
// Negative indexes count from the end.
func between(elements []string, start, end int64, width int) []string {
	length := int64(len(elements) / width)
	if start < 0 {
		start = max(start+length, 0)
	}
	if end < 0 {
		end += length
	}
	end = min(end, length-1)
	if start > end {
		return nil
	}
	return elements[start*int64(width) : (end+1)*int64(width)]
}

func parseListMove(args []string) command {
	for _, end := range args[2:] {
		if !strings.EqualFold(end, "left") && !strings.EqualFold(end, "right") {
			return rejected(args[:2], errSyntax)
		}
	}
	return moveElement(args[:2], strings.EqualFold(args[2], "left"), strings.EqualFold(args[3], "left"))
}

// moveElement returns a command that moves an element from the first list to the second.
func moveElement(keys []string, fromLeft, toLeft bool) command {
	return command{keys: keys, changed: someReply, run: func(x *step, w world) {
		from, to := x.positions[0], x.positions[1]
		source, ok := listKind.elements(w[from])
		if _, alsoOK := listKind.elements(w[to]); !ok || w[from] != nil && !alsoOK {
			x.emit(errorReply(errWrongType), w)
			return
		}
		moved, rest := pop(source, fromLeft)
		if moved.Kind == Nil {
			x.emit(moved, w)
			return
		}
		next := x.arena.with(w, from, listKind.withElements(x.arena, w[from], rest))
		target, _ := listKind.elements(next[to])
		if toLeft {
			_, target = listPushLeft(target, []string{moved.Text})
		} else {
			_, target = listPushRight(target, []string{moved.Text})
		}
		deadline := next[to]
		if from == to {
			deadline = w[from] // a rotated list keeps its TTL
		}
		x.emit(moved, x.arena.with(next, to, listKind.withElements(x.arena, deadline, target)))
	}}
}
