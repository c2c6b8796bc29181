package command

import (
	"slices"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// movedKeys and moveArguments describe LMOVE and its variants.
var (
	movedKeys     = []KeySpec{oneKey("RW access delete"), {First: 2, Last: 2, Step: 1, Flags: "RW insert"}}
	moveArguments = []Argument{
		{Name: "source", Type: KeyArgument},
		{Name: "destination", Type: KeyArgument, KeySpec: 1},
		{Name: "wherefrom", Type: OneOf, Arguments: []Argument{token("LEFT", ""), token("RIGHT", "")}},
		{Name: "whereto", Type: OneOf, Arguments: []Argument{token("LEFT", ""), token("RIGHT", "")}},
	}
)

var listSpecs = []*Spec{
	{
		Name: "lpush", Arity: -3, Flags: Write | DenyOOM | Fast, Categories: ListCategory, Keys: oneKey("RW insert"),
		Group: "list", Since: "1.0.0", Summary: "Prepends elements to a list, and returns its length.",
		Complexity: "O(N) in the number of elements",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "element", Type: StringArgument, Multiple: true}},
		Run:        func(c *Context) { c.push(true, false) },
	},
	{
		Name: "rpush", Arity: -3, Flags: Write | DenyOOM | Fast, Categories: ListCategory, Keys: oneKey("RW insert"),
		Group: "list", Since: "1.0.0", Summary: "Appends elements to a list, and returns its length.",
		Complexity: "O(N) in the number of elements",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "element", Type: StringArgument, Multiple: true}},
		Run:        func(c *Context) { c.push(false, false) },
	},
	{
		Name: "lpushx", Arity: -3, Flags: Write | DenyOOM | Fast, Event: "lpush", Categories: ListCategory, Keys: oneKey("RW insert"),
		Group: "list", Since: "2.2.0", Summary: "Prepends elements to a list if it exists.",
		Complexity: "O(N) in the number of elements",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "element", Type: StringArgument, Multiple: true}},
		Run:        func(c *Context) { c.push(true, true) },
	},
	{
		Name: "rpushx", Arity: -3, Flags: Write | DenyOOM | Fast, Event: "rpush", Categories: ListCategory, Keys: oneKey("RW insert"),
		Group: "list", Since: "2.2.0", Summary: "Appends elements to a list if it exists.",
		Complexity: "O(N) in the number of elements",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "element", Type: StringArgument, Multiple: true}},
		Run:        func(c *Context) { c.push(false, true) },
	},
	{
		Name: "lpop", Arity: -2, Flags: Write | Fast, Categories: ListCategory, Keys: oneKey("RW access delete"),
		Group: "list", Since: "1.0.0", Summary: "Removes the first elements of a list, and returns them.",
		Complexity: "O(N) in the number of elements that are returned",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "count", Type: IntegerArgument, Since: "6.2.0", Optional: true}},
		Run:        func(c *Context) { c.pop(true) },
	},
	{
		Name: "rpop", Arity: -2, Flags: Write | Fast, Categories: ListCategory, Keys: oneKey("RW access delete"),
		Group: "list", Since: "1.0.0", Summary: "Removes the last elements of a list, and returns them.",
		Complexity: "O(N) in the number of elements that are returned",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "count", Type: IntegerArgument, Since: "6.2.0", Optional: true}},
		Run:        func(c *Context) { c.pop(false) },
	},
	{
		Name: "llen", Arity: 2, Flags: ReadOnly | Fast, Categories: ListCategory, Keys: oneKey("RO"),
		Group: "list", Since: "1.0.0", Summary: "Returns the length of a list.",
		Complexity: "O(1)",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}},
		Run:        countElements,
	},
	{
		Name: "lindex", Arity: 3, Flags: ReadOnly, Categories: ListCategory, Keys: oneKey("RO access"),
		Group: "list", Since: "1.0.0", Summary: "Returns an element of a list by its index; a negative one counts from the end.",
		Complexity: "O(log(N)) in the length of the list",
		Arguments:  []Argument{{Name: "key", Type: KeyArgument}, {Name: "index", Type: IntegerArgument}},
		Run:        listIndex,
	},
	{
		Name: "lrange", Arity: 4, Flags: ReadOnly, Categories: ListCategory, Keys: oneKey("RO access"),
		Group: "list", Since: "1.0.0", Summary: "Returns a range of a list; a negative index counts from the end.",
		Complexity: "O(log(N)+M) in the length of the list and the number of elements that are returned",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "start", Type: IntegerArgument},
			{Name: "stop", Type: IntegerArgument},
		},
		Run: listRange,
	},
	{
		Name: "lset", Arity: 4, Flags: Write | DenyOOM, Categories: ListCategory, Keys: oneKey("RW update"),
		Group: "list", Since: "1.0.0", Summary: "Replaces an element of a list by its index.",
		Complexity: "O(log(N)) in the length of the list",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "index", Type: IntegerArgument},
			{Name: "element", Type: StringArgument},
		},
		Run: listSet,
	},
	{
		Name: "linsert", Arity: 5, Flags: Write | DenyOOM, Categories: ListCategory, Keys: oneKey("RW insert"),
		Group: "list", Since: "2.2.0", Summary: "Inserts an element before or after another element of a list.",
		Complexity: "O(N) in the number of elements before the pivot",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "where", Type: OneOf, Arguments: []Argument{token("BEFORE", ""), token("AFTER", "")}},
			{Name: "pivot", Type: StringArgument},
			{Name: "element", Type: StringArgument},
		},
		Run: listInsert,
	},
	{
		Name: "lrem", Arity: 4, Flags: Write, Categories: ListCategory, Keys: oneKey("RW delete"),
		Group: "list", Since: "1.0.0", Summary: "Removes elements that are equal to a given one from a list.",
		Complexity: "O(N) in the length of the list",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "count", Type: IntegerArgument},
			{Name: "element", Type: StringArgument},
		},
		Run: listRemove,
	},
	{
		Name: "ltrim", Arity: 4, Flags: Write, Categories: ListCategory, Keys: oneKey("RW delete"),
		Group: "list", Since: "1.0.0", Summary: "Trims a list to a range.",
		Complexity: "O(N) in the number of elements that are removed",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "start", Type: IntegerArgument},
			{Name: "stop", Type: IntegerArgument},
		},
		Run: listTrim,
	},
	{
		Name: "lpos", Arity: -3, Flags: ReadOnly, Categories: ListCategory, Keys: oneKey("RO access"),
		Group: "list", Since: "6.0.6", Summary: "Returns the indexes of elements of a list that are equal to a given one.",
		Complexity: "O(N) in the length of the list",
		Arguments: []Argument{
			{Name: "key", Type: KeyArgument},
			{Name: "element", Type: StringArgument},
			{Name: "rank", Type: IntegerArgument, Token: "RANK", Optional: true},
			{Name: "num-matches", Type: IntegerArgument, Token: "COUNT", Optional: true},
			{Name: "len", Type: IntegerArgument, Token: "MAXLEN", Optional: true},
		},
		Run: listPosition,
	},
	{
		Name: "lmove", Arity: 5, Flags: Write | DenyOOM, Categories: ListCategory,
		Keys: KeySpec{First: 1, Last: 2, Step: 1}, KeyParts: movedKeys,
		Group: "list", Since: "6.2.0", Summary: "Pops an element from one list, pushes it onto another, and returns it.",
		Complexity: "O(log(N)) in the length of the lists",
		Arguments:  moveArguments,
		Run:        listMove,
	},
	{
		Name: "rpoplpush", Arity: 3, Flags: Write | DenyOOM, Categories: ListCategory,
		Keys: KeySpec{First: 1, Last: 2, Step: 1}, KeyParts: movedKeys,
		Group: "list", Since: "1.2.0", Summary: "Pops the last element of one list, prepends it to another, and returns it.",
		Complexity:    "O(log(N)) in the length of the lists",
		ObsoleteSince: "6.2.0", ReplacedBy: "`LMOVE` with the `RIGHT` and `LEFT` arguments",
		Arguments: []Argument{{Name: "source", Type: KeyArgument}, {Name: "destination", Type: KeyArgument, KeySpec: 1}},
		Run:       func(c *Context) { c.move(false, true) },
	},
	{
		Name: "lmpop", Arity: -4, Flags: Write, Categories: ListCategory, Keys: countedKeys(1, "RW access delete"),
		Group: "list", Since: "7.0.0", Summary: "Pops elements from the first non-empty list.",
		Complexity: "O(N+M) in the number of keys and of elements that are returned",
		Arguments: []Argument{
			{Name: "numkeys", Type: IntegerArgument},
			{Name: "key", Type: KeyArgument, Multiple: true},
			{Name: "where", Type: OneOf, Arguments: []Argument{token("LEFT", ""), token("RIGHT", "")}},
			{Name: "count", Type: IntegerArgument, Token: "COUNT", Optional: true},
		},
		Run: func(c *Context) { c.popLists(c.Args[1:], nil) },
	},
}

