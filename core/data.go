package core

import (
	"fmt"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
)

// The data of a node that has a DataLog survive it:
//
//	Start ──► loading: DataRecords bring the data back ──► End ──► each Step's changes are one record ──► Persisted: committed
//	          the cluster's protocols run, commands on                                   └── LogFailed: no writes ──► LogReopened
//	          data are told to come later
//
// What a client is told waits until all that it shows is committed (see replies.Queue.Until). That costs something under appendfsync always only.

// persisting is what the node adds to its journal.
type persisting struct {
	// journal is the log of the data. It is open once they are all there, if there is to be one.
	journal shard.Log
	// replay is not nil while the data are being loaded.
	replay *shard.Replay
	// choosy says that a command may have to be refused or to wait for what the node's memory or its log are like, so that admit asks. It
	// follows from other fields: see refreshDuties.
	choosy bool
	// still says that the node changes no data by itself, but for expireHidden: no key expires or is evicted, in a pause, while loading, and while the log has
	// failed.
	still bool
	// hiding says that a command which finds a key past its time does not remove it either. In a pause and while the log has failed it does if the shard has
	// replicas: one whose wall clock is behind would show the key again when it takes over.
	hiding bool
	// halting says that clients' commands may have to wait: in a pause, for the disk, for the configuration.
	halting bool
	// backlog says how much waits for the disk, backlogEnd with how many bytes it is another one.
	backlog    backlog
	backlogEnd int
	// relaxed says that replies may leave since the settings have changed.
	relaxed bool
	// cause is up to where the journal must be committed before others may be told of what happens now (see replies.Queue.Until).
	cause uint64
	// observed says that somebody follows the changes of the data beside the journal: an observer, or the new owner of slots.
	observed bool
	// heldMessages are those for the subscribers of other nodes that wait for the journal, in order, and heldBytes their sum.
	heldMessages []heldMessage
	heldBytes    int
	tying
}

// refreshDuties follows a change of what choosy, still, hiding and halting depend on.
func (n *Node) refreshDuties() {
	failed := n.journal.Failure() != ""
	n.choosy = n.memoryBound > 0 || n.replay != nil || failed || n.lapsed || n.scarce || n.follows() || n.confirming || n.journal.Waits() || n.savesInVain() ||
		n.cluster.Resetting()
	unable, unwilling := n.replay != nil || n.standsStill() || n.suspended || n.follows(), failed || n.paused != notPaused
	n.still, n.hiding = unable || unwilling, unable || unwilling && !n.replicated
	n.halting = n.paused != notPaused || n.backlog == fullBacklog || n.suspended || n.crowded || n.gated() || len(n.exports) > 0 || n.standsStill() || n.starting() || n.assumes
}

// noteWrite has what is said from now on, to the client of the moment and because of it, wait for the effect that was just written.
func (n *Node) noteWrite() {
	n.cause = n.journal.Written()
	if n.current != nil {
		n.current.out.Until = n.cause
	}
}

// show notes that what is said next, to a client and because of it, shows what the last writes of a command's keys have made of them.
func (n *Node) show(c *client, p *parsed) {
	c.out.Until = max(c.out.Until, n.awaits(c, p.row, p.args))
	n.cause = c.out.Until
}

// appendData gives the driver the records that it lacks, ahead of all that the Step says: an orderly driver has written them before
// anybody is answered.
func (n *Node) appendData() {
	n.journal.Seal()
	if !n.standsStill() {
		n.stepRound()
	}
	if n.journal.Kept() >= n.backlogEnd {
		n.followBacklog()
	}
	for first := 0; ; first++ {
		position, bytes, ok := n.journal.Next()
		if !ok {
			return
		}
		n.at.Effects = slices.Insert(n.at.Effects, first, Effect{Kind: Append, Log: DataLog, Position: position, Bytes: bytes})
	}
}

// loadData takes the next records of the log. A log that cannot be read ends the node: it must not serve a part of its data as if that
// were all.
func (n *Node) loadData(e *DataRecords) {
	if n.replay == nil {
		panic("core: records of the data come when they are all there")
	}
	read := n.replay.Read
	if e.Kept {
		read = n.replay.ReadOwned
	}
	for i, record := range e.Records {
		if err := read(e.First+uint64(i), record); err != nil {
			n.at.Emit(Effect{Kind: Stop, Err: err})
			return
		}
	}
	n.loaded.read, n.loaded.size = e.Read, e.Size
	if !e.End {
		return
	}
	numbers, err := n.replay.End(e.Last)
	if err == nil && n.settings.AppendOnly {
		err = recognize(&n.cluster.DataLog, &numbers.Tie, e.Last)
	}
	if err == nil && len(n.space.Libraries()) > 0 {
		err = n.loadLibraries()
	}
	if err != nil {
		n.at.Emit(Effect{Kind: Stop, Err: err})
		return
	}
	n.options.Marks.HitIf(n.space.Len() > 0, marks.DataLoaded)
	if n.settings.AppendOnly {
		n.journal.Open(e.Last, numbers)
		n.synced = e.Last
		n.resumeRounds()
	}
	n.replay, n.loaded.keys = nil, n.space.Len()
	if numbers.Tie.Log == [16]byte{} && n.cluster.DataLog.Position > 0 && n.journal.IsOpen() && n.cluster.LogFailure() == nil {
		n.cluster.DataLog.Position = 0 // it is another log than the one that the node has known
		n.cluster.WriteRecord()
	}
	if n.HasHadDataLog() && !n.cluster.DataLog.Cut && n.settings.AppendOnly { // else the log has been given up since, or has failed, and may lack anything
		n.found = numbers.Life
	}
	n.cluster.DataLog.Cut = false // what this start has is all there is
	n.found.Void, n.past = numbers.Life.Void, numbers.Past
	if numbers.Void {
		n.found.Whole = false // the log was without its end for a while, and still is
	}
	n.followRole() // a replica has the keys that its primary has
	n.settleSlots(numbers.Tie)
	n.nameDataLog()
	n.refreshDuties()
	n.followCopies()
	n.followMigrations()
	n.scheduleExpiry()
}

