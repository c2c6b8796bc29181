package core

import (
	"cmp"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
)

// A script that takes longer than a Step may goes on in the next ones, a slice in each:
//
//	EVAL ──► first slice ──► it has ended: the reply, as with any other command
//	                └──────► suspended: the data stand still ──► slice ──► slice ──► the reply, and everybody goes on
//
// While a script is suspended, the node takes its part in the cluster: it answers others, votes, and hears who lives. But no command of another client is
// executed, no key expires or is evicted, and the effects of the script so far are in a record of the log that is not sealed, whatever becomes of the
// configuration meanwhile. So what the script does is one unit for everybody. A slot may begin to move, but no other node is told what there is of its keys, or gets some, before the
// script has ended. Clients wait for busy-reply-threshold; then they are told that the node is busy, and may end the script if it has not written.

// suspendedScript is what a script needs to go on in another Step.
type suspendedScript struct {
	suspended bool
	client    *client
	// wall is the time at which it has begun, and by which it goes to its end; began is the same on the node's clock.
	wall  int64
	began time.Duration
	// next is when the next slice is due.
	next time.Duration
	// command is the one that has called it.
	command [][]byte
	// rest are the commands that follow the script in its transaction.
	rest []queuedCommand
	// asking says that the client has sent ASKING ahead of it, which counts to its end.
	asking bool
	// hides says that it leaves keys that are past their time.
	hides bool
	// muted says that nobody wants their replies.
	muted bool
	// killed says that a client has ended it.
	killed bool
	// settled are the slots that were this node's, and not on their way, when the script began. It makes keys of them to its end, also where they have begun to move.
	// Nil until it is suspended: a set is large.
	settled *slots.Set
	// calledOff are the imports that other nodes have called off meanwhile, which end behind the script.
	calledOff []func()
}

// sliceWork is how much a script does in one Step, unless Options.ScriptSlice says otherwise: some milliseconds.
const sliceWork = 300_000

const (
	errBusyScript   command.Error = "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
	errBusyFunction command.Error = "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE."
	errUnkillable   command.Error = "UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script " +
		"termination or kill the server in a hard way using the SHUTDOWN NOSAVE command."
	errKilled = "ERR Script killed by user with SCRIPT KILL..."
)

// scriptWork returns how much a script may do in this Step.
func (n *Node) scriptWork() int {
	work := cmp.Or(n.options.ScriptSlice, sliceWork)
	if n.options.Points.Take(points.ShortScriptSlice) {
		return min(work, sliceWork/10_000)
	}
	return work
}

// beginScript runs the first slice of a script, which is all of most.
func (n *Node) beginScript(ctx *command.Context, run *scriptRun) {
	if !ctx.InTransaction {
		n.endRecord()
	}
	n.script = run
	run.client, run.muted, run.wall, run.began = n.current, ctx.Reply == &n.muted, ctx.Wall, n.at.Now
	if run.engine.Run(n.scriptWork()) {
		run.engine.Reply(ctx.Reply)
		n.script = nil
		return
	}
	n.Continue(n.continueScript)
	settled := n.settled
	run.asking, run.hides, run.settled = ctx.Session.Asking, ctx.Replica, &settled
	run.suspended, run.next, run.command = true, n.at.Now+n.options.ScriptPause, cloneArguments(ctx.Args)
	n.journal.Hold(true)
	n.refreshDuties()
}

// endRecord gives what the Step has done so far a record of its own. It is called ahead of a script, and of a transaction with one: their record may be held for
// long, and who has written before is answered in this Step.
func (n *Node) endRecord() {
	n.share()
	n.journal.Seal()
}

// standsStill reports whether a script is suspended, so that the data must stay as they are.
func (n *Node) standsStill() bool { return n.script != nil && n.script.suspended }

// FinishesScript reports whether a script is executed, or waits to be, that began in an earlier Step.
func (n *Node) FinishesScript() bool { return n.standsStill() }

