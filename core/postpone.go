package core

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/shard"
	"github.com/ember-cluster/ember/core/internal/waits"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
)

// This file decides whether a command must wait before it is admitted: for a suspended script, the
// client's own proposals, a configuration update, a migration, an export, the next step, CLIENT
// PAUSE, the lease, or backpressure. Package clients holds the clients, and resumes them when
// their condition has changed.

// Condition implements clients.Host. It names what each hold waits for.
func (h clientHost) Condition(reason clients.Hold) clients.Condition {
	n := h.node
	switch reason {
	case clients.HeldByPause: // a change of the configuration may redirect the command
		changes := n.slots.Updates + n.memory.CatchUps + n.exports.CatchUps
		return clients.Condition{Pause: uint8(n.pause.mode), Store: n.store.StatusChanges, Changes: changes, Cause: h.pauseCause()}
	case clients.HeldByConfig:
		return clients.Condition{Changes: n.slots.Updates + n.catchUpChanges, Cause: waits.Configuration}
	case clients.HeldByMigration:
		return clients.Condition{Over: !n.blockedSlots.any(), Changes: n.blockedSlots.changes, Cause: waits.Migration}
	case clients.HeldByValue:
		return clients.Condition{Over: n.exports.Len() == 0, Changes: n.exports.Rounds, Cause: waits.Snapshot}
	case clients.HeldByScript:
		return clients.Condition{Over: !n.scripts.Suspended(), Cause: waits.Script}
	case clients.HeldByYield:
		return clients.Condition{Over: true}
	case clients.HeldByRest:
		return clients.Condition{Over: !n.clients.Contended() && !n.store.Status.LeaseLost}
	}
	panic(fmt.Sprintf("core: hold %b has no condition", reason))
}

// IsOutOfTime implements clients.Host.
func (h clientHost) IsOutOfTime() bool { return h.node.budget.IsSpent() }

// pauseCause returns which of the reasons for clients.HeldByPause applies.
func (h clientHost) pauseCause() waits.Cause {
	switch status := &h.node.store.Status; {
	case h.node.pause.mode != notPaused:
		return waits.Pause
	case status.AwaitsDisk:
		return waits.Disk
	case status.LeaseLost:
		return waits.Lease
	case status.WritesPaused:
		return waits.Replica
	case h.node.exports.Behind:
		return waits.Snapshot
	}
	return waits.Eviction
}

// mayPostpone reports whether postpone could hold the client's next command.
func (n *Node) mayPostpone(c *clients.Client) bool {
	return len(c.Changes)+c.RepliesOwed+len(n.slots.Intents) > 0 || n.clients.PushesFull() || n.gates.mayBlock
}

// postpone holds a client if its next command must wait, and reports whether it did. A pause holds
// only commands that would be executed or queued; others are refused at once, as in Redis.
func (n *Node) postpone(c *clients.Client, p *clients.Request) bool {
	if n.scripts.Suspended() {
		return n.holdForScript(c, p)
	}
	if c.HoldForProposals(p) || n.holdForUsers(c) || n.holdForBoot(c, p) || n.holdForPromotion(c, p) {
		return true
	}
	if n.holdForOpenSlot(c, p) || n.holdForMigration(c, p) || n.exports.Hold(c, p) {
		return true
	}
	if n.clients.PushesFull() {
		n.clients.Yield(c)
		return true
	}
	mode := n.pause.mode
	if n.pause.end <= n.at.Now {
		mode = notPaused
	}
	if c.Session.Internal() { // a save must not wait for the end of CLIENT PAUSE
		mode = min(mode, writesPaused)
	}
	if n.store.Status.LeaseLost && n.usesData(c, p) {
		mode = allPaused
	}
	// A node that may not evict never catches up.
	evicting := n.memory.Behind && !n.gates.noActiveExpiry
	if n.store.Status.AwaitsDisk || n.store.Status.WritesPaused || evicting || n.exports.Behind {
		mode = max(mode, writesPaused)
	}
	if mode == notPaused || p.Err != nil {
		return false
	}
	if mode == writesPaused && !n.scripts.MayWrite(c, p) {
		return false
	}
	until, read := c.Out.Until, c.Out.Read
	p.Refusal = n.admit(c, p)
	if p.Refusal != nil {
		return false
	}
	// The command has revealed nothing yet, and may still be refused after the pause.
	c.Out.Until = until
	c.Out.Read = read
	n.options.Marks.HitIf(n.exports.Behind, marks.WritesAwaitSnapshot)
	n.clients.Hold(clients.HeldByPause, c, Never)
	return true
}

