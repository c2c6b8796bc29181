package command

import (
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

var setTypeSpecs = []*Spec{
	{
		Name: "sadd", Arity: -3, Flags: Write | DenyOOM | Fast, Categories: SetCategory, Keys: oneKey("RW insert"),
		Group: "set", Since: "1.0.0", Summary: "Adds members to a set, and returns how many of them are new.",
		Complexity: "O(N) in the number of members",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "member", Type: StringArgument, Multiple: true}},
		Run:        setAdd,
	},
	{
		Name: "srem", Arity: -3, Flags: Write | Fast, Categories: SetCategory, Keys: oneKey("RW delete"),
		Group: "set", Since: "1.0.0", Summary: "Removes members from a set, and returns how many existed. An empty set is deleted.",
		Complexity: "O(N) in the number of members",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "member", Type: StringArgument, Multiple: true}},
		Run:        removeElements,
	},
	{
		Name: "sismember", Arity: 3, Flags: ReadOnly | Fast, Categories: SetCategory, Keys: oneKey("RO"),
		Group: "set", Since: "1.0.0", Summary: "Checks whether a set has a member.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "member", Type: StringArgument}},
		Run:        setHas,
	},
	{
		Name: "smismember", Arity: -3, Flags: ReadOnly | Fast, Categories: SetCategory, Keys: oneKey("RO access"),
		Group: "set", Since: "6.2.0", Summary: "Checks whether a set has each of several members.",
		Complexity: "O(N) in the number of members",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "member", Type: StringArgument, Multiple: true}},
		Run:        setHasEach,
	},
	{
		Name: "scard", Arity: 2, Flags: ReadOnly | Fast, Categories: SetCategory, Keys: oneKey("RO"),
		Group: "set", Since: "1.0.0", Summary: "Returns the number of members of a set.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}},
		Run:        countElements,
	},
	{
		Name: "smembers", Arity: 2, Flags: ReadOnly, Categories: SetCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output_order"},
		Group: "set", Since: "1.0.0", Summary: "Returns all members of a set.",
		Complexity: "O(N) in the number of members",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}},
		Run:        setMembers,
	},
	{
		Name: "smove", Arity: 4, Flags: Write | Fast, Categories: SetCategory,
		Keys:     KeySpec{First: 1, Last: 2, Step: 1},
		KeyParts: []KeySpec{oneKey("RW access delete"), {First: 2, Last: 2, Step: 1, Flags: "RW insert"}},
		Group:    "set", Since: "1.0.0", Summary: "Moves a member from one set to another.",
		Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "source", Type: KeyArgument},
			{Name: "destination", Type: KeyArgument, KeySpec: 1},
			{Name: "member", Type: StringArgument},
		},
		Run: setMove,
	},
	{
		Name: "spop", Arity: -2, Flags: Write | Fast, Categories: SetCategory, Keys: oneKey("RW access delete"),
		Tips:  []string{"nondeterministic_output"},
		Group: "set", Since: "1.0.0", Summary: "Removes random members from a set, and returns them.",
		Complexity: "O(N) in the number of members that are returned",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "count", Type: IntegerArgument, Since: "3.2.0", Optional: true}},
		Run:        setPop,
	},
	{
		Name: "srandmember", Arity: -2, Flags: ReadOnly, Categories: SetCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output"},
		Group: "set", Since: "1.0.0", Summary: "Returns random members of a set.",
		Complexity: "O(N) in the number of members that are returned",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "count", Type: IntegerArgument, Since: "2.6.0", Optional: true}},
		Run:        setRandomMembers,
	},
	{
		Name: "sinter", Arity: -2, Flags: ReadOnly, Categories: SetCategory, Keys: everyKey(1, "RO access"),
		Tips:  []string{"nondeterministic_output_order"},
		Group: "set", Since: "1.0.0", Summary: "Returns the intersection of sets.",
		Complexity: "O(N*M) in the size of the smallest set and the number of sets",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument, Multiple: true}},
		Run:        setIntersect,
	},
	{
		Name: "sintercard", Arity: -3, Flags: ReadOnly, Categories: SetCategory, Keys: countedKeys(1, "RO access"),
		Group: "set", Since: "7.0.0", Summary: "Returns the size of the intersection of sets.",
		Complexity: "O(N*M) in the size of the smallest set and the number of sets",
		Arguments: []Argument{
			{Name: "numkeys", Type: IntegerArgument},
			{Name: "key", Type: KeyArgument, Multiple: true},
			{Name: "limit", Type: IntegerArgument, Token: "LIMIT", Optional: true},
		},
		Run: setCountIntersection,
	},
	{
		Name: "sinterstore", Arity: -3, Flags: Write | DenyOOM, Categories: SetCategory,
		Keys:     KeySpec{First: 1, Last: -1, Step: 1},
		KeyParts: []KeySpec{oneKey("RW update"), {First: 2, Last: -1, Step: 1, Flags: "RO access"}},
		Group:    "set", Since: "1.0.0", Summary: "Stores the intersection of sets.",
		Complexity: "O(N*M) in the size of the smallest set and the number of sets",
		Arguments:  []Argument{{Name: "destination", Type: KeyArgument}, {Name: "key", Type: KeyArgument, KeySpec: 1, Multiple: true}},
		Run:        setIntersect,
	},
	{
		Name: "sunion", Arity: -2, Flags: ReadOnly, Categories: SetCategory, Keys: everyKey(1, "RO access"),
		Tips:  []string{"nondeterministic_output_order"},
		Group: "set", Since: "1.0.0", Summary: "Returns the union of sets.",
		Complexity: "O(N) in the number of members of all sets",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument, Multiple: true}},
		Run:        setUnion,
	},
	{
		Name: "sunionstore", Arity: -3, Flags: Write | DenyOOM, Categories: SetCategory,
		Keys:     KeySpec{First: 1, Last: -1, Step: 1},
		KeyParts: []KeySpec{oneKey("OW update"), {First: 2, Last: -1, Step: 1, Flags: "RO access"}},
		Group:    "set", Since: "1.0.0", Summary: "Stores the union of sets.",
		Complexity: "O(N) in the number of members of all sets",
		Arguments:  []Argument{{Name: "destination", Type: KeyArgument}, {Name: "key", Type: KeyArgument, KeySpec: 1, Multiple: true}},
		Run:        setUnion,
	},
	{
		Name: "sdiff", Arity: -2, Flags: ReadOnly, Categories: SetCategory, Keys: everyKey(1, "RO access"),
		Tips:  []string{"nondeterministic_output_order"},
		Group: "set", Since: "1.0.0", Summary: "Returns the members of the first set that are in none of the others.",
		Complexity: "O(N) in the number of members of all sets",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument, Multiple: true}},
		Run:        setSubtract,
	},
	{
		Name: "sdiffstore", Arity: -3, Flags: Write | DenyOOM, Categories: SetCategory,
		Keys:     KeySpec{First: 1, Last: -1, Step: 1},
		KeyParts: []KeySpec{oneKey("OW update"), {First: 2, Last: -1, Step: 1, Flags: "RO access"}},
		Group:    "set", Since: "1.0.0", Summary: "Stores the members of the first set that are in none of the others.",
		Complexity: "O(N) in the number of members of all sets",
		Arguments:  []Argument{{Name: "destination", Type: KeyArgument}, {Name: "key", Type: KeyArgument, KeySpec: 1, Multiple: true}},
		Run:        setSubtract,
	},
	{
		Name: "sscan", Arity: -3, Flags: ReadOnly, Categories: SetCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output"},
		Group: "set", Since: "2.8.0", Summary: "Iterates over the members of a set.",
		Complexity: "O(COUNT) for every call, O(N) in the number of members for a full iteration",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "cursor", Type: IntegerArgument},
			{Name: "pattern", Type: PatternArgument, Token: "MATCH", Optional: true},
			{Name: "count", Type: IntegerArgument, Token: "COUNT", Optional: true},
		},
		Run: scanElements,
	},
}

