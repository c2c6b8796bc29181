package scripting

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step"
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
	Suspended bool
	Client    *clients.Client
	// wall is the wall time at the script's start, which it sees throughout. began is the same
	// instant on the monotonic clock.
	wall  int64
	began time.Duration
	// next is when the next slice is due.
	next time.Duration
	// command is the command that started the script.
	command [][]byte
	// Rest are the commands that follow the script in its transaction.
	Rest []clients.Queued
	// asking is set if ASKING preceded the script. It lasts until the script ends.
	asking bool
	// hidesExpired is set if the script hides expired keys instead of deleting them.
	hidesExpired bool
	// Muted is set if the replies are suppressed (CLIENT REPLY).
	Muted bool
	// killed is set by SCRIPT KILL and FUNCTION KILL.
	killed bool
	// Stable are the node's stable slots at the script's start. It may create keys in them even
	// after they begin to migrate. The host sets it when the script is suspended, because a set is
	// large.
	Stable *slots.Set
	// DeferredAborts are the aborts of imports that other nodes requested meanwhile.
	DeferredAborts []func()
}

// sliceWork is the default of Options.Slice. It takes a few milliseconds.
const sliceWork = 300_000

// Redis's errors for clients that find a script running.
const (
	ErrBusyScript   command.Error = "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
	ErrBusyFunction command.Error = "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE."
	errUnkillable   command.Error = "UNKILLABLE Sorry the script already executed write commands against the dataset. You can either wait the script " +
		"termination or kill the server in a hard way using the SHUTDOWN NOSAVE command."
	errKilled = "ERR Script killed by user with SCRIPT KILL..."
)

// sliceSize returns how much work a script may do in this step.
func (sr *Runner) sliceSize() int {
	work := cmp.Or(sr.options.Slice, sliceWork)
	if sr.points.Take(points.ShortScriptSlice) {
		return min(work, sliceWork/10_000)
	}
	return work
}

// beginScript runs a script's first slice, which is enough for most scripts.
func (sr *Runner) beginScript(ctx *command.Context, run *Run) {
	if !ctx.InTransaction {
		sr.store.EndRecord()
	}
	sr.Running = run
	run.Client, run.wall, run.began = sr.clients.Current, ctx.Wall, sr.at.Now
	if run.engine.Run(sr.sliceSize()) {
		run.engine.Reply(ctx.Reply)
		sr.Running = nil
		return
	}
	run.asking, run.hidesExpired = ctx.Session.Asking, ctx.Replica
	run.Suspended, run.next, run.command = true, sr.at.Now+sr.options.Pause, clients.CloneArguments(ctx.Args)
	sr.store.Hold(true)
	sr.host.Suspend(sr.continueScript)
}

// Suspended reports whether a script is suspended. The data must not change until it ends.
func (sr *Runner) Suspended() bool { return sr.Running != nil && sr.Running.Suspended }

// Wall returns the wall time by which routing judges expiry. It does not advance while a script is
// suspended, because the script would otherwise lose a key between two of its commands.
func (sr *Runner) Wall() int64 {
	if sr.Suspended() {
		return min(sr.Running.wall, sr.at.Wall)
	}
	return sr.at.Wall
}

// continueScript runs another slice, and returns the reply if it was the last one.
func (sr *Runner) continueScript(int64) (parts [][]byte, done bool) {
	run, ctx, c := sr.Running, sr.context, sr.Running.Client
	reply := resp.Writer{Protocol: c.Session.Protocol}
	if run.killed {
		reply.Error(errKilled + run.engine.Position())
		run.engine.Stop()
		return [][]byte{reply.Buf}, true
	}
	if c.Closed {
		c.Session.Tracking.On = false // it can no longer receive invalidations
	}
	sr.clients.Current = c
	sr.sessions.Begin(&c.Session)
	ctx.Session, ctx.Wall, ctx.Reply, ctx.Replica = &c.Session, run.wall, &reply, run.hidesExpired
	c.Session.Asking = run.asking
	done = run.engine.Run(sr.sliceSize())
	c.Session.Asking = false
	if done {
		run.engine.Reply(&reply)
	}
	sr.clients.EndCommand(c)
	run.next = sr.at.Now + sr.options.Pause
	return [][]byte{reply.Buf}, done
}

// End forgets a suspended script whose last slice has run, and loads the libraries that have
// arrived meanwhile.
func (sr *Runner) End() {
	sr.Running = nil
	sr.store.Hold(false)
	sr.store.SyncSoon() // a sync requested meanwhile did not cover the script's record
	sr.ReceiveDeferredLibraries()
}

// Declares reports whether a suspended script has declared all keys of one of its commands.
func (r *Run) Declares(p *clients.Request) bool {
	count, _ := strconv.Atoi(string(r.command[2])) // EVAL script numkeys key...
	for key := range r.Client.KeysOf(p) {
		if !slices.ContainsFunc(r.command[3:3+count], func(declared []byte) bool { return bytes.Equal(declared, key) }) {
			return false
		}
	}
	return true
}

// Began returns when the script started.
func (r *Run) Began() time.Duration { return r.began }

// Busy returns the BUSY error for this script.
func (r *Run) Busy() error {
	if r.function {
		return ErrBusyFunction
	}
	return ErrBusyScript
}

// KillScript runs SCRIPT KILL, or FUNCTION KILL.
func (sr *Runner) KillScript(function bool) error {
	switch {
	case !sr.Suspended():
		return command.ErrNotBusy
	case sr.Running.function != function:
		return sr.Running.Busy()
	case sr.Running.Wrote:
		return errUnkillable
	}
	sr.Running.killed, sr.Running.next = true, sr.at.Now
	return nil
}

// NextDeadline returns when the suspended script's next slice is due, or Never.
func (sr *Runner) NextDeadline() time.Duration {
	if !sr.Suspended() {
		return step.Never
	}
	return sr.Running.next
}