const (
	errIndex    Error = "ERR index out of range"
	errPopCount Error = "ERR count should be greater than 0"
)

// push pushes the command's elements onto one end of a list, in argument order. If existing is set,
// the list must exist.
func (c *Context) push(front, existing bool) {
	key := c.Args[1]
	list, found, ok := c.findCollection(key, keyspace.List)
	if !ok {
		return
	}
	if existing && !found {
		c.Reply.Int(0)
		return
	}
	length := list.Count()
	c.pushElements(key, c.Args[2:], length, front)
	c.Reply.Int(int64(length + len(c.Args) - 2))
}

// pushElements pushes elements onto one end of a list of the given length.
func (c *Context) pushElements(key []byte, elements [][]byte, length int, front bool) {
	if !front {
		c.insertElements(key, length, elements)
		return
	}
	if len(elements) > 1 {
		elements = slices.Clone(elements)
		slices.Reverse(elements)
	}
	c.insertElements(key, 0, elements)
}

func (c *Context) pop(front bool) {
	key := c.Args[1]
	if len(c.Args) == 2 {
		list, found, ok := c.findCollection(key, keyspace.List)
		switch {
		case !ok:
		case !found:
			c.Reply.Null()
		default:
			length := list.Count()
			c.writeEnd(list, 1, front)
			c.cutEnd(key, length, 1, front)
		}
		return
	}
	if len(c.Args) > 3 {
		c.fail(WrongArity(c.Spec))
		return
	}
	count, ok := keyspace.ParseInteger(c.Args[2])
	if !ok || count < 0 {
		c.fail(errNotPositive)
		return
	}
	list, found, ok := c.findCollection(key, keyspace.List)
	switch {
	case !ok:
	case !found:
		c.Reply.NullArray()
	default:
		length := list.Count()
		size := int(min(count, int64(length)))
		c.Reply.Array(size)
		c.writeEnd(list, size, front)
		c.cutEnd(key, length, size, front)
	}
}

