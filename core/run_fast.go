package core

import (
	"github.com/ember-cluster/ember/core/internal/batch"
	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/stopwatch"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/session"
)

// This file is the fast path. Nearly all commands read or write local keys, for an ordinary client,
// on a node in its ordinary state. Such a command changes nothing that admit, beginCommand and
// endCommand check, so the checks run once for a run of them from one client.

// allowsFastPath reports whether the node and the client are eligible for the fast path.
func (n *Node) allowsFastPath(c *clients.Client) bool {
	if n.gates.slowAdmit || n.gates.noActiveExpiry || !n.serving || n.mayPostpone(c) {
		return false
	}
	s := &c.Session
	unobserved := n.context.Events == nil && n.sessions.AllowsFastPath() && !n.stopwatch.TimesEach()
	clientIsOrdinary := s.AllowsFastPath() && s.Unrestricted && s.Replies == session.ReplyOn && len(c.Queue) == 0
	return unobserved && clientIsOrdinary
}

// executeFast executes a client's eligible commands from window[first] on, and returns how many.
func (n *Node) executeFast(r *batch.Input, first int) (executed int) {
	c, ctx := r.Client, &n.context
	s, index := &c.Session, n.batch.Window[first].Input
	n.out.To(&c.Out)
	n.clients.Current = c
	n.sessions.Begin(s)
	ctx.Session = s
	ctx.Wall = n.at.Wall
	ctx.Reply = &n.out.Writer
	n.hidesExpired = false
	isOutOfTime := false
	for {
		series, brief := n.nextSeries(r, index, n.batch.Window[first+executed:])
		var done int
		if n.load.On() {
			done = n.executeMetered(r, series, brief)
		} else {
			done = n.executeSeries(r, series, brief)
		}
		executed += done
		if done == 0 {
			break
		}
		isOutOfTime = !brief && n.budget.IsExceeded(n.stopwatch.Last())
		if isOutOfTime || n.interrupts(c) {
			break
		}
	}
	n.counters.Commands += uint64(executed)
	if executed > 0 {
		s.UsedWall = n.at.Wall
		s.LastCommand = n.batch.Window[first+executed-1].Spec.Name
	}
	n.clients.Current = nil
	n.sessions.End()
	n.afterCommand(c)
	r.Stopped = c.Waits() || c.Closed
	if isOutOfTime {
		n.endTurn(r)
	}
	return executed
}

// nextSeries returns the leading commands of window that are eligible, brief, of the same kind and
// from the same input. A command that is not brief forms a series of its own.
func (n *Node) nextSeries(r *batch.Input, index int, window []clients.Request) (series []clients.Request, brief bool) {
	if len(window) == 0 || !window[0].AllowsFastPath() {
		return nil, false
	}
	spec, end := window[0].Spec, r.Executed
	for i := range window {
		p := &window[i]
		if p.Spec != spec || p.Input != index || p.Keys != clients.OneSlot || !n.slots.Stable.Contains(p.Slot) {
			return window[:i], true
		}
		if !spec.Brief(len(p.Args)) || p.End-end > stopwatch.MaxGroupedBytes {
			return window[:max(i, 1)], i > 0
		}
		end = p.End
	}
	return window, true
}

// executeSeries executes a series until it ends or is interrupted, and returns how many commands
// ran.
func (n *Node) executeSeries(r *batch.Input, series []clients.Request, brief bool) (executed int) {
	if len(series) == 0 {
		return 0
	}
	n.context.Spec = series[0].Spec
	for executed < len(series) && (executed == 0 || !n.interrupts(r.Client)) {
		p := &series[executed]
		n.clients.Current.Ordinal++
		if n.options.Observer != nil {
			n.options.Observer.Executed(n.clients.Current.ID, n.clients.Current.Ordinal)
		}
		if n.store.Status.RepliesWait && n.store.Log().Written() > 0 {
			n.waitForKeys(r.Client, p)
		}
		start, attached := n.out.Writer.Len(), n.out.Attached()
		n.context.Args = p.Args
		n.context.Slot = p.Slot
		if brief {
			p.Spec.Run(&n.context)
		} else {
			n.runTimed(p.Spec, p.Args)
		}
		size := n.out.Writer.Len() - start + n.out.Attached() - attached
		p.ReplySize = uint32(size)
		if n.out.Writer.EndsInError(start) {
			n.countCall(p.Spec, start)
			n.context.Statistics.Postponed(p.Spec) // undo the call count, which is added below
		} else if size > command.SmallCommand && brief {
			n.stopwatch.MeasureReply(p.Spec, p.Args, size)
		}
		executed++
	}
	first := &series[0]
	r.Executed = series[executed-1].End
	n.context.Statistics.ExecutedTimes(first.Spec, executed)
	if brief {
		n.stopwatch.AddSeries(first.Spec, first.Args, executed)
	}
	return executed
}

// interrupts reports whether the fast path must stop before the client's next command.
func (n *Node) interrupts(c *clients.Client) bool {
	return n.dirty.PendingWork || n.gates.mayBlock || c.Waits() || n.out.Full()
}
