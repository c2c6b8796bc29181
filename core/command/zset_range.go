package command

import (
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/rdb"
)

var sortedRangeRows = []*Row{
	{
		Name: "zrange", Arity: -4, Flags: ReadOnly, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "1.2.0", Summary: "Returns a part of a sorted set, by indexes, scores or members.",
		Complexity: "O(log(N)+M) for M members that are returned",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "start", Type: StringArgument},
			{Name: "stop", Type: StringArgument},
			{Name: "sortby", Type: OneOf, Since: "6.2.0", Optional: true, Arguments: []Argument{token("BYSCORE", ""), token("BYLEX", "")}},
			{Name: "rev", Type: TokenArgument, Token: "REV", Since: "6.2.0", Optional: true},
			{Name: "offset-count", Type: Block, Token: "LIMIT", Since: "6.2.0", Optional: true, Arguments: []Argument{
				{Name: "offset", Type: IntegerArgument},
				{Name: "count", Type: IntegerArgument},
			}},
			{Name: "withscores", Type: TokenArgument, Token: "WITHSCORES", Optional: true},
		},
		Run: func(c *Context) { c.sortedRange(rangeOptions{}) },
	},
	{
		Name: "zrangestore", Arity: -5, Flags: Write | DenyOOM, Categories: SortedSetCategory,
		Keys:     KeySpec{First: 1, Last: 2, Step: 1},
		KeyParts: []KeySpec{oneKey("OW update"), {First: 2, Last: 2, Step: 1, Flags: "RO access"}},
		Group:    "sorted-set", Since: "6.2.0", Summary: "Makes a sorted set of a part of another one.",
		Complexity: "O(log(N)+M) for M members that are stored",
		Arguments: []Argument{
			{Name: "dst", Type: KeyArgument},
			{Name: "src", Type: KeyArgument, KeySpec: 1},
			{Name: "min", Type: StringArgument},
			{Name: "max", Type: StringArgument},
			{Name: "sortby", Type: OneOf, Optional: true, Arguments: []Argument{token("BYSCORE", ""), token("BYLEX", "")}},
			{Name: "rev", Type: TokenArgument, Token: "REV", Optional: true},
			{Name: "offset-count", Type: Block, Token: "LIMIT", Optional: true, Arguments: []Argument{
				{Name: "offset", Type: IntegerArgument},
				{Name: "count", Type: IntegerArgument},
			}},
		},
		Run: func(c *Context) { c.sortedRange(rangeOptions{store: true}) },
	},
	{
		Name: "zrangebyscore", Arity: -4, Flags: ReadOnly, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "1.0.5", Summary: "Returns the members of a sorted set with scores in a range.",
		Complexity:      "O(log(N)+M) for M members that are returned",
		DeprecatedSince: "6.2.0", ReplacedBy: "`ZRANGE` with the `BYSCORE` argument",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "min", Type: DoubleArgument},
			{Name: "max", Type: DoubleArgument},
			{Name: "withscores", Type: TokenArgument, Token: "WITHSCORES", Since: "2.0.0", Optional: true},
			{Name: "offset-count", Type: Block, Token: "LIMIT", Optional: true, Arguments: []Argument{
				{Name: "offset", Type: IntegerArgument},
				{Name: "count", Type: IntegerArgument},
			}},
		},
		Run: func(c *Context) { c.sortedRange(rangeOptions{by: byScore, fixedBy: true, fixedOrder: true}) },
	},
	{
		Name: "zrevrangebyscore", Arity: -4, Flags: ReadOnly, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "2.2.0", Summary: "Returns the members of a sorted set with scores in a range, the highest first.",
		Complexity:      "O(log(N)+M) for M members that are returned",
		DeprecatedSince: "6.2.0", ReplacedBy: "`ZRANGE` with the `REV` and `BYSCORE` arguments",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "max", Type: DoubleArgument},
			{Name: "min", Type: DoubleArgument},
			{Name: "withscores", Type: TokenArgument, Token: "WITHSCORES", Optional: true},
			{Name: "offset-count", Type: Block, Token: "LIMIT", Optional: true, Arguments: []Argument{
				{Name: "offset", Type: IntegerArgument},
				{Name: "count", Type: IntegerArgument},
			}},
		},
		Run: func(c *Context) {
			c.sortedRange(rangeOptions{by: byScore, fixedBy: true, reverse: true, fixedOrder: true})
		},
	},
	{
		Name: "zrangebylex", Arity: -4, Flags: ReadOnly, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "2.8.9", Summary: "Returns the members of a sorted set in a range of texts, if all scores are the same.",
		Complexity:      "O(log(N)+M) for M members that are returned",
		DeprecatedSince: "6.2.0", ReplacedBy: "`ZRANGE` with the `BYLEX` argument",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "min", Type: StringArgument},
			{Name: "max", Type: StringArgument},
			{Name: "offset-count", Type: Block, Token: "LIMIT", Optional: true, Arguments: []Argument{
				{Name: "offset", Type: IntegerArgument},
				{Name: "count", Type: IntegerArgument},
			}},
		},
		Run: func(c *Context) { c.sortedRange(rangeOptions{by: byText, fixedBy: true, fixedOrder: true}) },
	},
	{
		Name: "zrevrangebylex", Arity: -4, Flags: ReadOnly, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "2.8.9", Summary: "Returns the members of a sorted set in a range of texts, the last first, if all scores are the same.",
		Complexity:      "O(log(N)+M) for M members that are returned",
		DeprecatedSince: "6.2.0", ReplacedBy: "`ZRANGE` with the `REV` and `BYLEX` arguments",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "max", Type: StringArgument},
			{Name: "min", Type: StringArgument},
			{Name: "offset-count", Type: Block, Token: "LIMIT", Optional: true, Arguments: []Argument{
				{Name: "offset", Type: IntegerArgument},
				{Name: "count", Type: IntegerArgument},
			}},
		},
		Run: func(c *Context) {
			c.sortedRange(rangeOptions{by: byText, fixedBy: true, reverse: true, fixedOrder: true})
		},
	},
	{
		Name: "zrevrange", Arity: -4, Flags: ReadOnly, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "1.2.0", Summary: "Returns a part of a sorted set by indexes, the highest scores first.",
		Complexity:      "O(log(N)+M) for M members that are returned",
		DeprecatedSince: "6.2.0", ReplacedBy: "`ZRANGE` with the `REV` argument",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "start", Type: IntegerArgument},
			{Name: "stop", Type: IntegerArgument},
			{Name: "withscores", Type: TokenArgument, Token: "WITHSCORES", Optional: true},
		},
		Run: func(c *Context) { c.sortedRange(rangeOptions{fixedBy: true, reverse: true, fixedOrder: true}) },
	},
	{
		Name: "zcount", Arity: 4, Flags: ReadOnly | Fast, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "2.0.0", Summary: "Returns how many members of a sorted set have scores in a range.",
		Complexity: "O(log(N)) in the number of members",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "min", Type: DoubleArgument},
			{Name: "max", Type: DoubleArgument},
		},
		Run: func(c *Context) { c.countRange(byScore) },
	},
	{
		Name: "zlexcount", Arity: 4, Flags: ReadOnly | Fast, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "2.8.9", Summary: "Returns how many members of a sorted set are in a range of texts, if all scores are the same.",
		Complexity: "O(log(N)) in the number of members",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "min", Type: StringArgument},
			{Name: "max", Type: StringArgument},
		},
		Run: func(c *Context) { c.countRange(byText) },
	},
	{
		Name: "zremrangebyrank", Arity: 4, Flags: Write, Categories: SortedSetCategory, Keys: oneKey("RW delete"),
		Group: "sorted-set", Since: "2.0.0", Summary: "Removes a part of a sorted set by indexes.",
		Complexity: "O(log(N)+M) for M members that are removed",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "start", Type: IntegerArgument},
			{Name: "stop", Type: IntegerArgument},
		},
		Run: func(c *Context) { c.removeRange(byRank) },
	},
	{
		Name: "zremrangebyscore", Arity: 4, Flags: Write, Categories: SortedSetCategory, Keys: oneKey("RW delete"),
		Group: "sorted-set", Since: "1.2.0", Summary: "Removes the members of a sorted set with scores in a range.",
		Complexity: "O(log(N)+M) for M members that are removed",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "min", Type: DoubleArgument},
			{Name: "max", Type: DoubleArgument},
		},
		Run: func(c *Context) { c.removeRange(byScore) },
	},
	{
		Name: "zremrangebylex", Arity: 4, Flags: Write, Categories: SortedSetCategory, Keys: oneKey("RW delete"),
		Group: "sorted-set", Since: "2.8.9", Summary: "Removes the members of a sorted set in a range of texts, if all scores are the same.",
		Complexity: "O(log(N)+M) for M members that are removed",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "min", Type: StringArgument},
			{Name: "max", Type: StringArgument},
		},
		Run: func(c *Context) { c.removeRange(byText) },
	},
}

