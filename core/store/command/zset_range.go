package command

import "github.com/ember-cluster/ember/core/store/keyspace"

var sortedRangeSpecs = []*Spec{
	{
		Name: "zrange", Arity: -4, Flags: ReadOnly, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "1.2.0", Summary: "Returns a range of a sorted set by rank, by score or lexicographically.",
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
		Group:    "sorted-set", Since: "6.2.0", Summary: "Stores a range of a sorted set.",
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
		Complexity:    "O(log(N)+M) for M members that are returned",
		ObsoleteSince: "6.2.0", ReplacedBy: "`ZRANGE` with the `BYSCORE` argument",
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
		Complexity:    "O(log(N)+M) for M members that are returned",
		ObsoleteSince: "6.2.0", ReplacedBy: "`ZRANGE` with the `REV` and `BYSCORE` arguments",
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
		Group: "sorted-set", Since: "2.8.9", Summary: "Returns a lexicographic range of a sorted set whose scores are equal.",
		Complexity:    "O(log(N)+M) for M members that are returned",
		ObsoleteSince: "6.2.0", ReplacedBy: "`ZRANGE` with the `BYLEX` argument",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "min", Type: StringArgument},
			{Name: "max", Type: StringArgument},
			{Name: "offset-count", Type: Block, Token: "LIMIT", Optional: true, Arguments: []Argument{
				{Name: "offset", Type: IntegerArgument},
				{Name: "count", Type: IntegerArgument},
			}},
		},
		Run: func(c *Context) { c.sortedRange(rangeOptions{by: byLex, fixedBy: true, fixedOrder: true}) },
	},
	{
		Name: "zrevrangebylex", Arity: -4, Flags: ReadOnly, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "2.8.9", Summary: "Returns a lexicographic range of a sorted set whose scores are equal, in reverse order.",
		Complexity:    "O(log(N)+M) for M members that are returned",
		ObsoleteSince: "6.2.0", ReplacedBy: "`ZRANGE` with the `REV` and `BYLEX` arguments",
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
			c.sortedRange(rangeOptions{by: byLex, fixedBy: true, reverse: true, fixedOrder: true})
		},
	},
	{
		Name: "zrevrange", Arity: -4, Flags: ReadOnly, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "1.2.0", Summary: "Returns a range of a sorted set by rank, highest score first.",
		Complexity:    "O(log(N)+M) for M members that are returned",
		ObsoleteSince: "6.2.0", ReplacedBy: "`ZRANGE` with the `REV` argument",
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
		Group: "sorted-set", Since: "2.8.9", Summary: "Counts the members in a lexicographic range of a sorted set whose scores are equal.",
		Complexity: "O(log(N)) in the number of members",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "min", Type: StringArgument},
			{Name: "max", Type: StringArgument},
		},
		Run: func(c *Context) { c.countRange(byLex) },
	},
	{
		Name: "zremrangebyrank", Arity: 4, Flags: Write, Categories: SortedSetCategory, Keys: oneKey("RW delete"),
		Group: "sorted-set", Since: "2.0.0", Summary: "Removes a range of a sorted set by rank.",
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
		Group: "sorted-set", Since: "2.8.9", Summary: "Removes a lexicographic range of a sorted set whose scores are equal.",
		Complexity: "O(log(N)+M) for M members that are removed",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "min", Type: StringArgument},
			{Name: "max", Type: StringArgument},
		},
		Run: func(c *Context) { c.removeRange(byLex) },
	},
}

const (
	errScoreRange  Error = "ERR min or max is not a float"
	errLexRange    Error = "ERR min or max not valid string range item"
	errLimitByRank Error = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX"
	errScoresByLex Error = "ERR syntax error, WITHSCORES not supported in combination with BYLEX"
)

// rangeKind says how the bounds of a sorted set range are given.
type rangeKind uint8

const (
	byRank rangeKind = iota
	byScore
	byLex
)

// rangeOptions are the options of ZRANGE. Its variants imply some of them.
type rangeOptions struct {
	by rangeKind
	// reverse begins at the high end.
	reverse bool
	// fixedBy and fixedOrder are set once by and reverse are determined, by the command or by an
	// option.
	fixedBy, fixedOrder bool
	store, withScores   bool
	// offset and limit are the arguments of LIMIT. A negative limit means all.
	offset, limit int64
}

