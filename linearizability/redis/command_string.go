package redis

import (
	"cmp"
	"math"
	"strconv"
	"strings"
	"time"
)

const (
	errNotInteger       = "ERR value is not an integer or out of range"
	errOverflow         = "ERR increment or decrement would overflow"
	errDecrementMinimum = "ERR decrement would overflow"
	errSyntax           = "ERR syntax error"
)

func get(x *step, w world, pos int) { x.emit(valueReply(w[pos]), w) }

// valueReply returns the reply of GET for e.
func valueReply(e *entry) Reply {
	if e == nil {
		return Reply{Kind: Nil}
	}
	return bulkReply(e.value)
}

func strlen(x *step, w world, pos int) {
	length := 0
	if e := w[pos]; e != nil {
		length = len(e.value)
	}
	x.emit(integerReply(int64(length)), w)
}

func typeOf(x *step, w world, pos int) {
	if w[pos] == nil {
		x.emit(statusReply("none"), w)
		return
	}
	names := map[collectionKind]string{
		hashKind: "hash", setKind: "set", listKind: "list", sortedSetKind: "zset", streamKind: "stream",
	}
	value := w[pos].value
	x.emit(statusReply(cmp.Or(names[collectionKind(value[:min(len(value), 2)])], "string")), w)
}

func getDel(x *step, w world, pos int) { x.emit(valueReply(w[pos]), x.arena.with(w, pos, nil)) }

func parseMGet(args []string) command {
	return command{keys: args, reads: true, run: func(x *step, w world) {
		if x.seen == nil || x.seen.matchesValues(w, x.positions) {
			x.after.Add(w)
		}
	}}
}

// matchesValues reports whether r is the array of the values at the given positions of w.
func (r *Reply) matchesValues(w world, positions []int) bool {
	if r.Kind != Array || r.Text != "" || r.Int != 0 || len(r.Items) != len(positions) {
		return false
	}
	for i, pos := range positions {
		if !r.Items[i].Equal(valueReply(w[pos])) {
			return false
		}
	}
	return true
}

// parseExists parses EXISTS, which counts a repeated key each time.
func parseExists(args []string) command {
	return command{keys: args, reads: true, run: func(x *step, w world) {
		count := int64(0)
		for _, pos := range x.positions {
			if w[pos] != nil {
				count++
			}
		}
		x.emit(integerReply(count), w)
	}}
}

// pairs splits alternating keys and values.
func pairs(args []string) (keys, values []string) {
	both := make([]string, len(args))
	keys, values = both[:0:len(args)/2], both[len(args)/2:][:0]
	for i := 0; i < len(args); i += 2 {
		keys = append(keys, args[i])
		values = append(values, args[i+1])
	}
	return keys, values
}

func parseMSet(args []string) command {
	keys, values := pairs(args)
	return command{keys: keys, changed: anyReply, run: func(x *step, w world) {
		for i, pos := range x.positions {
			w = x.arena.with(w, pos, x.arena.entry(values[i]))
		}
		x.emit(okReply, w)
	}}
}

func parseDel(args []string) command {
	return command{keys: args, changed: positiveReply, run: func(x *step, w world) {
		count := int64(0)
		for _, pos := range x.positions {
			if w[pos] != nil {
				w = x.arena.with(w, pos, nil)
				count++
			}
		}
		x.emit(integerReply(count), w)
	}}
}

func parseAppend(args []string) command {
	changed := anyReply
	if args[1] == "" {
		changed = noReply
	}
	return command{keys: args[:1], changed: changed, run: func(x *step, w world) {
		pos := x.positions[0]
		next := x.arena.appended(w[pos], args[1])
		x.emit(integerReply(int64(len(next.value))), x.arena.with(w, pos, next))
	}}
}

func parseIncrement(by int64) func([]string) command {
	return func(args []string) command { return increment(args[:1], by) }
}

func parseIncrementBy(sign int64) func([]string) command {
	return func(args []string) command {
		by, ok := parseInteger(args[1])
		switch {
		case !ok:
			return rejected(args[:1], errNotInteger)
		case sign < 0 && by == math.MinInt64:
			return rejected(args[:1], errDecrementMinimum)
		}
		return increment(args[:1], sign*by)
	}
}