const (
	errScoreRange    Error = "ERR min or max is not a float"
	errTextRange     Error = "ERR min or max not valid string range item"
	errLimitByRank   Error = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	errScoresByTexts Error = "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
)

// rangeKind says what the ends of a range of a sorted set are.
type rangeKind uint8

const (
	byRank rangeKind = iota
	byScore
	byText
)

// rangeOptions are what ZRANGE can be told, and what its kin are by their names.
type rangeOptions struct {
	by rangeKind
	// reverse begins at the high end.
	reverse bool
	// fixedBy and fixedOrder say that by and reverse cannot be chosen, or have been.
	fixedBy, fixedOrder bool
	store, withScores   bool
	// offset and limit choose among the members of the range; a negative limit is none.
	offset, limit int64
}

// parse reads the options, or writes an error reply.
func (o *rangeOptions) parse(c *Context, args [][]byte) bool {
	o.limit = -1
	for i := 0; i < len(args); i++ {
		switch word := args[i]; {
		case isWord(word, "withscores") && !o.store:
			o.withScores = true
		case isWord(word, "limit") && i+2 < len(args):
			var ok bool
			if o.offset, ok = c.integer(args[i+1]); !ok {
				return false
			}
			if o.limit, ok = c.integer(args[i+2]); !ok {
				return false
			}
			i += 2
		case isWord(word, "rev") && !o.fixedOrder:
			o.reverse, o.fixedOrder = true, true
		case isWord(word, "bylex") && !o.fixedBy:
			o.by, o.fixedBy = byText, true
		case isWord(word, "byscore") && !o.fixedBy:
			o.by, o.fixedBy = byScore, true
		default:
			c.fail(errSyntax)
			return false
		}
	}
	switch {
	case o.limit != -1 && o.by == byRank:
		c.fail(errLimitByRank)
		return false
	case o.withScores && o.by == byText:
		c.fail(errScoresByTexts)
		return false
	}
	return true
}