// parse parses the options, or writes an error reply.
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
			o.by, o.fixedBy = byLex, true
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
	case o.withScores && o.by == byLex:
		c.fail(errScoresByLex)
		return false
	}
	return true
}

// sortedRange implements ZRANGE and its variants.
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

// limited applies LIMIT to a range. first counts from the end at which the iteration starts.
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

// rangeRows visits count members, starting at index first, which counts from the end if reverse is
// set.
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
			c.writeScore(row)
		}
	})
}

// writeScore writes a member's score. RESP2 sends it as a string, so an integer needs no conversion
// to a float and back.
func (c *Context) writeScore(row keyspace.Row) {
	if c.Reply.Protocol != 3 {
		if text := row.ValueText(&c.scratch); len(text) > 0 {
			c.Reply.Bulk(text)
			return
		}
	}
	c.score(row.Score())
}

// storeRange adds the members in ascending order, whichever way the range runs, because appending
// is the fastest.
func (c *Context) storeRange(set keyspace.Value, first, count int, reverse bool) {
	if reverse {
		first = set.Count() - first - count
	}
	members := c.newAdditions(keyspace.SortedSet)
	visitRows(set, first, count, false, func(row keyspace.Row) { members.add(c, row.Text(&c.scratch), row.Score()) })
	c.storeAdditions(&members)
}

// span is a range of a sorted set, between two indexes or two bounds.
type span struct {
	by         rangeKind
	start, end int64
	low, high  spanBound
}

// spanBound is a bound of a span. first and last stand for the ends of the whole set.
type spanBound struct {
	bound       keyspace.Bound
	first, last bool
}

// rank returns the number of members before the bound.
func (e *spanBound) rank(set keyspace.Value) int {
	switch {
	case e.first:
		return 0
	case e.last:
		return set.Count()
	}
	return set.Rank(e.bound)
}

// in returns the index of the span's first member, and the number of members. The index counts from
// the end if reverse is set.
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

// parseSpan parses the bounds of a range, or writes an error reply.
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
	if !s.low.parseLex(low, false) || !s.high.parseLex(high, true) {
		c.fail(errLexRange)
		return s, false
	}
	return s, true
}

// parseScoreBound parses a score bound, which a leading "(" makes exclusive.
func parseScoreBound(text []byte, high bool) (keyspace.Bound, bool) {
	exclusive := len(text) > 0 && text[0] == '('
	if exclusive {
		text = text[1:]
	}
	score, ok := parseLooseScore(text)
	if high != exclusive {
		return keyspace.AfterScore(score), ok
	}
	return keyspace.BeforeScore(score), ok
}

// parseLex parses a lexicographic bound.
func (e *spanBound) parseLex(text []byte, high bool) bool {
	switch {
	case string(text) == "-":
		e.first = true
	case string(text) == "+":
		e.last = true
	case len(text) > 0 && (text[0] == '(' || text[0] == '['):
		if high == (text[0] == '[') {
			e.bound = keyspace.AfterMember(text[1:])
		} else {
			e.bound = keyspace.BeforeMember(text[1:])
		}
	default:
		return false
	}
	return true
}

// countRange implements ZCOUNT and ZLEXCOUNT.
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

// removeRange implements ZREMRANGEBYRANK, ZREMRANGEBYSCORE and ZREMRANGEBYLEX.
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
		c.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: c.Slot, Key: key})
	default:
		c.removeMembers(key, set, first, count)
	}
	c.Reply.Int(int64(count))
}

// removeMembers removes count members, starting at index first. The mutation names the first and
// last member, because indexes would be wrong on a node that has received only part of the set.
func (c *Context) removeMembers(key []byte, set keyspace.Value, first, count int) {
	from := set.Row(first)
	value := keyspace.AppendEnd(c.elements[:0], from.Score(), from.Text(&c.scratch))
	to := set.Row(first + count - 1)
	value = keyspace.AppendEnd(value, to.Score(), to.Text(&c.scratch))
	c.applyElements(keyspace.RemoveRange, key, value, 0)
}