const (
	errNotPositive Error = "ERR value is out of range, must be positive"
	errNoNumKeys   Error = "ERR numkeys should be greater than 0"
	errNumKeys     Error = "ERR Number of keys can't be greater than number of args"
	errLimit       Error = "ERR LIMIT can't be negative"
)

func setAdd(c *Context) {
	set, _, ok := c.findCollection(c.Args[1], keyspace.PlainSet)
	if !ok {
		return
	}
	before := set.Count()
	if hasAll(set, c.Args[2:]) {
		c.Reply.Int(0)
		return
	}
	set = c.addElements(c.Args[1], keyspace.PlainSet, c.Args[2:])
	c.Reply.Int(int64(set.Count() - before))
}

// hasAll reports whether a collection contains all of the elements.
func hasAll(collection keyspace.Value, elements [][]byte) bool {
	return !slices.ContainsFunc(elements, func(element []byte) bool { _, there := collection.Locate(element); return !there })
}

func setHas(c *Context) {
	if set, _, ok := c.readCollection(c.Args[1], keyspace.PlainSet); ok {
		_, found := set.Find(c.Args[2])
		c.writeBit(found)
	}
}

func setHasEach(c *Context) {
	set, _, ok := c.readCollection(c.Args[1], keyspace.PlainSet)
	if !ok {
		return
	}
	c.Reply.Array(len(c.Args) - 2)
	for _, member := range c.Args[2:] {
		_, found := set.Find(member)
		c.writeBit(found)
	}
}

