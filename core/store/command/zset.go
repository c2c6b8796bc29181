package command

import "github.com/ember-cluster/ember/core/store/keyspace"

var sortedSetSpecs = []*Spec{
	{
		Name: "zadd", Arity: -4, Flags: Write | DenyOOM | Fast, Categories: SortedSetCategory, Keys: oneKey("RW update"),
		Group: "sorted-set", Since: "1.2.0", Summary: "Adds members to a sorted set or updates their scores, and returns how many are new.",
		Complexity: "O(log(N)) for each member",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "condition", Type: OneOf, Since: "3.0.2", Optional: true, Arguments: []Argument{token("NX", ""), token("XX", "")}},
			{Name: "comparison", Type: OneOf, Since: "6.2.0", Optional: true, Arguments: []Argument{token("GT", ""), token("LT", "")}},
			{Name: "change", Type: TokenArgument, Token: "CH", Since: "3.0.2", Optional: true},
			{Name: "increment", Type: TokenArgument, Token: "INCR", Since: "3.0.2", Optional: true},
			{Name: "score-member", Type: Block, Multiple: true, Arguments: []Argument{
				{Name: "score", Type: DoubleArgument},
				{Name: "member", Type: StringArgument},
			}},
		},
		Run: func(c *Context) { c.addScored(scoreOptions{}) },
	},
	{
		Name: "zincrby", Arity: 4, Flags: Write | DenyOOM | Fast, Event: "zincr", Categories: SortedSetCategory, Keys: oneKey("RW access update"),
		Group: "sorted-set", Since: "1.2.0", Summary: "Adds a number to the score of a member of a sorted set; an absent one counts as 0.",
		Complexity: "O(log(N)) in the number of members",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "increment", Type: IntegerArgument},
			{Name: "member", Type: StringArgument},
		},
		Run: func(c *Context) { c.addScored(scoreOptions{increment: true}) },
	},
	{
		Name: "zrem", Arity: -3, Flags: Write | Fast, Categories: SortedSetCategory, Keys: oneKey("RW delete"),
		Group: "sorted-set", Since: "1.2.0", Summary: "Removes members from a sorted set, and returns how many existed. An empty sorted set is deleted.",
		Complexity: "O(M*log(N)) for M members",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "member", Type: StringArgument, Multiple: true}},
		Run:        removeElements,
	},
	{
		Name: "zcard", Arity: 2, Flags: ReadOnly | Fast, Categories: SortedSetCategory, Keys: oneKey("RO"),
		Group: "sorted-set", Since: "1.2.0", Summary: "Returns the number of members of a sorted set.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}},
		Run:        countElements,
	},
	{
		Name: "zscore", Arity: 3, Flags: ReadOnly | Fast, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "1.2.0", Summary: "Returns the score of a member of a sorted set.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "member", Type: StringArgument}},
		Run:        sortedScore,
	},
	{
		Name: "zmscore", Arity: -3, Flags: ReadOnly | Fast, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "6.2.0", Summary: "Returns the scores of members of a sorted set.",
		Complexity: "O(N) in the number of members",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "member", Type: StringArgument, Multiple: true}},
		Run:        sortedScores,
	},
	{
		Name: "zrank", Arity: -3, Flags: ReadOnly | Fast, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "2.0.0", Summary: "Returns the rank of a member in ascending score order.",
		Complexity: "O(log(N)) in the number of members",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}, {Name: "member", Type: StringArgument},
			{Name: "withscore", Type: TokenArgument, Token: "WITHSCORE", Since: "7.2.0", Optional: true}},
		Run: func(c *Context) { c.rank(false) },
	},
	{
		Name: "zrevrank", Arity: -3, Flags: ReadOnly | Fast, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Group: "sorted-set", Since: "2.0.0", Summary: "Returns the rank of a member in descending score order.",
		Complexity: "O(log(N)) in the number of members",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}, {Name: "member", Type: StringArgument},
			{Name: "withscore", Type: TokenArgument, Token: "WITHSCORE", Since: "7.2.0", Optional: true}},
		Run: func(c *Context) { c.rank(true) },
	},
	{
		Name: "zrandmember", Arity: -2, Flags: ReadOnly, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output"},
		Group: "sorted-set", Since: "6.2.0", Summary: "Returns random members of a sorted set.",
		Complexity: "O(N) in the number of members that are returned",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "options", Type: Block, Optional: true, Arguments: []Argument{
				{Name: "count", Type: IntegerArgument},
				{Name: "withscores", Type: TokenArgument, Token: "WITHSCORES", Optional: true},
			}},
		},
		Run: sortedRandomMembers,
	},
	{
		Name: "zscan", Arity: -3, Flags: ReadOnly, Categories: SortedSetCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output"},
		Group: "sorted-set", Since: "2.8.0", Summary: "Iterates over the members of a sorted set.",
		Complexity: "O(COUNT) for every call, O(N) in the number of members for a full iteration",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "cursor", Type: IntegerArgument},
			{Name: "pattern", Type: PatternArgument, Token: "MATCH", Optional: true},
			{Name: "count", Type: IntegerArgument, Token: "COUNT", Optional: true},
			{Name: "noscores", Type: TokenArgument, Token: "NOSCORES", Since: "8.0.0", Optional: true},
		},
		Run: scanElements,
	},
	{
		Name: "zpopmin", Arity: -2, Flags: Write | Fast, Categories: SortedSetCategory, Keys: oneKey("RW access delete"),
		Group: "sorted-set", Since: "5.0.0", Summary: "Removes the members with the lowest scores from a sorted set, and returns them.",
		Complexity: "O(M*log(N)) for M members",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "count", Type: IntegerArgument, Optional: true}},
		Run:        func(c *Context) { c.popScored(true) },
	},
	{
		Name: "zpopmax", Arity: -2, Flags: Write | Fast, Categories: SortedSetCategory, Keys: oneKey("RW access delete"),
		Group: "sorted-set", Since: "5.0.0", Summary: "Removes the members with the highest scores from a sorted set, and returns them.",
		Complexity: "O(M*log(N)) for M members",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "count", Type: IntegerArgument, Optional: true}},
		Run:        func(c *Context) { c.popScored(false) },
	},
	{
		Name: "zmpop", Arity: -4, Flags: Write, Categories: SortedSetCategory, Keys: countedKeys(1, "RW access delete"),
		Group: "sorted-set", Since: "7.0.0", Summary: "Pops members from the first non-empty sorted set.",
		Complexity: "O(K+M*log(N)) for K keys and M members",
		Arguments: []Argument{
			{Name: "numkeys", Type: IntegerArgument},
			{Name: "key", Type: KeyArgument, Multiple: true},
			{Name: "where", Type: OneOf, Arguments: []Argument{token("MIN", ""), token("MAX", "")}},
			{Name: "count", Type: IntegerArgument, Token: "COUNT", Optional: true},
		},
		Run: func(c *Context) { c.popSortedSets(c.Args[1:], nil) },
	},
}

