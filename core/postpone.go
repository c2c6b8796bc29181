package core

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// This file decides whether a command must wait before it is admitted: for a suspended script, the
// client's own proposals, a configuration update, a migration, an export, the next step, CLIENT
// PAUSE, the lease, or backpressure. waiting.go holds and resumes the clients.

// mayPostpone reports whether postpone could hold the client's next command.
func (n *Node) mayPostpone(c *client) bool {
	return len(c.changes)+c.repliesOwed+len(n.slots.intents) > 0 || n.pushes.room <= 0 || n.gates.mayBlock
}

// postpone holds a client if its next command must wait, and reports whether it did. A pause holds
// only commands that would be executed or queued; others are refused at once, as in Redis.
func (n *Node) postpone(c *client, p *parsed) bool {
	if n.scripts.suspended() {
		return n.holdForScript(c, p)
	}
	if c.holdForProposals(p) || n.holdForBoot(c, p) || n.holdForPromotion(c, p) || n.holdForOpenSlot(c, p) || n.holdForMigration(c, p) || n.holdForExport(c, p) {
		return true
	}
	if n.pushes.room <= 0 {
		n.yield(c)
		return true
	}
	mode := n.pause.mode
	if n.pause.end <= n.at.Now {
		mode = notPaused
	}
	if c.session.Internal() { // a save must not wait for the end of CLIENT PAUSE
		mode = min(mode, writesPaused)
	}
	if n.store.Status.LeaseLost && n.usesData(c, p) {
		mode = allPaused
	}
	if n.store.Status.BacklogFull || n.store.Status.WritesPaused {
		mode = max(mode, writesPaused)
	}
	if mode == notPaused || p.err != nil {
		return false
	}
	if mode == writesPaused && !c.mayWrite(p.spec) {
		return false
	}
	until, read := c.out.Until, c.out.Read
	if p.refusal = n.admit(c, p); p.refusal != nil {
		return false
	}
	c.out.Until, c.out.Read = until, read // nothing is revealed yet, and it may still be refused
	n.waits.add(heldByPause, c, Never)
	return true
}

// resumePostponed resumes the clients held by heldByPause. Those that still have to wait are held
// again.
func (n *Node) resumePostponed() { n.release(heldByPause, func(*wait) bool { return true }) }

// usesData reports whether a command would read or write data for which this node is the primary.
func (n *Node) usesData(c *client, p *parsed) bool {
	spec, slot, keys := p.spec, p.slot, p.keys
	switch {
	case spec == nil || spec != execSpec && c.session.Transaction.Open:
		return false
	case spec == execSpec:
		slot, keys = c.queueSlot, c.queueKeys
		if keys == keyless {
			return c.session.Watches(func(string, bool) bool { return true }) ||
				slices.ContainsFunc(c.queue, func(q queuedCommand) bool { return mayReadData(q.spec, n.store.Status.LeaseTimedOut) })
		}
	case spec.Flags.Has(command.PubSub):
		return false
	case keys == keyless:
		return mayReadData(spec, n.store.Status.LeaseTimedOut)
	}
	return keys == oneSlot && (n.slots.owned.Contains(slot) || n.slots.importing.Contains(slot))
}

// mayReadData reports whether a command that names no key may read or change data. A script may,
// so it waits for the lease. Once the lease has timed out, a script runs instead, and admitCall
// refuses those of its commands that really use data.
func mayReadData(spec *command.Spec, leaseTimedOut bool) bool {
	switch spec.Name {
	case "function|list", "function|dump", "fcall", "fcall_ro": // libraries are replicated data
		return true
	case "eval", "eval_ro", "evalsha", "evalsha_ro":
		return !leaseTimedOut
	}
	return spec.Flags&(command.ReadOnly|command.Write) != 0 || inspectsKeys(spec)
}

// mayWrite reports whether a command may change data or publish a message.
func (c *client) mayWrite(spec *command.Spec) bool {
	if spec == nil {
		return false
	}
	if spec != execSpec {
		return spec.Flags.Has(command.Write) || spec.MayReplicate
	}
	for i := range c.queue {
		if c.mayWrite(c.queue[i].spec) {
			return true
		}
	}
	return false
}

// configTimeout is how long a client waits for a configuration update that is about to arrive. An
// update normally takes a few round trips.
const configTimeout = time.Second

// bootTimeout is how long after a start clients wait for the configuration to have this boot. If a
// majority of the voters is up, they have elected a leader by then.
const bootTimeout = 2 * time.Second

// starting reports whether the node has yet to learn which slots it owns.
func (n *Node) starting() bool { return !n.cluster.BootRegistered() || n.cluster.Bootstrapping() }

// holdForBoot holds a client whose command has keys while the node is starting.
func (n *Node) holdForBoot(c *client, p *parsed) bool {
	end := n.startedAt + bootTimeout
	if !n.starting() || p.err != nil || p.spec == nil || p.keys != oneSlot || n.at.Now >= end || !c.session.Admitted(n.access.users) {
		return false
	}
	n.options.Marks.Hit(marks.StartAwaited)
	n.waits.add(heldByConfig, c, end)
	return true
}

// holdForPromotion holds a client whose command is for this shard while this node is about to
// become its primary. The old primary may already know that, and would redirect the client back
// here.
func (n *Node) holdForPromotion(c *client, p *parsed) bool {
	if !n.store.Status.Promoting || p.err != nil || p.spec == nil || p.keys != oneSlot || !n.slots.inShardOf(p.slot) || n.servesReplicaRead(c, p) || !c.session.Admitted(n.access.users) {
		return false
	}
	if c.hasWaited {
		c.hasWaited = false
		return false
	}
	n.options.Marks.Hit(marks.OfficeAwaited)
	n.waits.add(heldByConfig, c, n.at.Now+configTimeout)
	return true
}

// holdForOpenSlot holds a client that ASK sent here for a slot that this node intends to import but
// does not import yet.
func (n *Node) holdForOpenSlot(c *client, p *parsed) bool {
	if len(n.slots.intents) == 0 || p.keys != oneSlot || !asks(c, p.spec) || n.slots.importing.Contains(p.slot) {
		return false
	}
	_, intends := slices.BinarySearchFunc(n.slots.intents, p.slot, func(m topology.OpenSlot, slot slots.Slot) int { return int(m.Slot) - int(slot) })
	if !intends || c.hasWaited {
		c.hasWaited = false
		return false
	}
	n.waits.add(heldByConfig, c, n.at.Now+configTimeout)
	return true
}

// resumeAfterConfig resumes the clients that wait for a configuration update: all of them if one
// has arrived, otherwise those that have timed out.
func (n *Node) resumeAfterConfig() {
	changed := n.handover.configChanged
	n.handover.configChanged = false
	if len(n.waits.list) > 0 {
		n.releaseOrTimeOut(heldByConfig, changed)
	}
}
