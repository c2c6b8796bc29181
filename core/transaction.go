package core

import (
	"iter"
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/preempt"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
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
	queue []queuedCommand
	// queueSlot and queueKeys say where the keys of all queued commands are.
	queueSlot slots.Slot
	queueKeys keyState
	// queueBytes is the size of the queue.
	queueBytes int
}

// queuedCommand is an admitted command with its own copy of the arguments.
type queuedCommand struct {
	spec *command.Spec
	args [][]byte
	slot slots.Slot
}

// mayTakeLong reports whether the command may be a script, which can span several steps.
func (q queuedCommand) mayTakeLong() bool { return q.spec.Categories&command.ScriptingCategory != 0 }

// queuedOverhead is the memory charged per queued command and per argument, besides the bytes.
const queuedOverhead = 64

var execSpec = command.Lookup([]byte("exec"))

// enqueue queues a command for EXEC, unless the transaction is already certain to abort.
func (n *Node) enqueue(c *client, p *parsed) {
	n.context.Reply.Simple("QUEUED")
	if t := &c.session.Transaction; t.Failed || t.Changed {
		return
	}
	size := 0
	for _, arg := range p.args {
		size += len(arg)
	}
	args := make([][]byte, len(p.args))
	if size >= n.clients.largeArgument && fills(size, n.batch.droppedInput(c, n.at.Scale)) {
		copy(args, p.args) // the command keeps its input buffer
	} else {
		bytes := make([]byte, 0, size)
		for i, arg := range p.args {
			start := len(bytes)
			bytes = preempt.Append(bytes, arg)
			args[i] = bytes[start:len(bytes):len(bytes)]
		}
	}
	c.queue = append(c.queue, queuedCommand{spec: p.spec, args: args, slot: p.slot})
	switch {
	case p.keys == keyless:
	case c.queueKeys == keyless:
		c.queueSlot, c.queueKeys = p.slot, oneSlot
	case c.queueSlot != p.slot:
		c.queueKeys = crossSlot
	}
	size += queuedOverhead * (1 + len(p.args))
	c.session.Transaction.Commands++
	c.session.Transaction.Bytes += size
	c.queueBytes += size
	n.clients.queued += size
}

// Execute implements command.Server. The queue is dropped when the command is over.
func (n *Node) Execute(ctx *command.Context) {
	queue, own, ownArgs := n.current.queue, ctx.Row, ctx.Args
	ctx.Reply.Array(len(queue))
	if slices.ContainsFunc(queue, queuedCommand.mayTakeLong) {
		n.store.EndRecord()
	}
	n.executeQueue(queue)
	ctx.Row, ctx.Args = own, ownArgs
}

// executeQueue executes queued commands. If a script is suspended, endScript runs the rest.
func (n *Node) executeQueue(queue []queuedCommand) {
	ctx := &n.context
	ctx.InTransaction = true
	migrates := false
	for i := range queue {
		if migrates && n.touchesMigrated(&queue[i]) {
			ctx.Reply.Error(errKeyBeingMigrated.Error())
			continue
		}
		if n.gates.slowAdmit && n.cluster.Resetting() && queue[i].spec.Flags.Has(command.Write) {
			ctx.Reply.Error(redirect.ClusterDown.Error())
			continue
		}
		migrates = migrates || queue[i].spec == migrateSpec
		if !ctx.Session.Unrestricted {
			if err := ctx.PermitQueued(queue[i].spec, queue[i].args); err != nil {
				ctx.Reply.Error(err.Error())
				continue
			}
		}
		n.run(queue[i].spec, queue[i].args, queue[i].slot)
		if n.scripts.suspended() {
			n.scripts.running.rest = queue[i+1:]
			break
		}
	}
	n.proposeDraft()
	ctx.InTransaction, n.takeovers.disclaimed = false, slots.Set{}
}

func (ct *clientTable) dropQueue(c *client) {
	ct.queued -= c.queueBytes
	c.transaction = transaction{}
}

// refuse answers a command that was not admitted. Inside MULTI it makes the later EXEC abort; a
// refused EXEC aborts at once.
func (n *Node) refuse(c *client, p *parsed, err error) {
	n.options.Marks.Hit(marks.CommandRefused)
	// A refusal reveals something about the keys too. After a lease timeout it must not wait,
	// because nothing commits.
	if n.store.Log().Written() > 0 && !n.store.Status.LeaseTimedOut {
		n.waitForKeys(c, p)
	}
	n.context.Statistics.Rejected(p.spec)
	switch {
	case p.spec != execSpec:
		c.session.Transaction.Failed = c.session.Transaction.Open
	case isRedirect(err):
		n.options.Marks.Hit(marks.TransactionRedirected)
		n.sessions.EndTransaction(&c.session)
	default:
		err = command.ExecAbort(err)
		n.sessions.EndTransaction(&c.session)
	}
	start := len(n.context.Reply.Buf)
	n.context.Reply.Error(err.Error())
	n.context.Statistics.Failed(n.context.Reply.Buf[start+1:])
}

// keysOf yields the keys of a command, or of all commands that EXEC would run.
func (c *client) keysOf(p *parsed) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		all := c.queue
		if p.spec != execSpec {
			all = []queuedCommand{{spec: p.spec, args: p.args}}
		}
		for i := range all {
			keys, _ := all[i].spec.KeyPositions(all[i].args)
			for at := range keys.Count {
				if !yield(all[i].args[keys.At(at)]) {
					return
				}
			}
		}
	}
}

// firstKeyOf returns the first key of keysOf, or nil.
func (c *client) firstKeyOf(p *parsed) []byte {
	for key := range c.keysOf(p) {
		return key
	}
	return nil
}