// sortedRange is ZRANGE with all its kin.
func (c *Context) sortedRange(o rangeOptions) {
	args := c.Args[1:]
	if o.store {
		args = args[1:]
	}
	if !o.parse(c, args[3:]) {
		return
	}
	low, high := args[1], args[2]
	if o.reverse && o.by != byRank {
		low, high = high, low
	}
	span, ok := c.parseSpan(o.by, low, high)
	if !ok {
		return
	}
	set, _, ok := c.readCollection(args[0], keyspace.SortedSet)
	if !ok {
		return
	}
	first, count := span.in(set, o.reverse)
	if o.by != byRank {
		first, count = o.limited(first, count)
	}
	if o.store {
		c.storeRange(set, first, count, o.reverse)
		return
	}
	c.writeRange(set, first, count, &o)
}

// limited applies LIMIT to a range that begins with a number, counted from where the range's order begins.
func (o *rangeOptions) limited(first, count int) (int, int) {
	if o.offset < 0 || o.offset >= int64(count) {
		return 0, 0
	}
	offset := int(o.offset)
	count -= offset
	if o.limit >= 0 && o.limit < int64(count) {
		count = int(o.limit)
	}
	return first + offset, count
}

// rangeRows visits so many members from one on, whose number is counted from the end if they are to come in reverse.
func rangeRows(set keyspace.Value, first, count int, reverse bool, visit func(keyspace.Row)) {
	if reverse {
		first = set.Count() - 1 - first
	}
	visitRows(set, first, count, reverse, visit)
}

func (c *Context) writeRange(set keyspace.Value, first, count int, o *rangeOptions) {
	nested := o.withScores && c.Reply.Protocol == 3
	if o.withScores && !nested {
		c.Reply.Array(2 * count)
	} else {
		c.Reply.Array(count)
	}
	if !o.withScores && !o.reverse {
		c.writeElements(set, first, count)
		return
	}
	rangeRows(set, first, count, o.reverse, func(row keyspace.Row) {
		if nested {
			c.Reply.Array(2)
		}
		c.writeElement(row)
		if o.withScores {
			c.score(row.Score())
		}
	})
}

func (c *Context) storeRange(set keyspace.Value, first, count int, reverse bool) {
	stored := rdb.Value{Kind: keyspace.SortedSet}
	members := newTexts(count)
	rangeRows(set, first, count, reverse, func(row keyspace.Row) {
		members.add(row.Element())
		stored.Scores = append(stored.Scores, row.Score())
	})
	stored.Elements = members.list
	c.store(&stored)
}

