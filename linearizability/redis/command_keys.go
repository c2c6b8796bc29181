package redis

import "strings"

const (
	errNoSuchKey  = "ERR no such key"
	errSameObject = "ERR source and destination objects are the same"
)

// parseMSetNX parses MSETNX, which sets all keys or none.
func parseMSetNX(args []string) command {
	keys, values := pairs(args)
	return command{keys: keys, changed: positiveReply, run: func(x *step, w world) {
		for _, pos := range x.positions {
			if w[pos] != nil {
				x.emit(integerReply(0), w)
				return
			}
		}
		for i, pos := range x.positions {
			w = x.arena.with(w, pos, x.arena.entry(values[i]))
		}
		x.emit(integerReply(1), w)
	}}
}

func parseSetNX(args []string) command {
	return command{keys: args[:1], changed: positiveReply, run: func(x *step, w world) {
		if pos := x.positions[0]; w[pos] != nil {
			x.emit(integerReply(0), w)
		} else {
			x.emit(integerReply(1), x.arena.with(w, pos, x.arena.entry(args[1])))
		}
	}}
}

func parseGetSet(args []string) command {
	return command{keys: args[:1], changed: anyReply, run: func(x *step, w world) {
		pos := x.positions[0]
		x.emit(valueReply(w[pos]), x.arena.with(w, pos, x.arena.entry(args[1])))
	}}
}

// parseRename returns the parser of RENAME if replace is set, and of RENAMENX otherwise. The key
// keeps its TTL.
func parseRename(replace bool) func([]string) command {
	return func(args []string) command {
		c := command{keys: args, changed: anyReply}
		switch {
		case args[0] == args[1]:
			c.changed = noReply
		case !replace:
			c.changed = positiveReply
		}
		c.run = func(x *step, w world) { x.rename(w, replace) }
		return c
	}
}

func (x *step) rename(w world, replace bool) {
	from, to := x.positions[0], x.positions[1]
	done := integerReply(1)
	if replace {
		done = okReply
	}
	switch {
	case w[from] == nil:
		x.emit(errorReply(errNoSuchKey), w)
	case from == to && replace:
		x.emit(done, w)
	case w[to] != nil && !replace:
		x.emit(integerReply(0), w)
	default:
		x.emit(done, x.arena.with(x.arena.with(w, to, w[from]), from, nil))
	}
}

// parseCopy parses COPY. It accepts only REPLACE, because there is only one database.
func parseCopy(args []string) command {
	keys, replace := args[:2], false
	for _, option := range args[2:] {
		if !strings.EqualFold(option, "replace") {
			return rejected(keys, errSyntax)
		}
		replace = true
	}
	if keys[0] == keys[1] {
		return rejected(keys, errSameObject)
	}
	return command{keys: keys, changed: positiveReply, run: func(x *step, w world) {
		from, to := x.positions[0], x.positions[1]
		if w[from] == nil || w[to] != nil && !replace {
			x.emit(integerReply(0), w)
		} else {
			x.emit(integerReply(1), x.arena.with(w, to, w[from]))
		}
	}}
}
