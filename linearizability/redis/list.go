package redis

import (
	"slices"
	"strings"
)

// listSpecs holds the list commands.
var listSpecs = map[string]spec{
	"LPUSH":     {-3, listKind.writing(anyReply, listPushLeft)},
	"RPUSH":     {-3, listKind.writing(anyReply, listPushRight)},
	"LPOP":      {2, listKind.writing(someReply, func(elements, _ []string) (Reply, []string) { return pop(elements, true) })},
	"RPOP":      {2, listKind.writing(someReply, func(elements, _ []string) (Reply, []string) { return pop(elements, false) })},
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
