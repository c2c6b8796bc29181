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
	"ZRANGE":  {-4, parseSortedRange},
	"ZPOPMIN": {2, sortedSetKind.writing(func(r Reply) bool { return len(r.Items) > 0 }, sortedPop)},

	"ZREMRANGEBYRANK": {4, parseSortedRemoveRange},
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

// parseSortedAdd parses ZADD without options.
func parseSortedAdd(args []string) command {
	scores := make([]int64, 0, len(args)/2)
	for i := 1; i < len(args); i += 2 {
		score, ok := parseInteger(args[i])
		if !ok || i+1 == len(args) {
			return rejected(args[:1], errSyntax)
		}
		scores = append(scores, score)
	}
	return sortedSetKind.writing(positiveReply, func(elements, args []string) (Reply, []string) {
		added := int64(0)
		for i, score := range scores {
			var fresh bool
			if elements, fresh = putMember(elements, args[2*i+1], score); fresh {
				added++
			}
		}
		return integerReply(added), elements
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
	by, ok := parseInteger(args[1])
	if !ok {
		return rejected(args[:1], errSyntax)
	}
	changed := anyReply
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

// parseSortedRange parses ZRANGE by rank, with optional WITHSCORES.
func parseSortedRange(args []string) command {
	start, ok := parseInteger(args[1])
	end, alsoOK := parseInteger(args[2])
	withScores := len(args) == 4 && strings.EqualFold(args[3], "withscores")
	switch {
	case len(args) > 3 && !withScores:
		return rejected(args[:1], errSyntax)
	case !ok || !alsoOK:
		return rejected(args[:1], errNotInteger)
	}
	return sortedSetKind.reading(func(elements, _ []string) Reply {
		part := between(elements, start, end, 2)
		if withScores {
			return arrayReply(part)
		}
		reply := Reply{Kind: Array}
		for at := 0; at < len(part); at += 2 {
			reply.Items = append(reply.Items, bulkReply(part[at]))
		}
		return reply
	})(args)
}

func parseSortedRemoveRange(args []string) command {
	start, ok := parseInteger(args[1])
	end, alsoOK := parseInteger(args[2])
	if !ok || !alsoOK {
		return rejected(args[:1], errNotInteger)
	}
	return sortedSetKind.writing(positiveReply, func(elements, _ []string) (Reply, []string) {
		part := between(elements, start, end, 2)
		if len(part) == 0 {
			return integerReply(0), elements
		}
		at := findMember(elements, part[0])
		return integerReply(int64(len(part) / 2)), slices.Delete(elements, at, at+len(part))
	})(args)
}

func sortedPop(elements, _ []string) (Reply, []string) {
	if len(elements) == 0 {
		return Reply{Kind: Array}, nil
	}
	return arrayReply(elements[:2]), elements[2:]
}