// dataPersisted lets those go on who have waited for the disk.
func (n *Node) dataPersisted(position uint64, written bool) {
	if !n.journal.IsOpen() {
		return // it was given up meanwhile
	}
	if !written {
		n.synced = max(n.synced, position)
	}
	n.journal.Persisted(position)
	n.endCut()
	n.placePersisted()
	n.nameDataLog()
	n.releaseData()
	n.noteSaved()
	if len(n.out.Waiting()) > 0 {
		n.releaseReplies()
	}
	n.releaseMessages()
	if n.backlog != noBacklog {
		n.followBacklog()
	}
}

// dataFailed refuses writes from now on. What was written and is not on the disk stays in the journal, and whoever waits for it waits on.
func (n *Node) dataFailed(reason string) {
	if n.journal.IsOpen() {
		n.options.Marks.Hit(marks.DataLogFailed)
		n.journal.Fail(reason)
		if !n.syncsAlways() {
			n.noteCut(math.MaxUint64)
		}
		n.failSaves(command.LogFailed(reason))
		n.refreshDuties()
		n.at.Tell(News{Event: DataFailed, Details: []NewsDetail{{Name: "error", Value: reason}}})
		n.followBacklog() // who waits is refused now
	}
}

// dataReopened goes on with a log that has failed, or begins with one that CONFIG SET has asked for.
func (n *Node) dataReopened(last uint64) {
	switch {
	case !n.settings.AppendOnly, n.journal.IsOpen() && n.journal.Failure() == "":
		return // it was given up meanwhile, or the node goes on in it already
	case n.journal.IsOpen() && last >= n.journal.LastPersisted():
		n.options.Marks.Hit(marks.DataLogReopened)
		n.journal.Reopen(last)
		n.at.Tell(News{Event: DataBack})
		n.refreshDuties()
		n.dataPersisted(last, false) // the disk may have had more than it could say, and nobody says it again
		n.sync()
	default: // CONFIG SET has asked for a log, or what was written and not synced is lost
		n.round.Abandon()
		n.share()
		n.keepWaiting()
		n.journal.Begin(last)
		n.synced = last
		n.beginRound(true)
		n.cluster.DataLog.Position, n.placed = min(n.cluster.DataLog.Position, last), false
		n.waitAnew()
	}
	n.cutUntil = n.journal.Last()
	n.endCut()
	n.markAnew()
	n.noteLife()
	n.refreshDuties()
	n.scheduleExpiry()
}

// keepWaiting has those wait for whatever the log comes to who wait for other members of the shard: its positions are about to be others. waitAnew gives them theirs.
func (n *Node) keepWaiting() {
	if !n.journal.Shares() {
		return
	}
	n.renumber(func(until uint64) uint64 {
		if n.journal.Awaits(until) {
			return math.MaxUint64
		}
		return until
	})
}

// waitAnew lets nobody wait for a position that the log may take long to come to: it goes on behind an earlier record than it had once. The round
// that has begun brings what was written there.
func (n *Node) waitAnew() {
	last := n.journal.Last()
	n.renumber(func(until uint64) uint64 { return min(until, last) })
	for i := range n.diskWaits {
		n.diskWaits[i].position = min(n.diskWaits[i].position, last)
	}
	for i := range n.receiptWaits {
		n.receiptWaits[i].position = min(n.receiptWaits[i].position, last)
	}
	n.saveUntil, n.nextSave = min(n.saveUntil, last), n.savePoint()
	n.migration.LogEndsAt(last)
}

// renumber gives what clients and subscribers are yet to be told other positions to wait for.
func (n *Node) renumber(position func(old uint64) uint64) {
	for _, c := range n.byID {
		if c != nil {
			c.out.Renumber(position)
		}
	}
	for i := range n.heldMessages {
		n.heldMessages[i].until = position(n.heldMessages[i].until)
	}
}

// dataSettings follows a change of appendonly and appendfsync. To begin with a log is the driver's part: see dataReopened.
func (n *Node) dataSettings() {
	n.settings.AppendOnly = n.settings.AppendOnly && n.options.DataLog
	n.journal.SetAlways(n.settings.AppendFsync == settings.FsyncAlways)
	if n.journal.IsOpen() && !n.settings.AppendOnly {
		n.round.Abandon()
		n.share()
		n.journal.Close()
		n.noteCut(math.MaxUint64)
		n.failSaves(command.ErrNoLog)
		n.migration.LogEndsAt(0)
		for _, c := range n.byID {
			if c != nil && !n.journal.Awaits(c.out.Until) {
				c.out.Until = 0 // the next log may be shorter: see dataReopened
			}
		}
	}
	if n.journal.Failure() != "" && !n.syncsAlways() {
		n.noteCut(math.MaxUint64)
	}
	n.markAnew()
	n.noteLife()
	n.relaxed = true
	n.refreshDuties()
}

func (n *Node) checkData() error {
	if n.replay != nil && n.journal.IsOpen() {
		return fmt.Errorf("core: the data are being loaded, and the journal is open")
	}
	return n.journal.Check()
}
