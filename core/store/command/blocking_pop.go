package command

import (
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// poppedKeys is the KeySpec of BLPOP and similar commands: all arguments except the final timeout.
var poppedKeys = KeySpec{First: 1, Last: -2, Step: 1, Flags: "RW access delete"}

var timeoutArgument = Argument{Name: "timeout", Type: DoubleArgument}

var blockingSpecs = []*Spec{
	{
		Name: "blpop", Arity: -3, Flags: Write | Blocking, Event: "lpop", Categories: ListCategory, Keys: poppedKeys,
		Group: "list", Since: "2.0.0", Summary: "Pops the first element of the first non-empty list, and blocks if there is none.",
		Complexity: "O(N) in the number of keys",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument, Multiple: true}, timeoutArgument},
		Run:        func(c *Context) { c.awaitElement(true) },
	},
	{
		Name: "brpop", Arity: -3, Flags: Write | Blocking, Event: "rpop", Categories: ListCategory, Keys: poppedKeys,
		Group: "list", Since: "2.0.0", Summary: "Pops the last element of the first non-empty list, and blocks if there is none.",
		Complexity: "O(N) in the number of keys",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument, Multiple: true}, timeoutArgument},
		Run:        func(c *Context) { c.awaitElement(false) },
	},
	{
		Name: "blmove", Arity: 6, Flags: Write | DenyOOM | Blocking, Categories: ListCategory,
		Keys: KeySpec{First: 1, Last: 2, Step: 1}, KeyParts: movedKeys,
		Group: "list", Since: "6.2.0", Summary: "Like LMOVE, but blocks until the source has an element.",
		Complexity: "O(log(N)) in the length of the lists",
		Arguments:  append(slices.Clone(moveArguments), timeoutArgument),
		Run: func(c *Context) {
			from, ok := parseEnd(c.Args[3])
			to, alsoOK := parseEnd(c.Args[4])
			if !ok || !alsoOK {
				c.fail(errSyntax)
				return
			}
			c.awaitMove(from, to)
		},
	},
	{
		Name: "brpoplpush", Arity: 4, Flags: Write | DenyOOM | Blocking, Categories: ListCategory,
		Keys: KeySpec{First: 1, Last: 2, Step: 1}, KeyParts: movedKeys,
		Group: "list", Since: "2.2.0", Summary: "Like RPOPLPUSH, but blocks until the source has an element.",
		Complexity:    "O(log(N)) in the length of the lists",
		ObsoleteSince: "6.2.0", ReplacedBy: "`BLMOVE` with the `RIGHT` and `LEFT` arguments",
		Arguments: []Argument{{Name: "source", Type: KeyArgument}, {Name: "destination", Type: KeyArgument, KeySpec: 1}, timeoutArgument},
		Run:       func(c *Context) { c.awaitMove(false, true) },
	},
	{
		Name: "blmpop", Arity: -5, Flags: Write | Blocking, Categories: ListCategory, Keys: countedKeys(2, "RW access delete"), FindKeys: awaitedKeys,
		Group: "list", Since: "7.0.0", Summary: "Like LMPOP, but blocks until a list has an element.",
		Complexity: "O(N+M) in the number of keys and of elements that are returned",
		Arguments: []Argument{
			timeoutArgument,
			{Name: "numkeys", Type: IntegerArgument},
			{Name: "key", Type: KeyArgument, Multiple: true},
			{Name: "where", Type: OneOf, Arguments: []Argument{token("LEFT", ""), token("RIGHT", "")}},
			{Name: "count", Type: IntegerArgument, Token: "COUNT", Optional: true},
		},
		Run: func(c *Context) { c.awaitMultiPop(keyspace.List, c.popLists) },
	},
	{
		Name: "bzpopmin", Arity: -3, Flags: Write | Fast | Blocking, Event: "zpopmin", Categories: SortedSetCategory, Keys: poppedKeys,
		Group: "sorted-set", Since: "5.0.0", Summary: "Pops the lowest-scoring member of the first non-empty sorted set, and blocks if there is none.",
		Complexity: "O(log(N)) in the number of members",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument, Multiple: true}, timeoutArgument},
		Run:        func(c *Context) { c.awaitMember(true) },
	},
	{
		Name: "bzpopmax", Arity: -3, Flags: Write | Fast | Blocking, Event: "zpopmax", Categories: SortedSetCategory, Keys: poppedKeys,
		Group: "sorted-set", Since: "5.0.0", Summary: "Pops the highest-scoring member of the first non-empty sorted set, and blocks if there is none.",
		Complexity: "O(log(N)) in the number of members",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument, Multiple: true}, timeoutArgument},
		Run:        func(c *Context) { c.awaitMember(false) },
	},
	{
		Name: "bzmpop", Arity: -5, Flags: Write | Blocking, Categories: SortedSetCategory, Keys: countedKeys(2, "RW access delete"), FindKeys: awaitedKeys,
		Group: "sorted-set", Since: "7.0.0", Summary: "Like ZMPOP, but blocks until a sorted set has a member.",
		Complexity: "O(K+M*log(N)) for K keys and M members",
		Arguments: []Argument{
			timeoutArgument,
			{Name: "numkeys", Type: IntegerArgument},
			{Name: "key", Type: KeyArgument, Multiple: true},
			{Name: "where", Type: OneOf, Arguments: []Argument{token("MIN", ""), token("MAX", "")}},
			{Name: "count", Type: IntegerArgument, Token: "COUNT", Optional: true},
		},
		Run: func(c *Context) { c.awaitMultiPop(keyspace.SortedSet, c.popSortedSets) },
	},
}

