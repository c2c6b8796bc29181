package core

import (
	"strings"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/slotload"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/store/session"
)

// This file executes one command. Most commands take the fast path in run_fast.go instead.

// execute runs one command and writes its reply, or an error in its place.
func (n *Node) execute(c *clients.Client, p *clients.Request) {
	n.out.To(&c.Out)
	if p.Err != nil {
		n.counters.ProtocolErrors++
		n.out.Writer.Error(p.Err.Error())
		c.Session.CloseAfterReply = true
		n.afterCommand(c)
		return
	}
	c.Ordinal++
	n.counters.Commands++
	n.beginCommand(c, p)
	err := p.Refusal
	if err == nil {
		err = n.admit(c, p)
	}
	switch {
	case err != nil && p.Spec == nil && command.SpeaksHTTP(p.Args[0]):
		n.clients.RejectHTTP(c)
	case err != nil:
		n.refuse(c, p, err)
	case c.Session.Transaction.Open && !p.Spec.Immediate:
		n.context.Reply.Simple("QUEUED")
		n.clients.Enqueue(c, p, n.batch.DroppedInput(c))
		if n.load.On() && p.Keys == clients.OneSlot {
			n.load.Add(p.Slot, slotload.Load{In: int64(n.requestSize(p)), Out: int64(len("+QUEUED\r\n"))})
		}
	default:
		if n.options.Observer != nil {
			n.options.Observer.Executed(c.ID, c.Ordinal)
		}
		if p.Spec == watchSpec {
			n.failUnroutedWatch(&c.Session, p.Slot)
		}
		if n.load.On() {
			n.runMetered(c, p)
		} else {
			n.run(p.Spec, p.Args, p.Slot)
		}
	}
	n.endCommand(c, p)
	n.afterCommand(c)
}

// beginCommand prepares the context of a client's command.
func (n *Node) beginCommand(c *clients.Client, p *clients.Request) {
	s := &c.Session
	n.clients.Current = c
	n.sessions.Begin(s)
	s.UsedWall = n.at.Wall
	s.LastCommand = ""
	if p.Spec != nil {
		s.LastCommand = p.Spec.Name
	}
	ctx := &n.context
	ctx.Session = s
	ctx.Wall = n.at.Wall
	ctx.Reply = &n.out.Writer
	n.hidesExpired = n.gates.noLazyExpiry
	if s.Replies != session.ReplyOn && s.Muted() && !(p.Spec != nil && p.Spec.PushReply) {
		n.muted.Buf = n.muted.Buf[:0]
		n.muted.Protocol = s.Protocol
		ctx.Reply = &n.muted
	}
}

// endCommand resets the state that lasts for one command, and sends the deferred pushes.
func (n *Node) endCommand(c *clients.Client, p *clients.Request) {
	s := &c.Session
	if !s.Transaction.Open {
		// ASKING and CLIENT CACHING before MULTI last until EXEC.
		s.Asking = s.Asking && p.Spec == askingSpec
		s.Tracking.Caching = s.Tracking.Caching && p.Spec != nil && strings.HasPrefix(p.Spec.Name, "client|")
		if len(c.Queue) > 0 {
			n.clients.RecycleQueue(c)
		}
	}
	if s.Replies != session.ReplyOn {
		s.NextReply()
	}
	if p.Spec == resetSpec && !s.Admitted(n.access.users) {
		// parse the following commands again, under the limits that apply before AUTH
		n.clients.Yield(c)
	}
	n.clients.EndCommand(c)
}

// Commands that endCommand treats specially: the ASKING flag outlives its command, and RESET can
// log a client out.
var (
	askingSpec = command.Lookup([]byte("asking"))
	resetSpec  = command.Lookup([]byte("reset"))
)

// afterCommand runs pending work, closes the client if necessary, and flushes a full reply buffer.
func (n *Node) afterCommand(c *clients.Client) {
	if n.dirty.PendingWork {
		n.runPendingWork()
	}
	if c.Closed {
		return
	}
	if n.clients.RetainsTooMuch(c) {
		n.clients.CloseOverrun(c)
		return
	}
	if c.Session.CloseAfterReply {
		n.clients.CloseOnceAnswered(c)
		return
	}
	if n.out.Full() {
		n.out.Flush()
	}
}