// writeEnd writes count elements from one end of a list, outermost first.
func (c *Context) writeEnd(list keyspace.Value, count int, front bool) {
	if count == 1 {
		c.Reply.Bulk(list.EndText(front, &c.scratch))
	} else if front {
		c.writeElements(list, 0, count)
	} else {
		visitRows(list, list.Count()-1, count, true, c.writeElement)
	}
}

// cutEnd removes count elements from one end of a list of the given length.
func (c *Context) cutEnd(key []byte, length, count int, front bool) {
	if front {
		c.cut(key, 0, count, length)
	} else {
		c.cut(key, length-count, count, length)
	}
}

// cut removes count elements, starting at index number, from a list of the given length.
func (c *Context) cut(key []byte, number, count, length int) {
	switch {
	case count <= 0:
	case count >= length:
		c.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: c.Slot, Key: key})
	default:
		c.mutation = keyspace.Mutation{}
		c.mutation.Kind, c.mutation.Slot, c.mutation.Key, c.mutation.Offset, c.mutation.Count = keyspace.Cut, c.Slot, key, uint32(number), uint32(count)
		c.applyMutation()
	}
}

func listIndex(c *Context) {
	list, found, ok := c.readCollection(c.Args[1], keyspace.List)
	if !ok {
		return
	}
	if !found {
		c.Reply.Null()
		return
	}
	index, ok := c.integer(c.Args[2])
	if !ok {
		return
	}
	if number, ok := resolveIndex(index, list.Count()); ok {
		c.writeElement(list.Row(number))
	} else {
		c.Reply.Null()
	}
}