// awaitedKeys finds the keys of BLMPOP and BZMPOP, which follow numkeys.
func awaitedKeys(args [][]byte) KeyRange {
	if len(args) > 2 {
		if count := countOfKeys(args[2]); count > 0 && count < len(args)-2 {
			return KeyRange{First: 3, Count: count, Step: 1}
		}
	}
	return KeyRange{}
}

// awaitValue calls pop on the first key that exists, or blocks the client until one does.
func (c *Context) awaitValue(kind keyspace.Type, pop func(key []byte, value keyspace.Value)) {
	last := len(c.Args) - 1
	timeout, ok := c.timeoutInSeconds(c.Args[last])
	if !ok {
		return
	}
	keys := c.Args[1:last]
	for _, key := range keys {
		value, found, ok := c.findCollection(key, kind)
		if !ok {
			return
		}
		if found {
			pop(key, value)
			return
		}
	}
	c.wait(Wait{Keys: keys, Type: kind, Timeout: timeout, Args: c.Args})
}

// awaitElement implements BLPOP and BRPOP.
func (c *Context) awaitElement(front bool) {
	c.awaitValue(keyspace.List, func(key []byte, list keyspace.Value) {
		c.Reply.Array(2)
		c.Reply.Bulk(key)
		c.writeEnd(list, 1, front)
		c.cutEnd(key, list.Count(), 1, front)
	})
}

// awaitMember implements BZPOPMIN and BZPOPMAX.
func (c *Context) awaitMember(lowest bool) {
	c.awaitValue(keyspace.SortedSet, func(key []byte, set keyspace.Value) {
		c.Reply.Array(3)
		c.Reply.Bulk(key)
		c.takeScored(key, set, 1, lowest, false)
	})
}

// awaitMove implements BLMOVE and BRPOPLPUSH.
func (c *Context) awaitMove(fromFront, toFront bool) {
	timeout, ok := c.timeoutInSeconds(c.Args[len(c.Args)-1])
	if !ok {
		return
	}
	_, found, ok := c.findCollection(c.Args[1], keyspace.List)
	switch {
	case !ok:
	case found || c.InTransaction:
		c.move(fromFront, toFront)
	default:
		c.wait(Wait{Keys: c.Args[1:2], Type: keyspace.List, Timeout: timeout, Args: c.Args})
	}
}

// awaitMultiPop implements BLMPOP and BZMPOP, which are LMPOP and ZMPOP with a leading timeout. The
// timeout is validated last.
func (c *Context) awaitMultiPop(kind keyspace.Type, pop func(args [][]byte, w *multiPopWait)) {
	pop(c.Args[2:], &multiPopWait{kind: kind, timeout: c.Args[1]})
}

// multiPopWait is the blocking part of BLMPOP and BZMPOP. It is nil for LMPOP and ZMPOP.
type multiPopWait struct {
	kind         keyspace.Type
	timeout      []byte
	milliseconds int64
}

// begin parses the timeout after all other arguments, or writes an error reply.
func (w *multiPopWait) begin(c *Context) (ok bool) {
	if w == nil {
		return true
	}
	w.milliseconds, ok = c.timeoutInSeconds(w.timeout)
	return ok
}

// end handles the case in which none of the keys exists.
func (w *multiPopWait) end(c *Context, keys [][]byte) {
	if w == nil {
		c.Reply.NullArray()
		return
	}
	c.wait(Wait{Keys: keys, Type: w.kind, Timeout: w.milliseconds, Args: c.Args})
}