// continueScript runs another slice, and returns the reply if it was the last one.
func (n *Node) continueScript(int64) (parts [][]byte, done bool) {
	run, ctx, c := n.script, &n.context, n.script.client
	reply := resp.Writer{Protocol: c.session.Protocol}
	if run.killed {
		reply.Error(errKilled + run.engine.Position())
		run.engine.Stop()
		return [][]byte{reply.Buf}, true
	}
	if c.closed {
		c.session.Tracking.On = false // it hears of nothing any more
	}
	n.current = c
	n.sessions.Begin(&c.session)
	ctx.Session, ctx.Wall, ctx.Reply, ctx.Replica = &c.session, run.wall, &reply, run.hides
	c.session.Asking = run.asking
	done = run.engine.Run(n.scriptWork())
	c.session.Asking = false
	if done {
		run.engine.Reply(&reply)
	}
	n.current = nil
	if len(n.deferred) > 0 {
		n.sendDeferred(c) // behind the reply that is still to come
	}
	n.sessions.End()
	run.next = n.at.Now + n.options.ScriptPause
	return [][]byte{reply.Buf}, done
}

// endScript lets everybody go on, the commands first that follow the script in its transaction.
func (n *Node) endScript() {
	run := n.script
	n.script = nil
	n.journal.Hold(false)
	n.sync() // a sync that was asked for since the script began had nothing of what it has done
	n.refreshDuties()
	n.stirred, n.relaxed = true, true
	for _, code := range n.offered {
		n.receiveLibrary([]byte(code))
	}
	n.offered = nil
	for _, stabilize := range run.calledOff {
		stabilize()
	}
	if len(run.rest) > 0 && !run.client.closed {
		n.executeRest(run)
	}
	if n.script == nil {
		if n.loggedTie != nil {
			n.writeTie()
		}
		n.noteLife()
		n.release(heldByScript, func(*wait) bool { return true })
	}
}

// executeRest executes what follows a script in its transaction.
func (n *Node) executeRest(run *scriptRun) {
	c := run.client
	n.out.To(&c.out)
	n.beginCommand(c, &parsed{row: execRow})
	if run.muted {
		n.context.Reply = &n.muted
	}
	n.executeQueue(run.rest)
	n.current = nil
	if len(n.deferred) > 0 {
		n.sendDeferred(c)
	}
	n.sessions.End()
}

// waitsForScript makes a client wait while a script is suspended, or has it told that the node is busy. What would be refused anyway is refused at once.
func (n *Node) waitsForScript(c *client, p *parsed) bool {
	if p.err != nil || p.row != nil && p.row.Flags.Has(command.AllowBusy) {
		return false
	}
	if p.refusal = n.admit(c, p); p.refusal != nil {
		return false
	}
	end := n.script.began + time.Duration(n.settings.BusyReplyThreshold)*time.Millisecond
	if end <= n.at.Now {
		p.refusal = n.script.busy()
		return false
	}
	n.holdFor(heldByScript, c, end)
	return true
}

// endPatience has those go on who have waited for long enough, to be told that the node is busy.
func (n *Node) endPatience() {
	n.release(heldByScript, func(w *wait) bool { return w.end <= n.at.Now })
}

// busy is what those are told who have waited for the script.
func (r *scriptRun) busy() error {
	if r.function {
		return errBusyFunction
	}
	return errBusyScript
}

// KillScript implements command.Scripts.
func (n *Node) KillScript(function bool) error {
	switch {
	case !n.standsStill():
		return command.ErrNotBusy
	case n.script.function != function:
		return n.script.busy()
	case n.script.wrote:
		return errUnkillable
	}
	n.script.killed, n.script.next = true, n.at.Now
	return nil
}

// scriptDeadline returns when a suspended script goes on, or Never.
func (n *Node) scriptDeadline() time.Duration {
	if !n.standsStill() {
		return Never
	}
	return n.script.next
}
