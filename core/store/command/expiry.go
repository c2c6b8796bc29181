package command

import "github.com/ember-cluster/ember/core/store/keyspace"

// expiryCondition documents the options of the EXPIRE family.
var expiryCondition = Argument{Name: "condition", Type: OneOf, Since: "7.0.0", Optional: true, Arguments: []Argument{
	token("NX", ""), token("XX", ""), token("GT", ""), token("LT", ""),
}}

var expirySpecs = []*Spec{
	{
		Name: "expire", Arity: -3, Flags: Write | Fast, Categories: KeyspaceCategory, Keys: oneKey("RW update"),
		Group: "generic", Since: "1.0.0", Summary: "Sets a key's time to live in seconds.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}, {Name: "seconds", Type: IntegerArgument}, expiryCondition},
		Run:       func(c *Context) { c.changeExpiry(expiryUnit{set: true, seconds: true}) },
	},
	{
		Name: "pexpire", Arity: -3, Flags: Write | Fast, Event: "expire", Categories: KeyspaceCategory, Keys: oneKey("RW update"),
		Group: "generic", Since: "2.6.0", Summary: "Sets a key's time to live in milliseconds.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}, {Name: "milliseconds", Type: IntegerArgument}, expiryCondition},
		Run:       func(c *Context) { c.changeExpiry(expiryUnit{set: true}) },
	},
	{
		Name: "expireat", Arity: -3, Flags: Write | Fast, Event: "expire", Categories: KeyspaceCategory, Keys: oneKey("RW update"),
		Group: "generic", Since: "1.2.0", Summary: "Sets a key to expire at a Unix time in seconds.", Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument}, {Name: "unix-time-seconds", Type: TimeArgument}, expiryCondition,
		},
		Run: func(c *Context) { c.changeExpiry(expiryUnit{set: true, seconds: true, absolute: true}) },
	},
	{
		Name: "pexpireat", Arity: -3, Flags: Write | Fast, Event: "expire", Categories: KeyspaceCategory, Keys: oneKey("RW update"),
		Group: "generic", Since: "2.6.0", Summary: "Sets a key to expire at a Unix time in milliseconds.", Complexity: "O(1)",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument}, {Name: "unix-time-milliseconds", Type: TimeArgument}, expiryCondition,
		},
		Run: func(c *Context) { c.changeExpiry(expiryUnit{set: true, absolute: true}) },
	},
	{
		Name: "expiretime", Arity: 2, Flags: ReadOnly | Fast, Categories: KeyspaceCategory, Keys: oneKey("RO access"),
		Group: "generic", Since: "7.0.0", Summary: "Returns a key's expiry as a Unix time in seconds.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}},
		NoTouch:   true,
		Run: func(c *Context) {
			if left, ok := c.timeToLive(); ok {
				c.Reply.Int(roundToSeconds(left + c.Wall))
			}
		},
	},
	{
		Name: "pexpiretime", Arity: 2, Flags: ReadOnly | Fast, Categories: KeyspaceCategory, Keys: oneKey("RO access"),
		Group: "generic", Since: "7.0.0", Summary: "Returns a key's expiry as a Unix time in milliseconds.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}},
		NoTouch:   true,
		Run: func(c *Context) {
			if left, ok := c.timeToLive(); ok {
				c.Reply.Int(left + c.Wall)
			}
		},
	},
	{
		Name: "ttl", Arity: 2, Flags: ReadOnly | Fast, Categories: KeyspaceCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output"},
		Group: "generic", Since: "1.0.0", Summary: "Returns a key's time to live in seconds.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}},
		NoTouch:   true,
		Run: func(c *Context) {
			if left, ok := c.timeToLive(); ok {
				c.Reply.Int(roundToSeconds(left))
			}
		},
	},
	{
		Name: "pttl", Arity: 2, Flags: ReadOnly | Fast, Categories: KeyspaceCategory, Keys: oneKey("RO access"),
		Tips:  []string{"nondeterministic_output"},
		Group: "generic", Since: "2.6.0", Summary: "Returns a key's time to live in milliseconds.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}},
		NoTouch:    true,
		Run: func(c *Context) {
			if left, ok := c.timeToLive(); ok {
				c.Reply.Int(left)
			}
		},
	},
	{
		Name: "persist", Arity: 2, Flags: Write | Fast, Categories: KeyspaceCategory, Keys: oneKey("RW update"),
		Group: "generic", Since: "2.2.0", Summary: "Removes a key's expiry.", Complexity: "O(1)",
		Arguments: []Argument{{Name: "key", Type: KeyArgument}},
		Run:       persist,
	},
}

