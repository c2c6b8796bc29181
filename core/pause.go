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

// Pause implements command.Server. Of two pauses the stricter mode and the later end count.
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

// Unpause implements command.Server: those who wait go on at the end of the Step, or in the next one, due at once, if whoever ends the pause has itself
// just gone on behind an earlier one.
func (n *Node) Unpause() {
	if n.paused != notPaused {
		n.pauseEnd = n.at.Now
		n.paused = notPaused
		n.refreshDuties()
	}
}

// mayPostpone reports whether there is anything for which a client's next command may have to wait.
func (n *Node) mayPostpone(c *client) bool {
	return len(c.changes)+c.repliesOwed+len(n.intents) > 0 || n.fanOut >= maxFanOut || n.halting
}

// postpone makes a client wait if its next command must: for the end of the pause, for a disk that is too slow, for what it has proposed, for the configuration to know of this start, or
// that this node is the primary, for a mark, or for the
// next Step, since this one has sent its share of messages. A pause holds only what would be executed or queued: whatever is refused
// is refused at once, as in Redis.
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
	c.out.Until, c.out.Read = until, read // nothing is shown yet, and it may be refused in the end
	n.holdFor(heldByPause, c, Never)
	return true
}

// usesData reports whether a command would show or change data of this node, as its primary.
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
func mayReadData(row *command.Row, leaseTimedOut bool) bool {
	switch row.Name {
	case "function|list", "function|dump", "fcall", "fcall_ro": // libraries are replicated data
		return true
	case "eval", "eval_ro", "evalsha", "evalsha_ro":
		return !leaseTimedOut
	}
	return row.Flags&(command.ReadOnly|command.Write) != 0 || asksForKeys(row)
}

// mayWrite reports whether a command may change data, or send something that others see.
func (n *Node) mayWrite(c *client, row *command.Row) bool {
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

// endPause lets those go on who wait.
func (n *Node) endPause() {
	n.paused, n.pauseEnd = notPaused, Never
	n.refreshDuties()
	n.resumePostponed()
}

// resumePostponed lets those go on who wait for the end of a pause or for the disk. If there is another reason, they wait on.
func (n *Node) resumePostponed() { n.release(heldByPause, func(*wait) bool { return true }) }
