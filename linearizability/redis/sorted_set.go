package redis

import (
	"slices"
	"strconv"
	"strings"
)

// sortedSetSpecs holds the sorted set commands. The elements are alternating members and scores, in
// rank order. Only integer scores are modelled.
var sortedSetSpecs = map[string]spec{
	"ZADD":    {-4, parseSortedAdd},
	"ZREM":    {-3, sortedSetKind.writing(positiveReply, sortedRemove)},
	"ZSCORE":  {3, sortedSetKind.reading(sortedScore)},
	"ZRANK":   {3, sortedSetKind.reading(sortedRank)},
	"ZCARD":   {2, sortedSetKind.reading(count(2))},
	"ZINCRBY": {4, parseSortedIncrement},
	"ZPOPMIN": {-2, sortedPop(false)},
	"ZPOPMAX": {-2, sortedPop(true)},
	"ZMSCORE": {-3, sortedSetKind.reading(each(sortedScore))},
}

func findMember(elements []string, member string) int {
	for at := 0; at < len(elements); at += 2 {
		if elements[at] == member {
			return at
		}
	}
	return -1
}

// putMember sets a member's score and reports whether the member is new.
func putMember(elements []string, member string, score int64) ([]string, bool) {
	at := findMember(elements, member)
	if at >= 0 {
		elements = slices.Delete(elements, at, at+2)
	}
	pos := 0
	for pos < len(elements) {
		other, _ := parseInteger(elements[pos+1])
		if other > score || other == score && elements[pos] > member {
			break
		}
		pos += 2
	}
	return slices.Insert(elements, pos, member, strconv.FormatInt(score, 10)), at < 0
}

// sortedAddOptions are the options of ZADD.
var sortedAddOptions = []string{"NX", "XX", "GT", "LT", "CH", "INCR"}

// splitSortedAdd returns the options of ZADD, and the scores and members after them.
func splitSortedAdd(args []string) (has map[string]bool, pairs []string) {
	has, pairs = map[string]bool{}, args[1:]
	for len(pairs) > 0 && hasOption(pairs[:1], sortedAddOptions...) {
		has[strings.ToUpper(pairs[0])], pairs = true, pairs[1:]
	}
	return has, pairs
}

// isModelledSortedAdd reports whether all scores of a ZADD are integers.
func isModelledSortedAdd(args []string) bool {
	_, pairs := splitSortedAdd(args[1:])
	for pair := range slices.Chunk(pairs, 2) {
		if _, ok := parseInteger(pair[0]); !ok && len(pairs)%2 == 0 {
			return false
		}
	}
	return true
}

func parseSortedAdd(args []string) command {
	has, pairs := splitSortedAdd(args)
	switch compares := has["GT"] || has["LT"]; {
	case len(pairs) == 0 || len(pairs)%2 != 0:
		return rejected(args[:1], errSyntax)
	case has["NX"] && has["XX"]:
		return rejected(args[:1], "ERR XX and NX options at the same time are not compatible")
	case (has["NX"] && compares) || (has["GT"] && has["LT"]):
		return rejected(args[:1], "ERR GT, LT, and/or NX options at the same time are not compatible")
	case has["INCR"] && len(pairs) > 2:
		return rejected(args[:1], "ERR INCR option supports a single increment-element pair")
	}
	return sortedSetKind.writing(positiveReply, func(elements, _ []string) (Reply, []string) {
		counted, last := int64(0), Reply{Kind: Nil}
		for pair := range slices.Chunk(pairs, 2) {
			score, at, old := mustParseInt(pair[0]), findMember(elements, pair[1]), int64(0)
			if at >= 0 {
				old = mustParseInt(elements[at+1])
			}
			if has["INCR"] {
				score += old
			}
			keeps := has["NX"] || (has["GT"] && score <= old) || (has["LT"] && score >= old)
			if (at < 0 && has["XX"]) || (at >= 0 && keeps) {
				continue
			}
			if at < 0 || (has["CH"] && score != old) {
				counted++
			}
			elements, _ = putMember(elements, pair[1], score)
			last = bulkReply(strconv.FormatInt(score, 10))
		}
		if has["INCR"] {
			return last, elements
		}
		return integerReply(counted), elements
	})(args)
}

func sortedRemove(elements, args []string) (Reply, []string) {
	removed := int64(0)
	for _, member := range args {
		if at := findMember(elements, member); at >= 0 {
			elements = slices.Delete(elements, at, at+2)
			removed++
		}
	}
	return integerReply(removed), elements
}

func sortedScore(elements, args []string) Reply {
	if at := findMember(elements, args[0]); at >= 0 {
		return bulkReply(elements[at+1])
	}
	return Reply{Kind: Nil}
}

func sortedRank(elements, args []string) Reply {
	if at := findMember(elements, args[0]); at >= 0 {
		return integerReply(int64(at / 2))
	}
	return Reply{Kind: Nil}
}

func parseSortedIncrement(args []string) command {
	by, changed := mustParseInt(args[1]), anyReply
	if by == 0 {
		changed = noReply
	}
	return sortedSetKind.writing(changed, func(elements, args []string) (Reply, []string) {
		score := int64(0)
		if at := findMember(elements, args[1]); at >= 0 {
			score, _ = parseInteger(elements[at+1])
		}
		score += by
		elements, _ = putMember(elements, args[1], score)
		return bulkReply(strconv.FormatInt(score, 10)), elements
	})(args)
}

// sortedPop returns the parser of ZPOPMIN or ZPOPMAX.
func sortedPop(highest bool) func([]string) command {
	return func(args []string) command {
		count, failure := popCount(args, errSyntax)
		if failure != "" {
			return rejected(args[:1], failure)
		}
		return sortedSetKind.writing(someItems, func(elements, _ []string) (Reply, []string) {
			r := sortedRange{by: "BYSCORE", from: "-inf", to: "+inf", count: count}
			if highest {
				r.reverse, r.from, r.to = true, r.to, r.from
			}
			popped := r.of(elements)
			_, rest := sortedRemove(elements, membersOf(popped))
			return arrayReply(popped), rest
		})(args)
	}
}
