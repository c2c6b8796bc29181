package command

import (
	"math"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

var setSpec = &Spec{
	Name: "set", Arity: -3, Flags: Write | DenyOOM, Categories: StringCategory,
	Keys: KeySpec{
		First: 1, Last: 1, Step: 1, Flags: "RW access update variable_flags",
		Notes: "RW and ACCESS due to the optional `GET` argument",
	},
	VariableKeyFlags: setKeyFlags,
	Group:            "string", Since: "1.0.0", Summary: "Sets the value of a key, and optionally its expiry.",
	Complexity: "O(1)",
	Arguments: []Argument{
		{Name: "key", Type: KeyArgument},
		{Name: "value", Type: StringArgument},
		{Name: "condition", Type: OneOf, Since: "2.6.12", Optional: true, Arguments: append([]Argument{token("NX", ""), token("XX", "")}, comparisonArguments...)},
		{Name: "get", Type: TokenArgument, Token: "GET", Since: "6.2.0", Optional: true},
		{Name: "expiration", Type: OneOf, Optional: true, Arguments: []Argument{
			{Name: "seconds", Type: IntegerArgument, Token: "EX", Since: "2.6.12"},
			{Name: "milliseconds", Type: IntegerArgument, Token: "PX", Since: "2.6.12"},
			{Name: "unix-time-seconds", Type: TimeArgument, Token: "EXAT", Since: "6.2.0"},
			{Name: "unix-time-milliseconds", Type: TimeArgument, Token: "PXAT", Since: "6.2.0"},
			token("KEEPTTL", "6.0.0"),
		}},
	},
	Run: set,
}

// setOptions are the options of SET.
type setOptions struct {
	onlyAbsent, onlyPresent bool // NX, XX
	get, keepTTL            bool
	expiry                  expiryUnit
	// amount is the argument of the expiry option.
	amount []byte
	// condition compares the old value with operand.
	condition comparison
	operand   []byte
}

// expiryUnit says how an expiry is expressed.
type expiryUnit struct {
	set bool
	// seconds selects seconds over milliseconds, and absolute a Unix time over a TTL.
	seconds, absolute bool
}

func set(c *Context) {
	if len(c.Args) == 3 {
		c.setWithoutOptions()
		return
	}
	options, ok := parseSetOptions(c.Args[3:])
	if !ok {
		c.fail(errSyntax)
		return
	}
	var expireAt int64
	if options.expiry.set {
		if expireAt, ok = c.futureExpiry(options.expiry, options.amount); !ok {
			return
		}
	}
	key := c.Args[1]
	old, found, ok := c.findForSet(key, options.get)
	if !ok {
		return
	}
	met := !(options.onlyAbsent && found || options.onlyPresent && !found)
	switch {
	case !options.condition.given:
	case !found:
		met = options.condition.negated
	case !c.isString(old, found):
		return
	default:
		if met, ok = c.compare(old, options.condition, options.operand); !ok {
			return
		}
	}
	switch {
	case options.get && found:
		c.value(old)
	case options.get || !met:
		c.Reply.Null()
	default:
		c.ok()
	}
	if !met {
		c.touch(key)
		return
	}
	if options.keepTTL {
		expireAt = old.ExpireAt()
	}
	c.setUnlessPast(key, c.Args[2], expireAt, found)
	if options.expiry.set && expireAt >= c.Wall {
		c.addEvent("expire", key)
	}
}

// setWithoutOptions is the fast path of SET.
func (c *Context) setWithoutOptions() {
	c.ok()
	c.replace(c.Args[1], c.Args[2], 0)
}

// findForSet returns the old value. Only with GET does that count as a read and require a string.
func (c *Context) findForSet(key []byte, get bool) (value keyspace.Value, found, ok bool) {
	if get {
		return c.readString(key)
	}
	value, found = c.find(key)
	return value, found, true
}

// setUnlessPast sets a key, or deletes it if the expiry is in the past. That counts as a write for
// watching and tracking clients, even if the key was absent.
func (c *Context) setUnlessPast(key, value []byte, expireAt int64, found bool) {
	switch {
	case expireAt == 0 || expireAt >= c.Wall:
		c.set(key, value, expireAt)
	case found:
		c.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: c.Slot, Key: key})
	default:
		c.Sessions.Changed(key, false)
	}
}

// parseSetOptions reports false for an option that is unknown, conflicts with an earlier one, or
// lacks its argument.
func parseSetOptions(args [][]byte) (o setOptions, ok bool) {
	for i := 0; i < len(args); i++ {
		word := args[i]
		switch {
		case isWord(word, "nx") && !o.onlyPresent && !o.condition.given:
			o.onlyAbsent = true
		case isWord(word, "xx") && !o.onlyAbsent && !o.condition.given:
			o.onlyPresent = true
		case isWord(word, "get"):
			o.get = true
		case isWord(word, "keepttl") && !o.expiry.set:
			o.keepTTL = true
		default:
			unit := parseExpiryUnit(word)
			if !unit.set && i+1 < len(args) && o.setCondition(word, args[i+1]) {
				i++
				continue
			}
			// The same option may be repeated; the last one wins.
			if !unit.set || o.keepTTL || o.expiry.set && o.expiry != unit || i+1 == len(args) {
				return setOptions{}, false
			}
			i++
			o.expiry, o.amount = unit, args[i]
		}
	}
	return o, true
}

// setCondition parses IFEQ or one of its relatives, and reports whether it fits the other options.
func (o *setOptions) setCondition(word, operand []byte) bool {
	condition := parseComparison(word)
	if !condition.given || o.onlyAbsent || o.onlyPresent || o.condition.given && o.condition != condition {
		return false
	}
	o.condition, o.operand = condition, operand
	return true
}

func parseExpiryUnit(word []byte) expiryUnit {
	switch {
	case isWord(word, "ex"):
		return expiryUnit{set: true, seconds: true}
	case isWord(word, "px"):
		return expiryUnit{set: true}
	case isWord(word, "exat"):
		return expiryUnit{set: true, seconds: true, absolute: true}
	case isWord(word, "pxat"):
		return expiryUnit{set: true, absolute: true}
	}
	return expiryUnit{}
}

// futureExpiry parses a positive expiry and returns it in Unix milliseconds, or writes an error
// reply.
func (c *Context) futureExpiry(unit expiryUnit, amount []byte) (int64, bool) {
	number, ok := c.integer(amount)
	if !ok {
		return 0, false
	}
	at, ok := unit.at(number, c.Wall)
	if !ok || number <= 0 {
		c.fail(c.invalidExpiry())
		return 0, false
	}
	return at, true
}

// at returns the expiry in Unix milliseconds, or false on overflow.
func (u expiryUnit) at(number, wall int64) (int64, bool) {
	if u.seconds {
		if number > math.MaxInt64/1000 || number < math.MinInt64/1000 {
			return 0, false
		}
		number *= 1000
	}
	if u.absolute {
		return number, true
	}
	return number + wall, number <= math.MaxInt64-wall
}

func (c *Context) invalidExpiry() error {
	return Error("ERR invalid expire time in '" + c.Spec.Name + "' command")
}

// setKeyFlags marks the key as read only if SET has the GET option.
func setKeyFlags(args [][]byte) string {
	for _, word := range args[3:] {
		if isWord(word, "get") {
			return "RW access update"
		}
	}
	if hasComparison(args[3:]) {
		return "RW update"
	}
	return "OW update"
}
