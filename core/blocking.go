package core

import (
	"github.com/ember-cluster/ember/core/internal/blocking"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/session"
)

// This file executes and answers the commands of blocked clients, which package blocking keeps.

// Block implements command.Server.
func (n commandHost) Block(wait command.Wait) {
	n.blocking.Block(&n.context, wait, n.context.Reply == &n.muted)
}

// Unblock implements command.Server. The client is answered after the current command.
func (n commandHost) Unblock(s *session.Session, failed bool) bool {
	return n.blocking.Unblock(n.clients.ByID[s.Connection], failed)
}

// runPendingWork does what a command left for afterwards: it serves the clients whose keys are
// ready, and closes the clients passed to CloseLater. During a script it waits for the end.
func (n *Node) runPendingWork() {
	if !n.scripts.Suspended() && n.blocking.Serve() {
		n.dirty.PendingWork = false
		n.clients.ClosePending()
	}
}

// blockingHost adapts Node to blocking.Host.
type blockingHost struct{ node *Node }

// Retry implements blocking.Host. It executes a blocked command again. It may block again.
func (h blockingHost) Retry(w *blocking.Waiter) {
	n, c, p := h.node, w.Client, w.Request
	n.blocking.Remove(w)
	n.answerWaiter(w, func() {
		n.blocking.Retrying = w
		c.Session.Asking = w.Asking
		c.Session.Tracking.Caching = w.Caching
		if n.space.Standalone() { // a SWAPDB may have run since it blocked
			p.Slot = n.space.DatabaseSlot(c.Session.Database)
		}
		err := n.admit(c, &p)
		if err != nil {
			n.refuse(c, &p, err)
		} else {
			if n.options.Observer != nil {
				n.options.Observer.Executed(c.ID, c.Ordinal)
			}
			ctx := &n.context
			ctx.Args = p.Args
			ctx.Spec = p.Spec
			ctx.Slot = p.Slot
			start := ctx.Reply.Len()
			if n.load.On() {
				n.endEarlierGroup()
				before := n.readMeters()
				n.runTimed(p.Spec, p.Args)
				n.chargeSlot(p.Slot, 0, before) // the request was counted when it blocked
			} else {
				n.runTimed(p.Spec, p.Args)
			}
			if ctx.Events != nil {
				ctx.Events.Publish()
			}
			n.countCall(p.Spec, start)
			if ctx.Session.Tracking.On && p.Spec.Flags.Has(command.ReadOnly) {
				n.trackKeys(p.Spec, p.Args)
			}
		}
		n.blocking.Retrying = nil
		c.Session.Asking = false
		c.Session.Tracking.Caching = false
	})
}

// answerWaiter calls write to produce a blocked client's reply, and lets the client continue unless
// it has blocked again.
func (n *Node) answerWaiter(w *blocking.Waiter, write func()) {
	c := w.Client
	n.out.To(&c.Out)
	n.clients.Current = c
	n.sessions.Begin(&c.Session)
	ctx := &n.context
	ctx.Session = &c.Session
	ctx.Wall = n.at.Wall
	ctx.Reply = &n.out.Writer
	n.hidesExpired = n.gates.noLazyExpiry
	if w.Muted {
		n.muted.Buf = n.muted.Buf[:0]
		n.muted.Protocol = c.Session.Protocol
		ctx.Reply = &n.muted
	}
	write()
	n.clients.EndCommand(c)
	if n.blocking.Of(c) == nil {
		n.clients.Yield(c)
	}
	n.afterCommand(c)
}

// Finish implements blocking.Host.
func (h blockingHost) Finish(w *blocking.Waiter, err error) {
	n := h.node
	n.blocking.Remove(w)
	if n.store.Commits.Newest() > 0 {
		n.waitForKeys(w.Client, &w.Request)
	}
	n.answerWaiter(w, func() {
		start := n.context.Reply.Len()
		if err != nil {
			n.reportRefusal(w.Client, err)
			n.context.Reply.Error(err.Error())
		} else {
			if n.options.Observer != nil { // a timeout counts as a last read of the keys
				n.options.Observer.Executed(w.Client.ID, w.Client.Ordinal)
			}
			n.context.Reply.NullArray()
		}
		execution := command.Execution{
			Spec: w.Request.Spec, Args: w.Request.Args, Session: &w.Client.Session, Wall: n.at.Wall, Duration: w.Spent,
		}
		n.context.Statistics.Took(&execution, &n.settings)
		n.countCall(w.Request.Spec, start)
	})
}

// redirectWaiters answers the blocked clients whose keys this node no longer serves, or will be
// created on another node.
func (n *Node) redirectWaiters() {
	n.blocking.Recheck = false
	for _, w := range n.blocking.InOrder() {
		if n.blocking.Of(w.Client) != w {
			continue // it was answered together with an earlier waiter
		}
		servedHere := n.slots.Stable.Contains(w.Request.Slot) || n.Imports(w.Request.Slot)
		if n.serving && servedHere {
			continue
		}
		p := w.Request
		if err := n.redirectToPrimary(w.Client, p.Spec); err != nil {
			blockingHost{n}.Finish(w, err)
		} else if err := n.redirect(w.Client, &p); err != nil {
			blockingHost{n}.Finish(w, err)
		} else if n.store.Status.LacksKeys() {
			// Routing in a migrating slot needs the keys, and nothing else rechecks when they are
			// back.
			n.blocking.Recheck = true
		}
	}
}