// increment returns a command that adds by to a key. A missing key counts as 0.
func increment(keys []string, by int64) command {
	changed := anyReply
	if by == 0 {
		changed = noReply
	}
	return command{keys: keys, changed: changed, run: func(x *step, w world) {
		pos := x.positions[0]
		number, ok := int64(0), true
		if e := w[pos]; e != nil {
			number, ok = parseInteger(e.value)
		}
		sum := number + by
		switch {
		case !ok:
			x.emit(errorReply(errNotInteger), w)
		case by > 0 && sum < number || by < 0 && sum > number:
			x.emit(errorReply(errOverflow), w)
		default:
			x.emit(integerReply(sum), x.arena.with(w, pos, x.arena.withValue(w[pos], strconv.FormatInt(sum, 10))))
		}
	}}
}

// parseInteger parses an integer as Redis does: only the canonical form is valid.
func parseInteger(text string) (int64, bool) {
	n, err := strconv.ParseInt(text, 10, 64)
	digits := strings.TrimPrefix(text, "-")
	return n, err == nil && (text == "0" || '1' <= digits[0] && digits[0] <= '9')
}

// setOptions holds the options of SET.
type setOptions struct {
	nx, xx, get, keepTTL bool
	// expiry is the TTL, or 0 for none.
	expiry time.Duration
	// condition is IFEQ or IFNE, or nil.
	condition *condition
}

// changed returns a function that reports whether a reply proves that SET wrote the key.
func (o setOptions) changed() func(Reply) bool {
	switch {
	case o.condition != nil && o.get:
		return noReply
	case !o.nx && !o.xx && o.condition == nil:
		return anyReply
	case o.nx && o.get: // nil means that there was no old value
		return func(r Reply) bool { return r.Kind == Nil }
	}
	return someReply // OK, or with XX GET the old value
}

func parseSet(args []string) command {
	keys, value := args[:1], args[1]
	if len(args) == 2 {
		return command{keys: keys, changed: anyReply, run: func(x *step, w world) {
			x.emit(okReply, x.arena.with(w, x.positions[0], x.arena.entry(value)))
		}}
	}
	options, text := parseSetOptions(args[2:])
	if text != "" {
		return rejected(keys, text)
	}
	return command{keys: keys, changed: options.changed(), run: func(x *step, w world) {
		pos := x.positions[0]
		old := w[pos]
		if options.nx && old != nil || options.xx && old == nil || options.condition != nil && !options.condition.holds(old) {
			reply := Reply{Kind: Nil}
			if options.get {
				reply = valueReply(old)
			}
			x.emit(reply, w)
			return
		}
		next := x.arena.entry(value)
		if options.keepTTL {
			next = x.arena.withValue(old, value)
		}
		if options.expiry != 0 {
			next = x.arena.until(next, x.clock.Plus(exactly(options.expiry)))
		}
		reply := okReply
		if options.get {
			reply = valueReply(old)
		}
		x.emit(reply, x.arena.with(w, pos, next))
	}}
}

// parseSetOptions returns the options, or the text of Redis's error reply.
func parseSetOptions(args []string) (o setOptions, text string) {
	for i := 0; i < len(args); i++ {
		unit := int64(0) // milliseconds per unit of EX or PX
		switch option := args[i]; {
		case strings.EqualFold(option, "nx") && !o.xx && o.condition == nil:
			o.nx = true
		case strings.EqualFold(option, "xx") && !o.nx && o.condition == nil:
			o.xx = true
		case strings.EqualFold(option, "get"):
			o.get = true
		case strings.EqualFold(option, "keepttl") && o.expiry == 0:
			o.keepTTL = true
		case strings.EqualFold(option, "ex") && i+1 < len(args):
			unit = 1000
		case strings.EqualFold(option, "px") && i+1 < len(args):
			unit = 1
		case !o.nx && !o.xx && o.condition == nil && parseCondition(args[i:]) != nil:
			o.condition = parseCondition(args[i:])
			i++
		default:
			return o, errSyntax
		}
		if unit == 0 {
			continue
		}
		if o.keepTTL || o.expiry != 0 {
			return o, errSyntax
		}
		i++
		if o.expiry, text = parseTimeToLive(args[i], unit); text != "" {
			return o, text
		}
		if o.expiry <= 0 {
			return o, "ERR invalid expire time in 'set' command"
		}
	}
	return o, ""
}

// parseTimeToLive parses a TTL in units of unit milliseconds. The second result is the text of an
// error reply.
func parseTimeToLive(text string, unit int64) (time.Duration, string) {
	n, ok := parseInteger(text)
	if !ok {
		return 0, errNotInteger
	}
	const limit = math.MaxInt64 / 1000
	return milliseconds(min(max(n, -limit), limit) * unit), ""
}
