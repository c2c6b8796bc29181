package command

import (
	"math"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

var multiSetExpireSpec = &Spec{
	Name: "msetex", Arity: -4, Flags: Write | DenyOOM, Event: "set", Categories: StringCategory,
	Keys: KeySpec{First: 1, Step: 2, Counted: true, Flags: "OW update"},
	FindKeys: func(args [][]byte) KeyRange {
		if len(args) > 3 {
			if count := countOfKeys(args[1]); count > 0 && count <= (len(args)-2)/2 {
				return KeyRange{First: 2, Count: count, Step: 2}
			}
		}
		return KeyRange{}
	},
	Tips:  []string{"request_policy:multi_shard", "response_policy:all_succeeded"},
	Group: "string", Since: "8.4.0", Summary: "Sets the values of several keys atomically, with one expiry.",
	Complexity: "O(N) in the number of keys",
	Arguments: []Argument{
		{Name: "numkeys", Type: IntegerArgument},
		{Name: "data", Type: Block, Multiple: true, Arguments: []Argument{{Name: "key", Type: KeyArgument}, {Name: "value", Type: StringArgument}}},
		{Name: "condition", Type: OneOf, Optional: true, Arguments: []Argument{token("NX", ""), token("XX", "")}},
		{Name: "expiration", Type: OneOf, Optional: true, Arguments: append(fieldTimeArguments[:4:4], token("KEEPTTL", ""))},
	},
	Run: multiSetExpire,
}

const (
	errPairCount Error = "ERR invalid numkeys value"
	errPairs     Error = "ERR wrong number of key-value pairs"
)

// multiSetExpire implements MSETEX. NX and XX must hold for all keys.
func multiSetExpire(c *Context) {
	count, ok := keyspace.ParseInteger(c.Args[1])
	switch {
	case !ok || count < 1 || count > math.MaxInt32:
		c.fail(errPairCount)
		return
	case 2*count > int64(len(c.Args)-2):
		c.fail(errPairs)
		return
	}
	pairs := c.Args[2 : 2+2*count]
	options, ok := parseSetOptions(c.Args[2+len(pairs):])
	if !ok || options.get || options.condition.given {
		c.fail(errSyntax)
		return
	}
	var expireAt int64
	if options.expiry.set {
		if expireAt, ok = c.futureExpiry(options.expiry, options.amount); !ok {
			return
		}
	}
	for i := 0; i < len(pairs) && (options.onlyAbsent || options.onlyPresent); i += 2 {
		if _, found := c.find(pairs[i]); found != options.onlyPresent {
			c.Reply.Int(0)
			return
		}
	}
	for i := 0; i < len(pairs); i += 2 {
		old, found := c.find(pairs[i])
		if options.keepTTL {
			expireAt = old.ExpireAt()
		}
		c.setUnlessPast(pairs[i], pairs[i+1], expireAt, found)
		if options.expiry.set && expireAt >= c.Wall {
			c.addEvent("expire", pairs[i])
		}
	}
	c.Reply.Int(1)
}