const (
	errBothConditions Error = "ERR XX and NX options at the same time are not compatible"
	errComparisons    Error = "ERR GT, LT, and/or NX options at the same time are not compatible"
	errIncrementOne   Error = "ERR INCR option supports a single increment-element pair"
	errNaNScore       Error = "ERR resulting score is not a number (NaN)"
)

// scoreOptions are the options of ZADD.
type scoreOptions struct {
	onlyAbsent, onlyPresent bool // NX, XX
	greater, less           bool // GT, LT
	countChanged            bool // CH
	increment               bool // INCR
}

// parse parses the options and returns the remaining arguments.
func (o *scoreOptions) parse(args [][]byte) [][]byte {
	for len(args) > 0 {
		switch word := args[0]; {
		case isWord(word, "nx"):
			o.onlyAbsent = true
		case isWord(word, "xx"):
			o.onlyPresent = true
		case isWord(word, "gt"):
			o.greater = true
		case isWord(word, "lt"):
			o.less = true
		case isWord(word, "ch"):
			o.countChanged = true
		case isWord(word, "incr"):
			o.increment = true
		default:
			return args
		}
		args = args[1:]
	}
	return args
}

// check validates the options for the given number of members.
func (o *scoreOptions) check(members int) error {
	switch {
	case o.onlyAbsent && o.onlyPresent:
		return errBothConditions
	case o.greater && (o.onlyAbsent || o.less), o.less && o.onlyAbsent:
		return errComparisons
	case o.increment && members > 1:
		return errIncrementOne
	}
	return nil
}