const (
	errExpiryNX   Error = "ERR NX and XX, GT or LT options at the same time are not compatible"
	errExpiryGTLT Error = "ERR GT and LT options at the same time are not compatible"
)

// expiryOptions are the conditions of EXPIRE: the key has no expiry (NX), it has one (XX), the new
// one is later (GT), or it is sooner (LT). A key without an expiry counts as expiring at infinity.
type expiryOptions struct{ none, some, later, sooner bool }

// met reports whether the conditions allow changing the expiry. before is 0 if there is none.
func (o expiryOptions) met(before, after int64) bool {
	switch {
	case o.none && before != 0,
		o.some && before == 0,
		o.later && (before == 0 || after <= before),
		o.sooner && before != 0 && after >= before:
		return false
	}
	return true
}

func parseExpiryOptions(args [][]byte) (o expiryOptions, err error) {
	for _, word := range args {
		switch {
		case isWord(word, "nx"):
			o.none = true
		case isWord(word, "xx"):
			o.some = true
		case isWord(word, "gt"):
			o.later = true
		case isWord(word, "lt"):
			o.sooner = true
		default:
			return o, Error("ERR Unsupported option " + string(quotable(word, len(word))))
		}
	}
	switch {
	case o.none && (o.some || o.later || o.sooner):
		return o, errExpiryNX
	case o.later && o.sooner:
		return o, errExpiryGTLT
	}
	return o, nil
}

// changeExpiry implements the EXPIRE family. A time in the past deletes the key.
func (c *Context) changeExpiry(unit expiryUnit) {
	key := c.Args[1]
	options, err := parseExpiryOptions(c.Args[3:])
	if err != nil {
		c.fail(err)
		return
	}
	number, ok := c.integer(c.Args[2])
	if !ok {
		return
	}
	at, ok := unit.at(number, c.Wall)
	if !ok {
		c.fail(c.invalidExpiry())
		return
	}
	value, found := c.find(key)
	if !found || !options.met(value.ExpireAt(), at) {
		c.touch(key)
		c.Reply.Int(0)
		return
	}
	mutation := keyspace.Mutation{Kind: keyspace.ExpireAt, Slot: c.Slot, Key: key, ExpireAt: at}
	if at <= c.Wall {
		mutation = keyspace.Mutation{Kind: keyspace.Delete, Slot: c.Slot, Key: key}
	}
	c.Apply(mutation)
	c.Reply.Int(1)
}

// timeToLive returns the key's remaining milliseconds. If the key is absent or has no expiry, it
// writes the reply itself and returns !ok.
func (c *Context) timeToLive() (left int64, ok bool) {
	value, found := c.read(c.Args[1])
	switch {
	case !found:
		c.Reply.Int(-2)
	case value.ExpireAt() == 0:
		c.Reply.Int(-1)
	default:
		return value.ExpireAt() - c.Wall, true
	}
	return 0, false
}

// roundToSeconds rounds non-negative milliseconds to the nearest second.
func roundToSeconds(milliseconds int64) int64 { return int64((uint64(milliseconds) + 500) / 1000) }

func persist(c *Context) {
	key := c.Args[1]
	value, found := c.find(key)
	if !found || value.ExpireAt() == 0 {
		c.touch(key)
		c.Reply.Int(0)
		return
	}
	c.Apply(keyspace.Mutation{Kind: keyspace.Persist, Slot: c.Slot, Key: key})
	c.Reply.Int(1)
}
