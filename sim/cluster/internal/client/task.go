package client

import (
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim/cluster/internal/compose"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/workload"
	"github.com/ember-cluster/ember/transport"
)

// task is a unit of a client's work: an operation, a side task or, if neither is set, a
// CLUSTER SLOTS.
type task struct {
	op        *Operation
	slot      slots.Slot
	keyed     bool // slot is valid
	redirects int
	asked     bool // one of the redirects was an ASK
	// beforeBlocking counts the redirects before the command last blocked. Only checks may use it,
	// because a client cannot know that, and an unchecked run does not record it.
	beforeBlocking int
	retries        int
	// target overrides the slot cache for the next attempt.
	target transport.Address
	// asking makes the next attempt start with ASKING.
	asking bool
	// function is set if the latest attempt is an FCALL.
	function bool
	// blocking is set for a blocking command.
	blocking bool
	// timeout is its timeout. 0 means forever.
	timeout time.Duration
	// transaction is set if the operation is a transaction.
	transaction *transaction
	side        SideTask
}

// inBackground reports whether a task is exempt from the client's depth limit.
func (t *task) inBackground() bool {
	return t.blocking || t.watchesFirst() || (t.side != nil && t.side.base().Background)
}

// retry is a task that is scheduled to be sent.
type retry struct {
	at   time.Duration
	task *task
}

func (c *client) newTask(args []string) *task {
	if args[0] == compose.Input {
		return c.newComposed(args)
	}
	if args[0] == workload.InputSized {
		args = sized(args[1:])
	}
	if e, err := c.group.settings.SideTasks.parse(args); err != nil {
		panic("cluster: Validate accepted an invalid side task: " + err.Error())
	} else if e != nil {
		return c.newSideTask(e)
	}
	if linearizability.IsTransaction(args) {
		if t, err := c.newTransaction(args); err == nil {
			return t
		} // otherwise the node and the checker report the error
	}
	t := c.taskOf(args)
	spec := specOf(args)
	if spec == nil {
		return t // the node will reject it
	}
	t.op.readOnly = spec.Flags.Has(command.ReadOnly)
	t.timeout, t.blocking = facts.BlockTimeout(spec, args)
	if keys := keysAmong(spec, args); keys.Count > 0 {
		var crossSlot bool
		t.slot, crossSlot = c.history.touch(args, keys)
		t.keyed = true
		t.op.crossSlot = crossSlot && !c.env.Standalone()
		t.op.slot = t.slot
	}
	return t
}

// specOf returns a command's spec, or nil.
func specOf(args []string) *command.Spec {
	if len(args) == 1 {
		return command.Resolve([][]byte{[]byte(args[0])})
	}
	return command.Resolve([][]byte{[]byte(args[0]), []byte(args[1])})
}

// keysAmong returns the positions of a command's keys.
func keysAmong(spec *command.Spec, args []string) command.KeyRange {
	if !spec.Keys.Counted && spec.FindKeys == nil {
		keys, _ := spec.KeysAmong(len(args)) // the common case, which does not allocate
		return keys
	}
	words := make([][]byte, len(args))
	for i, arg := range args {
		words[i] = []byte(arg)
	}
	keys, _ := spec.KeyPositions(words)
	return keys
}

// taskOf returns a task for a new operation.
func (c *client) taskOf(args []string) *task {
	return &task{op: &Operation{Client: c.number, Args: args}}
}

// encode encodes a command. The result is valid until the next call.
func (c *client) encode(args ...string) []byte {
	c.encoded = resp.AppendCommand(c.encoded[:0], args...)
	return c.encoded
}