// usesData reports whether a command would read or write data for which this node is the primary.
func (n *Node) usesData(c *clients.Client, p *clients.Request) bool {
	spec, slot, keys := p.Spec, p.Slot, p.Keys
	switch {
	case spec == nil || (spec != execSpec && c.Session.Transaction.Open):
		return false
	case spec == execSpec:
		slot = c.QueueSlot
		keys = c.QueueKeys
		if keys == clients.Keyless {
			reads := func(q clients.Queued) bool { return clients.MayReadData(q.Spec, n.store.Status.LeaseTimedOut) }
			return c.Session.Watches(func(string, bool) bool { return true }) || slices.ContainsFunc(c.Queue, reads)
		}
	case spec.Flags.Has(command.PubSub):
		return false
	case keys == clients.Keyless:
		return clients.MayReadData(spec, n.store.Status.LeaseTimedOut)
	}
	return keys == clients.OneSlot && (n.slots.Owned.Contains(slot) || n.slots.Importing.Contains(slot))
}

// configTimeout is how long a client waits for a configuration update that is about to arrive. An
// update normally takes a few round trips.
const configTimeout = time.Second

// bootTimeout is how long after a start clients wait for the configuration to have this boot. If a
// majority of the voters is up, they have elected a leader by then.
const bootTimeout = 2 * time.Second

// mayRun reports whether a command is known and its client has authenticated. Any other is refused
// without waiting.
func (n *Node) mayRun(c *clients.Client, p *clients.Request) bool {
	return p.Err == nil && p.Spec != nil && c.Session.Admitted(n.access.users)
}

// starting reports whether the node has yet to learn which slots it owns.
func (n *Node) starting() bool { return !n.cluster.BootRegistered() || n.cluster.Bootstrapping() }

// holdForUsers holds any client while the node fetches the changes of the shared users that it may
// have missed, after its start or a stall.
func (n *Node) holdForUsers(c *clients.Client) bool {
	end := n.shared.CatchUpEnd()
	if !n.cluster.BootRegistered() {
		end = max(end, n.startedAt+bootTimeout)
	}
	if n.at.Now >= end || !n.shared.GuardsLogins() || c.Session.Internal() {
		return false
	}
	n.clients.Hold(clients.HeldByConfig, c, end)
	return true
}

// onCatchUpChanged makes holdForUsers hold or release clients.
func (n *Node) onCatchUpChanged() {
	n.catchUpChanges++
	n.dirty.Cluster = true
	n.updateGates()
}

// holdForBoot holds a client whose command has keys while the node is starting. It also holds a
// write such as FLUSHALL, because the node may not know yet that a target has copies of its keys.
func (n *Node) holdForBoot(c *clients.Client, p *clients.Request) bool {
	end := n.startedAt + bootTimeout
	if !n.starting() || n.at.Now >= end || !n.mayRun(c, p) {
		return false
	}
	mayHaveSentKeys := !n.cluster.BootRegistered() && n.space.Len() > 0 && len(n.State().Shards()) > 1
	flushes := p.Keys == clients.Keyless && c.MayWrite(p.Spec) && mayHaveSentKeys
	if p.Keys != clients.OneSlot && !flushes {
		return false
	}
	n.options.Marks.Hit(marks.StartAwaited)
	n.clients.Hold(clients.HeldByConfig, c, end)
	return true
}

// holdForPromotion holds a client whose command is for this shard while this node is about to
// become its primary. The old primary may already know that, and would redirect the client back
// here.
func (n *Node) holdForPromotion(c *clients.Client, p *clients.Request) bool {
	if n.store.Status.Role != shard.Promoting || !n.mayRun(c, p) {
		return false
	}
	if p.Keys != clients.OneSlot || !n.slots.InShardOf(p.Slot) || n.servesReplicaRead(c, p) {
		return false
	}
	if c.HasWaited {
		c.HasWaited = false
		return false
	}
	n.options.Marks.Hit(marks.OfficeAwaited)
	n.clients.Hold(clients.HeldByConfig, c, n.at.Now+configTimeout)
	return true
}

// holdForOpenSlot holds a client that ASK sent here for a slot that this node intends to import but
// does not import yet.
func (n *Node) holdForOpenSlot(c *clients.Client, p *clients.Request) bool {
	if len(n.slots.Intents) == 0 || p.Keys != clients.OneSlot {
		return false
	}
	if !asks(c, p.Spec) || n.slots.Importing.Contains(p.Slot) {
		return false
	}
	bySlot := func(m topology.OpenSlot, slot slots.Slot) int { return int(m.Slot) - int(slot) }
	_, intends := slices.BinarySearchFunc(n.slots.Intents, p.Slot, bySlot)
	if !intends || c.HasWaited {
		c.HasWaited = false
		return false
	}
	n.clients.Hold(clients.HeldByConfig, c, n.at.Now+configTimeout)
	return true
}
