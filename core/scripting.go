package core

import (
	"time"

	"github.com/ember-cluster/ember/core/internal/batch"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/scripting"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file connects Node to package scripting. It holds the other clients while a script is
// suspended, and ends the script. script_keys.go routes its commands.

// scriptHost adapts Node to scripting.Host.
type scriptHost struct{ node *Node }

// Apply implements scripting.Host.
func (h scriptHost) Apply(mutation *keyspace.Mutation) { h.node.Apply(mutation) }

// Execute implements scripting.Host.
func (h scriptHost) Execute(p *clients.Request) {
	n := h.node
	if n.store.Commits.Newest() > 0 {
		n.waitForKeys(n.clients.Current, p)
	}
	n.run(p.Spec, p.Args, p.Slot)
	if n.stopwatch.Grouped() >= batch.WindowSize {
		n.stopwatch.EndGroup()
	}
}

// Suspend implements scripting.Host.
func (h scriptHost) Suspend(next command.Continuation) {
	n := h.node
	commandHost{n}.Continue(next)
	if n.scripts.Admission == nil { // otherwise an earlier script of the transaction was suspended
		n.scripts.Admission = n.admission()
	}
	n.updateGates()
}

// WritesRefused implements scripting.Host.
func (h scriptHost) WritesRefused() error {
	if h.node.store.Status.BelowMinInSync {
		return command.TooFewReplicas()
	}
	if h.node.store.Status.ReserveReached {
		return errDiskReserve
	}
	return h.node.writesRefused()
}

// ScriptSuspended reports whether a script that began in an earlier step, or the rest of its
// transaction, has yet to finish.
func (n *Node) ScriptSuspended() bool { return n.scripts.Admission != nil }

// abortScript stops a suspended script that has written nothing. It runs no further instruction,
// and its client gets an error later in this step.
func (n *Node) abortScript(why string) {
	n.scripts.Abort(why)
	n.store.Release()
}

// endScript runs the rest of a script's transaction. Unless another script is suspended then, it
// does what was deferred. The other clients resume in the next step.
func (n *Node) endScript() {
	run, admission := n.scripts.Running, n.scripts.Admission
	n.scripts.Running = nil
	n.dirty.Cluster = true
	n.dirty.Replies = true
	if len(run.Rest) > 0 {
		n.executeRest(run)
	}
	if n.scripts.Suspended() {
		return
	}
	n.scripts.Admission = nil
	n.store.Release()
	n.store.Copies.Reconcile()
	n.updateGates()
	n.scripts.ReceiveDeferredLibraries()
	n.scripts.ReceiveDeferredScripts()
	n.shared.Apply()
	n.reshard.Follow()
	for _, stabilize := range admission.DeferredAborts {
		stabilize()
	}
	if !run.Client.Closed {
		n.clients.Yield(run.Client) // the clients that have waited go before its next command
	}
}

// executeRest executes what follows a script in its transaction. An admitted transaction belongs to
// the node, so all of it runs even if its client has disconnected.
func (n *Node) executeRest(run *scripting.Run) {
	c := run.Client
	pushes := n.out.TakePushes(&c.Out) // they must follow the whole reply to EXEC
	n.out.To(&c.Out)
	n.beginCommand(c, &clients.Request{Spec: execSpec})
	n.scripts.Restore(run)
	if run.Muted || c.Closed {
		n.muted.Buf = n.muted.Buf[:0]
		n.muted.Protocol = c.Session.Protocol
		n.context.Reply = &n.muted
	}
	if err := run.Aborted(); err != nil {
		for range run.Rest {
			n.context.Reply.Error(err.Error())
		}
	} else {
		n.executeQueue(run.Rest, run.AfterMigrate)
	}
	c.Session.Asking = false
	c.Session.Tracking.Caching = false
	n.out.ReturnPushes(&c.Out, pushes)
	n.clients.EndCommand(c)
	n.out.Flush() // now, because a long reply makes the client's next command wait
}

// holdForScript holds a client while a script is suspended, or sets its refusal to BUSY. A command
// that would be refused anyway is refused at once.
func (n *Node) holdForScript(c *clients.Client, p *clients.Request) bool {
	if p.Err != nil || (p.Spec != nil && p.Spec.Flags.Has(command.AllowBusy)) {
		return false
	}
	// A redirect may have to wait for a migration, which in turn waits for the script. In an open
	// slot it depends on the keys, which the script may have changed.
	if !n.blockedSlots.any() && n.slots.Migrating.Empty() && n.slots.Importing.Empty() {
		p.Refusal = n.admit(c, p)
		if p.Refusal != nil {
			return false
		}
	}
	end := n.scripts.Running.Began() + time.Duration(min(n.settings.BusyReplyThreshold, century.Milliseconds()))*time.Millisecond
	if end <= n.at.Now {
		p.Refusal = n.scripts.Running.Busy()
		return false
	}
	n.clients.Hold(clients.HeldByScript, c, end)
	return true
}

// century bounds busy-reply-threshold, so that the deadline does not overflow.
const century = 100 * 365 * 24 * time.Hour
