package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// stalling is what clients notice of moves of slots: for a few milliseconds the next command on a slot that changes hands waits.
//
//	at the source    until the configuration says whose the slot is: then it is executed, or redirected. If nothing is decided it is refused, after the node timeout
//	at the target    too, but for no longer than newsPatience: the source may keep the slot
type stalling struct {
	// regated says that the slots on which commands wait have changed since the clients were looked at last.
	regated bool
	// frozen are the slots that were frozen at the last look, and frozenAt is since when it has been just these.
	frozen   slots.Set
	frozenAt time.Duration
}

// migrationHost adapts Node to migration.Node.
type migrationHost struct{ node *Node }

// Propose implements migration.Node.
func (h migrationHost) Propose(change topology.Command, settled func(topology.Result, error)) error {
	return h.node.cluster.ProposeOwn(change, settled)
}

// Send implements migration.Node.
func (h migrationHost) Send(to wire.NodeID, payload []byte) {
	if len(h.node.space.Libraries()) > 0 {
		h.node.sendLibraries(to)
	}
	h.node.cluster.Send(to, wire.KindMigration, payload)
}

// Apply implements migration.Node.
func (h migrationHost) Apply(effect *keyspace.Mutation) { h.node.Apply(effect) }

// Logged implements migration.Node. Durable ignores appendfsync and replication-ack, because those
// may cost recent writes, but the keys of a migration can be old.
func (h migrationHost) Logged() migration.Positions {
	n, log := h.node, &h.node.journal
	if !log.Takes() {
		return migration.Positions{}
	}
	positions := migration.Positions{Newest: log.Last(), Durable: log.Committed(), Committed: log.Committed()}
	if n.copies != nil && n.copies.Counts() {
		positions.Durable = log.Replicated()
	}
	if log.IsOpen() {
		positions.Durable = min(positions.Durable, n.synced)
		if n.lacksData() {
			positions.Durable = 0
		}
	}
	return positions
}

// Secure implements migration.Node.
func (h migrationHost) Secure() (position uint64) {
	if log := &h.node.journal; log.IsOpen() && h.node.settings.AppendFsync != settings.FsyncAlways {
		h.node.at.Emit(Effect{Kind: Sync, Log: DataLog})
	}
	return h.Logged().Newest
}

// Loading implements migration.Node.
func (h migrationHost) Loading() bool { return h.node.lacksKeys() }

// Imports implements migration.Node.
func (h migrationHost) Imports(slot slots.Slot) bool { return h.node.Imports(slot) }

// Assigns implements migration.Node.
func (h migrationHost) Assigns(slot slots.Slot) bool { return h.node.Assigns(slot) }

// Room implements migration.Node.
func (h migrationHost) Room() error {
	switch {
	case h.node.cluster.Resetting():
		return redirect.ClusterDown
	case h.node.scarce:
		return command.TooFewReplicas()
	}
	if reason := h.node.journal.Failure(); reason != "" {
		return command.LogFailed(reason)
	}
	if !h.node.makeRoom() {
		return command.OutOfMemory()
	}
	return nil
}

// ExpireHidden implements migration.Node.
func (h migrationHost) ExpireHidden() bool { return h.node.expireHidden() }

// errMigrationUnsupported refuses an atomic migration unless every member confirms that it supports
// them. An older release ignores the question, and would also ignore the committed change.
const errMoversSilent command.Error = "ERR Not every node has said that it knows how slots move with their keys: nothing was changed. Are all of this release?"

// firstNovel finds the first command of a change that older releases do not support, or that leads
// to such a command. It returns a sample of the unsupported command to ask the members about, and
// the error to report if one does not answer. Otherwise it returns nil.
func firstNovel(change topology.Command) (novel topology.Command, silent error) {
	switch c := change.(type) {
	case topology.BeginMigration:
		c.Slots = onlySlot(0) // any slot will do
		return c, errMoversSilent
	case topology.AddMember:
		return topology.Reconfigure{Shard: c.Shard, Epoch: c.Epoch, Primary: c.Node}, errReplicasSilent
	case topology.Batch:
		for _, one := range c.Commands {
			if novel, silent = firstNovel(one); novel != nil {
				return novel, silent
			}
		}
	}
	return nil, nil
}

func (n *Node) migrationClock() migration.Clock {
	return migration.Clock{Now: n.at.Now, Wall: n.at.Wall, Commands: n.counters.Commands}
}