// resolveIndex resolves a list index, which counts from the end if it is negative.
func resolveIndex(index int64, length int) (number int, ok bool) {
	if index < 0 {
		index += int64(length)
	}
	return int(index), index >= 0 && index < int64(length)
}

// readRange parses the two indexes after the key, or writes an error reply.
func (c *Context) readRange() (start, end int64, ok bool) {
	if start, ok = c.integer(c.Args[2]); !ok {
		return 0, 0, false
	}
	end, ok = c.integer(c.Args[3])
	return start, end, ok
}

// clampElements is clampRange for collections, where a range that ends before the first element is
// empty.
func clampElements(start, end int64, length int) (first, count int) {
	if end < 0 && end+int64(length) < 0 {
		return 0, 0
	}
	from, last, ok := clampRange(start, end, int64(length))
	if !ok {
		return 0, 0
	}
	return int(from), int(last - from + 1)
}

func listRange(c *Context) {
	start, end, ok := c.readRange()
	if !ok {
		return
	}
	list, _, ok := c.readCollection(c.Args[1], keyspace.List)
	if !ok {
		return
	}
	first, count := clampElements(start, end, list.Count())
	c.Reply.Array(count)
	c.writeElements(list, first, count)
}

func listTrim(c *Context) {
	start, end, ok := c.readRange()
	if !ok {
		return
	}
	list, found, ok := c.findCollection(c.Args[1], keyspace.List)
	if !ok {
		return
	}
	if found {
		length := list.Count()
		first, count := clampElements(start, end, length)
		c.Work += (length - count) * scanWork
		switch count {
		case length:
			c.addEvent("ltrim", c.Args[1])
		case 0:
			c.cut(c.Args[1], 0, length, length)
		default:
			c.cut(c.Args[1], first+count, length-first-count, length)
			c.cut(c.Args[1], 0, first, first+count)
		}
	}
	c.ok()
}

func listSet(c *Context) {
	list, found, ok := c.findCollection(c.Args[1], keyspace.List)
	if !ok {
		return
	}
	if !found {
		c.fail(errNoKey)
		return
	}
	index, ok := c.integer(c.Args[2])
	if !ok {
		return
	}
	number, ok := resolveIndex(index, list.Count())
	if !ok {
		c.fail(errIndex)
		return
	}
	c.Apply(keyspace.Mutation{Kind: keyspace.Replace, Slot: c.Slot, Key: c.Args[1], Value: c.Args[3], Offset: uint32(number)})
	c.ok()
}

func listInsert(c *Context) {
	after := isWord(c.Args[2], "after")
	if !after && !isWord(c.Args[2], "before") {
		c.fail(errSyntax)
		return
	}
	list, found, ok := c.findCollection(c.Args[1], keyspace.List)
	if !ok {
		return
	}
	if !found {
		c.Reply.Int(0)
		return
	}
	length := list.Count()
	pivots := c.matches(make([]int, 0, 1), list, c.Args[3], false, 1, length)
	if len(pivots) == 0 {
		c.Reply.Int(-1)
		return
	}
	number := pivots[0]
	if after {
		number++
	}
	c.insertElements(c.Args[1], number, c.Args[4:])
	c.Reply.Int(int64(length + 1))
}

