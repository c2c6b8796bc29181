package redis

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
)

// sortedRangeSpecs holds the commands on a range of a sorted set.
var sortedRangeSpecs = map[string]spec{
	"ZRANGE":           {-4, readingRange("")},
	"ZREVRANGE":        {-4, readingRange("REV")},
	"ZRANGEBYSCORE":    {-4, readingRange("BYSCORE")},
	"ZREVRANGEBYSCORE": {-4, readingRange("BYSCORE REV")},
	"ZRANGEBYLEX":      {-4, readingRange("BYLEX")},
	"ZREVRANGEBYLEX":   {-4, readingRange("BYLEX REV")},
	"ZCOUNT":           {4, countingRange("BYSCORE")},
	"ZLEXCOUNT":        {4, countingRange("BYLEX")},
	"ZREMRANGEBYRANK":  {4, removingRange("")},
	"ZREMRANGEBYSCORE": {4, removingRange("BYSCORE")},
	"ZREMRANGEBYLEX":   {4, removingRange("BYLEX")},
	"ZRANGESTORE":      {-5, parseRangeStore},
}

// A sortedRange selects members. One by BYLEX is defined only if all scores are equal.
type sortedRange struct {
	by                  string // "BYSCORE", "BYLEX", or "" for ranks
	reverse, withScores bool
	// from and to are the bounds, in the order of the reply.
	from, to      string
	limited       bool
	offset, count int64
}

// parseSortedRange parses two bounds and the options after them. The command's name may imply
// further options. It returns the text of an error, or "".
func parseSortedRange(args []string, implied string) (r sortedRange, failure string) {
	r = sortedRange{from: args[0], to: args[1], count: -1}
	for options := append(strings.Fields(implied), args[2:]...); len(options) > 0; options = options[1:] {
		switch option := strings.ToUpper(options[0]); {
		case (option == "BYSCORE" || option == "BYLEX") && r.by == "":
			r.by = option
		case option == "REV" && !r.reverse:
			r.reverse = true
		case option == "WITHSCORES":
			r.withScores = true
		case option == "LIMIT" && len(options) > 2:
			var ok, alsoOK bool
			r.offset, ok = parseInteger(options[1])
			r.count, alsoOK = parseInteger(options[2])
			if !ok || !alsoOK {
				return r, errNotInteger
			}
			r.limited, options = true, options[2:]
		default:
			return r, errSyntax
		}
	}
	return r, r.validate()
}

func (r *sortedRange) validate() (failure string) {
	switch {
	case r.by == "" && r.limited && r.count != -1:
		return "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	case r.by == "BYLEX" && r.withScores:
		return "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
	}
	for _, bound := range []string{r.from, r.to} {
		_, isRank := parseInteger(bound)
		_, isScore := compareScore(0, bound)
		isItem := bound == "-" || bound == "+" || strings.IndexAny(bound, "[(") == 0
		switch {
		case r.by == "" && !isRank:
			return errNotInteger
		case r.by == "BYSCORE" && !isScore:
			return "ERR min or max is not a float"
		case r.by == "BYLEX" && !isItem:
			return "ERR min or max not valid string range item"
		}
	}
	return ""
}

// compareScore compares a score with a bound. It returns false if the bound is no number.
func compareScore(score int64, bound string) (order int, ok bool) {
	limit, err := strconv.ParseFloat(strings.TrimPrefix(bound, "("), 64)        //float: only compared
	return cmp.Compare(float64(score), limit), err == nil && !math.IsNaN(limit) //float: only compared
}

// admits reports whether a member and its score lie within a bound. The direction is 1 for a lower
// bound and -1 for an upper one.
func (r *sortedRange) admits(pair []string, bound string, direction int) bool {
	var order int
	switch {
	case r.by == "BYSCORE":
		order, _ = compareScore(mustParseInt(pair[1]), bound)
	case bound == "-":
		order = 1
	case bound == "+":
		order = -1
	default:
		order = strings.Compare(pair[0], bound[1:])
	}
	return order == direction || (order == 0 && bound[0] != '(')
}

// of returns the selected members, each followed by its score.
func (r *sortedRange) of(elements []string) []string {
	pairs, direction := slices.Collect(slices.Chunk(elements, 2)), 1
	if r.reverse {
		slices.Reverse(pairs)
		direction = -1
	}
	if r.by == "" {
		return between(slices.Concat(pairs...), mustParseInt(r.from), mustParseInt(r.to), 2)
	}
	pairs = slices.DeleteFunc(pairs, func(pair []string) bool {
		return !r.admits(pair, r.from, direction) || !r.admits(pair, r.to, -direction)
	})
	if r.offset < 0 || r.offset > int64(len(pairs)) {
		return nil
	}
	pairs = pairs[r.offset:]
	if r.count >= 0 && r.count < int64(len(pairs)) {
		pairs = pairs[:r.count]
	}
	return slices.Concat(pairs...)
}

// membersOf returns the members of a sorted set, without their scores.
func membersOf(elements []string) (members []string) {
	for at := 0; at < len(elements); at += 2 {
		members = append(members, elements[at])
	}
	return members
}

// onRange returns the parser of a command whose arguments are a key and a range.
func onRange(implied string, parser func(r *sortedRange) func([]string) command) func([]string) command {
	return func(args []string) command {
		r, failure := parseSortedRange(args[1:], implied)
		if failure != "" {
			return rejected(args[:1], failure)
		}
		return parser(&r)(args)
	}
}

func readingRange(implied string) func([]string) command {
	return onRange(implied, func(r *sortedRange) func([]string) command {
		return sortedSetKind.reading(func(elements, _ []string) Reply {
			if r.withScores {
				return arrayReply(r.of(elements))
			}
			return arrayReply(membersOf(r.of(elements)))
		})
	})
}

func countingRange(implied string) func([]string) command {
	return onRange(implied, func(r *sortedRange) func([]string) command {
		return sortedSetKind.reading(func(elements, _ []string) Reply { return count(2)(r.of(elements), nil) })
	})
}

func removingRange(implied string) func([]string) command {
	return onRange(implied, func(r *sortedRange) func([]string) command {
		return sortedSetKind.writing(positiveReply, func(elements, _ []string) (Reply, []string) {
			return sortedRemove(elements, membersOf(r.of(elements)))
		})
	})
}

func parseRangeStore(args []string) command {
	r, failure := parseSortedRange(args[2:], "")
	if r.withScores {
		failure = errSyntax
	}
	if failure != "" {
		return rejected(args[:2], failure)
	}
	return command{keys: args[:2], changed: positiveReply, run: func(x *step, w world) {
		elements, ok := sortedSetKind.elements(w[x.positions[1]])
		if !ok {
			x.emit(errorReply(errWrongType), w)
			return
		}
		var stored []string
		for pair := range slices.Chunk(r.of(elements), 2) {
			stored, _ = putMember(stored, pair[0], mustParseInt(pair[1]))
		}
		x.emit(count(2)(stored, nil), x.arena.with(w, x.positions[0], sortedSetKind.withElements(x.arena, nil, stored)))
	}}
}
