package command

import "github.com/ember-cluster/ember/core/store/keyspace"

var floatSpecs = []*Spec{{
	Name: "incrbyfloat", Arity: 3, Flags: Write | DenyOOM | Fast, Categories: StringCategory, Keys: oneKey("RW access update"),
	Group: "string", Since: "2.6.0", Summary: "Adds a number to the floating-point number at a key; an absent key counts as 0.",
	Complexity: "O(1)",
	Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "increment", Type: DoubleArgument}},
	Run:        incrementByFloat,
}}

const (
	errNotFloat    Error = "ERR value is not a valid float"
	errNaNInfinity Error = "ERR increment would produce NaN or Infinity"
)

// incrementByFloat implements INCRBYFLOAT and keeps the expiry. The mutation holds the sum, so only
// the primary rounds.
func incrementByFloat(c *Context) {
	key := c.Args[1]
	value, found, ok := c.findString(key)
	if !ok {
		return
	}
	old := zeroText
	if found {
		old = value.Bytes(&c.scratch)
	}
	text, ok := c.addFloats(old, c.Args[2], errNotFloat)
	if !ok {
		return
	}
	c.Apply(keyspace.Mutation{Kind: keyspace.Set, Slot: c.Slot, Key: key, Value: text, ExpireAt: value.ExpireAt()})
	c.Reply.Bulk(text)
}

// zeroText is the number of an absent key or field.
var zeroText = []byte("0")

// addFloats returns the sum of two numbers in c.encoded, or writes an error reply, which is invalid
// if either is not a number.
func (c *Context) addFloats(first, second []byte, invalid Error) (text []byte, ok bool) {
	if text, ok = addShortDecimals(c.encoded, first, second); ok {
		c.keepEncoded(text)
		return text, true
	}
	a, okFirst := parseExtended(first)
	b, okSecond := parseExtended(second)
	if !okFirst || !okSecond {
		c.fail(invalid)
		return nil, false
	}
	sum, ok := addExtended(a, b)
	if !ok {
		c.fail(errNaNInfinity)
		return nil, false
	}
	return appendExtended(c.encoded, sum), true
}
