package clients

import (
	"bytes"
	"math"

	"github.com/ember-cluster/ember/core/internal/preempt"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
)

// This file buffers client input that cannot be executed yet, within the query buffer limits.

// BufferInput stores input that cannot be executed yet. If that exceeds a limit, it closes the
// client without a reply, as Redis does. It reports whether the client is still open.
func (t *Table) BufferInput(c *Client, input []byte) bool {
	if t.ExceedsQueryBuffer(c, len(c.Pending)+len(input)) || (c.Waits() && !t.fits(c, len(c.Pending)+len(input), Copied)) {
		t.CloseOverrun(c)
		return false
	}
	if c.Waits() {
		c.lateInput = min(c.lateInput+len(input), maxWaitingInput)
	}
	t.reserve(c, len(input))
	c.Pending = append(c.Pending, input...)
	t.InputRoom.Set(int(c.ID), cap(c.Pending))
	t.unexecuted += len(input)
	return true
}

// ExceedsQueryBuffer reports whether pending bytes of input from one client would exceed the limit
// for that client or the limit for all clients.
func (t *Table) ExceedsQueryBuffer(c *Client, pending int) bool {
	return pending > t.queryBufferLimit() || t.unexecuted-len(c.Pending)+pending > t.options.QueryBuffers
}

// alwaysFits is the size up to which input is not checked against the memory of the process.
const alwaysFits = 1 << 20

// fits reports whether the process has memory for a client's transaction and pending bytes of input.
func (t *Table) fits(c *Client, pending int, copying Copying) bool {
	size := pending + min(c.queueBytes, math.MaxInt-pending)
	return size <= alwaysFits || t.host.Fits(size, len(c.Pending)+c.reserved+c.queueBytes, copying)
}

// RequestFits reports whether the process has memory for an incomplete request, up to the end of
// the argument that is arriving.
func (t *Table) RequestFits(c *Client, request []byte) bool {
	needs := c.Parser.Needs()
	size := len(request) + min(needs, math.MaxInt-len(request))
	if hasItsRoom := needs > 0 && needs <= c.reserved; size <= alwaysFits || hasItsRoom {
		return true
	}
	if len(c.Queue) > 0 {
		return t.fits(c, size, CopiedToLog) // as in QueueFits
	}
	return t.fits(c, size, copyingOf(request))
}

// Copying says whether the node needs memory for a second copy of some input.
type Copying uint8

// The kinds of Copying.
const (
	NotCopied   Copying = iota
	CopiedToLog         // only if the node has a data log or replicas
	Copied
)

// copyingOf returns the Copying of an incomplete request.
func copyingOf(request []byte) Copying {
	const nameLine, longestHead = 2, 64
	lines := bytes.Fields(request[:min(len(request), longestHead)])
	if len(lines) <= nameLine {
		return NotCopied
	}
	switch string(bytes.ToLower(lines[nameLine])) {
	case "set", "setex", "psetex", "setnx", "setrange", "getset", "mset", "msetex", "msetnx", "append":
		return CopiedToLog // a string keeps its input buffer
	case "publish", "spublish", "del", "unlink", "exists", "touch", "mget":
		return NotCopied
	}
	return Copied
}

// QueueFits reports whether the process has memory to execute a client's transaction.
func (t *Table) QueueFits(c *Client) bool { return t.fits(c, 0, CopiedToLog) }

// maxWaitingInput is the input from which a driver should stop reading while a client's writes wait.
const maxWaitingInput = 32 << 10

// InputWaits reports whether a client goes on sending while its input waits for the node. One that
// only awaits its reply must still be read, so that the node sees it give up (see input_end.go).
func (c *Client) InputWaits() bool {
	if c.Out.Probing() { // the rest of the pipeline may be long
		return true
	}
	if !c.sendsAhead() {
		return false
	}
	awaitsCommit := c.Out.Holds() && !c.Out.Draining()
	return awaitsCommit || c.Held&(HeldByPause|HeldByValue|HeldByMigration|HeldByYield|HeldByRest) != 0
}

// sendsAhead reports whether much of a client's unexecuted input has arrived while it waited.
func (c *Client) sendsAhead() bool { return min(len(c.Pending), c.lateInput) >= maxWaitingInput }

// AwaitsTurn reports whether a client waits only because it shares the node's time: for the commands
// of others, or for the next piece of its own.
func (c *Client) AwaitsTurn() bool { return c.Held != 0 && c.Held&^turns == 0 }

// CloseOverrun closes a client that exceeded a query buffer limit.
func (t *Table) CloseOverrun(c *Client) {
	t.marks.Hit(marks.QueryBufferOverrun)
	t.counters.QueryBufferOverruns++
	t.LogOverrun(c)
	t.Close(c)
}

