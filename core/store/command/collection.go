package command

import (
	"math"
	"slices"
	"strconv"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file holds the code shared by the hash, set, list and sorted set commands.

// findCollection is find for a command that requires one type. For any other type it writes
// WRONGTYPE and returns !ok. An absent key acts as an empty collection.
func (c *Context) findCollection(key []byte, kind keyspace.Type) (value keyspace.Value, found, ok bool) {
	value, found = c.find(key)
	return value, found, c.isType(value, found, kind)
}

// readCollection is like findCollection, but uses read.
func (c *Context) readCollection(key []byte, kind keyspace.Type) (value keyspace.Value, found, ok bool) {
	value, found = c.read(key)
	return value, found, c.isType(value, found, kind)
}

func (c *Context) isType(value keyspace.Value, found bool, kind keyspace.Type) bool {
	if found && value.Type() != kind {
		c.fail(errWrongType)
		return false
	}
	return true
}

// writeElement writes a row's field, member or list element.
func (c *Context) writeElement(row keyspace.Row) { c.Reply.Bulk(row.Text(&c.scratch)) }

// writeValue writes the value of a field.
func (c *Context) writeValue(row keyspace.Row) { c.Reply.Bulk(row.ValueText(&c.scratch)) }

// writeElements writes count elements, starting at index number.
func (c *Context) writeElements(collection keyspace.Value, number, count int) {
	collection.Texts(number, count, &c.scratch, func(text []byte) { c.Reply.Bulk(text) })
}

// visitRows visits count rows, starting at index number and going forward or backward.
func visitRows(collection keyspace.Value, number, count int, backward bool, visit func(keyspace.Row)) {
	if count == 0 {
		return
	}
	// There are two loops because choosing an iterator at run time would allocate.
	if backward {
		for row := range collection.RowsBackward(number) {
			visit(row)
			if count--; count == 0 {
				return
			}
		}
		return
	}
	for row := range collection.Rows(number) {
		visit(row)
		if count--; count == 0 {
			return
		}
	}
}

// kindOf returns the collection type that a command works on.
func kindOf(spec *Spec) keyspace.Type {
	switch spec.Group {
	case "hash":
		return keyspace.Hash
	case "set":
		return keyspace.PlainSet
	case "list":
		return keyspace.List
	}
	return keyspace.SortedSet
}

// A mutation holds at most maxMutationElements elements and about maxMutationBytes, or else a
// single element. That bounds the time to apply one.
const (
	maxMutationElements = 1024
	maxMutationBytes    = 64 << 10
)

func (c *Context) mutationElements() int { return c.Space.Scale().Of(maxMutationElements) }
func (c *Context) mutationBytes() int    { return c.Space.Scale().Of(maxMutationBytes) }

// addElements adds field-value pairs to a hash or members to a set, and returns the new value.
func (c *Context) addElements(key []byte, kind keyspace.Type, elements [][]byte) keyspace.Value {
	most, added := c.mutationElements(), elements
	if kind == keyspace.Hash {
		most *= 2
	}
	for len(elements) > 0 {
		value, count := keyspace.BeginAdd(c.elements[:0], kind), 0
		for ; count < min(len(elements), most) && (len(value) < c.mutationBytes() || kind == keyspace.Hash && count%2 != 0); count++ {
			value = keyspace.AppendElement(c.reserve(key, value, len(elements[count])), elements[count])
		}
		c.applyElements(keyspace.Add, key, value, 0)
		elements = elements[count:]
	}
	return c.recordEncoding(key, added)
}

// addMembers adds members with their scores to a sorted set.
func (c *Context) addMembers(key []byte, members [][]byte, scores []keyspace.Score) {
	added := members
	for len(members) > 0 {
		value, count := keyspace.BeginAdd(c.elements[:0], keyspace.SortedSet), 0
		for count < len(members) && count < c.mutationElements() && (count == 0 || len(value) < c.mutationBytes()) {
			value = keyspace.AppendScore(c.reserve(key, value, len(members[count])), scores[count])
			value = keyspace.AppendElement(value, members[count])
			count++
		}
		c.applyElements(keyspace.Add, key, value, 0)
		members, scores = members[count:], scores[count:]
	}
	c.recordEncoding(key, added)
}

// insertElements inserts elements into a list before index number.
func (c *Context) insertElements(key []byte, number int, elements [][]byte) {
	for len(elements) > 0 {
		value, count := c.elements[:0], 0
		for count < len(elements) && count < c.mutationElements() && (count == 0 || len(value) < c.mutationBytes()) {
			value = keyspace.AppendElement(c.reserve(key, value, len(elements[count])), elements[count])
			count++
		}
		c.applyElements(keyspace.Insert, key, value, number)
		elements, number = elements[count:], number+count
	}
}

// applyElements applies a mutation whose value was built in c.elements. number is a list index, or
// 0.
func (c *Context) applyElements(kind keyspace.MutationKind, key, value []byte, number int) {
	c.mutation = keyspace.Mutation{}
	c.mutation.Kind, c.mutation.Slot, c.mutation.Key, c.mutation.Value, c.mutation.Offset = kind, c.Slot, key, value, uint32(number)
	if cap(value) > 2*c.mutationBytes() {
		c.applyDropping()
		return
	}
	c.elements = value[:0]
	c.applyMutation()
}

// removeAll removes elements from a hash, set or sorted set.
func (c *Context) removeAll(key []byte, elements [][]byte) {
	for len(elements) > 0 {
		value, count := c.elements[:0], 0
		for count < len(elements) && count < c.mutationElements() && (count == 0 || len(value) < c.mutationBytes()) {
			value = keyspace.AppendElement(value, elements[count])
			count++
		}
		c.applyElements(keyspace.Remove, key, value, 0)
		elements = elements[count:]
	}
}

// removeElements implements HDEL, SREM and ZREM.
func removeElements(c *Context) {
	key := c.Args[1]
	value, found, ok := c.findCollection(key, kindOf(c.Spec))
	if !ok {
		return
	}
	removed := 0
	if found && slices.ContainsFunc(c.Args[2:], func(element []byte) bool { _, there := value.Locate(element); return there }) {
		before := c.countOf(value)
		c.removeAll(key, c.Args[2:])
		value, _ = c.Space.Peek(c.Slot, key)
		removed = before - c.countOf(value)
	}
	c.Reply.Int(int64(removed))
}

// countElements implements HLEN, SCARD, ZCARD and LLEN.
func countElements(c *Context) {
	if value, _, ok := c.readCollection(c.Args[1], kindOf(c.Spec)); ok {
		c.Reply.Int(int64(c.countOf(value)))
	}
}

// scanElements implements HSCAN, SSCAN and ZSCAN. Like Redis, it validates the options only if the
// key exists.
func scanElements(c *Context) {
	cursor, ok := parseCursor(c.Args[2])
	if !ok {
		c.fail(errBadCursor)
		return
	}
	value, found, ok := c.readCollection(c.Args[1], kindOf(c.Spec))
	if !ok {
		return
	}
	if !found {
		c.Reply.Array(2)
		c.Reply.BulkString("0")
		c.Reply.Array(0)
		return
	}
	options, ok := c.scanOptions(c.Args[3:])
	if !ok {
		return
	}
	if options.typeName != nil {
		c.fail(errSyntax)
		return
	}
	if c.isCompact(value) { // Redis returns it whole, so any node can end the scan
		options.count = math.MaxInt32
		if c.isForeign(cursor) {
			cursor = 0
		}
	}
	if cursor, ok = c.positionOf(cursor, elementOrder); !ok {
		return
	}
	start, count := c.Reply.Len(), 0
	next := value.ScanElements(cursor, options.count, func(row keyspace.Row) {
		c.Work += scanWork
		element := row.Text(&c.scratch)
		if row.Expired(c.Wall) || options.pattern != nil && !globMatch(options.pattern, element, false) {
			return
		}
		c.Reply.Bulk(element)
		count++
		switch {
		case options.onlyElements:
		case value.Type() == keyspace.Hash:
			c.writeValue(row)
			count++
		case value.Type() == keyspace.SortedSet:
			c.Reply.Bulk(appendScore(c.scratch[:0], row.Score()))
			count++
		}
	})
	c.Reply.Insert(start, func() {
		c.Reply.Array(2)
		c.Reply.Bulk(strconv.AppendUint(c.scratch[:0], c.cursorOf(next, elementOrder), 10))
		c.Reply.Array(count)
	})
}