// addScored implements ZADD, and ZINCRBY as ZADD with INCR.
func (c *Context) addScored(o scoreOptions) {
	pairs := o.parse(c.Args[2:])
	if len(pairs) == 0 || len(pairs)%2 != 0 {
		c.fail(errSyntax)
		return
	}
	if err := o.check(len(pairs) / 2); err != nil {
		c.fail(err)
		return
	}
	scores := make([]keyspace.Score, 0, fewMembers) // on the stack in the common case
	for i := 0; i < len(pairs); i += 2 {
		score, ok := parseScore(pairs[i])
		if !ok {
			c.fail(errNotFloat)
			return
		}
		scores = append(scores, score)
	}
	set, _, ok := c.findCollection(c.Args[1], keyspace.SortedSet)
	if !ok {
		return
	}
	if o.increment {
		c.incrementScore(set, o, pairs[1], scores[0])
		return
	}
	added, changed := c.setScores(set, o, pairs, scores)
	if o.countChanged {
		added += changed
	}
	c.Reply.Int(int64(added))
}

// fewMembers is the number of members up to which a linear search is faster than a map.
const fewMembers = 16

// setScores sets the scores that the options allow. It returns the numbers of added and of changed
// members.
func (c *Context) setScores(set keyspace.Value, o scoreOptions, pairs [][]byte, scores []keyspace.Score) (added, changed int) {
	key := c.Args[1]
	if len(scores) == 1 { // the common case
		before, found := set.LocateScore(pairs[1])
		if !o.allows(found, before, scores[0]) {
			return 0, 0
		}
		if c.addMembers(key, pairs[1:], scores); found {
			return 0, 1
		}
		return 1, 0
	}
	members, taken := make([][]byte, 0, fewMembers), scores[:0]
	// A repeated member must see its earlier score in this command, which has not been applied yet.
	var pending map[string]keyspace.Score
	if len(scores) > fewMembers {
		pending = make(map[string]keyspace.Score, len(scores))
	}
	for i := range len(pairs) / 2 {
		member, score := pairs[2*i+1], scores[i]
		before, found := pending[string(member)]
		if pending == nil {
			for j := len(members) - 1; j >= 0 && !found; j-- {
				before, found = taken[j], string(members[j]) == string(member)
			}
		}
		if !found {
			before, found = set.LocateScore(member)
		}
		if !o.allows(found, before, score) {
			continue
		}
		if found {
			changed++
		} else {
			added++
		}
		members, taken = append(members, member), append(taken, score)
		if pending != nil {
			pending[string(member)] = score
		}
	}
	c.addMembers(key, members, taken)
	return added, changed
}

// allows reports whether the options allow this score, and it changes the member.
func (o *scoreOptions) allows(found bool, before, score keyspace.Score) bool {
	if !found {
		return !o.onlyPresent
	}
	return !o.onlyAbsent && before != score && (!o.greater || score > before) && (!o.less || score < before)
}

func (c *Context) incrementScore(set keyspace.Value, o scoreOptions, member []byte, by keyspace.Score) {
	before, found := set.LocateScore(member)
	if found && o.onlyAbsent || !found && o.onlyPresent {
		c.Reply.Null()
		return
	}
	score := by
	if found {
		var ok bool
		if score, ok = addScores(before, by); !ok {
			c.fail(errNaNScore)
			return
		}
		if o.greater && score <= before || o.less && score >= before {
			c.Reply.Null()
			return
		}
		if score == before {
			c.score(score)
			return
		}
	}
	c.SetEvent("zincr")
	c.addMembers(c.Args[1], [][]byte{member}, []keyspace.Score{score})
	c.score(score)
}

func sortedScore(c *Context) {
	set, _, ok := c.readCollection(c.Args[1], keyspace.SortedSet)
	if !ok {
		return
	}
	c.memberScore(set, c.Args[2])
}

// memberScore writes the score of a member, or null.
func (c *Context) memberScore(set keyspace.Value, member []byte) {
	if row, found := set.Find(member); found {
		c.writeScore(row)
	} else {
		c.Reply.Null()
	}
}

