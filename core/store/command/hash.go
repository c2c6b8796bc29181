package command

import (
	"math"
	"strconv"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

var hashSpecs = []*Spec{
	{
		Name: "hset", Arity: -4, Flags: Write | DenyOOM | Fast, Categories: HashCategory, Keys: oneKey("RW update"),
		Group: "hash", Since: "2.0.0", Summary: "Sets fields of a hash, and returns how many of them are new.",
		Complexity: "O(N) in the number of fields",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "field-value", Type: Block, Multiple: true, Arguments: []Argument{
				{Name: "field", Type: StringArgument},
				{Name: "value", Type: StringArgument},
			}},
		},
		Run: hashSet,
	},
	{
		Name: "hmset", Arity: -4, Flags: Write | DenyOOM | Fast, Event: "hset", Categories: HashCategory, Keys: oneKey("RW update"),
		Group: "hash", Since: "2.0.0", Summary: "Sets fields of a hash.",
		Complexity:    "O(N) in the number of fields",
		ObsoleteSince: "4.0.0", ReplacedBy: "`HSET` with multiple field-value pairs",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "field-value", Type: Block, Multiple: true, Arguments: []Argument{
				{Name: "field", Type: StringArgument},
				{Name: "value", Type: StringArgument},
			}},
		},
		Run: hashSet,
	},
	{
		Name: "hsetnx", Arity: 4, Flags: Write | DenyOOM | Fast, Event: "hset", Categories: HashCategory, Keys: oneKey("RW insert"),
		Group: "hash", Since: "2.0.0", Summary: "Sets a field of a hash if it does not exist.",
		Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "field", Type: StringArgument},
			{Name: "value", Type: StringArgument},
		},
		Run: hashSetNew,
	},
	{
		Name: "hget", Arity: 3, Flags: ReadOnly | Fast, Categories: HashCategory, Keys: oneKey("RO access"),
		Group: "hash", Since: "2.0.0", Summary: "Returns the value of a field of a hash.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "field", Type: StringArgument}},
		Run:        hashGet,
	},
	{
		Name: "hmget", Arity: -3, Flags: ReadOnly | Fast, Categories: HashCategory, Keys: oneKey("RO access"),
		Group: "hash", Since: "2.0.0", Summary: "Returns the values of fields of a hash.",
		Complexity: "O(N) in the number of fields",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "field", Type: StringArgument, Multiple: true}},
		Run:        hashMultiGet,
	},
	{
		Name: "hdel", Arity: -3, Flags: Write | Fast, Categories: HashCategory, Keys: oneKey("RW delete"),
		Group: "hash", Since: "2.0.0", Summary: "Deletes fields of a hash, and returns how many existed. An empty hash is deleted.",
		Complexity: "O(N) in the number of fields",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "field", Type: StringArgument, Multiple: true}},
		Run:        removeElements,
	},
	{
		Name: "hexists", Arity: 3, Flags: ReadOnly | Fast, Categories: HashCategory, Keys: oneKey("RO"),
		Group: "hash", Since: "2.0.0", Summary: "Checks whether a hash has a field.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "field", Type: StringArgument}},
		Run:        hashExists,
	},
	{
		Name: "hlen", Arity: 2, Flags: ReadOnly | Fast, Categories: HashCategory, Keys: oneKey("RO"),
		Group: "hash", Since: "2.0.0", Summary: "Returns the number of fields of a hash.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}},
		Run:        countElements,
	},
	{
		Name: "hstrlen", Arity: 3, Flags: ReadOnly | Fast, Categories: HashCategory, Keys: oneKey("RO"),
		Group: "hash", Since: "3.2.0", Summary: "Returns the length of the value of a field of a hash.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "field", Type: StringArgument}},
		Run:        hashValueLength,
	},
	{
		Name: "hgetall", Arity: 2, Flags: ReadOnly, Categories: HashCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output_order"},
		Group: "hash", Since: "2.0.0", Summary: "Returns all fields of a hash with their values.",
		Complexity: "O(N) in the number of fields",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}},
		Run:        hashGetAll,
	},
	{
		Name: "hkeys", Arity: 2, Flags: ReadOnly, Categories: HashCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output_order"},
		Group: "hash", Since: "2.0.0", Summary: "Returns all fields of a hash.",
		Complexity: "O(N) in the number of fields",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}},
		Run:        hashFields,
	},
	{
		Name: "hvals", Arity: 2, Flags: ReadOnly, Categories: HashCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output_order"},
		Group: "hash", Since: "2.0.0", Summary: "Returns all values of a hash.",
		Complexity: "O(N) in the number of fields",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}},
		Run:        hashValues,
	},
	{
		Name: "hincrby", Arity: 4, Flags: Write | DenyOOM | Fast, Categories: HashCategory, Keys: oneKey("RW access update"),
		Group: "hash", Since: "2.0.0", Summary: "Adds a number to the integer in a field of a hash; an absent one counts as 0.",
		Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "field", Type: StringArgument},
			{Name: "increment", Type: IntegerArgument},
		},
		Run: hashIncrement,
	},
	{
		Name: "hincrbyfloat", Arity: 4, Flags: Write | DenyOOM | Fast, Categories: HashCategory, Keys: oneKey("RW access update"),
		Group: "hash", Since: "2.6.0", Summary: "Adds a number to the floating-point number in a field of a hash; an absent one counts as 0.",
		Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "field", Type: StringArgument},
			{Name: "increment", Type: DoubleArgument},
		},
		Run: hashIncrementByFloat,
	},
	{
		Name: "hrandfield", Arity: -2, Flags: ReadOnly, Categories: HashCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output"},
		Group: "hash", Since: "6.2.0", Summary: "Returns random fields of a hash.",
		Complexity: "O(N) in the number of fields that are returned",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "options", Type: Block, Optional: true, Arguments: []Argument{
				{Name: "count", Type: IntegerArgument},
				{Name: "withvalues", Type: TokenArgument, Token: "WITHVALUES", Optional: true},
			}},
		},
		Run: hashRandomFields,
	},
	{
		Name: "hscan", Arity: -3, Flags: ReadOnly, Categories: HashCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output"},
		Group: "hash", Since: "2.8.0", Summary: "Iterates over the fields of a hash.",
		Complexity: "O(COUNT) for every call, O(N) in the number of fields for a full iteration",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "cursor", Type: IntegerArgument},
			{Name: "pattern", Type: PatternArgument, Token: "MATCH", Optional: true},
			{Name: "count", Type: IntegerArgument, Token: "COUNT", Optional: true},
			{Name: "novalues", Type: TokenArgument, Token: "NOVALUES", Since: "7.4.0", Optional: true},
		},
		Run: scanElements,
	},
}

