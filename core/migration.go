package core

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file connects Node to package migration, which moves keys between nodes.

// migrationHost adapts Node to migration.Node.
type migrationHost struct{ node *Node }

// Propose implements migration.Node.
func (h migrationHost) Propose(change topology.Command, done func(topology.Result, error)) error {
	return h.node.cluster.ProposeOwn(change, done)
}

// Send implements migration.Node.
func (h migrationHost) Send(to wire.NodeID, payload []byte) {
	if len(h.node.space.Libraries()) > 0 {
		h.node.scripts.SendLibraries(to)
	}
	h.node.cluster.Send(to, wire.KindMigration, payload)
}

// Apply implements migration.Node.
func (h migrationHost) Apply(mutation *keyspace.Mutation) { h.node.Apply(mutation) }

// Logged implements migration.Node.
func (h migrationHost) Logged() migration.Positions { return h.node.store.Positions() }

// Secure implements migration.Node.
func (h migrationHost) Secure() (position uint64) {
	h.node.store.SyncNow()
	return h.node.store.Positions().Newest
}

// Loading implements migration.Node.
func (h migrationHost) Loading() bool { return h.node.store.Status.LacksKeys() }

// Imports implements migration.Node.
func (h migrationHost) Imports(slot slots.Slot) bool { return h.node.Imports(slot) }

// Assigns implements migration.Node.
func (h migrationHost) Assigns(slot slots.Slot) bool { return h.node.Assigns(slot) }

// Room implements migration.Node.
func (h migrationHost) Room() error {
	switch {
	case h.node.cluster.Resetting():
		return redirect.ClusterDown
	case h.node.store.Status.BelowMinInSync:
		return command.TooFewReplicas()
	}
	if reason := h.node.store.Log().Failure(); reason != "" {
		return command.LogFailed(reason)
	}
	if !h.node.makeRoom() {
		return command.OutOfMemory()
	}
	return nil
}

// ExpireHidden implements migration.Node.
func (h migrationHost) ExpireHidden() bool { return h.node.expireHidden() }

const errImportUndecided command.Error = "TRYAGAIN Slots are about to migrate to this node"

// beforeFlush cancels the atomic migrations to this node before FLUSHALL.
func (h migrationHost) beforeFlush() error {
	if !h.node.migration.CancelImports() {
		return errImportUndecided
	}
	h.node.dirty.Cluster = h.node.dirty.Cluster || !h.node.migration.Staged().Empty()
	return nil
}

func (n *Node) migrationClock() migration.Clock {
	return migration.Clock{Now: n.at.Now, Wall: n.at.Wall, Commands: n.counters.Commands}
}

// updateMigrations passes the current configuration to the migration machine.
func (n *Node) updateMigrations() {
	n.migration.Follow(n.migrationClock(), n.State(), n.ID(), n.Boot())
	n.onMigrationChanged()
	n.takeovers.onConfig()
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
func (n *Node) ReturnsKeys(slot slots.Slot) bool { return n.migration.Returns(slot) }

// MovesKeys reports whether the mutation being reported to the Observer belongs to a key transfer
// and not to a command.
func (n *Node) MovesKeys() bool { return n.migration.Applying }

// onMigrationChanged is called when the slots on which commands wait may have changed, or whether
// mutations must be forwarded.
func (n *Node) onMigrationChanged() {
	n.updateObserved()
	n.blockedSlots.freezeDeadline()
	n.blockedSlots.changed = true
}

// advanceMigrations runs the migration machine. It waits for loading, because the loaded keys may
// have come from a migration.
func (n *Node) advanceMigrations() {
	n.migration.Bandwidth, n.migration.Congested = n.settings.MoveBandwidth, n.store.Congested()
	if n.BootDurable() && !n.store.Status.LacksKeys() && !n.scripts.Suspended() && n.migration.Advance(n.migrationClock()) {
		n.onMigrationChanged()
	}
	n.finishExternalCalls()
}

func (n *Node) migrationDeadline() time.Duration {
	if !n.BootDurable() || n.store.Status.LacksKeys() || n.scripts.Suspended() {
		return Never
	}
	return n.migration.NextDeadline()
}

// receiveMigration handles a migration message. The error is a *wire.Error. It drops messages while
// the data must not change; the sender repeats them.
func (n *Node) receiveMigration(envelope *wire.Envelope) error {
	if n.store.Status.LacksKeys() || n.scripts.Suspended() {
		return nil
	}
	return n.migration.Receive(n.migrationClock(), envelope.Sender, envelope.Boot, envelope.Payload)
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
const errMovedBefore command.Error = "ERR Some of the slots had already migrated"

// CancelSlotMigrations implements command.Migrator. The reply waits for raft, because only the
// configuration can say whether a migration was aborted.
func (n *Node) CancelSlotMigrations() bool {
	ends := n.migration.Cancel(n.migrationClock())
	if len(ends) == 0 {
		return false
	}
	done := n.promiseReply()
	n.proposer.abortMigrations(ends, func(ended int, err error) {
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
	n.proposer.abortMigrations(ends, func(ended int, err error) {
		cancelled = ended
		done(0, err)
	})
	return true
}

// abortMigrations proposes the given aborts and reports how many came before the commit.
func (p *proposer) abortMigrations(ends []topology.Command, done func(ended int, err error)) {
	missing, before := (len(ends)+topology.MaxBatch-1)/topology.MaxBatch, p.cluster.State()
	var failure error
	finish := func(_ topology.Result, err error) {
		failure = cmp.Or(failure, err)
		if missing--; missing > 0 {
			return
		}
		ended := 0
		for _, end := range ends {
			if record, _ := before.MigrationNamed(end.(topology.EndMigration).Name); !migration.Committed(p.cluster.State(), &record) {
				ended++
			}
		}
		done(ended, failure)
	}
	for batch := range slices.Chunk(ends, topology.MaxBatch) {
		p.proposeUnless(nil, topology.Batch{Commands: batch}, finish)
	}
}

func (n *Node) checkMigration() error {
	if !n.migration.Staged().Intersect(n.slots.owned).Empty() {
		return fmt.Errorf("core: slots %v are staged and served", n.migration.Staged().Intersect(n.slots.owned))
	}
	return nil
}
