package command

import "github.com/ember-cluster/ember/core/keyspace"

// In standalone mode a client may continue a scan on another node or after a restart without
// knowing it. Each process has its own order of keys and elements, so a cursor names that order:
//
//	52                          24 23                   0
//	┌─────────────────────────────┬──────────────────────┐
//	│ leading 29 bits of the hash │ keyspace's CursorTag │    0 is the start, and also the end
//	└─────────────────────────────┴──────────────────────┘
//
// The primary continues a foreign cursor from the start, because a scan may repeat elements but not
// miss any. A replica refuses it, or a client that alternates between nodes would never finish.

// cursorHashBits is the number of hash bits in such a cursor.
const cursorHashBits = keyspace.CursorBits - keyspace.CursorTagBits

// positionOf converts a client's cursor to one of the keyspace that is width bits wide, or writes
// an error reply.
func (c *Context) positionOf(cursor uint64, width int) (position uint64, ok bool) {
	if !c.standalone() || cursor == 0 {
		return cursor, true
	}
	hash, tag := cursor>>keyspace.CursorTagBits, cursor%(1<<keyspace.CursorTagBits)
	if tag == c.Space.CursorTag() && hash < 1<<cursorHashBits {
		return hash << (width - cursorHashBits), true
	}
	if view := c.node().View(); !view.State.IsPrimaryOf(0, view.Self) {
		c.fail(errBadCursor)
		return 0, false
	}
	return 0, true
}

// cursorOf is the inverse of positionOf.
func (c *Context) cursorOf(position uint64, width int) uint64 {
	if !c.standalone() || position == 0 {
		return position
	}
	return position>>(width-cursorHashBits)<<keyspace.CursorTagBits | c.Space.CursorTag()
}
