package command

import (
	"bytes"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/rdb"
)

var sortedCombinationSpecs = []*Spec{
	{
		Name: "zunion", Arity: -3, Flags: ReadOnly, Categories: SortedSetCategory, Keys: countedKeys(1, "RO access"),
		Group: "sorted-set", Since: "6.2.0", Summary: "Returns the union of sorted sets.",
		Complexity: "O(N*log(N)) in the number of members of all",
		Arguments: []Argument{
			{Name: "numkeys", Type: IntegerArgument},
			{Name: "key", Type: KeyArgument, Multiple: true},
			{Name: "weight", Type: IntegerArgument, Token: "WEIGHTS", Optional: true, Multiple: true},
			{Name: "aggregate", Type: OneOf, Token: "AGGREGATE", Optional: true, Arguments: []Argument{token("SUM", ""), token("MIN", ""), token("MAX", ""), token("COUNT", "8.8.0")}},
			{Name: "withscores", Type: TokenArgument, Token: "WITHSCORES", Optional: true},
		},
		Run: func(c *Context) { c.combineSorted(union, 1) },
	},
	{
		Name: "zunionstore", Arity: -4, Flags: Write | DenyOOM, Categories: SortedSetCategory,
		Keys:     countedKeys(2, ""),
		KeyParts: []KeySpec{oneKey("OW update"), countedKeys(2, "RO access")},
		Group:    "sorted-set", Since: "2.0.0", Summary: "Stores the union of sorted sets.",
		Complexity: "O(N*log(N)) in the number of members of all",
		Arguments: []Argument{
			{Name: "destination", Type: KeyArgument},
			{Name: "numkeys", Type: IntegerArgument},
			{Name: "key", Type: KeyArgument, KeySpec: 1, Multiple: true},
			{Name: "weight", Type: IntegerArgument, Token: "WEIGHTS", Optional: true, Multiple: true},
			{Name: "aggregate", Type: OneOf, Token: "AGGREGATE", Optional: true, Arguments: []Argument{token("SUM", ""), token("MIN", ""), token("MAX", ""), token("COUNT", "8.8.0")}},
		},
		Run: func(c *Context) { c.combineSorted(union, 2) },
	},
	{
		Name: "zinter", Arity: -3, Flags: ReadOnly, Categories: SortedSetCategory, Keys: countedKeys(1, "RO access"),
		Group: "sorted-set", Since: "6.2.0", Summary: "Returns the intersection of sorted sets.",
		Complexity: "O(N*K+M*log(M)) in the size of the smallest, the number of sets and of members that are returned",
		Arguments: []Argument{
			{Name: "numkeys", Type: IntegerArgument},
			{Name: "key", Type: KeyArgument, Multiple: true},
			{Name: "weight", Type: IntegerArgument, Token: "WEIGHTS", Optional: true, Multiple: true},
			{Name: "aggregate", Type: OneOf, Token: "AGGREGATE", Optional: true, Arguments: []Argument{token("SUM", ""), token("MIN", ""), token("MAX", ""), token("COUNT", "8.8.0")}},
			{Name: "withscores", Type: TokenArgument, Token: "WITHSCORES", Optional: true},
		},
		Run: func(c *Context) { c.combineSorted(intersection, 1) },
	},
	{
		Name: "zinterstore", Arity: -4, Flags: Write | DenyOOM, Categories: SortedSetCategory,
		Keys:     countedKeys(2, ""),
		KeyParts: []KeySpec{oneKey("OW update"), countedKeys(2, "RO access")},
		Group:    "sorted-set", Since: "2.0.0", Summary: "Stores the intersection of sorted sets.",
		Complexity: "O(N*K+M*log(M)) in the size of the smallest, the number of sets and of members that are stored",
		Arguments: []Argument{
			{Name: "destination", Type: KeyArgument},
			{Name: "numkeys", Type: IntegerArgument},
			{Name: "key", Type: KeyArgument, KeySpec: 1, Multiple: true},
			{Name: "weight", Type: IntegerArgument, Token: "WEIGHTS", Optional: true, Multiple: true},
			{Name: "aggregate", Type: OneOf, Token: "AGGREGATE", Optional: true, Arguments: []Argument{token("SUM", ""), token("MIN", ""), token("MAX", ""), token("COUNT", "8.8.0")}},
		},
		Run: func(c *Context) { c.combineSorted(intersection, 2) },
	},
	{
		Name: "zintercard", Arity: -3, Flags: ReadOnly, Categories: SortedSetCategory, Keys: countedKeys(1, "RO access"),
		Group: "sorted-set", Since: "7.0.0", Summary: "Returns the size of the intersection of sorted sets.",
		Complexity: "O(N*K) in the size of the smallest and the number of sets",
		Arguments: []Argument{
			{Name: "numkeys", Type: IntegerArgument},
			{Name: "key", Type: KeyArgument, Multiple: true},
			{Name: "limit", Type: IntegerArgument, Token: "LIMIT", Optional: true},
		},
		Run: func(c *Context) { c.combineSorted(intersection, 1) },
	},
	{
		Name: "zdiff", Arity: -3, Flags: ReadOnly, Categories: SortedSetCategory, Keys: countedKeys(1, "RO access"),
		Group: "sorted-set", Since: "6.2.0", Summary: "Returns the members of the first sorted set that are in none of the others.",
		Complexity: "O(N*K) in the size of the first and the number of sets",
		Arguments: []Argument{
			{Name: "numkeys", Type: IntegerArgument},
			{Name: "key", Type: KeyArgument, Multiple: true},
			{Name: "withscores", Type: TokenArgument, Token: "WITHSCORES", Optional: true},
		},
		Run: func(c *Context) { c.combineSorted(difference, 1) },
	},
	{
		Name: "zdiffstore", Arity: -4, Flags: Write | DenyOOM, Categories: SortedSetCategory,
		Keys:     countedKeys(2, ""),
		KeyParts: []KeySpec{oneKey("OW update"), countedKeys(2, "RO access")},
		Group:    "sorted-set", Since: "6.2.0", Summary: "Stores the members of the first sorted set that are in none of the others.",
		Complexity: "O(N*K) in the size of the first and the number of sets",
		Arguments: []Argument{
			{Name: "destination", Type: KeyArgument},
			{Name: "numkeys", Type: IntegerArgument},
			{Name: "key", Type: KeyArgument, KeySpec: 1, Multiple: true},
		},
		Run: func(c *Context) { c.combineSorted(difference, 2) },
	},
}