// LogOverrun logs that a client is closed for the size of its input.
func (t *Table) LogOverrun(c *Client) {
	t.at.Log(step.LogEvent{Event: step.QueryBufferExceeded, Details: []step.LogField{{Name: "client", Value: c.Session.Address}}})
}

// reserve grows a client's buffer for more input. A large argument gets its full size at once, as
// long as all reservations fit into Limits.QueryBuffers. Beyond that the buffer doubles, so it is
// never more than twice what has arrived, whatever length the client announced.
func (t *Table) reserve(c *Client, more int) {
	needs := c.Parser.Needs()
	if needs >= t.LargeArgument && more > cap(c.Pending)-len(c.Pending) {
		// The spare room is for pipelined commands that arrive with the end of the argument.
		room, spare := max(more, needs), min(needs/16, 1<<20)
		if t.unexecuted+t.reserved+room > t.options.QueryBuffers {
			room = max(more, min(needs, len(c.Pending)+more))
			spare = 0
		}
		c.Pending = preempt.Append(make([]byte, 0, len(c.Pending)+room+spare), c.Pending)
		t.setReserved(c, room)
	} else if size := len(c.Pending) + more; size > max(cap(c.Pending), maxKeptPending) {
		// A pipeline needs such a buffer for each read, and would otherwise only add to the spares.
		if buffer := t.spare.take(size); buffer != nil {
			c.Pending = append(buffer, c.Pending...)
		}
	}
	t.setReserved(c, max(0, c.reserved-more))
}

// setReserved records how much room a client has for input that has not arrived.
func (t *Table) setReserved(c *Client, room int) {
	t.reserved += room - c.reserved
	c.reserved = room
}

// largeArgument is the size from which reserve allocates an argument's room in advance.
const largeArgument = 64 << 10

// SetPending replaces a client's unexecuted input by rest, which may be a suffix of it.
func (t *Table) SetPending(c *Client, rest []byte) {
	if len(rest) == 0 {
		c.lateInput = 0
		c.earlierStalls = 0
	}
	t.replacePending(c, rest)
	t.InputRoom.Set(int(c.ID), cap(c.Pending))
}

func (t *Table) replacePending(c *Client, rest []byte) {
	t.unexecuted += len(rest) - len(c.Pending)
	switch {
	case len(rest) == 0 && cap(c.Pending) > maxKeptPending:
		if cap(c.Pending) < t.at.Scale.Of(LargeInput) {
			t.spare.put(c.Pending)
		}
		c.Pending = nil
	case len(rest) > 0 && len(c.Pending) > 0 && &rest[0] == &c.Pending[0]:
		t.marks.Hit(marks.IncompleteInputKept)
		// Nothing was executed. Avoid copying a value of up to 512 MiB again for each piece.
		c.Pending = rest
		return
	case cap(c.Pending) >= t.at.Scale.Of(LargeInput):
		c.Pending = preempt.Append(nil, rest)
	case len(rest) > max(cap(c.Pending), maxKeptPending) && t.moveToSpare(c, rest):
		return
	default:
		c.Pending = append(c.Pending[:0], rest...)
	}
	t.setReserved(c, 0)
}

// moveToSpare stores the beginning of a request in a spare buffer that also has room for the rest
// of its current argument. It reports whether there was one.
func (t *Table) moveToSpare(c *Client, rest []byte) bool {
	needs := c.Parser.Needs()
	if t.unexecuted+t.reserved+needs > t.options.QueryBuffers {
		return false
	}
	buffer := t.spare.take(len(rest) + needs)
	if buffer != nil {
		c.Pending = append(buffer, rest...)
		t.setReserved(c, needs)
	}
	return buffer != nil
}

// LargeInput is the size from which an input buffer is not reused, so that the keyspace may keep a
// value that lies in it.
const LargeInput = 4 << 20

// maxKeptPending bounds the input buffer that an idle client keeps.
const maxKeptPending = 16 << 10

// RetainsTooMuch reports whether a client exceeds a query buffer limit when its queued commands,
// watched keys and subscriptions are counted as input.
func (t *Table) RetainsTooMuch(c *Client) bool {
	retained := c.Session.Retained()
	return retained > 0 && (len(c.Pending)+retained > t.queryBufferLimit() ||
		t.unexecuted+t.queued+t.sessions.Retained() > t.options.QueryBuffers)
}

// MaxBulk bounds one argument, and what a string may grow to.
func (t *Table) MaxBulk() int { return int(min(t.settings.MaxBulk, math.MaxInt32)) }

// queryBufferLimit returns the limit on one client's unexecuted input.
func (t *Table) queryBufferLimit() int {
	return int(min(t.settings.QueryBuffer, int64(t.options.QueryBuffers)))
}

// Fills reports whether size bytes are most of a buffer.
func Fills(size, buffer int) bool { return buffer >= size && buffer-size <= size/8 }

// Reserved returns the room set aside for large arguments that have not arrived yet.
func (t *Table) Reserved() int { return t.reserved }
