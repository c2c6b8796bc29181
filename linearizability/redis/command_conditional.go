package redis

import (
	"math"
	"slices"
	"strconv"
	"strings"
)

// conditionalSpecs holds the string commands that write only under a condition. Digests and floats
// are not modelled.
var conditionalSpecs = map[string]spec{
	"DELEX":   {4, parseDelEx},
	"DELIFEQ": {3, func(args []string) command { return parseDelEx([]string{args[0], "IFEQ", args[1]}) }},
	"MSETEX":  {-4, parseMSetEx},
	"INCREX":  {-2, parseIncrEx},
}

// hasOption reports whether args contain one of the words, which are in upper case.
func hasOption(args []string, words ...string) bool {
	return slices.ContainsFunc(args, func(arg string) bool { return slices.Contains(words, strings.ToUpper(arg)) })
}

// condition is IFEQ or IFNE with its value.
type condition struct {
	equal bool
	value string
}

// parseCondition returns the condition at the start of args, or nil.
func parseCondition(args []string) *condition {
	if len(args) < 2 || !hasOption(args[:1], "IFEQ", "IFNE") {
		return nil
	}
	return &condition{strings.EqualFold(args[0], "ifeq"), args[1]}
}

func (c *condition) holds(e *entry) bool { return (e != nil && e.value == c.value) == c.equal }

func parseDelEx(args []string) command {
	c := parseCondition(args[1:])
	if c == nil {
		return rejected(args[:1], "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")
	}
	return command{keys: args[:1], changed: positiveReply, run: func(x *step, w world) {
		if pos := x.positions[0]; w[pos] != nil && c.holds(w[pos]) {
			x.emit(integerReply(1), x.arena.with(w, pos, nil))
		} else {
			x.emit(integerReply(0), w)
		}
	}}
}

// isModelledMSetEx reports whether MSETEX has as many pairs as it announces.
func isModelledMSetEx(args []string) bool {
	count, ok := parseInteger(args[1])
	return ok && count > 0 && count <= int64(len(args)-2)/2
}

func parseMSetEx(args []string) command {
	end := 1 + 2*mustParseInt(args[0])
	keys, values := pairs(args[1:end])
	options, text := parseSetOptions(args[end:])
	if text == "" && (options.get || options.condition != nil) {
		text = errSyntax
	}
	if text != "" {
		return rejected(keys, strings.Replace(text, "'set'", "'msetex'", 1))
	}
	return command{keys: keys, changed: positiveReply, run: func(x *step, w world) {
		if slices.ContainsFunc(x.positions, func(pos int) bool { return options.nx && w[pos] != nil || options.xx && w[pos] == nil }) {
			x.emit(integerReply(0), w)
			return
		}
		for i, pos := range x.positions {
			next := x.arena.entry(values[i])
			if options.keepTTL {
				next = x.arena.withValue(w[pos], values[i])
			} else if options.expiry != 0 {
				next = x.arena.until(next, x.clock.Plus(exactly(options.expiry)))
			}
			w = x.arena.with(w, pos, next)
		}
		x.emit(integerReply(1), w)
	}}
}

// boundedIncrement holds the options of INCREX.
type boundedIncrement struct {
	by, lower, upper, milliseconds int64
	saturate, ifNoTTL              bool
}

// parse reports whether the options are valid and modelled.
func (b *boundedIncrement) parse(args []string) bool {
	*b = boundedIncrement{by: 1, lower: math.MinInt64, upper: math.MaxInt64}
	numbers := map[string]*int64{"BYINT": &b.by, "LBOUND": &b.lower, "UBOUND": &b.upper, "PX": &b.milliseconds}
	for i := 0; i < len(args); i++ {
		switch option := strings.ToUpper(args[i]); {
		case option == "SATURATE":
			b.saturate = true
		case option == "ENX":
			b.ifNoTTL = true
		case numbers[option] == nil || i+1 == len(args):
			return false
		default:
			i++
			number, ok := parseInteger(args[i])
			if !ok || option == "PX" && number <= 0 {
				return false
			}
			*numbers[option], numbers[option] = number, nil
		}
	}
	return b.lower <= b.upper && (!b.ifNoTTL || b.milliseconds > 0)
}

func parseIncrEx(args []string) command {
	var b boundedIncrement
	b.parse(args[1:])
	changed := func(r Reply) bool { return len(r.Items) == 2 && r.Items[1].Int != 0 }
	return command{keys: args[:1], changed: changed, run: onFirstKey(b.run)}
}

func (b *boundedIncrement) run(x *step, w world, pos int) {
	old, ok := int64(0), true
	if e := w[pos]; e != nil {
		old, ok = parseInteger(e.value)
	}
	sum := old + b.by
	overflows := b.by > 0 && sum < old || b.by < 0 && sum > old
	outside := overflows || sum < b.lower || sum > b.upper
	reply := func(number int64) Reply {
		return Reply{Kind: Array, Items: []Reply{integerReply(number), integerReply(number - old)}}
	}
	switch {
	case !ok:
		x.emit(errorReply(errNotInteger), w)
		return
	case outside && !b.saturate:
		x.emit(reply(old), w)
		return
	case overflows && b.by > 0, !overflows && sum > b.upper:
		sum = b.upper
	case outside:
		sum = b.lower
	}
	next := x.arena.withValue(w[pos], strconv.FormatInt(sum, 10))
	if b.milliseconds > 0 && !(b.ifNoTTL && next.expires) {
		next = x.arena.until(next, x.clock.Plus(exactly(milliseconds(b.milliseconds))))
	}
	x.emit(reply(sum), x.arena.with(w, pos, next))
}
