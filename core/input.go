package core

import (
	"github.com/ember-cluster/ember/core/internal/preempt"
	"github.com/ember-cluster/ember/core/marks"
)

// keep stores input that cannot be executed yet, unless that passes a bound: then the client is closed without a word, as
// Redis does it. It reports whether the client is still there.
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

// overruns reports whether so much unexecuted input of one client is more than the node may hold, for it or for all.
func (n *Node) overruns(c *client, pending int) bool {
	return pending > n.queryBuffer() || n.unexecuted-len(c.pending)+pending > n.options.Limits.QueryBuffers
}

// overrun closes a client that makes the node hold too much.
func (n *Node) overrun(c *client) {
	n.options.Marks.Hit(marks.QueryBufferOverrun)
	n.counters.QueryBufferOverruns++
	n.close(c)
}

// reserve prepares for more input. A large argument is given its room at once as long as all that is promised to clients, and
// has not arrived, fits into what they may make the node hold. Beyond that a buffer doubles until it fits: it is never larger than
// twice what has arrived, whatever length was announced.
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

// promise notes how much room a client has been given for input that has not arrived.
func (n *Node) promise(c *client, room int) {
	n.promised += room - c.promised
	c.promised = room
}

// largeArgument is an argument for which the room is measured out.
const largeArgument = 64 << 10

// setPending replaces a client's unexecuted input by rest, which may be the end of the same memory.
func (n *Node) setPending(c *client, rest []byte) {
	n.unexecuted += len(rest) - len(c.pending)
	switch {
	case len(rest) == 0 && cap(c.pending) > maxKeptPending:
		c.pending = nil
	case len(rest) > 0 && len(c.pending) > 0 && &rest[0] == &c.pending[0]:
		n.options.Marks.Hit(marks.IncompleteInputKept)
		// Nothing of it was executed: a value of 512 MiB that comes in pieces must not be moved at each of them.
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

// overRetained reports whether a client makes the node remember more than it may: what it queues, watches and listens to
// counts as input that has not been executed.
func (n *Node) overRetained(c *client) bool {
	retained := c.session.Retained()
	return retained > 0 && (len(c.pending)+retained > n.queryBuffer() ||
		n.unexecuted+n.queued+n.sessions.Retained() > n.options.Limits.QueryBuffers)
}
