package command

import "github.com/ember-cluster/ember/core/store/keyspace"

// A client may continue a scan on another node or after a restart without knowing it. Each process
// has its own order of keys and elements, so a cursor names that order:
//
//	52                              24 23                   0
//	┌─────────────────────────────────┬──────────────────────┐
//	│ leading 29 bits of the position │ keyspace's CursorTag │    0 is the start, and also the end
//	└─────────────────────────────────┴──────────────────────┘
//
// The position is a hash. For SCAN in cluster mode it begins with a slot, which means the same to
// all nodes.
//
// The primary continues a foreign cursor from the start of its collection, database or slot,
// because a scan may repeat elements but not miss any. A replica refuses it, or a client that
// alternates between nodes would never finish.

// cursorPositionBits is the number of a position's bits in such a cursor.
const cursorPositionBits = keyspace.CursorBits - keyspace.CursorTagBits

// scanOrder describes the positions of a kind of scan.
type scanOrder struct {
	// width is the number of bits in a position, and hashBits those of them that depend on the
	// node.
	width, hashBits int
}

var (
	elementOrder  = scanOrder{width: keyspace.CursorBits, hashBits: keyspace.CursorBits}
	databaseOrder = scanOrder{width: scanPositionBits, hashBits: scanPositionBits}
	slotsOrder    = scanOrder{width: keyspace.CursorBits, hashBits: scanPositionBits}
)

// positionOf converts a client's cursor to one of the keyspace, or writes an error reply.
func (c *Context) positionOf(cursor uint64, order scanOrder) (position uint64, ok bool) {
	if cursor>>keyspace.CursorBits == 0 {
		position = cursor >> keyspace.CursorTagBits << (order.width - cursorPositionBits)
	}
	if !c.isForeign(cursor) {
		return position, true
	}
	view := c.Server.View()
	if own, _ := view.State.ShardOf(view.Self); own.Primary != view.Self {
		c.fail(errBadCursor)
		return 0, false
	}
	return position >> order.hashBits << order.hashBits, true
}

// isForeign reports whether a cursor names another order than this process's.
func (c *Context) isForeign(cursor uint64) bool {
	hasOwnTag := cursor>>keyspace.CursorBits == 0 && cursor%(1<<keyspace.CursorTagBits) == c.Space.CursorTag()
	return cursor != 0 && !hasOwnTag
}

// cursorOf is the inverse of positionOf.
func (c *Context) cursorOf(position uint64, order scanOrder) uint64 {
	if position == 0 {
		return 0
	}
	return position>>(order.width-cursorPositionBits)<<keyspace.CursorTagBits | c.Space.CursorTag()
}