// updateMigrations passes the current configuration to the migration machine.
func (n *Node) followMigrations() {
	n.migration.Follow(n.migrationClock(), n.State(), n.ID(), n.Boot())
	n.regate()
	n.followAwaited()
}

// Undecided returns the slots of which this node has keys while it waits for the configuration to
// say whether it owns them.
func (n *Node) Undecided() slots.Set { return n.migration.Frozen.Union(n.migration.Staged()) }

// Sends reports whether a key is being transferred to another node, which owns it if it has
// arrived.
func (n *Node) Sends(slot slots.Slot, key []byte) bool {
	return n.migration.Waits(slot, key, true, false)
}

// Doubts reports whether commands on missing keys of a slot must wait, because the slot's target
// may be about to drop a copy.
func (n *Node) Doubts(slot slots.Slot) bool { return n.migration.Doubtful.Contains(slot) }

// ReturnsKeys reports whether this node is returning a slot's keys to their source, or has returned
// them, to abort the import.
func (n *Node) GivesBack(slot slots.Slot) bool { return n.migration.Returns(slot) }

// MovesKeys reports whether the mutation being reported to the Observer belongs to a key transfer
// and not to a command.
func (n *Node) MovesKeys() bool { return n.migration.Applying }

// onMigrationChanged is called when the slots on which commands wait may have changed, or whether
// mutations must be forwarded.
func (n *Node) regate() {
	n.space.Hide(n.migration.Staged())
	n.refreshObserved()
	n.noteFreeze()
	n.regated = true
}

// freezeDeadline returns until when commands wait for the frozen slots. The timeout restarts
// whenever the set changes.
func (n *Node) noteFreeze() (end time.Duration) {
	if n.frozen != n.migration.Frozen {
		n.frozen, n.frozenAt = n.migration.Frozen, n.at.Now
	}
	return n.frozenAt + n.patience()
}

// updateObserved recomputes observed and the gates.
func (n *Node) refreshObserved() {
	n.observed = n.options.Observer != nil || n.migration.Busy() || len(n.exports) > 0 || n.context.Events != nil
	n.refreshDuties()
}

// advanceMigrations runs the migration machine. It waits for loading, because the loaded keys may
// have come from a migration.
func (n *Node) advanceMigrations() {
	n.migration.Bandwidth, n.migration.Congested = n.settings.MoveBandwidth, n.congested()
	if n.Open() && !n.lacksKeys() && !n.standsStill() && n.migration.Advance(n.migrationClock()) {
		n.regate()
	}
	n.endCalls()
}

func (n *Node) migrationDeadline() time.Duration {
	if !n.Open() || n.lacksKeys() || n.standsStill() {
		return Never
	}
	return n.migration.NextDeadline()
}

// receiveMigration handles a migration message. The error is a *wire.Error. It drops messages while
// the data must not change; the sender repeats them.
func (n *Node) receiveMigration(envelope *wire.Envelope) error {
	if n.lacksKeys() || n.standsStill() {
		return nil
	}
	return n.migration.Receive(n.migrationClock(), envelope.Sender, envelope.Boot, envelope.Payload)
}

// any reports whether a migration makes commands wait on some slot.
func (n *Node) gated() bool {
	return !n.migration.Frozen.Empty() || !n.migration.Awaited.Empty() || n.gatesKeys() || !n.migration.Unsure.Empty()
}

// anyKeys reports whether a migration makes commands wait on individual keys.
func (n *Node) gatesKeys() bool {
	return !n.migration.HeldKeys.Empty() || !n.migration.Doubtful.Empty()
}

// holdForMigration holds a client whose next command is on a slot or key that is changing owner. A
// command inside MULTI waits at EXEC, unless it would be redirected when queued.
func (n *Node) stalls(c *client, p *parsed) bool {
	if !n.gated() || p.err != nil || p.row == nil || p.row.Flags.Has(command.PubSub) || !c.session.Admitted(n.users) {
		return false
	}
	slot, keys := p.slot, p.keys
	queued := c.session.Transaction.Open && p.row != execRow
	if p.row == execRow {
		slot, keys = c.queueSlot, c.queueKeys
	}
	end := Never
	until, seeks := time.Duration(0), false
	if keys == oneSlot && n.migration.Unsure.Contains(slot) {
		until, seeks = n.seeksKeys(c, p, slot)
	}
	switch {
	case !queued && n.meetsFreeze(c, p.row, keys, slot):
		if end = n.noteFreeze(); end <= n.at.Now {
			p.refusal, c.hasWaited = redirect.ClusterDown, false // the slots stay frozen
			return false
		}
	case keys == oneSlot && n.gatesKeys() && n.awaitsKeys(c, p, slot, queued):
	case seeks:
		end = until
	// it may write to any slot
	case keys == keyless && !queued && n.gatesKeys() && n.mayWrite(c, p.row):
	case keys == oneSlot && n.migration.Awaited.Contains(slot) && !c.hasWaited:
		end = n.at.Now + newsPatience
	default:
		c.hasWaited = false
		return false
	}
	n.options.Marks.Hit(marks.CommandStalled)
	n.holdFor(heldByMove, c, end)
	return true
}