// parseEnd parses LEFT or RIGHT.
func parseEnd(word []byte) (front, ok bool) {
	front = isWord(word, "left")
	return front, front || isWord(word, "right")
}

func listMove(c *Context) {
	from, ok := parseEnd(c.Args[3])
	to, alsoOK := parseEnd(c.Args[4])
	if !ok || !alsoOK {
		c.fail(errSyntax)
		return
	}
	c.move(from, to)
}

// move pops an element from the first list and pushes it onto the second, which may be the same
// list.
func (c *Context) move(fromFront, toFront bool) {
	from, to := c.Args[1], c.Args[2]
	_, found, ok := c.findCollection(from, keyspace.List)
	if !ok {
		return
	}
	if !found {
		c.Reply.Null()
		return
	}
	if _, _, ok = c.findCollection(to, keyspace.List); !ok {
		return
	}
	// Look the source up again, because expiring the destination may have moved it in memory.
	source, _ := c.find(from)
	length, number := source.Count(), 0
	if !fromFront {
		number = length - 1
	}
	moved := c.newElementCopies(1)
	moved.add(source.Row(number))
	// Push before popping, so that rotating a one-element list does not delete the key and its
	// expiry.
	c.SetEvent(endEvent(toFront, "lpush", "rpush"))
	target, _ := c.find(to)
	c.pushElements(to, moved.list, target.Count(), toFront)
	if string(from) == string(to) {
		length++
		if toFront {
			number++
		}
	}
	c.SetEvent(endEvent(fromFront, "lpop", "rpop"))
	c.cut(from, number, 1, length)
	c.Reply.Bulk(moved.list[0])
}

// endEvent returns the event for an operation at one end of a list.
func endEvent(front bool, atFront, atBack Event) Event {
	if front {
		return atFront
	}
	return atBack
}

// popLists implements LMPOP. args starts with numkeys.
func (c *Context) popLists(args [][]byte, w *multiPopWait) {
	keys, rest, ok := c.multiPopKeys(args)
	if !ok {
		return
	}
	front, ok := parseEnd(rest[0])
	if !ok {
		c.fail(errSyntax)
		return
	}
	count, ok := c.popCount(rest[1:])
	if !ok || !w.begin(c) {
		return
	}
	for _, key := range keys {
		list, found, ok := c.findCollection(key, keyspace.List)
		if !ok {
			return
		}
		if !found {
			continue
		}
		length := list.Count()
		size := int(min(count, int64(length)))
		c.Reply.Array(2)
		c.Reply.Bulk(key)
		c.Reply.Array(size)
		c.writeEnd(list, size, front)
		c.SetEvent(endEvent(front, "lpop", "rpop"))
		c.cutEnd(key, length, size, front)
		return
	}
	w.end(c, keys)
}

// multiPopKeys splits the arguments of LMPOP or ZMPOP into the keys and the rest, which is not
// empty, or writes an error reply.
func (c *Context) multiPopKeys(args [][]byte) (keys, rest [][]byte, ok bool) {
	count, ok := keyspace.ParseInteger(args[0])
	if !ok || count <= 0 {
		c.fail(errNoNumKeys)
		return nil, nil, false
	}
	if rest = args[1:]; count >= int64(len(rest)) {
		c.fail(errSyntax)
		return nil, nil, false
	}
	return rest[:count], rest[count:], true
}

// popCount parses the optional COUNT, or writes an error reply.
func (c *Context) popCount(options [][]byte) (int64, bool) {
	switch {
	case len(options) == 0:
		return 1, true
	case len(options) < 2 || !isWord(options[0], "count"):
		c.fail(errSyntax)
		return 0, false
	}
	count, ok := keyspace.ParseInteger(options[1])
	if !ok || count <= 0 {
		c.fail(errPopCount)
		return 0, false
	}
	if len(options) > 2 {
		c.fail(errSyntax)
		return 0, false
	}
	return count, true
}