// span is a range of a sorted set: between two indexes or two bounds.
type span struct {
	by         rangeKind
	start, end int64
	low, high  edgeOfSpan
}

// edgeOfSpan is an end of a range, which may be that of the whole set.
type edgeOfSpan struct {
	bound       keyspace.Bound
	first, last bool
}

// rank returns how many members come before the end.
func (e *edgeOfSpan) rank(set keyspace.Value) int {
	switch {
	case e.first:
		return 0
	case e.last:
		return set.Count()
	}
	return set.Rank(e.bound)
}

// in returns the first member of the range and how many there are. The number is counted from the end in reverse.
func (s *span) in(set keyspace.Value, reverse bool) (first, count int) {
	if s.by == byRank {
		return clampElements(s.start, s.end, set.Count())
	}
	from, to := s.low.rank(set), s.high.rank(set)
	if from >= to {
		return 0, 0
	}
	if reverse {
		return set.Count() - to, to - from
	}
	return from, to - from
}

// parseSpan reads the ends of a range, or writes an error reply.
func (c *Context) parseSpan(by rangeKind, low, high []byte) (s span, ok bool) {
	s.by = by
	switch by {
	case byRank:
		if s.start, ok = c.integer(low); ok {
			s.end, ok = c.integer(high)
		}
		return s, ok
	case byScore:
		var alsoOK bool
		s.low.bound, ok = parseScoreBound(low, false)
		s.high.bound, alsoOK = parseScoreBound(high, true)
		if !ok || !alsoOK {
			c.fail(errScoreRange)
			return s, false
		}
		return s, true
	}
	if !s.low.parseText(low, false) || !s.high.parseText(high, true) {
		c.fail(errTextRange)
		return s, false
	}
	return s, true
}

// parseScoreBound reads an end of a range of scores, which does not belong to it behind a bracket.
func parseScoreBound(text []byte, high bool) (keyspace.Bound, bool) {
	exclusive := len(text) > 0 && text[0] == '('
	if exclusive {
		text = text[1:]
	}
	score, ok := parseLooseScore(text)
	if high != exclusive {
		return keyspace.BehindScore(score), ok
	}
	return keyspace.BeforeScore(score), ok
}

// parseText reads an end of a range of texts.
func (e *edgeOfSpan) parseText(text []byte, high bool) bool {
	switch {
	case string(text) == "-":
		e.first = true
	case string(text) == "+":
		e.last = true
	case len(text) > 0 && (text[0] == '(' || text[0] == '['):
		if high == (text[0] == '[') {
			e.bound = keyspace.BehindMember(text[1:])
		} else {
			e.bound = keyspace.BeforeMember(text[1:])
		}
	default:
		return false
	}
	return true
}

// countRange is ZCOUNT and ZLEXCOUNT.
func (c *Context) countRange(by rangeKind) {
	span, ok := c.parseSpan(by, c.Args[2], c.Args[3])
	if !ok {
		return
	}
	if set, _, ok := c.readCollection(c.Args[1], keyspace.SortedSet); ok {
		_, count := span.in(set, false)
		c.Reply.Int(int64(count))
	}
}

// removeRange is ZREMRANGEBYRANK, BYSCORE and BYLEX.
func (c *Context) removeRange(by rangeKind) {
	span, ok := c.parseSpan(by, c.Args[2], c.Args[3])
	if !ok {
		return
	}
	key := c.Args[1]
	set, _, ok := c.findCollection(key, keyspace.SortedSet)
	if !ok {
		return
	}
	first, count := span.in(set, false)
	c.chargeElements(count)
	switch {
	case count == 0:
	case count == set.Count():
		c.Apply(keyspace.Effect{Kind: keyspace.Delete, Slot: c.Slot, Key: key})
	default:
		c.removeMembers(key, set, first, count)
	}
	c.Reply.Int(int64(count))
}

// removeMembers takes members out of a sorted set, from the one with a number on. The effect names the first and the last: numbers would mean nothing
// where a part of the set is not yet.
func (c *Context) removeMembers(key []byte, set keyspace.Value, first, count int) {
	from := set.Row(first)
	value := keyspace.AppendEnd(c.elements[:0], from.Score(), from.Text(&c.scratch))
	to := set.Row(first + count - 1)
	value = keyspace.AppendEnd(value, to.Score(), to.Text(&c.scratch))
	c.applyElements(keyspace.RemoveRange, key, value, 0)
}
