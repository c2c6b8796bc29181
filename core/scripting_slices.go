package core

import (
	"cmp"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
)

// This file runs long scripts in slices, one per step:
//
//	EVAL ─► first slice ─► done: reply, like any other command
//	             └───────► suspended ─► slice ─► slice ─► reply, and other clients resume
//
// While a script is suspended the node keeps up gossip and raft. To keep the script atomic, no
// other client's command runs, no key expires or is evicted, and the script's mutations stay in one
// unsealed record, whatever happens to the configuration. A slot may begin to migrate, but no other
// node gets its keys or learns about them until the script ends. Clients wait for
// busy-reply-threshold. After that they get BUSY, and may kill the script if it has not written.

// suspendedScript is what a script needs to continue in a later step.
type suspendedScript struct {
	suspended bool
	client    *client
	// wall is the wall time at the script's start, which it sees throughout. began is the same
	// instant on the monotonic clock.
	wall  int64
	began time.Duration
	// next is when the next slice is due.
	next time.Duration
	// command is the command that started the script.
	command [][]byte
	// rest are the commands that follow the script in its transaction.
	rest []queuedCommand
	// asking is set if ASKING preceded the script. It lasts until the script ends.
	asking bool
	// hidesExpired is set if the script hides expired keys instead of deleting them.
	hidesExpired bool
	// muted is set if the replies are suppressed (CLIENT REPLY).
	muted bool
	// killed is set by SCRIPT KILL and FUNCTION KILL.
	killed bool
	// stable are the node's stable slots at the script's start. It may create keys in them even
	// after they begin to migrate. It is nil until the script is suspended, because a set is large.
	stable *slots.Set
	// deferredAborts are the aborts of imports that other nodes requested meanwhile.
	deferredAborts []func()
}

// sliceWork is the default of Options.ScriptSlice. It takes a few milliseconds.
const sliceWork = 300_000

const (
	errBusyScript   command.Error = "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
	errBusyFunction command.Error = "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE."
	errUnkillable   command.Error = "UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script " +
		"termination or kill the server in a hard way using the SHUTDOWN NOSAVE command."
	errKilled = "ERR Script killed by user with SCRIPT KILL..."
)

// sliceSize returns how much work a script may do in this step.
func (sr *scriptRunner) sliceSize() int {
	work := cmp.Or(sr.options.ScriptSlice, sliceWork)
	if sr.options.Points.Take(points.ShortScriptSlice) {
		return min(work, sliceWork/10_000)
	}
	return work
}

// beginScript runs a script's first slice, which is enough for most scripts.
func (n *Node) beginScript(ctx *command.Context, run *scriptRun) {
	if !ctx.InTransaction {
		n.store.EndRecord()
	}
	n.scripts.running = run
	run.client, run.muted, run.wall, run.began = n.current, ctx.Reply == &n.muted, ctx.Wall, n.at.Now
	if run.engine.Run(n.scripts.sliceSize()) {
		run.engine.Reply(ctx.Reply)
		n.scripts.running = nil
		return
	}
	n.Continue(n.continueScript)
	stable := n.slots.stable
	run.asking, run.hidesExpired, run.stable = ctx.Session.Asking, ctx.Replica, &stable
	run.suspended, run.next, run.command = true, n.at.Now+n.options.ScriptPause, cloneArguments(ctx.Args)
	n.store.Hold(true)
	n.updateGates()
}

// suspended reports whether a script is suspended. The data must not change until it ends.
func (sr *scriptRunner) suspended() bool { return sr.running != nil && sr.running.suspended }

// ScriptSuspended reports whether a script that began in an earlier step has yet to finish.
func (n *Node) ScriptSuspended() bool { return n.scripts.suspended() }