func sortedScores(c *Context) {
	set, _, ok := c.readCollection(c.Args[1], keyspace.SortedSet)
	if !ok {
		return
	}
	c.Reply.Array(len(c.Args) - 2)
	for _, member := range c.Args[2:] {
		c.memberScore(set, member)
	}
}

// rank implements ZRANK and ZREVRANK.
func (c *Context) rank(reverse bool) {
	withScore := len(c.Args) > 3
	switch {
	case len(c.Args) > 4:
		c.fail(WrongArity(c.Spec))
		return
	case withScore && !isWord(c.Args[3], "withscore"):
		c.fail(errSyntax)
		return
	}
	set, _, ok := c.readCollection(c.Args[1], keyspace.SortedSet)
	if !ok {
		return
	}
	rank, score, found := set.RankOf(c.Args[2])
	switch {
	case !found && withScore:
		c.Reply.NullArray()
		return
	case !found:
		c.Reply.Null()
		return
	case reverse:
		rank = set.Count() - 1 - rank
	}
	if withScore {
		c.Reply.Array(2)
	}
	c.Reply.Int(int64(rank))
	if withScore {
		c.score(score)
	}
}

func sortedRandomMembers(c *Context) {
	if len(c.Args) > 2 {
		c.randomRows(keyspace.SortedSet, "withscores", func(row keyspace.Row) { c.writeScore(row) })
		return
	}
	set, found, ok := c.readCollection(c.Args[1], keyspace.SortedSet)
	switch {
	case !ok:
	case !found:
		c.Reply.Null()
	default:
		c.writeElement(set.Row(c.Server.Random().IntN(set.Count())))
	}
}

// popScored implements ZPOPMIN and ZPOPMAX.
func (c *Context) popScored(lowest bool) {
	if len(c.Args) > 3 {
		c.fail(errSyntax)
		return
	}
	count, nested := int64(1), false
	if len(c.Args) == 3 {
		var ok bool
		if count, ok = keyspace.ParseInteger(c.Args[2]); !ok || count < 0 {
			c.fail(errNotPositive)
			return
		}
		nested = c.Reply.Protocol == 3
	}
	set, _, ok := c.findCollection(c.Args[1], keyspace.SortedSet)
	if !ok {
		return
	}
	size := int(min(count, int64(set.Count())))
	if nested {
		c.Reply.Array(size)
	} else {
		c.Reply.Array(2 * size)
	}
	c.takeScored(c.Args[1], set, size, lowest, nested)
}

// takeScored removes members from one end of a sorted set, and writes each with its score.
func (c *Context) takeScored(key []byte, set keyspace.Value, size int, lowest, nested bool) {
	if size == 0 {
		return
	}
	write := func(row keyspace.Row) {
		if nested {
			c.Reply.Array(2)
		}
		c.writeElement(row)
		c.writeScore(row)
	}
	first := 0
	if !lowest {
		first = set.Count() - size
	}
	if size == 1 {
		row := set.Row(first)
		write(row)
		c.applyElements(keyspace.Remove, key, keyspace.AppendElement(c.elements[:0], row.Text(&c.scratch)), 0)
		return
	}
	rangeRows(set, 0, size, !lowest, write)
	c.removeMembers(key, set, first, size)
}

// popSortedSets implements ZMPOP. args starts with numkeys.
func (c *Context) popSortedSets(args [][]byte, w *multiPopWait) {
	keys, rest, ok := c.multiPopKeys(args)
	if !ok {
		return
	}
	lowest := isWord(rest[0], "min")
	if !lowest && !isWord(rest[0], "max") {
		c.fail(errSyntax)
		return
	}
	count, ok := c.popCount(rest[1:])
	if !ok || !w.begin(c) {
		return
	}
	for _, key := range keys {
		set, found, ok := c.findCollection(key, keyspace.SortedSet)
		if !ok {
			return
		}
		if !found {
			continue
		}
		size := int(min(count, int64(set.Count())))
		c.Reply.Array(2)
		c.Reply.Bulk(key)
		c.Reply.Array(size)
		c.SetEvent(endEvent(lowest, "zpopmin", "zpopmax"))
		c.takeScored(key, set, size, lowest, true)
		return
	}
	w.end(c, keys)
}
