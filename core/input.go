package core

import (
	"github.com/ember-cluster/ember/core/internal/preempt"
	"github.com/ember-cluster/ember/core/marks"
)

// bufferInput stores input that cannot be executed yet. If that exceeds a limit, it closes the
// client without a reply, as Redis does. It reports whether the client is still open.
func (n *Node) keep(c *client, input []byte) bool {
	if n.overruns(c, len(c.pending)+len(input)) {
		n.overrun(c)
		return false
	}
	n.reserve(c, len(input))
	c.pending = append(c.pending, input...)
	n.unexecuted += len(input)
	return true
}

// exceedsQueryBuffer reports whether pending bytes of input from one client would exceed the limit
// for that client or the limit for all clients.
func (n *Node) overruns(c *client, pending int) bool {
	return pending > n.queryBuffer() || n.unexecuted-len(c.pending)+pending > n.options.Limits.QueryBuffers
}

// closeOverrun closes a client that exceeded a query buffer limit.
func (n *Node) overrun(c *client) {
	n.options.Marks.Hit(marks.QueryBufferOverrun)
	n.counters.QueryBufferOverruns++
	n.close(c)
}

// reserve grows a client's buffer for more input. A large argument gets its full size at once, as
// long as all reservations fit into Limits.QueryBuffers. Beyond that the buffer doubles, so it is
// never more than twice what has arrived, whatever length the client announced.
func (n *Node) reserve(c *client, more int) {
	needs := c.parser.Needs()
	if needs >= largeArgument && more > cap(c.pending)-len(c.pending) {
		// The spare room is for pipelined commands that arrive with the end of the argument.
		room, spare := max(more, needs), min(needs/16, 1<<20)
		if n.unexecuted+n.promised+room > n.options.Limits.QueryBuffers {
			room, spare = max(more, min(needs, len(c.pending)+more)), 0
		}
		c.pending = preempt.Append(make([]byte, 0, len(c.pending)+room+spare), c.pending)
		n.promise(c, room)
	}
	n.promise(c, max(0, c.promised-more))
}

// setReserved records how much room a client has for input that has not arrived.
func (n *Node) promise(c *client, room int) {
	n.promised += room - c.promised
	c.promised = room
}

// largeArgument is the size from which reserve allocates an argument's room in advance.
const largeArgument = 64 << 10

// setPending replaces a client's unexecuted input by rest, which may be a suffix of it.
func (n *Node) setPending(c *client, rest []byte) {
	n.unexecuted += len(rest) - len(c.pending)
	switch {
	case len(rest) == 0 && cap(c.pending) > maxKeptPending:
		c.pending = nil
	case len(rest) > 0 && len(c.pending) > 0 && &rest[0] == &c.pending[0]:
		n.options.Marks.Hit(marks.IncompleteInputKept)
		// Nothing was executed. Avoid copying a value of up to 512 MiB again for each piece.
		c.pending = rest
		return
	case cap(c.pending) >= largeInput:
		c.pending = preempt.Append(nil, rest)
	default:
		c.pending = append(c.pending[:0], rest...)
	}
	n.promise(c, 0)
}

// largeInput is the size from which an input buffer is not reused, so that the keyspace may keep a
// value that lies in it.
const largeInput = 4 << 20

// maxKeptPending bounds the input buffer that an idle client keeps.
const maxKeptPending = 16 << 10

// retainsTooMuch reports whether a client exceeds a query buffer limit when its queued commands,
// watched keys and subscriptions are counted as input.
func (n *Node) overRetained(c *client) bool {
	retained := c.session.Retained()
	return retained > 0 && (len(c.pending)+retained > n.queryBuffer() ||
		n.unexecuted+n.queued+n.sessions.Retained() > n.options.Limits.QueryBuffers)
}
