package core

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
)

// pause is a time in which clients' commands wait (CLIENT PAUSE).
type pause struct {
	paused pauseMode
	// pauseEnd is when the pause is over, or Never.
	pauseEnd time.Duration
}

// pauseMode says which commands wait.
type pauseMode uint8

const (
	notPaused pauseMode = iota
	writesPaused
	allPaused
)

// Pause implements command.Server. Overlapping pauses combine into the stricter mode and the later
// end.
func (n *Node) Pause(all bool, duration time.Duration) {
	mode := writesPaused
	if all {
		mode = allPaused
	}
	end := Never
	if duration < Never-n.at.Now {
		end = n.at.Now + duration
	}
	if n.paused != notPaused {
		end = max(end, n.pauseEnd)
	}
	n.paused, n.pauseEnd = max(n.paused, mode), end
	n.refreshDuties()
}

// Unpause implements command.Server. Held clients resume at the end of the step. If the caller was
// itself just resumed from a pause, they resume in the next step, which is due at once.
func (n *Node) Unpause() {
	if n.paused != notPaused {
		n.pauseEnd = n.at.Now
		n.paused = notPaused
		n.refreshDuties()
	}
}

// mayPostpone reports whether postpone could hold the client's next command.
func (n *Node) mayPostpone(c *client) bool {
	return len(c.changes)+c.repliesOwed+len(n.intents) > 0 || n.fanOut >= maxFanOut || n.halting
}

// postpone holds a client if its next command must wait, and reports whether it did. A pause holds
// only commands that would be executed or queued; others are refused at once, as in Redis.
func (n *Node) postpone(c *client, p *parsed) bool {
	if n.standsStill() {
		return n.waitsForScript(c, p)
	}
	if n.awaitsSettlement(c, p) || n.awaitsStart(c, p) || n.awaitsOffice(c, p) || n.awaitsMark(c, p) || n.stalls(c, p) || n.detains(c, p) {
		return true
	}
	if n.fanOut >= maxFanOut {
		n.yield(c)
		return true
	}
	mode := n.paused
	if n.pauseEnd <= n.at.Now {
		mode = notPaused
	}
	if c.session.Internal() { // a save must not wait for the end of CLIENT PAUSE
		mode = min(mode, writesPaused)
	}
	if n.suspended && n.usesData(c, p) {
		mode = allPaused
	}
	if n.backlog == fullBacklog || n.crowded {
		mode = max(mode, writesPaused)
	}
	if mode == notPaused || p.err != nil {
		return false
	}
	if mode == writesPaused && !n.mayWrite(c, p.row) {
		return false
	}
	until, read := c.out.Until, c.out.Read
	if p.refusal = n.admit(c, p); p.refusal != nil {
		return false
	}
	c.out.Until, c.out.Read = until, read // nothing is revealed yet, and it may still be refused
	n.holdFor(heldByPause, c, Never)
	return true
}

// usesData reports whether a command would read or write data for which this node is the primary.
func (n *Node) usesData(c *client, p *parsed) bool {
	row, slot, keys := p.row, p.slot, p.keys
	switch {
	case row == nil || row != execRow && c.session.Transaction.Open:
		return false
	case row == execRow:
		slot, keys = c.queueSlot, c.queueKeys
		if keys == keyless {
			return c.session.Watches(func(string, bool) bool { return true }) ||
				slices.ContainsFunc(c.queue, func(q queuedCommand) bool { return mayReadData(q.row, n.lapsed) })
		}
	case row.Flags.Has(command.PubSub):
		return false
	case keys == keyless:
		return mayReadData(row, n.lapsed)
	}
	return keys == oneSlot && (n.owned.Contains(slot) || n.importing.Contains(slot))
}

// mayReadData reports whether a command that names no key may read or change data. A script may,
// so it waits for the lease. Once the lease has timed out, a script runs instead, and admitCall
// refuses those of its commands that really use data.
func mayReadData(row *command.Spec, leaseTimedOut bool) bool {
	switch row.Name {
	case "function|list", "function|dump", "fcall", "fcall_ro": // libraries are replicated data
		return true
	case "eval", "eval_ro", "evalsha", "evalsha_ro":
		return !leaseTimedOut
	}
	return row.Flags&(command.ReadOnly|command.Write) != 0 || asksForKeys(row)
}

// mayWrite reports whether a command may change data or publish a message.
func (n *Node) mayWrite(c *client, row *command.Spec) bool {
	if row == nil {
		return false
	}
	if row != execRow {
		return row.Flags.Has(command.Write) || row.MayReplicate
	}
	for i := range c.queue {
		if n.mayWrite(c, c.queue[i].row) {
			return true
		}
	}
	return false
}

// endPause ends CLIENT PAUSE.
func (n *Node) endPause() {
	n.paused, n.pauseEnd = notPaused, Never
	n.refreshDuties()
	n.resumePostponed()
}

// resumePostponed resumes the clients held by heldByPause. Those that still have to wait are held
// again.
func (n *Node) resumePostponed() { n.release(heldByPause, func(*wait) bool { return true }) }
