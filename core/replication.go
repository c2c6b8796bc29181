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
	pageEffects []keyspace.Effect
	entryWindow shard.Window
}

// copiesHost is the node as package replication sees it.
type copiesHost struct{ node *Node }

// Propose implements replication.Node.
func (h copiesHost) Propose(change topology.Command, settled func(topology.Result, error)) error {
	h.node.restless = true
	return h.node.cluster.ProposeOwn(change, settled)
}

// Send implements replication.Node.
func (h copiesHost) Send(to wire.NodeID, payload []byte) { h.node.sendToMember(to, payload) }

// follow applies an effect of the shard's log.
func (n *Node) follow(effect *keyspace.Effect) {
	n.obeying = true
	n.Apply(effect)
	n.obeying = false
	if effect.Kind == keyspace.SetLibraries {
		n.userFunctions = nil
	}
}

// errReplicasSilent is what becomes of a replica in a cluster in which not all members are of a release that knows of replicas: such a member would take no
// notice of who is in sync.
const errReplicasSilent command.Error = "ERR Not every node has said that it knows how replicas are kept in sync: nothing was changed. Are all of this release?"

// FailOver implements command.Replicator. The primary is asked to hand over also if that is not needed, for it costs clients less.
func (n *Node) FailOver(way command.Failover) error {
	own, _ := n.State().ShardOf(n.ID())
	_, inSync := own.CopyOf(n.ID())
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

// followCopies follows a change of the configuration. As long as the node does not know as much of it as it can have known before its start, it may believe
// to be alone and is not.
func (n *Node) followCopies() {
	if n.followsLate = n.standsStill(); n.followsLate {
		return // what a script has done so far is nobody's yet
	}
	redundant := n.follows() && (n.cluster.Resetting() || n.copies != nil && n.copies.Redundant())
	if n.followRole(); redundant && !n.replicated {
		copiesHost{n}.dropData()
	}
	if !n.replicated && n.copies == nil || n.Loading() || !n.cluster.Recalled() {
		n.followOffice()
		return
	}
	alone := n.copies == nil // until now, so who waits does so for this node's disk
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
		n.writePlace() // with the entries that only the log's beginning has, which may go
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

// setCopies follows the settings.
func (n *Node) setCopies() {
	if n.copies != nil {
		n.copies.SetAlways(n.syncsAlways())
		n.copies.SetMinimum(max(int(n.settings.MinInSync), n.options.Replication.Minimum))
		n.copies.SetPatience(n.settings.Patience())
	}
}

// counts reports whether a write is answered only when others have it.
func (n *Node) counts() bool {
	return n.copies.Counts() && n.settings.ReplicationAck == settings.AckInSync
}

// followRole takes over which part the node has in its shard.
func (n *Node) followRole() {
	own, _ := n.State().ShardOf(n.ID())
	n.replicated, n.office = own.Revision > 0 || len(own.Members) > 1, own.Primary == n.ID()
}

// beginCopies goes on from where the log of the data has ended.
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

// Reigns reports whether the node may answer for a shard that has other members, by its clock.
func (n *Node) Reigns(now time.Duration) bool {
	return n.replicated && n.office && n.copies != nil && !n.confirming && n.copies.Leased(max(now, n.at.Now))
}

// follows reports whether the node is a replica: its data change by what its primary says, and in no other way.
func (n *Node) follows() bool { return n.replicated && !n.office }

// noteLife notes in the log of the data what they would be worth if the node ended now.
func (n *Node) noteLife() {
	if n.copies == nil || !n.journal.IsOpen() || n.standsStill() {
		return // or it would stand between the effects of a script: endScript notes it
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

// endLife notes that the node ends in good order, with all that it has.
func (n *Node) endLife() {
	n.leaving = true
	n.share()
	n.noteLife()
}

// writeLife notes it again, as for a log whose beginning goes.
func (n *Node) writeLife() {
	if n.copies != nil {
		n.journal.Add(shard.KindLife, 0, n.life.Append)
	}
}

// share gives the other members what has been written in this Step.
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

// followCommit lets those go on who have waited for other members.
func (n *Node) followCommit() {
	if n.copies != nil && n.journal.Agreed(n.copies.Committed()) {
		n.relaxed, n.stirred = true, true
	}
}

// followOffice finds out what the node may do for clients now.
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

// followRecovery finds out whether the node has all keys of its shard. What it may say of keys on their way waits for that, as it does while they are loaded.
func (n *Node) followRecovery() {
	was := n.recovering
	n.recovering = n.replicated && n.office && (n.copies == nil || !n.copies.Serves())
	if was && !n.recovering {
		n.followMigrations()
	}
}

// lacksKeys reports whether keys may be missing here that are this node's.
func (n *Node) lacksKeys() bool { return n.Loading() || n.recovering }

// lookAtCopies begins a Step of a node whose shard has several members: it may have become another one's by time alone, or by what the last Step has found out.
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

// watchClock gives up the lease when the wall clock has gone ahead of the node's own since the last Step: that stands still while the machine is suspended.
func (n *Node) watchClock() {
	ahead := time.Duration(n.at.Wall)*time.Millisecond - n.at.Now
	if n.copies != nil && ahead-n.wallAhead > suspicion {
		n.copies.Doubt(n.at.Now)
	}
	n.wallAhead = ahead
}

// suspicion is by how much the wall clock may go ahead at once: a small part of a grace that is longer than its lease by the drift of clocks alone.
const suspicion = 100 * time.Millisecond

// endTenure gives up what waits for other members: this node is the primary no longer, or anew, and nobody will know what has become of it.
func (n *Node) endTenure() {
	n.closeUndecided()
	n.abandonReceipts()
	n.heldMessages, n.heldBytes = nil, 0
}

// closeUndecided closes the connections whose replies wait for other members. Their commands were executed, and clients repeat by themselves what is answered by
// an error that asks for it.
func (n *Node) closeUndecided() {
	n.out.Flush()
	for _, q := range n.out.Waiting() {
		if c := n.clientOf(q); c != nil && (q.AwaitsAny(n.journal.Awaits) || q.Shows()) {
			n.doom(c)
		}
	}
}

// advanceCopies does what is due, and sends the other members what they lack, behind all else that the Step has done.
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
		n.noteLife()                                              // a copy is complete
		n.restless = n.restless || n.copies.Void() == n.life.Void // else a script is suspended, and it is noted behind that
	}
	n.giveReceipt()
	switch {
	case n.counts():
		if n.journal.Count(true) {
			n.refreshDuties()
		}
	case n.journal.Counts():
		n.restless = true // see followCount
	case n.journal.Agreed(n.copies.Committed()) && n.copies.Counts() && n.migration.Busy():
		n.restless = true // a migration waits for replicas even if clients do not
	}
	n.restless = n.restless || n.journal.Agrees(n.copies.Committed()) || n.suspended && n.copies.Leased(n.at.Now)
}

// relieve has a replica see whether it is to go to a primary that has lost all its own.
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

// Replication returns what keeps the copies of the shard's data the same, for reading only. It is nil as long as the shard has had no other member.
func (n *Node) Replication() *replication.Machine { return n.copies }

// Withholds reports whether the other members are yet to be told of what was done to the data: a script is suspended, and they hear of all of it at its end.
func (n *Node) Withholds() bool { return n.journal.Withholds() }