// touchesFrozen reports whether a command may use a frozen slot.
func (n *Node) meetsFreeze(c *client, row *command.Spec, keys keyState, slot slots.Slot) bool {
	frozen := &n.migration.Frozen
	switch {
	case frozen.Empty():
		return false
	case keys == oneSlot && frozen.Contains(slot), keys == keyless && n.mayWrite(c, row):
		return true
	}
	// The target may already own the slot and change keys that this client watches.
	return row == execRow && c.session.Watches(func(key string, _ bool) bool { return frozen.Contains(slots.Of([]byte(key))) })
}

// resumeAfterMigration resumes the clients held for a migration: all of them if the blocked slots
// have changed, otherwise those that have timed out. A client that still has to wait is held again.
func (n *Node) endStalls() {
	changed := n.regated
	n.regated = false
	n.releaseTimely(heldByMove, changed)
}

// SlotMigrations implements command.Migrator.
func (n *Node) SlotMigrations() []command.SlotMigration {
	jobs := n.migration.Jobs()
	all := make([]command.SlotMigration, len(jobs))
	for i, job := range jobs {
		all[i] = command.SlotMigration{
			Name: job.Name.String(), Import: job.Import, Slots: job.Slots, Source: job.Source, Target: job.Target,
			Created: job.Created, Updated: job.Updated, Acknowledged: job.Acknowledged, Ended: job.Ended, State: job.State,
			Message: cmp.Or(n.migration.Describe(job), job.Message), LastError: job.Message, Retries: job.Retries, Paused: job.Paused.Milliseconds(),
			Remaining: n.migration.Remaining(job),
		}
	}
	return all
}

// errMovedBefore answers a cancellation that came too late for one of the migrations.
const errMovedBefore command.Error = "ERR Some of the slots had moved before that could be cancelled"

// CancelSlotMigrations implements command.Migrator. The reply waits for raft, because only the
// configuration can say whether a migration was aborted.
func (n *Node) CancelSlotMigrations() bool {
	ends := n.migration.Cancel(n.migrationClock())
	if len(ends) == 0 {
		return false
	}
	done := n.promiseReply()
	n.endMigrations(ends, func(ended int, err error) {
		if err == nil && ended < len(ends) {
			err = errMovedBefore
		}
		done(0, err)
	})
	return true
}

// CancelTasks implements command.Migrator.
func (n *Node) CancelTasks(name string) bool {
	ends, cancelled := n.migration.CancelTasks(n.migrationClock(), name), 0
	if len(ends) == 0 {
		return false
	}
	done := n.promiseReplyAs(func(err error) []byte { return command.CountReply(cancelled, err) })
	n.endMigrations(ends, func(ended int, err error) {
		cancelled = ended
		done(0, err)
	})
	return true
}

// abortMigrations proposes the given aborts and reports how many succeeded.
func (n *Node) endMigrations(ends []topology.Command, done func(ended int, err error)) {
	missing, ended := (len(ends)+topology.MaxBatch-1)/topology.MaxBatch, 0
	var failure error
	settle := func(result topology.Result, err error) {
		for _, one := range result.Each {
			if one.Err == nil {
				ended++
			}
		}
		failure = cmp.Or(failure, err)
		if missing--; missing == 0 {
			done(ended, failure)
		}
	}
	for batch := range slices.Chunk(ends, topology.MaxBatch) {
		n.proposeUnless(nil, topology.Batch{Commands: batch}, settle)
	}
}

func (n *Node) checkMigration() error {
	if !n.migration.Staged().Intersect(n.owned).Empty() {
		return fmt.Errorf("core: slots %v are staged and served", n.migration.Staged().Intersect(n.owned))
	}
	return nil
}