// run executes an admitted command, which came from a client, a transaction or a script.
func (n *Node) run(spec *command.Spec, args [][]byte, slot slots.Slot) {
	ctx := &n.context
	ctx.Args = args
	ctx.Spec = spec
	ctx.Slot = slot
	if ctx.Databases > 0 { // a SELECT or SWAPDB may have run since the command was queued
		ctx.Slot = n.space.DatabaseSlot(ctx.Session.Database)
	}
	start := ctx.Reply.Len()
	if err := n.uncommittedAtReplica(spec); err != nil {
		ctx.Reply.Error(err.Error())
	} else if n.gates.noActiveExpiry && n.showsUndecidedExpiry(spec) {
		ctx.Reply.Error(redirect.ClusterDown.Error())
	} else {
		n.runTimed(spec, args)
	}
	if ctx.Events != nil {
		ctx.Events.Publish()
	}
	n.dirty.Cluster = n.dirty.Cluster || !spec.OnlyKeys()
	n.countCall(spec, start)
	if ctx.Session.Tracking.On && spec.Flags.Has(command.ReadOnly) {
		n.trackKeys(spec, args)
	}
	if n.sessions.Monitors() > 0 && spec.Flags&(command.Admin|command.SkipMonitor) == 0 {
		shown := ctx.Session
		if ctx.InScript {
			shown = &session.Session{Address: "lua", Database: ctx.Session.Database}
		}
		n.sessions.Show(command.DescribeCommand(n.at.Wall, shown, spec, args))
	}
}

// runTimed runs a command and accounts for its time.
func (n *Node) runTimed(spec *command.Spec, args [][]byte) {
	ctx := &n.context
	reply := ctx.Reply
	start := n.replyEnd(reply)
	if n.stopwatch.Groups(spec, args) {
		spec.Run(ctx)
		if size := n.replyEnd(reply) - start; size > command.SmallCommand {
			n.stopwatch.MeasureReply(spec, args, size)
		}
		n.stopwatch.AddToGroup(spec, args)
		return
	}
	if n.stopwatch.Grouped() > 0 {
		n.stopwatch.EndGroup()
	}
	if writesOversized(spec, args, n.at.Scale) { // no such command is grouped
		reply.Error(errOversized.Error())
		return
	}
	// The time spent admitting the command is charged to it.
	began, continued := n.stopwatch.Last(), len(n.continued)
	spec.Run(ctx)
	n.stopwatch.EndGroup() // the commands that it ran itself
	execution := command.Execution{Spec: spec, Args: args, Session: ctx.Session, Wall: n.at.Wall, Duration: n.stopwatch.Last() - began}
	if len(n.continued) > continued {
		execution.KeepWithin(&n.settings)
		n.continued[continued].execution = execution // its later pieces add to the duration
		return
	}
	if n.blocking.Retrying != nil {
		execution.Duration += n.blocking.Retrying.Spent
	}
	if w := n.blocking.Of(n.clients.Current); w != nil {
		w.Spent = execution.Duration // reported when the client is answered
		return
	}
	ctx.Statistics.Took(&execution, &n.settings)
	ctx.Statistics.Measure(&execution, n.replyEnd(reply)-start, &n.settings)
}

// replyEnd returns a number that grows by the size of each reply that is written.
func (n *Node) replyEnd(reply *resp.Writer) int { return reply.Len() + n.out.Attached() }

const errOversized command.Error = "ERR string exceeds maximum allowed size (512 MiB)"

// leastMaxString is the least that a marks.Scale makes of keyspace.MaxStringLength, so that a
// simulation can still write values that exceed the other thresholds.
const leastMaxString = 2 << 20

// writesOversized reports whether a write has an argument that is too long to be stored, whatever
// proto-max-bulk-len allows. The payload of RESTORE is not stored, and its parser limits each
// string.
func writesOversized(spec *command.Spec, args [][]byte, scale marks.Scale) bool {
	if !spec.Flags.Has(command.Write) {
		return false
	}
	for i, arg := range args {
		if len(arg) > leastMaxString && len(arg) > scale.Of(keyspace.MaxStringLength) {
			if isPayload := i == 3 && (spec.Name == "restore" || spec.Name == "restore-asking"); !isPayload {
				return true
			}
		}
	}
	return false
}

// trackKeys records the keys that a command read, for CLIENT TRACKING. A script's own keys are
// skipped, because its commands are tracked one by one.
func (n *Node) trackKeys(spec *command.Spec, args [][]byte) {
	s := n.context.Session
	if !s.Tracking.Remembers() || spec.Flags&(command.PubSub|command.NoMandatoryKeys) != 0 {
		return
	}
	keys, _ := spec.KeyPositions(args)
	for i := range keys.Count {
		n.sessions.Remember(s, args[keys.At(i)])
	}
}

// countCall updates the command statistics. start is the offset of the reply in the buffer, unless
// the buffer was flushed meanwhile.
func (n *Node) countCall(spec *command.Spec, start int) {
	reply, statistics := n.context.Reply, n.context.Statistics
	failed := reply.EndsInError(start)
	statistics.Executed(spec, failed)
	if failed {
		statistics.Failed(reply.From(start + 1))
	}
}
