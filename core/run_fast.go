package core

import "github.com/ember-cluster/ember/core/session"

// This file is the fast path. Nearly all commands read or write local keys, for an ordinary client,
// on a node in its ordinary state. Such a command changes nothing that admit, beginCommand and
// endCommand check, so the checks run once for a run of them from one client.

// allowsFastPath reports whether the command itself is eligible for the fast path.
func (p *parsed) allowsFastPath() bool { return p.keys == oneSlot && p.spec.AllowsFastPath() }

// allowsFastPath reports whether the node and the client are eligible for the fast path.
func (n *Node) allowsFastPath(c *client) bool {
	s := &c.session
	return !n.gates.slowAdmit && !n.gates.noActiveExpiry && n.serving && n.context.Events == nil && !n.mayPostpone(c) && n.sessions.AllowsFastPath() && s.AllowsFastPath() && s.Unrestricted &&
		s.Replies == session.ReplyOn && len(c.queue) == 0 && !n.stopwatch.timesEach()
}

// executeFast executes a client's eligible commands from window[first] on, and returns how many.
func (n *Node) executeFast(r *batchInput, first int) (executed int) {
	c, ctx := r.client, &n.context
	s, index := &c.session, n.batch.window[first].input
	n.out.To(&c.out)
	n.current = c
	n.sessions.Begin(s)
	ctx.Session, ctx.Wall, ctx.Reply, ctx.Replica = s, n.at.Wall, &n.out.Writer, false
	for {
		series, brief := n.nextSeries(r, index, n.batch.window[first+executed:])
		done := n.executeSeries(r, series, brief)
		if executed += done; done == 0 || n.interrupts(c) {
			break
		}
	}
	n.counters.Commands += uint64(executed)
	if executed > 0 {
		s.UsedWall, s.LastCommand = n.at.Wall, n.batch.window[first+executed-1].spec.Name
	}
	n.current = nil
	n.sessions.End()
	n.afterCommand(c)
	r.stopped = c.waits() || c.closed
	return executed
}

// nextSeries returns the leading commands of window that are eligible, brief, of the same kind and
// from the same input. A command that is not brief forms a series of its own.
func (n *Node) nextSeries(r *batchInput, index int, window []parsed) (series []parsed, brief bool) {
	if len(window) == 0 || !window[0].allowsFastPath() {
		return nil, false
	}
	spec, end := window[0].spec, r.executed
	for i := range window {
		p := &window[i]
		if p.spec != spec || p.input != index || p.keys != oneSlot || !n.slots.stable.Contains(p.slot) {
			return window[:i], true
		}
		if !spec.Brief(len(p.args)) || p.end-end > maxGroupedBytes {
			return window[:max(i, 1)], i > 0
		}
		end = p.end
	}
	return window, true
}

// executeSeries executes a series until it ends or is interrupted, and returns how many commands
// ran.
func (n *Node) executeSeries(r *batchInput, series []parsed, brief bool) (executed int) {
	if len(series) == 0 {
		return 0
	}
	spec := series[0].spec
	n.context.Row = spec
	for executed < len(series) && (executed == 0 || !n.interrupts(r.client)) {
		p := &series[executed]
		n.current.ordinal++
		if n.options.Observer != nil {
			n.options.Observer.Executed(n.current.id, n.current.ordinal)
		}
		start := len(n.out.Writer.Buf)
		n.context.Args, n.context.Slot = p.args, p.slot
		if brief {
			p.spec.Run(&n.context)
		} else {
			n.runTimed(p.spec, p.args)
		}
		if reply := n.out.Writer.Buf; start < len(reply) && reply[start] == '-' {
			n.countCall(p.spec, start)
			n.context.Statistics.Postponed(p.spec) // undo the call count, which is added below
		}
		executed++
	}
	r.executed = series[executed-1].end
	n.context.Statistics.ExecutedTimes(spec, executed)
	if brief {
		n.stopwatch.addToGroup(spec, series[0].args, executed)
	}
	return executed
}

// interrupts reports whether the fast path must stop before the client's next command.
func (n *Node) interrupts(c *client) bool {
	return n.dirty.PendingWork || n.gates.mayBlock || c.waits() || n.out.Full()
}
