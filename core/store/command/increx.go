package command

import (
	"math"
	"math/big"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

var boundedIncrementSpec = &Spec{
	Name: "increx", Arity: -2, Flags: Write | DenyOOM | Fast, Event: "incrby", Categories: StringCategory, Keys: oneKey("RW access update"),
	Group: "string", Since: "8.8.0", Summary: "Adds to the number at a key within bounds, and optionally sets its expiry.", Complexity: "O(1)",
	Arguments: []Argument{
		{Name: "key", Type: KeyArgument},
		{Name: "increment", Type: OneOf, Optional: true, Arguments: []Argument{
			{Name: "float", Type: DoubleArgument, Token: "BYFLOAT"}, {Name: "integer", Type: IntegerArgument, Token: "BYINT"},
		}},
		{Name: "saturate", Type: TokenArgument, Token: "SATURATE", Optional: true},
		{Name: "lowerbound", Type: StringArgument, Token: "LBOUND", Optional: true},
		{Name: "upperbound", Type: StringArgument, Token: "UBOUND", Optional: true},
		{Name: "expiration", Type: OneOf, Optional: true, Arguments: append(fieldTimeArguments[:4:4], token("PERSIST", ""))},
		{Name: "enx", Type: TokenArgument, Token: "ENX", Optional: true},
	},
	Run: boundedIncrement,
}

const (
	errBounds            Error = "ERR LBOUND can't be greater than UBOUND"
	errExpiryIfNone      Error = "ERR ENX flag requires an expiration"
	errInfiniteIncrement Error = "ERR BYFLOAT increment cannot be Infinity"
	errInfiniteValue     Error = "ERR value cannot be Infinity"
	errAppliedIncrement  Error = "ERR applied increment would overflow"
)

// incrementOptions are the options of INCREX. Each argument is nil if its option was not given.
type incrementOptions struct {
	by, lower, upper, amount []byte
	expiry                   expiryUnit
	// expireIfNone sets the expiry only on a key without one (ENX).
	fractional, saturate, persist, expireIfNone bool
}

// parse reports false for an option that is unknown, repeated, or conflicts with an earlier one.
func (o *incrementOptions) parse(args [][]byte) bool {
	for i := 0; i < len(args); i++ {
		var argument *[]byte
		switch word, unit := args[i], parseExpiryUnit(args[i]); {
		case isWord(word, "saturate") && !o.saturate:
			o.saturate = true
		case isWord(word, "enx") && !o.expireIfNone && !o.persist:
			o.expireIfNone = true
		case isWord(word, "persist") && !o.persist && !o.expireIfNone && !o.expiry.set:
			o.persist = true
		case isWord(word, "byint"), isWord(word, "byfloat"):
			argument, o.fractional = &o.by, isWord(word, "byfloat")
		case isWord(word, "lbound"):
			argument = &o.lower
		case isWord(word, "ubound"):
			argument = &o.upper
		case unit.set && !o.persist:
			argument, o.expiry = &o.amount, unit
		default:
			return false
		}
		if argument != nil {
			if i++; *argument != nil || i == len(args) {
				return false
			}
			*argument = append([]byte{}, args[i]...)
		}
	}
	return true
}

// number parses an operand, which name stands for in the error. The 64-bit mantissa of an extended
// float holds every int64, so integers need no arithmetic of their own.
func (o *incrementOptions) number(text []byte, name string) (*big.Float, error) {
	if o.fractional {
		if number, ok := parseExtended(text); ok {
			return number, nil
		}
		return nil, Error("ERR " + name + " is not a valid float")
	}
	if number, ok := keyspace.ParseInteger(text); ok {
		return zeroExtended().SetInt64(number), nil
	}
	return nil, Error("ERR " + name + " is not an integer or out of range")
}

// Constants of INCREX, which no code modifies.
var (
	leastInteger     = zeroExtended().SetInt64(math.MinInt64)
	greatestInteger  = zeroExtended().SetInt64(math.MaxInt64)
	defaultIncrement = zeroExtended().SetInt64(1)
)

// limits returns the least and the greatest number of the type that the options select.
func (o *incrementOptions) limits() (lower, upper *big.Float) {
	if !o.fractional {
		return leastInteger, greatestInteger
	}
	const maxExponent = 16384
	upper = zeroExtended().SetUint64(math.MaxUint64)
	upper.SetMantExp(upper, maxExponent-extendedPrecision)
	return zeroExtended().Neg(upper), upper
}

// operands returns the increment and the bounds.
func (o *incrementOptions) operands() (by, lower, upper *big.Float, err error) {
	by = defaultIncrement
	lower, upper = o.limits()
	for _, operand := range [...]struct {
		name   string
		text   []byte
		number **big.Float
	}{{"Increment", o.by, &by}, {"LBOUND", o.lower, &lower}, {"UBOUND", o.upper, &upper}} {
		if operand.text != nil {
			if *operand.number, err = o.number(operand.text, operand.name); err != nil {
				return nil, nil, nil, err
			}
		}
	}
	switch {
	case by.IsInf():
		err = errInfiniteIncrement
	case lower.Cmp(upper) > 0:
		err = errBounds
	case o.expireIfNone && !o.expiry.set:
		err = errExpiryIfNone
	}
	return by, lower, upper, err
}

// add returns the new number, or nil if it is out of bounds and must not saturate, and how much was
// added.
func (o *incrementOptions) add(old, by, lower, upper *big.Float) (sum, added *big.Float, err error) {
	if old.IsInf() {
		return nil, nil, errInfiniteValue
	}
	sum = zeroExtended().Add(old, by)
	if below := sum.Cmp(lower) < 0; below || sum.Cmp(upper) > 0 {
		if !o.saturate {
			return nil, zeroExtended(), nil
		}
		if sum = upper; below {
			sum = lower
		}
	}
	added = zeroExtended().Sub(sum, old)
	least, most := o.limits()
	switch {
	case sum.Cmp(least) < 0 || sum.Cmp(most) > 0:
		err = errNaNInfinity
	case added.Cmp(least) < 0 || added.Cmp(most) > 0:
		err = errAppliedIncrement
	}
	return sum, added, err
}

// boundedIncrement implements INCREX. It replies with the number and with how much it has added.
func boundedIncrement(c *Context) {
	var o incrementOptions
	if !o.parse(c.Args[2:]) {
		c.fail(errSyntax)
		return
	}
	by, lower, upper, err := o.operands()
	if err != nil {
		c.fail(err)
		return
	}
	var expireAt int64
	if o.expiry.set {
		var ok bool
		if expireAt, ok = c.futureExpiry(o.expiry, o.amount); !ok {
			return
		}
	}
	value, found, ok := c.findString(c.Args[1])
	if !ok {
		return
	}
	old := zeroExtended()
	if found {
		old, err = o.number(value.Bytes(&c.scratch), "value")
	}
	var sum, added *big.Float
	if err == nil {
		sum, added, err = o.add(old, by, lower, upper)
	}
	if err != nil {
		c.fail(err)
		return
	}
	if sum == nil {
		sum = old
	} else {
		c.storeSum(&o, appendExtended(nil, sum), expireAt, value.ExpireAt())
	}
	c.Reply.Array(2)
	c.writeExtended(sum, o.fractional)
	c.writeExtended(added, o.fractional)
}

// storeSum stores the result of INCREX. before is the key's expiry time so far.
func (c *Context) storeSum(o *incrementOptions, text []byte, expireAt, before int64) {
	key := c.Args[1]
	if o.fractional {
		c.SetEvent("incrbyfloat")
	}
	switch {
	case o.persist && before != 0:
		c.set(key, text, 0)
		c.addEvent("persist", key)
	case !o.expiry.set || o.expireIfNone && before != 0:
		c.set(key, text, before)
	case expireAt <= c.Wall:
		c.delete(key)
	default:
		c.set(key, text, expireAt)
		c.addEvent("expire", key)
	}
}

func (c *Context) writeExtended(number *big.Float, fractional bool) {
	switch {
	case !fractional:
		whole, _ := number.Int64()
		c.Reply.Int(whole)
	case c.Reply.Protocol == 3:
		c.Reply.Raw(append(appendExtended([]byte{','}, number), "\r\n"...))
	default:
		c.Reply.Bulk(appendExtended(nil, number))
	}
}
