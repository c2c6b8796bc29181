package scripting

import (
	"bytes"
	"cmp"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
)

// This file runs long scripts in slices, one per step:
//
//	EVAL ─► first slice ─► done: reply, like any other command
//	             └───────► suspended ─► slice ─► slice ─► reply, and other clients resume
//
// While a script is suspended the node keeps up gossip and raft. To keep the script atomic, no
// other client's command runs, no key expires or is evicted, and the script's mutations stay in one
// unsealed record. A slot may begin to migrate, but no other node gets its keys or learns about
// them until the script ends (admission.go). Clients wait for busy-reply-threshold. After that they
// get BUSY, and may kill the script if it has not written.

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
	// AfterMigrate is set if a MIGRATE preceded the script in its transaction.
	AfterMigrate bool
	// asking is set if ASKING preceded the script. It lasts until the script ends.
	asking bool
	// caching is set if CLIENT CACHING preceded the script or its transaction. It lasts until that ends.
	caching bool
	// hidesExpired is set if the script's reads hide expired keys instead of deleting them.
	hidesExpired bool
	// Muted is set if the replies are suppressed (CLIENT REPLY).
	Muted bool
	// killed is set by SCRIPT KILL and FUNCTION KILL.
	killed bool
	// aborted is the reply of a script that Abort has stopped.
	aborted error
}

// sliceWork is the default of Options.Slice. It takes a few milliseconds.
const sliceWork = 300_000

// Redis's errors for clients that find a script running.
const (
	ErrBusyScript   command.Error = "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE."
	ErrBusyFunction command.Error = "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE."
	errUnkillable   command.Error = "UNKILLABLE Sorry the script already executed write commands against the dataset. " +
		"You can either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE command."
	errKilled = "ERR Script killed by user with SCRIPT KILL..."
)

// sliceSize returns how much work a script may do in this step.
func (sr *Runner) sliceSize() int {
	work := cmp.Or(sr.options.Slice, sliceWork)
	if sr.points.Take(marks.ShortScriptSlice) {
		return min(work, sliceWork/10_000)
	}
	return work
}

// beginScript runs a script's first slice, which is enough for most scripts.
func (sr *Runner) beginScript(ctx *command.Context, run *Run) {
	sr.Running = run
	run.Client = sr.clients.Current
	run.wall = ctx.Wall
	run.began = sr.at.Now
	if sr.runSlice(run, ctx.Reply) {
		*run = Run{}
		sr.Running = nil
		sr.spare = run
		return
	}
	run.asking = ctx.Session.Asking
	run.caching = ctx.Session.Tracking.Caching
	run.hidesExpired = *sr.hidesExpired
	run.Suspended = true
	run.next = sr.at.Now + sr.options.Pause
	run.command = clients.CloneArguments(ctx.Args)
	run.keys.declared = clients.CloneArguments(run.keys.declared)
	sr.unit.wall = run.wall
	sr.store.Hold()
	sr.host.Suspend(sr.continueScript)
}

// runSlice runs one slice. If that ends the script, it writes the reply and returns true.
func (sr *Runner) runSlice(run *Run, reply *resp.Writer) (done bool) {
	done = run.engine.Run(sr.sliceSize())
	if done {
		start := reply.Len()
		run.engine.Reply(reply)
		if run.needsPrimary {
			sr.redirectRefusal(run, reply, start)
		}
	}
	return done
}

// redirectRefusal replaces the READONLY error that begins at start with a redirect. After a failover,
// only that makes a client look for the new primary. The client runs the script again there, so it
// must have had no effect.
func (sr *Runner) redirectRefusal(run *Run, reply *resp.Writer, start int) {
	hasFailed := bytes.HasPrefix(reply.Buf[start:], []byte("-READONLY "))
	if sr.options.Redirect != nil && hasFailed && !run.published {
		reply.Truncate(start)
		reply.Error(sr.options.Redirect(run.Client, run.slot).Error())
	}
}

// Suspended reports whether a script is suspended. The data must not change until it ends.
func (sr *Runner) Suspended() bool { return sr.Running != nil && sr.Running.Suspended }

// Wall returns the wall time by which routing judges expiry. It does not advance from a script's
// suspension to the end of its transaction, which would otherwise lose a key between two commands.
func (sr *Runner) Wall() int64 {
	if sr.Admission != nil {
		return min(sr.unit.wall, sr.at.Wall)
	}
	return sr.at.Wall
}

// Restore gives the context what it had when the script began.
func (sr *Runner) Restore(run *Run) {
	sr.context.Session = &run.Client.Session
	sr.context.Session.Asking = run.asking
	sr.context.Session.Tracking.Caching = run.caching
	sr.context.Wall = run.wall
	*sr.hidesExpired = run.hidesExpired
}

// continueScript runs another slice, and returns the reply if it was the last one.
func (sr *Runner) continueScript(int64) (parts [][]byte, done bool) {
	run, ctx, c := sr.Running, sr.context, sr.Running.Client
	reply := resp.Writer{Protocol: c.Session.Protocol, PieceSize: sr.at.Scale.Of(step.MaxArena)}
	if run.aborted != nil {
		reply.Error(run.aborted.Error())
		run.engine.Stop()
		return [][]byte{reply.Buf}, true
	}
	if run.killed {
		reply.Error(errKilled + run.engine.Position())
		run.engine.Stop()
		return [][]byte{reply.Buf}, true
	}
	sr.clients.Current = c
	sr.sessions.Begin(&c.Session)
	sr.Restore(run)
	ctx.Reply = &reply
	done = sr.runSlice(run, &reply)
	c.Session.Asking = false
	c.Session.Tracking.Caching = false
	sr.clients.EndCommand(c)
	run.next = sr.at.Now + sr.options.Pause
	for at := 0; at < reply.Len(); {
		piece := reply.From(at)
		parts = append(parts, piece)
		at += len(piece)
	}
	return parts, done
}

// Abort makes the suspended script fail at its next slice, which is due at once. Neither it nor its
// transaction may have changed data.
func (sr *Runner) Abort(why string) {
	if sr.ChangedData() {
		panic("core: a script that has written cannot be aborted")
	}
	code := "TRYAGAIN"
	if sr.Running.published {
		code = "ERR" // clients repeat a command after TRYAGAIN
	}
	sr.Running.aborted = command.Error(code + " The script was stopped before it wrote anything, because " + why)
	sr.Running.next = sr.at.Now
}

// Aborted returns the error with which Abort has stopped the script, or nil.
func (r *Run) Aborted() error { return r.aborted }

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
	sr.Running.killed = true
	sr.Running.next = sr.at.Now
	return nil
}

// NextDeadline returns when the suspended script's next slice is due, or Never.
func (sr *Runner) NextDeadline() time.Duration {
	if !sr.Suspended() {
		return step.Never
	}
	return sr.Running.next
}
