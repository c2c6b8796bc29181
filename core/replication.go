package core

import (
	"strconv"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// replicationState owns the node's role in its shard and the replication machine (package
// replication). A shard that never had a second member uses none of it.
//
//	primary   commands ─► data log ─► one entry per step ─► replicas ack ─► committed: reply
//	replica   committed entry ─► Apply ─► data log
type replicationState struct {
	// machine is nil if the shard has had no other member since this boot.
	machine *replication.Machine
	// machineID is the node ID for which machine was created. A hard reset changes the node's.
	machineID wire.NodeID
	// replicated is set if the shard has, or has had, other members.
	replicated bool
	// isPrimary is set if the applied configuration names this node as its shard's primary.
	isPrimary bool
	// primaryTerm is the machine's primary term at the last updateReplication.
	primaryTerm uint64
	// configDeferred is set while a suspended script delays updateReplication.
	configDeferred bool

	// leaseLost is set on a primary without a valid lease. Data commands wait (lease.go).
	leaseLost bool
	// leaseLostAt is when they began to wait, not counting the time spent loading.
	leaseLostAt time.Duration
	// leaseTimedOut is set once they are refused instead. It implies leaseLost.
	leaseTimedOut bool
	// wallAhead is the wall clock minus the monotonic clock at the last step.
	wallAhead time.Duration
	// writesPaused is set while writes wait for a lagging replica or for a handover.
	writesPaused bool
	// belowMinInSync is set while writes are refused because too few replicas are in sync.
	belowMinInSync bool
	// recovering is set on a restarted primary that may lack keys that its replicas have.
	recovering bool
	// promoting is set while the node is about to become the primary; see holdForPromotion.
	promoting bool
	// quorumReads is set on a primary whose replicas must confirm each read, because it does not
	// trust clocks (read-consistency quorum).
	quorumReads bool

	// applyingEntry is set while a mutation from the primary is applied. Apply ignores all others
	// on a replica.
	applyingEntry bool
	// page is scratch space for the mutations of a full sync page.
	page []keyspace.Mutation
	// entryWindow is scratch space for the mutations of an entry.
	entryWindow shard.Window

	at       *step.Current
	cluster  *membership.Node
	options  *Options
	settings *settings.Settings
	data     *dataLog
	dirty    *dirtyFlags
	scripts  *scriptRunner
}

// replicationHost adapts Node to replication.Node.
type replicationHost struct{ node *Node }

// Propose implements replication.Node.
func (h replicationHost) Propose(change topology.Command, done func(topology.Result, error)) error {
	h.node.dirty.wakeNow = true
	return h.node.cluster.ProposeOwn(change, done)
}

// Send implements replication.Node.
func (h replicationHost) Send(to wire.NodeID, payload []byte) { h.node.links.send(to, payload) }

// applyReplicated applies a mutation that came from the primary.
func (n *Node) applyReplicated(mutation *keyspace.Mutation) {
	n.repl.applyingEntry = true
	n.Apply(mutation)
	n.repl.applyingEntry = false
	if mutation.Kind == keyspace.SetLibraries {
		n.scripts.functions = nil
	}
}

// FailOver implements command.Replicator. Even FORCE asks the primary to hand over, because that
// disturbs clients least.
func (n *Node) FailOver(mode command.Failover) error {
	own, _ := n.State().ShardOf(n.ID())
	_, inSync := own.InSyncReplica(n.ID())
	switch {
	case n.repl.machine == nil:
		return replication.ErrNotDecidable
	case mode == command.Takeover:
		return n.repl.machine.TakeOver()
	case !inSync:
		return replication.ErrNotInSync
	}
	n.cluster.Send(own.Primary, wire.KindReplication, []byte{handoverRequest})
	return nil
}

// updateReplication passes the current configuration to the replication machine, and handles a
// change of role. The machine starts only once the configuration has this boot, because an older
// one may wrongly show the node as the shard's only member.
func (n *Node) updateReplication() {
	if n.repl.configDeferred = n.scripts.suspended(); n.repl.configDeferred {
		return // the script's writes are not replicated yet; advance calls again when it ends
	}
	redundant := n.repl.isReplica() && (n.cluster.Resetting() || n.repl.machine != nil && n.repl.machine.Redundant())
	if n.repl.updateRole(); redundant && !n.repl.replicated {
		n.dropData()
	}
	if !n.repl.replicated && n.repl.machine == nil || n.Loading() || !n.cluster.BootRegistered() {
		n.updatePrimaryStatus()
		return
	}
	alone := n.repl.machine == nil // if so, parked replies wait only for the local disk
	begins := alone || n.repl.machineID != n.ID()
	if begins {
		n.startReplication()
	}
	n.repl.replicate()
	n.repl.applySettings()
	takeovers, _ := n.repl.machine.Takeovers()
	n.repl.machine.Follow(n.at.Now, n.State())
	if n.repl.machine.BootReused() {
		n.repl.stopForNewBoot()
	}
	n.repl.logTakeover(takeovers)
	if begins && n.data.log.IsOpen() {
		n.entries.rewriteApplied() // with the unapplied entries, whose old records may be released
	} else {
		n.entries.recordApplied()
	}
	if term := n.repl.machine.PrimaryTerm(); term != n.repl.primaryTerm {
		if !alone {
			n.endPrimaryTerm()
		}
		n.repl.primaryTerm = term
		n.data.log.Replicate(term > 0)
	}
	n.checkAckMode()
	n.data.log.SetNeedsAcks(n.repl.needsAcks())
	n.recordBoot()
	n.repl.checkCommit()
	n.updatePrimaryStatus()
	n.dirty.replies, n.dirty.admission, n.dirty.wakeNow = true, true, true
	n.updateGates()
}

// applySettings passes the settings to the machine.
func (r *replicationState) applySettings() {
	if r.machine != nil {
		r.machine.SetAlways(r.data.syncsAlways())
		r.machine.SetMinimum(max(int(r.settings.MinInSync), r.options.Replication.Minimum))
		r.machine.SetTakeover(r.settings.Takeover())
	}
}

// needsAcks reports whether a write commits only after the in-sync replicas acknowledge it.
func (r *replicationState) needsAcks() bool {
	return r.machine.NeedsAcks() && r.settings.ReplicationAck == settings.AckInSync
}

// updateRole reads the node's role from the configuration.
func (r *replicationState) updateRole() {
	own, _ := r.cluster.State().ShardOf(r.cluster.ID())
	r.replicated, r.isPrimary = own.Revision > 0 || len(own.Members) > 1, own.Primary == r.cluster.ID()
}

// startReplication creates the replication machine at the position where the data log ended.
func (n *Node) startReplication() {
	options := n.options.Replication
	options.Scale = n.options.Scale
	n.boot.logged.Since = n.boot.found.SinceAt(n.Boot(), n.options.System)
	start := replication.Start{Now: n.at.Now, Self: n.ID(), Boot: n.Boot(), Since: n.boot.logged.Since, Void: n.boot.found.Void}
	start.Healths, start.MayDiscard = n, n.fullSync.mayDiscard
	n.entries.restore(&start)
	machine, err := replication.New(replicationHost{n}, options, start)
	if err != nil {
		panic("core: validated replication options were rejected: " + err.Error())
	}
	machine.Points, machine.Marks = n.options.Points, n.options.Marks
	n.repl.machine, n.repl.machineID = machine, n.ID()
}

// isReplica reports whether the node is a replica, whose data only its primary changes.
func (r *replicationState) isReplica() bool { return r.replicated && !r.isPrimary }

// replicate turns the step's writes into a replication entry.
func (r *replicationState) replicate() {
	if !r.data.log.Replicates() || r.scripts.suspended() {
		return
	}
	switch pieces, count, owned := r.data.log.UnsentPieces(); {
	case owned:
		r.data.log.Sent(r.machine.AppendOwned(r.at.Now, pieces, count).Number)
	case count > 0:
		r.data.log.Sent(r.machine.Append(r.at.Now, pieces[0], count).Number)
	}
}

// checkCommit advances the data log's commit position to what the replicas have acknowledged.
func (r *replicationState) checkCommit() {
	if r.machine != nil && r.data.log.Acked(r.machine.Committed()) {
		r.dirty.replies, r.dirty.cluster = true, true
	}
}

// updatePrimaryStatus recomputes whether the node may serve reads and writes.
func (n *Node) updatePrimaryStatus() {
	if quorumReads := n.repl.replicated && n.repl.isPrimary && n.repl.machine != nil && n.settings.ReadConsistency == settings.ReadQuorum; quorumReads != n.repl.quorumReads {
		n.repl.quorumReads, n.dirty.replies, n.dirty.cluster = quorumReads, true, true
		n.updateGates()
	}
	n.updateRecovering()
	leaseLost, writesPaused, belowMinInSync := n.repl.replicated && n.repl.isPrimary, false, false
	promoting := n.repl.machine != nil && n.repl.machine.TakesOver()
	switch {
	case n.repl.machine == nil:
		belowMinInSync = n.repl.isPrimary && max(n.settings.MinInSync, n.settings.MinReplicas+1) > 1
	case leaseLost:
		leaseLost, writesPaused, belowMinInSync = !n.repl.machine.Leased(n.at.Now), n.repl.machine.WritesPaused(), !n.repl.machine.Enough(int(n.settings.MinReplicas)+1)
	}
	if leaseLost != n.repl.leaseLost {
		n.restartLeaseTimeout()
	}
	if leaseLost != n.repl.leaseLost || writesPaused != n.repl.writesPaused || belowMinInSync != n.repl.belowMinInSync || promoting != n.repl.promoting {
		n.repl.leaseLost, n.repl.writesPaused, n.repl.belowMinInSync, n.repl.promoting = leaseLost, writesPaused, belowMinInSync, promoting
		n.dirty.admission = true
		n.updateGates()
	}
}

// updateRecovering recomputes whether the primary may lack keys of its shard. Migrations wait for
// that as they wait for loading.
func (n *Node) updateRecovering() {
	was := n.repl.recovering
	n.repl.recovering = n.repl.replicated && n.repl.isPrimary && (n.repl.machine == nil || !n.repl.machine.Serves())
	if was && !n.repl.recovering {
		n.updateMigrations()
	}
}

// lacksKeys reports whether keys of the node's slots may be missing, because it is loading or
// recovering.
func (r *replicationState) lacksKeys() bool { return r.data.loading() || r.recovering }

// checkReplication runs at the start of each step of a replicated node, because the lease may have
// expired since the last one, or that step may have left something to handle.
func (n *Node) checkReplication() {
	n.repl.watchClock()
	n.links.dropStalledMessage()
	n.repl.reportWritten()
	n.checkAckMode()
	n.repl.checkCommit()
	n.updatePrimaryStatus()
	n.checkLeaseTimeout()
}

// advanceReplication runs the replication machine at the end of a step, so that it sends all of the
// step's writes.
func (n *Node) advanceReplication() {
	n.dirty.wakeNow = false
	if !n.BootDurable() {
		return
	}
	n.repl.machine.SetCanAck(n.tailLoss.canAck())
	n.repl.machine.Executed(n.counters.Commands)
	n.repl.machine.Congest(n.fullSync.awaitsDisk() || n.data.congested())
	n.acks.request()
	n.repl.machine.Advance(n.at.Now)
	n.maybeMigrateReplica()
	if n.data.log.IsOpen() && n.repl.machine.Incomplete() != n.boot.logged.Void {
		n.entries.recordApplied()
		n.recordBoot() // a full sync has completed
		// If the two still differ, a script is suspended, and endScript writes the record.
		n.dirty.wakeNow = n.dirty.wakeNow || n.repl.machine.Incomplete() == n.boot.logged.Void
	}
	n.acks.reportSynced()
	switch {
	case n.repl.needsAcks():
		if n.data.log.SetNeedsAcks(true) {
			n.updateGates()
		}
	case n.data.log.NeedsAcks():
		n.dirty.wakeNow = true // see checkAckMode
	case n.data.log.Acked(n.repl.machine.Committed()) && n.repl.machine.NeedsAcks() && n.migration.Busy():
		n.dirty.wakeNow = true // a migration waits for replicas even if clients do not
	}
	n.dirty.wakeNow = n.dirty.wakeNow || n.data.log.AckAdvances(n.repl.machine.Committed()) || n.repl.leaseLost && n.repl.machine.Leased(n.at.Now)
}

// maybeMigrateReplica proposes moving this replica to a primary that has no replicas left.
func (n *Node) maybeMigrateReplica() {
	if !n.settings.ReplicaMigration || !n.repl.isReplica() || !n.serving {
		return
	}
	stay := max(n.settings.ReplicasToKeep(), n.options.Replication.Minimum-1)
	n.options.Marks.HitIf(n.repl.machine.MaybeMigrateReplica(n.at.Now, n.State(), n, stay), marks.OrphanRelieved)
}

// Replication returns the replication machine, or nil if the shard has never had another member.
// The caller must not modify it.
func (n *Node) Replication() *replication.Machine { return n.repl.machine }

// Withholds reports whether some writes have not been replicated yet, because they belong to a
// suspended script.
func (n *Node) Withholds() bool { return n.data.log.HasUnsent() }

// positions returns the progress of the data log. Durable ignores appendfsync and replication-ack,
// because those may lose recent writes, but the keys of a migration can be old.
func (r *replicationState) positions() migration.Positions {
	log := &r.data.log
	if !log.TakesMutations() {
		return migration.Positions{}
	}
	positions := migration.Positions{Newest: log.Last(), Durable: log.Committed(), Committed: log.Committed()}
	if r.machine != nil && r.machine.NeedsAcks() {
		positions.Durable = log.Replicated()
	}
	if log.IsOpen() {
		positions.Durable = min(positions.Durable, r.data.synced)
		if r.data.hasGap() {
			positions.Durable = 0
		}
	}
	return positions
}

// reportWritten runs at the start of a step. The previous step's records have been written, because
// otherwise this step's event would be LogFailed.
func (r *replicationState) reportWritten() {
	switch {
	case r.machine == nil:
	case r.data.log.IsOpen():
		r.machine.Written(r.machine.End().Number)
	default:
		r.machine.Written(replication.NoDisk)
	}
}

// logTakeover logs the possible data loss if the count of unclean takeovers has risen above before.
func (r *replicationState) logTakeover(before uint64) {
	if takeovers, loss := r.machine.Takeovers(); takeovers > before {
		r.at.Log(LogEvent{Event: TakenOver, Details: []LogField{{Name: "changes_lost_at_least", Value: strconv.FormatUint(loss.Effects, 10)}, {Name: "primary_unheard_for", Value: loss.Unheard.Round(time.Millisecond).String()}}})
	}
}