const errWeight Error = "ERR weight value is not a float"

// source is an input of a union, intersection or difference. A plain set's members have the score
// 1.
type source struct {
	keyspace.Value
	finder keyspace.Finder
	weight keyspace.Score
	// counted gives every member the score 1 (AGGREGATE COUNT).
	counted bool
}

// one is the default score and weight.
var one = keyspace.IntegerScore(1)

// score returns a member's weighted score.
func (s *source) score(row keyspace.Row) keyspace.Score {
	score := s.unweighted(row)
	if s.weight == one {
		return score
	}
	return multiplyScores(score, s.weight)
}

func (s *source) unweighted(row keyspace.Row) keyspace.Score {
	if s.Type() == keyspace.SortedSet && !s.counted {
		return row.Score()
	}
	return one
}

// undefined reports whether a member's weighted score is infinity times zero.
//
// float: whether a product is NaN does not depend on rounding
func (s *source) undefined(row keyspace.Row) bool {
	return math.IsNaN(s.unweighted(row).Float() * s.weight.Float())
}

// sourcesAt returns the values of keys that the command has read. An absent key is empty. Expiring
// a key invalidates earlier values, so they can be fetched only now. The caller clears the result.
func (c *Context) sourcesAt(keys [][]byte) []source {
	sources := slices.Grow(c.sources[:0], len(keys))[:len(keys)]
	for i, key := range keys {
		sources[i].Value, _ = c.Space.Lookup(c.Slot, key, c.Wall)
		sources[i].finder.Reset(sources[i].Value)
		sources[i].weight = one
	}
	return sources
}

// sortBySize sorts sources by size, smallest first. Scores are summed in this order.
func sortBySize(sources []source) {
	isSorted := true // SortStableFunc copies two sources for every comparison
	for i := 1; i < len(sources); i++ {
		isSorted = isSorted && sources[i-1].Count() <= sources[i].Count()
	}
	switch {
	case isSorted:
	case len(sources) == 2:
		sources[0], sources[1] = sources[1], sources[0]
	default:
		slices.SortStableFunc(sources, func(a, b source) int { return a.Count() - b.Count() })
	}
}

// expectLookups announces that all members of the first source will be looked up in the second.
func expectLookups(sources []source) {
	if len(sources) > 1 {
		sources[1].finder.Expect(sources[0].Count())
	}
}

// inAny reports whether any of the sources has a member.
func inAny(sources []source, member keyspace.Row) bool {
	for i := range sources {
		if _, found := sources[i].finder.Find(member); found {
			return true
		}
	}
	return false
}