const (
	errHashNotInteger Error = "ERR hash value is not an integer"
	errHashNotFloat   Error = "ERR hash value is not a float"
	errInfinite       Error = "ERR value is NaN or Infinity"
)

// hashSet implements HSET and HMSET, which differ only in their reply.
func hashSet(c *Context) {
	if len(c.Args)%2 != 0 {
		c.fail(WrongArity(c.Spec))
		return
	}
	hash, _, ok := c.findCollection(c.Args[1], keyspace.Hash)
	if !ok {
		return
	}
	before := c.countOf(hash)
	hash = c.addElements(c.Args[1], keyspace.Hash, c.Args[2:])
	if c.Spec.Name == "hmset" {
		c.ok()
		return
	}
	c.Reply.Int(int64(c.countOf(hash) - before))
}

func hashSetNew(c *Context) {
	hash, _, ok := c.findCollection(c.Args[1], keyspace.Hash)
	if !ok {
		return
	}
	_, taken := c.findField(hash, c.Args[2])
	if !taken {
		c.addElements(c.Args[1], keyspace.Hash, c.Args[2:])
	}
	c.writeBit(!taken)
}

func hashGet(c *Context) {
	hash, _, ok := c.readCollection(c.Args[1], keyspace.Hash)
	if !ok {
		return
	}
	// findField, without copying the row
	if row, found := hash.Find(c.Args[2]); found && !row.Expired(c.Wall) {
		c.writeValue(row)
		return
	}
	c.Reply.Null()
}

