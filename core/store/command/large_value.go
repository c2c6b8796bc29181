package command

import "github.com/ember-cluster/ember/core/store/keyspace"

// A command hands the large Value of a mutation over to the node, so that the data log and the
// keyspace need not copy it. The Value is built in the middle of a buffer, in which the log then
// builds its record:
//
//	buffer   │ room for the record's header and the key │ Value │ room │
const (
	// largeElement is the size from which an element gets such a buffer.
	largeElement = 1 << 20
	// valueMargin is the room on each side of the Value, not counting the key.
	valueMargin = 1 << 10
)

// reserve returns the Value of a mutation of key, which is about to grow by size bytes. If that is
// large, it moves the Value to a buffer with room on both sides.
func (c *Context) reserve(key, value []byte, size int) []byte {
	if size < c.Space.Scale().Of(largeElement) {
		return value
	}
	return c.moveValue(key, value, size)
}

func (c *Context) moveValue(key, value []byte, size int) []byte {
	start := valueMargin + len(key)
	c.dropped = make([]byte, start, start+len(value)+size+valueMargin)
	return append(c.dropped[start:], value...)
}

// applyDropping is applyMutation for a mutation whose Value the command has allocated, and will
// neither change nor reuse.
func (c *Context) applyDropping() {
	value, start := c.mutation.Value, len(c.dropped)
	if start+len(value) <= cap(c.dropped) && len(value) > 0 && &c.dropped[:start+1][start] == &value[0] {
		c.dropped = c.dropped[:start+len(value)]
	} else { // it has no buffer from reserve, or has outgrown it
		c.dropped = value
	}
	c.applyMutation()
	c.dropped = nil
}

// DroppedBuffer returns a buffer that ends with the Value of the mutation being applied, if the
// command gives that buffer up, and otherwise nil. The node may keep it and write to all of its
// capacity. The command may still read the Value.
func (c *Context) DroppedBuffer(m *keyspace.Mutation) []byte {
	if m != &c.mutation || len(c.dropped) < len(m.Value) || len(m.Value) == 0 || &c.dropped[len(c.dropped)-len(m.Value)] != &m.Value[0] {
		return nil
	}
	return c.dropped
}

// applyExcess applies the leading records of a change until the rest fits into one mutation, and
// returns that rest. Each record repeats the names of its group and consumer, which may be long.
func (c *Context) applyExcess(key []byte, change keyspace.StreamChange) keyspace.StreamChange {
	for {
		first, rest := change.Cut(keyspace.MaxStringLength)
		if len(rest) == 0 {
			return change
		}
		c.Apply(keyspace.Mutation{Kind: keyspace.ChangeStream, Slot: c.Slot, Key: key, Value: first})
		change = rest
	}
}