// inAll reports whether all of the sources have a member.
func inAll(sources []source, member keyspace.Row) bool {
	for i := range sources {
		if _, found := sources[i].finder.Find(member); !found {
			return false
		}
	}
	return true
}

// aggregate combines two scores.
type aggregate func(a, b keyspace.Score) keyspace.Score

// sumScores returns a + b, or 0 for infinity minus infinity.
func sumScores(a, b keyspace.Score) keyspace.Score {
	if sum, ok := addScores(a, b); ok {
		return sum
	}
	return keyspace.IntegerScore(0)
}

func lowerScore(a, b keyspace.Score) keyspace.Score  { return min(a, b) }
func higherScore(a, b keyspace.Score) keyspace.Score { return max(a, b) }

// combination holds the inputs and the result of a union, intersection or difference.
type combination struct {
	sources   []source
	aggregate aggregate
	// selects is set if aggregate is MIN or MAX.
	selects bool
	// limit is the LIMIT of ZINTERCARD.
	limit int64

	members elementCopies
	scores  []keyspace.Score
}

func (r *combination) add(row keyspace.Row, score keyspace.Score) {
	r.members.add(row)
	if n := len(r.scores); n == cap(r.scores) {
		r.scores = slices.Grow(r.scores, 2*n+8) // append would copy a long list many times
	}
	r.scores = append(r.scores, score)
}

func (c *Context) intersectSorted(r *combination) {
	sortBySize(r.sources)
	expectLookups(r.sources)
	c.chargeSource(&r.sources[0], len(r.sources))
	for row := range r.sources[0].Rows(0) {
		score, everywhere := keyspace.Score(0), true
		if len(r.sources) == 1 {
			score = r.sources[0].score(row)
		}
		for i := range r.sources[1:] {
			other := &r.sources[i+1]
			found, ok := other.finder.Find(row)
			if !ok {
				everywhere = false
				break
			}
			if i == 0 { // most members do not get this far
				score = r.sources[0].score(row)
			}
			// As in Redis, an undefined score makes a sum 0, and MIN and MAX ignore it.
			if !other.undefined(found) {
				score = r.aggregate(score, other.score(found))
			} else if !r.selects {
				score = keyspace.IntegerScore(0)
			}
		}
		if everywhere {
			r.add(row, score)
		}
	}
}

func (c *Context) unionSorted(r *combination) {
	sortBySize(r.sources)
	largest := r.sources[len(r.sources)-1].Count()
	earlier := 0 // the size of the second largest source
	if len(r.sources) > 1 {
		earlier = r.sources[len(r.sources)-2].Count()
	}
	numbers := make(map[string]int, earlier)
	r.members, r.scores = c.newElementCopies(largest+earlier), make([]keyspace.Score, 0, largest+earlier)
	for i := range r.sources {
		for row := range r.sources[i].Rows(0) {
			score := r.sources[i].score(row)
			member := row.Text(&c.scratch)
			c.chargeLookups(member, 1)
			if number, there := numbers[string(member)]; there {
				r.scores[number] = r.aggregate(r.scores[number], score)
				continue
			}
			if i < len(r.sources)-1 { // nothing looks up the members of the last source
				numbers[string(member)] = len(r.scores)
			}
			r.add(row, score)
		}
	}
}

func (c *Context) subtractSorted(r *combination) {
	expectLookups(r.sources)
	c.chargeSource(&r.sources[0], len(r.sources))
	for row := range r.sources[0].Rows(0) {
		if !inAny(r.sources[1:], row) {
			r.add(row, r.sources[0].score(row))
		}
	}
}

// sorted returns the result in the order of a sorted set. It uses up the combination.
func (r *combination) sorted() *rdb.Value {
	r.sort()
	return &rdb.Value{Kind: keyspace.SortedSet, Elements: r.members.list, Scores: r.scores}
}

func (r *combination) sort() {
	members := r.members.list
	var tie tieBreak = func(a, b int) int { return bytes.Compare(members[a], members[b]) }
	inOrder := true // as a difference of sorted sets always is
	for i := 1; i < len(members) && inOrder; i++ {
		inOrder = tie.compare(ranked{r.scores[i-1], i - 1}, ranked{r.scores[i], i}) < 0
	}
	if inOrder {
		return
	}
	order := make([]ranked, len(r.scores))
	for i, score := range r.scores {
		order[i] = ranked{score, i}
	}
	sortRanked(order, tie)
	r.members.list = make([][]byte, len(order))
	for i, next := range order {
		r.members.list[i], r.scores[i] = members[next.index], next.score
	}
}

