package core

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/batch"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/scripting"
	"github.com/ember-cluster/ember/core/keyspace"
)

// This file connects Node to package scripting. It routes the commands of scripts, and holds the
// other clients while a script is suspended.

// scriptHost adapts Node to scripting.Host.
type scriptHost struct{ node *Node }

// Apply implements scripting.Host.
func (h scriptHost) Apply(mutation *keyspace.Mutation) { h.node.Apply(mutation) }

// Execute implements scripting.Host.
func (h scriptHost) Execute(p *clients.Request) {
	n := h.node
	if n.store.Log().Written() > 0 {
		n.waitForKeys(n.clients.Current, p)
	}
	n.run(p.Spec, p.Args, p.Slot)
	if n.stopwatch.Grouped() >= batch.WindowSize {
		n.stopwatch.EndGroup()
	}
}

// Suspend implements scripting.Host.
func (h scriptHost) Suspend(next command.Continuation) {
	n, stable := h.node, h.node.slots.Stable
	n.Continue(next)
	n.scripts.Running.Stable = &stable
	n.updateGates()
}

// WritesRefused implements scripting.Host.
func (h scriptHost) WritesRefused() error {
	if h.node.store.Status.BelowMinInSync {
		return command.TooFewReplicas()
	}
	return h.node.writesRefused()
}

// redirectScript is redirect for a script's command. A script that has written may finish even if
// the cluster went down, or if one of its slots became unassigned, because no other shard can get
// that slot before the script ends. It may also finish if the node has been deposed, because its
// writes become one entry, which must not hold half of a script.
func (n *Node) redirectScript(p *clients.Request) error {
	if run := n.scripts.Running; run.Wrote && !n.Joining() {
		owner, assigned := n.State().PrimaryOf(p.Slot)
		own, _ := n.State().ShardOf(n.ID())
		switch {
		case run.Suspended && own.Primary != n.ID() && (run.Stable.Contains(p.Slot) || run.Declares(p)):
			return nil
		case assigned:
			return n.redirectOwned(n.clients.Current, p, &owner)
		case run.Suspended && run.Stable.Contains(p.Slot):
			return nil
		}
	}
	return n.redirect(n.clients.Current, p)
}

// isInTransfer reports whether one of a command's keys is being transferred to another node.
func (n *Node) isInTransfer(p *clients.Request) bool {
	for key := range n.clients.Current.KeysOf(p) {
		if n.migration.Waits(p.Slot, key, true, n.clients.Current.MayWrite(p.Spec)) {
			return true
		}
	}
	return false
}

// AdmitKeys implements scripting.Host. The declared keys
// were checked when the script began.
func (h scriptHost) AdmitKeys(p *clients.Request) error {
	n, run := h.node, h.node.scripts.Running
	switch {
	case p.Keys == clients.CrossSlot:
		return scripting.ErrKeyElsewhere
	case n.slots.Stable.Contains(p.Slot) && n.serving && !(n.gates.mayBlock && n.blockedSlots.any()):
	case run.Suspended && run.Stable.Contains(p.Slot) && n.slots.Migrating.Contains(p.Slot):
		if n.isInTransfer(p) {
			return scripting.ErrKeyElsewhere
		}
	case run.Suspended && n.slots.Importing.Contains(p.Slot) && run.Declares(p):
		// The source lacked these keys when the script began. If it has restarted or failed over
		// since, this node would ask it again, but a script cannot wait.
	case n.migration.Frozen.Contains(p.Slot), n.blockedSlots.anyKeys() && n.awaitsKeys(n.clients.Current, p, p.Slot, false):
		return scripting.ErrKeyElsewhere
	default:
		return n.redirectScript(p)
	}
	return nil
}

// ScriptSuspended reports whether a script that began in an earlier step has yet to finish.
func (n *Node) ScriptSuspended() bool { return n.scripts.Suspended() }

// endScript does what was deferred during a script, runs the rest of its transaction, and resumes
// the other clients.
func (n *Node) endScript() {
	run := n.scripts.Running
	n.scripts.End()
	n.updateGates()
	n.dirty.Cluster, n.dirty.Replies = true, true
	for _, stabilize := range run.DeferredAborts {
		stabilize()
	}
	if len(run.Rest) > 0 {
		n.executeRest(run)
	}
	if n.scripts.Running == nil {
		n.store.WriteDeferred()
		n.clients.Release(clients.HeldByScript)
	}
}

// executeRest executes what follows a script in its transaction. If the client has disconnected,
// the writes still run, because the transaction is atomic. Other commands do not, because they may
// need the connection.
func (n *Node) executeRest(run *scripting.Run) {
	c := run.Client
	n.out.To(&c.Out)
	n.beginCommand(c, &clients.Request{Spec: execSpec})
	if run.Muted || c.Closed {
		n.muted.Buf, n.muted.Protocol = n.muted.Buf[:0], c.Session.Protocol
		n.context.Reply = &n.muted
	}
	if c.Closed {
		run.Rest = slices.DeleteFunc(run.Rest, func(q clients.Queued) bool { return !c.MayWrite(q.Spec) && q.Spec.Name != "select" })
	}
	n.executeQueue(run.Rest)
	n.clients.EndCommand(c)
}

// holdForScript holds a client while a script is suspended, or sets its refusal to BUSY. A command
// that would be refused anyway is refused at once.
func (n *Node) holdForScript(c *clients.Client, p *clients.Request) bool {
	if p.Err != nil || p.Spec != nil && p.Spec.Flags.Has(command.AllowBusy) {
		return false
	}
	// A redirect may have to wait for a migration, which in turn waits for the script.
	if !n.blockedSlots.any() {
		if p.Refusal = n.admit(c, p); p.Refusal != nil {
			return false
		}
	}
	end := n.scripts.Running.Began() + time.Duration(n.settings.BusyReplyThreshold)*time.Millisecond
	if end <= n.at.Now {
		p.Refusal = n.scripts.Running.Busy()
		return false
	}
	n.clients.Hold(clients.HeldByScript, c, end)
	return true
}