func setMembers(c *Context) {
	if set, _, ok := c.readCollection(c.Args[1], keyspace.PlainSet); ok {
		c.Reply.Set(set.Count())
		c.writeElements(set, 0, set.Count())
	}
}

func setMove(c *Context) {
	from, to, member := c.Args[1], c.Args[2], c.Args[3]
	source, found := c.find(from)
	if !found {
		c.Reply.Int(0)
		return
	}
	target, there := c.find(to)
	if !there || target.Type() != keyspace.PlainSet {
		// Deleting an expired key or field invalidates source.
		source, _ = c.find(from)
	}
	if !c.isType(source, true, keyspace.PlainSet) || !c.isType(target, there, keyspace.PlainSet) {
		return
	}
	_, found = source.Locate(member)
	if found && string(from) != string(to) {
		_, taken := target.Find(member)
		c.SetEvent("srem")
		c.removeAll(from, c.Args[3:])
		if !taken {
			c.SetEvent("sadd")
			c.addElements(to, keyspace.PlainSet, c.Args[3:])
		}
	}
	c.writeBit(found)
}

func setPop(c *Context) {
	key := c.Args[1]
	if len(c.Args) == 2 {
		set, found, ok := c.findCollection(key, keyspace.PlainSet)
		switch {
		case !ok:
		case !found:
			c.Reply.Null()
		default:
			popped := c.newElementCopies(1)
			popped.add(set.Row(c.Server.Random().IntN(set.Count())))
			c.removeAll(key, popped.list)
			c.Reply.Bulk(popped.list[0])
		}
		return
	}
	if len(c.Args) > 3 {
		c.fail(errSyntax)
		return
	}
	count, ok := keyspace.ParseInteger(c.Args[2])
	if !ok || count < 0 {
		c.fail(errNotPositive)
		return
	}
	set, found, ok := c.findCollection(key, keyspace.PlainSet)
	if !ok {
		return
	}
	size := int(min(count, int64(set.Count())))
	c.Reply.Set(size)
	if !found || size == 0 {
		return
	}
	if size == set.Count() {
		for row := range set.Rows(0) {
			c.writeElement(row)
		}
		c.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: c.Slot, Key: key})
		return
	}
	popped := c.newElementCopies(size)
	c.distinctRows(drawable{collection: set}, size, func(row keyspace.Row) {
		popped.add(row)
		c.writeElement(row)
	})
	c.removeAll(key, popped.list)
}

func setRandomMembers(c *Context) {
	switch len(c.Args) {
	case 2:
		set, found, ok := c.readCollection(c.Args[1], keyspace.PlainSet)
		switch {
		case !ok:
		case !found:
			c.Reply.Null()
		default:
			c.writeElement(set.Row(c.Server.Random().IntN(set.Count())))
		}
	case 3:
		c.randomRows(keyspace.PlainSet, "", nil)
	default:
		c.fail(errSyntax)
	}
}

// readSets returns the sets at keys, like sourcesAt, or writes an error reply.
func (c *Context) readSets(keys [][]byte) (sets []source, ok bool) {
	for _, key := range keys {
		if _, _, ok := c.readCollection(key, keyspace.PlainSet); !ok {
			return nil, false
		}
	}
	return c.sourcesAt(keys), true
}

// chargeSource adds the cost of looking up all members of a source in count collections.
func (c *Context) chargeSource(s *source, count int) {
	if members := s.Count(); members > 0 {
		c.Work += count * (members*elementWork + int(s.CopySize()/bytesPerWork))
	}
}

// intersect visits the members that are in all sets.
func (c *Context) intersect(sets []source, visit func(keyspace.Row)) {
	sortBySize(sets)
	expectLookups(sets)
	c.chargeSource(&sets[0], len(sets))
	for row := range sets[0].Members() {
		if inAll(sets[1:], row) {
			visit(row)
		}
	}
}

