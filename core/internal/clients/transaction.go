package clients

import (
	"slices"

	"github.com/ember-cluster/ember/core/internal/preempt"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
)

// transaction holds the commands that a client has queued since MULTI:
//
//	MULTI ─► command admitted? ─yes─► +QUEUED ─► EXEC: check WATCH, route ─► run all in one step
//	                 └─no─► error, and EXEC will abort
//
// A transaction is atomic because nothing else runs until it ends. Its configuration changes are
// committed later, as one batch. Each parks its element of the reply, and later elements wait for
// it.
type transaction struct {
	Queue []Queued
	// QueueSlot and QueueKeys say where the keys of all queued commands are.
	QueueSlot slots.Slot
	QueueKeys KeyState
	// queueBytes is the size of the queue.
	queueBytes int
	// spareLists and spareBytes are allocated for the arguments of further commands.
	spareLists [][]byte
	spareBytes []byte
}

// usualQueue is the number of commands that a queue has room for at first.
const usualQueue = 4

// Queued is an admitted command with its own copy of the arguments.
type Queued struct {
	Spec *command.Spec
	Args [][]byte
	Slot slots.Slot
}

// MayTakeLong reports whether the command may be a script, which can span several steps.
func (q Queued) MayTakeLong() bool { return q.Spec.Categories&command.ScriptingCategory != 0 }

var execSpec = command.Lookup([]byte("exec"))

// QueuedOverhead is the memory charged per queued command and per argument, besides the bytes.
const QueuedOverhead = 64

// Enqueue queues a command for EXEC, unless the transaction is already certain to abort.
// droppedInput is the size of the buffer that holds the command, if that is not reused, or 0.
func (t *Table) Enqueue(c *Client, p *Request, droppedInput int) {
	if c.Session.Transaction.Failed || c.Session.Transaction.Changed {
		return
	}
	size := 0
	for _, arg := range p.Args {
		size += len(arg)
	}
	ahead := min(aheadPerCommand*(len(c.Queue)+1), maxAhead)
	args := t.roomInQueue(c, len(p.Args), ahead)
	if size >= t.LargeArgument && Fills(size, droppedInput) {
		copy(args, p.Args) // the command keeps its input buffer
	} else {
		bytes := carve(&c.spareBytes, size, usualArgument*ahead)[:0]
		for i, arg := range p.Args {
			start := len(bytes)
			bytes = preempt.Append(bytes, arg)
			args[i] = bytes[start:len(bytes):len(bytes)]
		}
	}
	c.Queue = append(c.Queue, Queued{Spec: p.Spec, Args: args, Slot: p.Slot})
	switch {
	case p.Keys == Keyless:
	case c.QueueKeys == Keyless:
		c.QueueSlot = p.Slot
		c.QueueKeys = OneSlot
	case c.QueueSlot != p.Slot && !t.space.Standalone(): // SWAPDB may have come between
		c.QueueKeys = CrossSlot
	}
	size += QueuedOverhead * (1 + len(p.Args))
	c.Session.Transaction.Commands++
	c.Session.Transaction.Bytes += size
	c.queueBytes += size
	t.queued += size
}

// roomInQueue makes room for one more command, and returns a list for its count arguments.
func (t *Table) roomInQueue(c *Client, count, ahead int) [][]byte {
	if c.Queue == nil {
		c.Queue = t.spareQueue
		t.spareQueue = nil
	}
	next := len(c.Queue)
	if next == cap(c.Queue) { // append would copy a long queue many times
		c.Queue = append(make([]Queued, 0, max(2*next, usualQueue)), c.Queue...)
	}
	if spare := c.Queue[:next+1][next].Args; cap(spare) >= count {
		return spare[:count]
	}
	return carve(&c.spareLists, count, ahead)
}

// A queue allocates ahead for aheadPerCommand arguments for each of its commands, up to maxAhead, and
// for usualArgument bytes each. QueuedOverhead charges at least that much.
const aheadPerCommand, maxAhead, usualArgument = 4, 1024, 8

// maxCarved limits what carve takes from a spare, and so what it wastes at the end of each.
const maxCarved = 256

// carve returns count elements, never nil. It takes them from spare, which it replaces with ahead
// elements when that runs out.
func carve[T any](spare *[]T, count, ahead int) []T {
	if count >= ahead || count > maxCarved {
		return make([]T, count)
	}
	if count >= len(*spare) {
		*spare = make([]T, ahead)
	}
	taken := (*spare)[:count:count]
	*spare = (*spare)[count:]
	return taken
}

// maxSpareQueue is the queueBytes of the largest queue that is reused.
const maxSpareQueue = 8 << 10

// RecycleQueue is DropQueue after a command has ended the transaction. It keeps a short queue for
// the next one, unless a script may have left some of its commands to a later step.
func (t *Table) RecycleQueue(c *Client) {
	if c.queueBytes <= maxSpareQueue && !slices.ContainsFunc(c.Queue, Queued.MayTakeLong) {
		for _, q := range c.Queue {
			clear(q.Args)
		}
		t.spareQueue = c.Queue[:0]
	}
	t.DropQueue(c)
}

// DropQueue frees a transaction that has ended.
func (t *Table) DropQueue(c *Client) {
	t.queued -= c.queueBytes
	c.transaction = transaction{}
}