// continueScript runs another slice, and returns the reply if it was the last one.
func (n *Node) continueScript(int64) (parts [][]byte, done bool) {
	run, ctx, c := n.scripts.running, &n.context, n.scripts.running.client
	reply := resp.Writer{Protocol: c.session.Protocol}
	if run.killed {
		reply.Error(errKilled + run.engine.Position())
		run.engine.Stop()
		return [][]byte{reply.Buf}, true
	}
	if c.closed {
		c.session.Tracking.On = false // it can no longer receive invalidations
	}
	n.current = c
	n.sessions.Begin(&c.session)
	ctx.Session, ctx.Wall, ctx.Reply, ctx.Replica = &c.session, run.wall, &reply, run.hidesExpired
	c.session.Asking = run.asking
	done = run.engine.Run(n.scripts.sliceSize())
	c.session.Asking = false
	if done {
		run.engine.Reply(&reply)
	}
	n.current = nil
	if len(n.pushes.deferred) > 0 {
		n.pushes.sendDeferred(c) // queued after the script's promised reply
	}
	n.sessions.End()
	run.next = n.at.Now + n.options.ScriptPause
	return [][]byte{reply.Buf}, done
}

// endScript does what was deferred during a script, runs the rest of its transaction, and resumes
// the other clients.
func (n *Node) endScript() {
	run := n.scripts.running
	n.scripts.running = nil
	n.store.Hold(false)
	n.store.SyncSoon() // a sync requested meanwhile did not cover the script's record
	n.updateGates()
	n.dirty.Cluster, n.dirty.Replies = true, true
	for _, code := range n.scripts.deferredLibraries {
		n.receiveLibrary([]byte(code))
	}
	n.scripts.deferredLibraries = nil
	for _, stabilize := range run.deferredAborts {
		stabilize()
	}
	if len(run.rest) > 0 && !run.client.closed {
		n.executeRest(run)
	}
	if n.scripts.running == nil {
		n.store.WriteDeferred()
		n.release(heldByScript, func(*wait) bool { return true })
	}
}

// executeRest executes what follows a script in its transaction.
func (n *Node) executeRest(run *scriptRun) {
	c := run.client
	n.out.To(&c.out)
	n.beginCommand(c, &parsed{spec: execSpec})
	if run.muted {
		n.context.Reply = &n.muted
	}
	n.executeQueue(run.rest)
	n.current = nil
	if len(n.pushes.deferred) > 0 {
		n.pushes.sendDeferred(c)
	}
	n.sessions.End()
}

// holdForScript holds a client while a script is suspended, or sets its refusal to BUSY. A command
// that would be refused anyway is refused at once.
func (n *Node) holdForScript(c *client, p *parsed) bool {
	if p.err != nil || p.spec != nil && p.spec.Flags.Has(command.AllowBusy) {
		return false
	}
	if p.refusal = n.admit(c, p); p.refusal != nil {
		return false
	}
	end := n.scripts.running.began + time.Duration(n.settings.BusyReplyThreshold)*time.Millisecond
	if end <= n.at.Now {
		p.refusal = n.scripts.running.busy()
		return false
	}
	n.waits.add(heldByScript, c, end)
	return true
}

// resumeBusy resumes the clients that have waited for busy-reply-threshold, so that they get BUSY.
func (n *Node) resumeBusy() {
	n.release(heldByScript, func(w *wait) bool { return w.end <= n.at.Now })
}

// busy returns the BUSY error for this script.
func (r *scriptRun) busy() error {
	if r.function {
		return errBusyFunction
	}
	return errBusyScript
}

// KillScript implements command.Scripts.
func (n *Node) KillScript(function bool) error {
	switch {
	case !n.scripts.suspended():
		return command.ErrNotBusy
	case n.scripts.running.function != function:
		return n.scripts.running.busy()
	case n.scripts.running.wrote:
		return errUnkillable
	}
	n.scripts.running.killed, n.scripts.running.next = true, n.at.Now
	return nil
}

// deadline returns when the suspended script's next slice is due, or Never.
func (sr *scriptRunner) deadline() time.Duration {
	if !sr.suspended() {
		return Never
	}
	return sr.running.next
}
