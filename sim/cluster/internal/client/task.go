package client

import (
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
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
	// timeout is how long the command may block, by which the client extends its wait for a reply.
	timeout time.Duration
	// transaction is set if the operation is a transaction.
	transaction *transaction
	side        SideTask
}

// inBackground reports whether a task is exempt from the client's depth limit.
func (t *task) inBackground() bool {
	return t.blocks() || t.watchesFirst() || (t.side != nil && t.side.base().Background)
}

// blocks reports whether the task is a blocking operation.
func (t *task) blocks() bool { return t.op != nil && t.op.blocking }

// takeRedirect reports whether an attempt must begin with ASKING. It clears the redirect, which
// applies to one attempt only.
func (t *task) takeRedirect() (asking bool) {
	asking = t.asking
	t.target = transport.Address{}
	t.asking = false
	return asking
}

// timer is a step of a task that the client takes at a later time.
type timer struct {
	at   time.Duration
	task *task
	step func()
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
	spec := c.recordKeys(t, args)
	if spec == nil {
		return t // the node will reject it
	}
	t.op.readOnly = spec.Flags.Has(command.ReadOnly)
	t.op.timeout, t.op.blocking = facts.BlockTimeout(spec, args)
	t.timeout = t.op.timeout
	return t
}

// recordKeys records the keys of one command of a task, and the slot of the task's first key. It
// returns the command's spec, or nil.
func (c *client) recordKeys(t *task, args []string) *command.Spec {
	spec, keys := resolve(args)
	for _, key := range keys {
		slot := c.history.slot(key)
		if !t.keyed {
			t.slot = slot
			t.keyed = true
			t.op.slot = slot
		}
		if slot != t.slot && !c.env.Standalone() {
			t.op.crossSlot = true
		}
	}
	return spec
}

// resolve returns a command's spec and its keys, or nil for both if the command is unknown.
func resolve(args []string) (spec *command.Spec, keys []string) {
	words := make([][]byte, len(args))
	for i, arg := range args {
		words[i] = []byte(arg)
	}
	spec = command.Resolve(words)
	if spec == nil || len(args) == 1 {
		return spec, nil
	}
	positions, _ := spec.KeyPositions(words)
	for i := range positions.Count {
		keys = append(keys, args[positions.At(i)])
	}
	return spec, keys
}

// taskOf returns a task for a new operation.
func (c *client) taskOf(args []string) *task {
	return &task{op: &Operation{Client: c.number, Args: args}}
}
