package core

import (
	"math"

	"github.com/ember-cluster/ember/core/internal/preempt"
	"github.com/ember-cluster/ember/core/marks"
)

// This file buffers client input that cannot be executed yet, within the query buffer limits.

// bufferInput stores input that cannot be executed yet. If that exceeds a limit, it closes the
// client without a reply, as Redis does. It reports whether the client is still open.
func (n *Node) bufferInput(c *client, input []byte) bool {
	if n.clients.exceedsQueryBuffer(c, len(c.pending)+len(input)) {
		n.closeOverrun(c)
		return false
	}
	n.clients.reserve(c, len(input))
	c.pending = append(c.pending, input...)
	n.clients.unexecuted += len(input)
	return true
}

// exceedsQueryBuffer reports whether pending bytes of input from one client would exceed the limit
// for that client or the limit for all clients.
func (ct *clientTable) exceedsQueryBuffer(c *client, pending int) bool {
	return pending > ct.queryBufferLimit() || ct.unexecuted-len(c.pending)+pending > ct.options.Limits.QueryBuffers
}

// closeOverrun closes a client that exceeded a query buffer limit.
func (n *Node) closeOverrun(c *client) {
	n.options.Marks.Hit(marks.QueryBufferOverrun)
	n.counters.QueryBufferOverruns++
	n.closeClient(c)
}

// reserve grows a client's buffer for more input. A large argument gets its full size at once, as
// long as all reservations fit into Limits.QueryBuffers. Beyond that the buffer doubles, so it is
// never more than twice what has arrived, whatever length the client announced.
func (ct *clientTable) reserve(c *client, more int) {
	needs := c.parser.Needs()
	if needs >= ct.largeArgument && more > cap(c.pending)-len(c.pending) {
		// The spare room is for pipelined commands that arrive with the end of the argument.
		room, spare := max(more, needs), min(needs/16, 1<<20)
		if ct.unexecuted+ct.reserved+room > ct.options.Limits.QueryBuffers {
			room, spare = max(more, min(needs, len(c.pending)+more)), 0
		}
		c.pending = preempt.Append(make([]byte, 0, len(c.pending)+room+spare), c.pending)
		ct.setReserved(c, room)
	}
	ct.setReserved(c, max(0, c.reserved-more))
}

// setReserved records how much room a client has for input that has not arrived.
func (ct *clientTable) setReserved(c *client, room int) {
	ct.reserved += room - c.reserved
	c.reserved = room
}

// largeArgument is the size from which reserve allocates an argument's room in advance.
const largeArgument = 64 << 10

// setPending replaces a client's unexecuted input by rest, which may be a suffix of it.
func (ct *clientTable) setPending(c *client, rest []byte) {
	ct.unexecuted += len(rest) - len(c.pending)
	switch {
	case len(rest) == 0 && cap(c.pending) > maxKeptPending:
		c.pending = nil
	case len(rest) > 0 && len(c.pending) > 0 && &rest[0] == &c.pending[0]:
		ct.options.Marks.Hit(marks.IncompleteInputKept)
		// Nothing was executed. Avoid copying a value of up to 512 MiB again for each piece.
		c.pending = rest
		return
	case cap(c.pending) >= ct.options.Scale.Of(largeInput):
		c.pending = preempt.Append(nil, rest)
	default:
		c.pending = append(c.pending[:0], rest...)
	}
	ct.setReserved(c, 0)
}

// largeInput is the size from which an input buffer is not reused, so that the keyspace may keep a
// value that lies in it.
const largeInput = 4 << 20

// maxKeptPending bounds the input buffer that an idle client keeps.
const maxKeptPending = 16 << 10

// retainsTooMuch reports whether a client exceeds a query buffer limit when its queued commands,
// watched keys and subscriptions are counted as input.
func (ct *clientTable) retainsTooMuch(c *client) bool {
	retained := c.session.Retained()
	return retained > 0 && (len(c.pending)+retained > ct.queryBufferLimit() ||
		ct.unexecuted+ct.queued+ct.sessions.Retained() > ct.options.Limits.QueryBuffers)
}

// maxBulk bounds one argument, and what a string may grow to.
func (ct *clientTable) maxBulk() int { return int(min(ct.settings.MaxBulk, math.MaxInt32)) }

// queryBufferLimit returns the limit on one client's unexecuted input.
func (ct *clientTable) queryBufferLimit() int {
	return int(min(ct.settings.QueryBuffer, int64(ct.options.Limits.QueryBuffers)))
}