// combineSorted implements ZUNION, ZINTER, ZDIFF and their variants. at is the position of numkeys.
func (c *Context) combineSorted(operation setOperation, at int) {
	count, ok := c.integer(c.Args[at])
	switch rest := int64(len(c.Args) - at - 1); {
	case !ok:
		return
	case count < 1:
		c.fail(Error("ERR at least 1 input key is needed for '" + c.Spec.Name + "' command"))
		return
	case count > rest:
		c.fail(errSyntax)
		return
	}
	keys, options := c.Args[at+1:at+1+int(count)], c.Args[at+1+int(count):]
	r := &combination{aggregate: sumScores, limit: math.MaxInt64}
	if !c.readSources(r, keys) {
		return
	}
	defer clear(r.sources)
	r.members = c.newElementCopies(0)
	withScores, ok := c.combinationOptions(r, options)
	if !ok {
		return
	}
	if c.Spec.Name == "zintercard" {
		c.Reply.Int(c.countIntersection(r.sources, r.limit))
		return
	}
	switch operation {
	case intersection:
		c.intersectSorted(r)
	case union:
		c.unionSorted(r)
	case difference:
		c.subtractSorted(r)
	}
	if c.Spec.Flags.Has(Write) {
		c.storeCombination(r)
	} else {
		c.writeScored(r.sorted(), withScores)
	}
}

// storeCombination stores the result at the command's first key.
func (c *Context) storeCombination(r *combination) {
	r.sort()
	members := c.newAdditions(keyspace.SortedSet)
	for i, member := range r.members.list {
		members.add(c, member, r.scores[i])
	}
	c.storeAdditions(&members)
}

// readSources reads the input keys, or writes an error reply. An absent key is empty.
func (c *Context) readSources(r *combination, keys [][]byte) bool {
	for _, key := range keys {
		if value, found := c.read(key); found && value.Type() != keyspace.SortedSet && value.Type() != keyspace.PlainSet {
			c.fail(errWrongType)
			return false
		}
	}
	r.sources = c.sourcesAt(keys)
	return true
}

// combinationOptions parses the options after the keys, or writes an error reply.
func (c *Context) combinationOptions(r *combination, args [][]byte) (withScores, ok bool) {
	cardinality, subtracts := c.Spec.Name == "zintercard", c.Spec.Name == "zdiff" || c.Spec.Name == "zdiffstore"
	for len(args) > 0 {
		word := args[0]
		switch {
		case !subtracts && !cardinality && len(args) > len(r.sources) && isWord(word, "weights"):
			for i := range r.sources {
				if r.sources[i].weight, ok = parseScore(args[i+1]); !ok {
					c.fail(errWeight)
					return false, false
				}
			}
			args = args[len(r.sources)+1:]
		case !subtracts && !cardinality && len(args) > 1 && isWord(word, "aggregate"):
			if r.aggregate, ok = parseAggregate(args[1]); !ok {
				c.fail(errSyntax)
				return false, false
			}
			r.selects = isWord(args[1], "min") || isWord(args[1], "max")
			for i := range r.sources {
				r.sources[i].counted = isWord(args[1], "count")
			}
			args = args[2:]
		case !cardinality && !c.Spec.Flags.Has(Write) && isWord(word, "withscores"):
			withScores, args = true, args[1:]
		case cardinality && len(args) > 1 && isWord(word, "limit"):
			limit, ok := keyspace.ParseInteger(args[1])
			if !ok || limit < 0 {
				c.fail(errLimit)
				return false, false
			}
			if r.limit = limit; limit == 0 {
				r.limit = math.MaxInt64
			}
			args = args[2:]
		default:
			c.fail(errSyntax)
			return false, false
		}
	}
	return withScores, true
}

func parseAggregate(word []byte) (aggregate, bool) {
	switch {
	case isWord(word, "sum"), isWord(word, "count"):
		return sumScores, true
	case isWord(word, "min"):
		return lowerScore, true
	case isWord(word, "max"):
		return higherScore, true
	}
	return nil, false
}

func (c *Context) writeScored(v *rdb.Value, withScores bool) {
	nested := withScores && c.Reply.Protocol == 3
	if withScores && !nested {
		c.Reply.Array(2 * len(v.Elements))
	} else {
		c.Reply.Array(len(v.Elements))
	}
	for i, member := range v.Elements {
		if nested {
			c.Reply.Array(2)
		}
		c.Reply.Bulk(member)
		if withScores {
			c.score(v.Scores[i])
		}
	}
}
