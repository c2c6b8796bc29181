package core

import (
	"strings"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/session"
	"github.com/ember-cluster/ember/core/slots"
)

// This file executes one command. Most commands take the fast path in run_fast.go instead.

// execute runs one command and writes its reply, or an error in its place.
func (n *Node) execute(c *client, p *parsed) {
	n.out.To(&c.out)
	if p.err != nil {
		n.counters.ProtocolErrors++
		n.out.Writer.Error(p.err.Error())
		c.session.CloseAfterReply = true
		n.afterCommand(c)
		return
	}
	c.ordinal++
	n.counters.Commands++
	n.beginCommand(c, p)
	err := p.refusal
	if err == nil {
		err = n.admit(c, p)
	}
	switch {
	case err != nil && p.spec == nil && command.SpeaksHTTP(p.args[0]):
		n.rejectHTTP(c)
	case err != nil:
		n.refuse(c, p, err)
	case c.session.Transaction.Open && !p.spec.Immediate:
		n.enqueue(c, p)
	default:
		if n.options.Observer != nil {
			n.options.Observer.Executed(c.id, c.ordinal)
		}
		n.run(p.spec, p.args, p.slot)
	}
	n.endCommand(c, p)
	n.afterCommand(c)
}

// beginCommand prepares the context of a client's command.
func (n *Node) beginCommand(c *client, p *parsed) {
	s := &c.session
	n.current = c
	n.sessions.Begin(s)
	s.UsedWall, s.LastCommand = n.at.Wall, ""
	if p.spec != nil {
		s.LastCommand = p.spec.Name
	}
	ctx := &n.context
	ctx.Session, ctx.Wall, ctx.Reply = s, n.at.Wall, &n.out.Writer
	ctx.Replica = n.hidesExpired()
	if s.Replies != session.ReplyOn && s.Muted() && !(p.spec != nil && p.spec.PushReply) {
		n.muted.Buf, n.muted.Protocol = n.muted.Buf[:0], s.Protocol
		ctx.Reply = &n.muted
	}
}

// endCommand resets the state that lasts for one command, and sends the deferred pushes.
func (n *Node) endCommand(c *client, p *parsed) {
	s := &c.session
	if !s.Transaction.Open {
		// ASKING and CLIENT CACHING before MULTI last until EXEC.
		s.Asking = s.Asking && p.spec == askingSpec
		s.Tracking.Caching = s.Tracking.Caching && p.spec != nil && strings.HasPrefix(p.spec.Name, "client|")
		if len(c.queue) > 0 {
			n.clients.dropQueue(c)
		}
	}
	if s.Replies != session.ReplyOn {
		s.NextReply()
	}
	if p.spec == resetSpec && !s.Admitted(n.access.users) {
		n.yield(c) // parse the following commands again, under the limits that apply before AUTH
	}
	n.current = nil
	if len(n.pushes.deferred) > 0 {
		n.pushes.sendDeferred(c)
	}
	n.sessions.End()
}

// Commands that endCommand treats specially: the ASKING flag outlives its command, and RESET can
// log a client out.
var (
	askingSpec = command.Lookup([]byte("asking"))
	resetSpec  = command.Lookup([]byte("reset"))
)

// afterCommand runs pending work, closes the client if necessary, and flushes a full reply buffer.
func (n *Node) afterCommand(c *client) {
	if n.dirty.PendingWork {
		n.runPendingWork()
	}
	if c.closed {
		return
	}
	if n.clients.retainsTooMuch(c) {
		n.closeOverrun(c)
		return
	}
	if c.session.CloseAfterReply {
		if n.out.Flush(); c.out.Len() == 0 {
			n.closeClient(c)
		} else {
			c.out.End()
		}
		return
	}
	if n.out.Full() {
		n.out.Flush()
	}
}

// run executes an admitted command, which came from a client, a transaction or a script.
func (n *Node) run(spec *command.Spec, args [][]byte, slot slots.Slot) {
	ctx := &n.context
	ctx.Args, ctx.Row, ctx.Slot = args, spec, slot
	start := len(ctx.Reply.Buf)
	n.runTimed(spec, args)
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
			shown = &session.Session{Address: "lua"}
		}
		n.sessions.Show(command.DescribeCommand(n.at.Wall, shown, spec, args))
	}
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
	reply, statistics := n.context.Reply.Buf, n.context.Statistics
	failed := len(reply) > start && reply[start] == '-'
	statistics.Executed(spec, failed)
	if failed {
		statistics.Failed(reply[start+1:])
	}
}
