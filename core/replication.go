package core

import (
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// replicating is the node's part in keeping the copies of its shard's data the same: see package replication.
//
//	primary   commands ─► journal ─► at the end of the Step: an entry for the others ─► they have it: committed, replies leave
//	replica   an entry that is committed ─► Apply ─► journal
//
// A shard that never had more than one member has none of this.
type replicating struct {
	// copies is nil as long as the shard has had no other member since the node's start.
	copies *replication.Machine
	// copiesOf is the identity under which the node has it.
	copiesOf wire.NodeID
	// replicated says that the shard has, or has had, other members, and office that this node is its primary in the configuration in force.
	replicated, office bool
	// tenure is that of copies as of the last look.
	tenure uint64
	// suspended says that commands on data wait until it is sure that no other node is the primary. crowded says that those wait that write, and scarce
	// that they are refused, since too few members are in sync.
	suspended, crowded, scarce bool
	// recovering says that the node is the primary, and may lack keys that its shard has: it has started without them, or is yet to find out that it has all.
	recovering bool
	// assumes says that this node is about to become the primary: see awaitsOffice.
	assumes bool
	// confirming says that the other members have to confirm each read (read-consistency quorum): the node is the primary, and does not trust clocks.
	confirming bool
	// followsLate says that the configuration in force is followed when a script has ended.
	followsLate bool
	// leaving says that the node is ending in good order.
	leaving bool
	// obeying says that the effect which is being applied is one of the shard's log. No other one changes a replica's data.
	obeying bool
	// regranted says that one of these has changed since those who wait were looked at last.
	regranted bool
	placing
	// fullSync is the full sync that the node receives.
	fullSync fullSync
	// replicaReads decides what READONLY clients may read.
	replicaReads replicaReads
	lapse
	// life is what the log of the data says last of their worth, found what it said at the start.
	life, found shard.Life
	// wallAhead is by how much the wall clock was ahead of the node's own at the last Step.
	wallAhead time.Duration
	// restless says that there is something to do that has come up at the end of a Step.
	restless bool
	memberLinks
	// pageEffects is memory for those of a page of a copy, entryWindow for those of an entry.
	pageEffects []keyspace.Mutation
	entryWindow shard.Window
}

// replicationHost adapts Node to replication.Node.
type copiesHost struct{ node *Node }

// Propose implements replication.Node.
func (h copiesHost) Propose(change topology.Command, settled func(topology.Result, error)) error {
	h.node.restless = true
	return h.node.cluster.ProposeOwn(change, settled)
}

// Send implements replication.Node.
func (h copiesHost) Send(to wire.NodeID, payload []byte) { h.node.sendToMember(to, payload) }

// applyReplicated applies a mutation that came from the primary.
func (n *Node) follow(effect *keyspace.Mutation) {
	n.obeying = true
	n.Apply(effect)
	n.obeying = false
	if effect.Kind == keyspace.SetLibraries {
		n.userFunctions = nil
	}
}

// errReplicationUnsupported refuses a new replica unless every member confirms that it supports
// replication. An older release would ignore the in-sync set.
const errReplicasSilent command.Error = "ERR Not every node has said that it knows how replicas are kept in sync: nothing was changed. Are all of this release?"

// FailOver implements command.Replicator. Even FORCE asks the primary to hand over, because that
// disturbs clients least.
func (n *Node) FailOver(way command.Failover) error {
	own, _ := n.State().ShardOf(n.ID())
	_, inSync := own.InSyncReplica(n.ID())
	switch {
	case n.copies == nil:
		return replication.ErrNotDecidable
	case way == command.Takeover:
		return n.copies.TakeOver()
	case !inSync:
		return replication.ErrNotInSync
	}
	n.cluster.Send(own.Primary, wire.KindReplication, []byte{successionWish})
	return nil
}

// updateReplication passes the current configuration to the replication machine, and handles a
// change of role. The machine starts only once the configuration has this boot, because an older
// one may wrongly show the node as the shard's only member.
func (n *Node) followCopies() {
	if n.followsLate = n.standsStill(); n.followsLate {
		return // the script's writes are not replicated yet; advance calls again when it ends
	}
	redundant := n.follows() && (n.cluster.Resetting() || n.copies != nil && n.copies.Redundant())
	if n.followRole(); redundant && !n.replicated {
		copiesHost{n}.dropData()
	}
	if !n.replicated && n.copies == nil || n.Loading() || !n.cluster.BootRegistered() {
		n.followOffice()
		return
	}
	alone := n.copies == nil // if so, parked replies wait only for the local disk
	begins := alone || n.copiesOf != n.ID()
	if begins {
		n.beginCopies()
	}
	n.share()
	n.setCopies()
	takeovers, _ := n.copies.Takeovers()
	n.copies.Follow(n.at.Now, n.State())
	if n.copies.BootReused() {
		copiesHost{n}.stopForNewBoot()
	}
	n.tellLoss(takeovers)
	if begins && n.journal.IsOpen() {
		n.writePlace() // with the unapplied entries, whose old records may be released
	} else {
		n.notePlace()
	}
	if tenure := n.copies.Tenure(); tenure != n.tenure {
		if !alone {
			n.endTenure()
		}
		n.tenure = tenure
		n.journal.Share(tenure > 0)
	}
	n.followCount()
	n.journal.Count(n.counts())
	n.noteLife()
	n.followCommit()
	n.followOffice()
	n.relaxed, n.regranted, n.restless = true, true, true
	n.refreshDuties()
}

// applySettings passes the settings to the machine.
func (n *Node) setCopies() {
	if n.copies != nil {
		n.copies.SetAlways(n.syncsAlways())
		n.copies.SetMinimum(max(int(n.settings.MinInSync), n.options.Replication.Minimum))
		n.copies.SetPatience(n.settings.Patience())
	}
}

// needsAcks reports whether a write commits only after the in-sync replicas acknowledge it.
func (n *Node) counts() bool {
	return n.copies.Counts() && n.settings.ReplicationAck == settings.AckInSync
}

// updateRole reads the node's role from the configuration.
func (n *Node) followRole() {
	own, _ := n.State().ShardOf(n.ID())
	n.replicated, n.office = own.Revision > 0 || len(own.Members) > 1, own.Primary == n.ID()
}

// startReplication creates the replication machine at the position where the data log ended.
func (n *Node) beginCopies() {
	options := n.options.Replication
	n.life.Since = n.found.SinceAt(n.Boot(), n.options.System)
	start := replication.Start{Now: n.at.Now, Self: n.ID(), Boot: n.Boot(), Since: n.life.Since, Void: n.found.Void}
	start.Healths, start.MayDiscard = n, copiesHost{n}.mayDiscard
	n.recallPlace(&start)
	copies, err := replication.New(copiesHost{n}, options, start)
	if err != nil {
		panic("core: options that were found to be usable are not: " + err.Error())
	}
	copies.Points = n.options.Points
	n.copies, n.copiesOf = copies, n.ID()
}

// HoldsLease reports whether the node is the primary of a replicated shard and relies on a lease
// that is valid at now.
func (n *Node) Reigns(now time.Duration) bool {
	return n.replicated && n.office && n.copies != nil && !n.confirming && n.copies.Leased(max(now, n.at.Now))
}

// isReplica reports whether the node is a replica, whose data only its primary changes.
func (n *Node) follows() bool { return n.replicated && !n.office }

// recordBoot appends a boot record if it has changed. After a restart, that record shows whether
// acknowledged entries may have been lost.
func (n *Node) noteLife() {
	if n.copies == nil || !n.journal.IsOpen() || n.standsStill() {
		return // a record must not split a script's mutations; endScript calls again
	}
	life := shard.Life{
		Boot: n.Boot(), Since: n.life.Since, System: n.options.System, Whole: true, Synced: n.settings.AppendFsync == settings.FsyncAlways,
		Ended: n.leaving, Void: n.copies.Void(),
	}
	if life == n.life {
		return
	}
	weaker := n.life.Synced && !life.Synced
	n.life = life
	n.writeLife()
	if weaker { // until that record is on disk, a restart would trust the log too much
		n.at.Emit(Effect{Kind: Sync, Log: DataLog})
		n.noteCut(n.journal.Last())
	}
}

// recordShutdown records a clean shutdown, after which the data log has every entry.
func (n *Node) endLife() {
	n.leaving = true
	n.share()
	n.noteLife()
}

// write appends the current boot record, for example at the start of a rewrite.
func (n *Node) writeLife() {
	if n.copies != nil {
		n.journal.Add(shard.KindLife, 0, n.life.Append)
	}
}

// replicate turns the step's writes into a replication entry.
func (n *Node) share() {
	if !n.journal.Shares() || n.standsStill() {
		return
	}
	switch pieces, count, owned := n.journal.SharedPieces(); {
	case owned:
		n.journal.Gave(n.copies.AppendOwned(n.at.Now, pieces, count).Number)
	case count > 0:
		n.journal.Gave(n.copies.Append(n.at.Now, pieces[0], count).Number)
	}
}

// checkCommit advances the data log's commit position to what the replicas have acknowledged.
func (n *Node) followCommit() {
	if n.copies != nil && n.journal.Agreed(n.copies.Committed()) {
		n.relaxed, n.stirred = true, true
	}
}

// updatePrimaryStatus recomputes whether the node may serve reads and writes.
func (n *Node) followOffice() {
	if confirming := n.replicated && n.office && n.copies != nil && n.settings.ReadConsistency == settings.ReadQuorum; confirming != n.confirming {
		n.confirming, n.relaxed, n.stirred = confirming, true, true
		n.refreshDuties()
	}
	n.followRecovery()
	suspended, crowded, scarce := n.replicated && n.office, false, false
	assumes := n.copies != nil && n.copies.TakesOver()
	switch {
	case n.copies == nil:
		scarce = n.office && max(n.settings.MinInSync, n.settings.MinReplicas+1) > 1
	case suspended:
		suspended, crowded, scarce = !n.copies.Leased(n.at.Now), n.copies.Held(), !n.copies.Enough(int(n.settings.MinReplicas)+1)
	}
	if suspended != n.suspended {
		n.followSuspension()
	}
	if suspended != n.suspended || crowded != n.crowded || scarce != n.scarce || assumes != n.assumes {
		n.suspended, n.crowded, n.scarce, n.assumes = suspended, crowded, scarce, assumes
		n.regranted = true
		n.refreshDuties()
	}
}

// updateRecovering recomputes whether the primary may lack keys of its shard. Migrations wait for
// that as they wait for loading.
func (n *Node) followRecovery() {
	was := n.recovering
	n.recovering = n.replicated && n.office && (n.copies == nil || !n.copies.Serves())
	if was && !n.recovering {
		n.followMigrations()
	}
}

// lacksKeys reports whether keys of the node's slots may be missing, because it is loading or
// recovering.
func (n *Node) lacksKeys() bool { return n.Loading() || n.recovering }

// checkReplication runs at the start of each step of a replicated node, because the lease may have
// expired since the last one, or that step may have left something to handle.
func (n *Node) lookAtCopies() {
	n.watchClock()
	n.dropStalledMessage()
	n.noteWritten()
	n.followCount()
	n.followCommit()
	n.followOffice()
	n.lookAtLapse()
}

// followCount releases the replies that wait for replicas once none is in sync. If that leaves
// fewer copies than min-in-sync, it closes their connections instead, because the writes were
// executed and must not be acknowledged.
func (n *Node) followCount() {
	if n.copies != nil && n.journal.Counts() && !n.counts() {
		if n.office && n.settings.ReplicationAck == settings.AckInSync && !n.copies.Enough(1) {
			n.closeUndecided()
		}
		n.journal.Count(false)
		n.relaxed, n.stirred = true, true
		n.refreshDuties()
	}
}

// watchClock drops the lease if the wall clock has jumped ahead of the monotonic clock since the
// last step, because the monotonic clock stops while the host is suspended.
func (n *Node) watchClock() {
	ahead := time.Duration(n.at.Wall)*time.Millisecond - n.at.Now
	if n.copies != nil && ahead-n.wallAhead > suspicion {
		n.copies.Doubt(n.at.Now)
	}
	n.wallAhead = ahead
}

// maxClockJump is the largest jump that keeps the lease. It is a small part of the margin between
// lease and grace period, which exists for clock drift.
const suspicion = 100 * time.Millisecond

// endPrimaryTerm is called when the node is deposed or starts a new term as primary. It abandons
// everything that waits for replicas, because it cannot learn whether those writes survive.
func (n *Node) endTenure() {
	n.closeUndecided()
	n.abandonReceipts()
	n.heldMessages, n.heldBytes = nil, 0
}

// closeUncommitted closes the connections whose replies wait for replicas. It sends no error,
// because the commands were executed, and clients retry automatically after errors such as MOVED.
func (n *Node) closeUndecided() {
	n.out.Flush()
	for _, q := range n.out.Waiting() {
		if c := n.clientOf(q); c != nil && (q.AwaitsAny(n.journal.Awaits) || q.Shows()) {
			n.doom(c)
		}
	}
}

// advanceReplication runs the replication machine at the end of a step, so that it sends all of the
// step's writes.
func (n *Node) advanceCopies() {
	n.restless = false
	if !n.Open() {
		return
	}
	n.copies.Vouch(n.vouches())
	n.copies.Executed(n.counters.Commands)
	n.copies.Congest(copiesHost{n}.awaitsDisk() || n.congested())
	n.askForReceipts()
	n.copies.Advance(n.at.Now)
	n.relieve()
	if n.journal.IsOpen() && n.copies.Void() != n.life.Void {
		n.notePlace()
		n.noteLife() // a full sync has completed
		// If the two still differ, a script is suspended, and endScript writes the record.
		n.restless = n.restless || n.copies.Void() == n.life.Void
	}
	n.giveReceipt()
	switch {
	case n.counts():
		if n.journal.Count(true) {
			n.refreshDuties()
		}
	case n.journal.Counts():
		n.restless = true // see checkAckMode
	case n.journal.Agreed(n.copies.Committed()) && n.copies.Counts() && n.migration.Busy():
		n.restless = true // a migration waits for replicas even if clients do not
	}
	n.restless = n.restless || n.journal.Agrees(n.copies.Committed()) || n.suspended && n.copies.Leased(n.at.Now)
}

// maybeMigrateReplica proposes moving this replica to a primary that has no replicas left.
func (n *Node) relieve() {
	if !n.settings.ReplicaMigration || !n.follows() || !n.serving {
		return
	}
	stay := max(n.settings.Stay(), n.options.Replication.Minimum-1)
	n.options.Marks.HitIf(n.copies.Relieve(n.at.Now, n.State(), n, stay), marks.OrphanRelieved)
}

func allSlots() (all slots.Set) {
	all.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
	return all
}

// Replication returns the replication machine, or nil if the shard has never had another member.
// The caller must not modify it.
func (n *Node) Replication() *replication.Machine { return n.copies }

// Withholds reports whether some writes have not been replicated yet, because they belong to a
// suspended script.
func (n *Node) Withholds() bool { return n.journal.Withholds() }