// countIntersection returns the number of members that are in all sets or sorted sets, up to limit.
func (c *Context) countIntersection(sets []source, limit int64) (count int64) {
	if limit == math.MaxInt64 {
		c.intersect(sets, func(keyspace.Row) { count++ })
		return count
	}
	sortBySize(sets)
	for row := range sets[0].Members() {
		var text []byte
		if _, isInteger := row.Integer(); !isInteger {
			text = row.Text(nil)
		}
		c.chargeLookups(text, len(sets))
		if inAll(sets[1:], row) {
			count++
		}
		if count == limit {
			break
		}
	}
	return count
}

// subtract visits the members that are in the first set only.
func (c *Context) subtract(sets []source, visit func(keyspace.Row)) {
	expectLookups(sets)
	c.chargeSource(&sets[0], len(sets))
	for row := range sets[0].Members() {
		if !inAny(sets[1:], row) {
			visit(row)
		}
	}
}

// fewSets is the number of sets up to which probing the earlier ones is faster than keeping a map
// of seen members.
const fewSets = 6

// union visits the members that are in any set, each once.
func (c *Context) union(sets []source, visit func(keyspace.Row)) {
	seen := map[string]struct{}{}
	for i := range sets[1:] {
		sets[0].finder.Expect(sets[i+1].Count())
	}
	for i := range sets {
		c.chargeSource(&sets[i], min(i+1, fewSets))
		for row := range sets[i].Members() {
			if len(sets) <= fewSets {
				if !inAny(sets[:i], row) {
					visit(row)
				}
				continue
			}
			member := row.Text(&c.scratch)
			if _, there := seen[string(member)]; !there {
				seen[string(member)] = struct{}{}
				visit(row)
			}
		}
	}
}

// setOperation selects how sets or sorted sets are combined. It is not a function, because the
// arguments of an indirect call are allocated.
type setOperation uint8

const (
	intersection setOperation = iota
	union
	difference
)

func setIntersect(c *Context) { c.combineSets(intersection) }
func setUnion(c *Context)     { c.combineSets(union) }
func setSubtract(c *Context)  { c.combineSets(difference) }

// combineSets writes the result of a set operation, or stores it.
func (c *Context) combineSets(operation setOperation) {
	keys := c.Args[1:]
	store := c.Spec.Flags.Has(Write)
	if store {
		keys = keys[1:]
	}
	sets, ok := c.readSets(keys)
	if !ok {
		return
	}
	defer clear(sets)
	var members additions
	if store {
		members = c.newAdditions(keyspace.PlainSet)
	}
	start, count := c.Reply.Len(), 0
	visit := func(row keyspace.Row) {
		count++
		if member := row.Text(&c.scratch); store {
			members.add(c, member, 0)
		} else {
			c.Reply.Bulk(member)
		}
	}
	switch operation {
	case intersection:
		c.intersect(sets, visit)
	case union:
		c.union(sets, visit)
	case difference:
		c.subtract(sets, visit)
	}
	if store {
		c.storeAdditions(&members)
		return
	}
	c.Reply.Insert(start, func() { c.Reply.Set(count) })
}

func setCountIntersection(c *Context) {
	keys, options, ok := c.countedKeys(1)
	if !ok {
		return
	}
	limit := int64(0)
	for ; len(options) >= 2 && isWord(options[0], "limit"); options = options[2:] {
		if limit, ok = keyspace.ParseInteger(options[1]); !ok || limit < 0 {
			c.fail(errLimit)
			return
		}
	}
	if len(options) > 0 {
		c.fail(errSyntax)
		return
	}
	if limit == 0 {
		limit = math.MaxInt64
	}
	sets, ok := c.readSets(keys)
	if !ok {
		return
	}
	defer clear(sets)
	c.Reply.Int(c.countIntersection(sets, limit))
}

// countedKeys splits the arguments after the numkeys at position at into keys and the rest, or
// writes an error reply.
func (c *Context) countedKeys(at int) (keys, rest [][]byte, ok bool) {
	count, ok := keyspace.ParseInteger(c.Args[at])
	rest = c.Args[at+1:]
	switch {
	case !ok || count <= 0:
		c.fail(errNoNumKeys)
		return nil, nil, false
	case count > int64(len(rest)):
		c.fail(errNumKeys)
		return nil, nil, false
	}
	return rest[:count], rest[count:], true
}