func hashMultiGet(c *Context) {
	hash, _, ok := c.readCollection(c.Args[1], keyspace.Hash)
	if !ok {
		return
	}
	c.Reply.Array(len(c.Args) - 2)
	for _, field := range c.Args[2:] {
		if row, found := c.findField(hash, field); found {
			c.writeValue(row)
		} else {
			c.Reply.Null()
		}
	}
}

func hashExists(c *Context) {
	if hash, _, ok := c.readCollection(c.Args[1], keyspace.Hash); ok {
		_, found := c.findField(hash, c.Args[2])
		c.writeBit(found)
	}
}

func hashValueLength(c *Context) {
	hash, _, ok := c.readCollection(c.Args[1], keyspace.Hash)
	if !ok {
		return
	}
	length := 0
	if row, found := c.findField(hash, c.Args[2]); found {
		length = row.Value().Len()
	}
	c.Reply.Int(int64(length))
}

func hashGetAll(c *Context) {
	hash, _, ok := c.readCollection(c.Args[1], keyspace.Hash)
	if !ok {
		return
	}
	expired := hash.ExpiredFields(c.Wall)
	c.Reply.Map(hash.Count() - expired.Count())
	for row := range hash.Rows(0) {
		if expired == nil || !row.Expired(c.Wall) {
			c.writeElement(row)
			c.writeValue(row)
		}
	}
}

func hashFields(c *Context) {
	hash, _, ok := c.readCollection(c.Args[1], keyspace.Hash)
	if !ok {
		return
	}
	expired := hash.ExpiredFields(c.Wall)
	c.Reply.Array(hash.Count() - expired.Count())
	for row := range hash.Rows(0) {
		if expired == nil || !row.Expired(c.Wall) {
			c.writeElement(row)
		}
	}
}

func hashValues(c *Context) {
	hash, _, ok := c.readCollection(c.Args[1], keyspace.Hash)
	if !ok {
		return
	}
	expired := hash.ExpiredFields(c.Wall)
	c.Reply.Array(hash.Count() - expired.Count())
	for row := range hash.Rows(0) {
		if expired == nil || !row.Expired(c.Wall) {
			c.writeValue(row)
		}
	}
}

func hashIncrement(c *Context) {
	key, field := c.Args[1], c.Args[2]
	by, ok := c.integer(c.Args[3])
	if !ok {
		return
	}
	hash, _, ok := c.findCollection(key, keyspace.Hash)
	if !ok {
		return
	}
	number := int64(0)
	row, found := c.findField(hash, field)
	if found {
		if number, ok = row.Value().Integer(); !ok {
			c.fail(errHashNotInteger)
			return
		}
	}
	if by < 0 && number < math.MinInt64-by || by > 0 && number > math.MaxInt64-by {
		c.fail(errOverflow)
		return
	}
	number += by
	c.setField(key, field, strconv.AppendInt(c.scratch[:0], number, 10), row.ExpireAt())
	c.Reply.Int(number)
}

// hashIncrementByFloat implements HINCRBYFLOAT. The mutation holds the sum, so only the primary
// rounds.
func hashIncrementByFloat(c *Context) {
	key, field := c.Args[1], c.Args[2]
	if _, short := parseFixedPoint(c.Args[3]); !short { // Redis checks the increment before the key
		switch increment, ok := parseExtended(c.Args[3]); {
		case !ok:
			c.fail(errNotFloat)
			return
		case increment.IsInf():
			c.fail(errInfinite)
			return
		}
	}
	hash, _, ok := c.findCollection(key, keyspace.Hash)
	if !ok {
		return
	}
	old := zeroText
	row, found := c.findField(hash, field)
	if found {
		old = row.ValueText(&c.scratch)
	}
	if text, ok := c.addFloats(old, c.Args[3], errHashNotFloat); ok {
		c.setField(key, field, text, row.ExpireAt())
		c.Reply.Bulk(text)
	}
}

func hashRandomFields(c *Context) {
	if len(c.Args) == 2 {
		hash, found, ok := c.readCollection(c.Args[1], keyspace.Hash)
		switch {
		case !ok:
		case !found:
			c.Reply.Null()
		default:
			rows := c.drawable(hash, 1)
			row, _ := c.draw(&rows)
			c.writeElement(row)
		}
		return
	}
	c.randomRows(keyspace.Hash, "withvalues", func(row keyspace.Row) { c.writeValue(row) })
}
