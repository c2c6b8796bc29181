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

// This file drives the data log, which makes a node's keys survive a restart:
//
//	Start ─► loading ─► open: one record per step ─► Persisted
//	                     └─► LogFailed: writes are refused ─► LogReopened
//
// While DataRecords are loaded, the cluster protocols run and data commands get LOADING. A reply
// waits until every write that it reveals is committed (replies.go). It waits for the disk only
// under appendfsync always.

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

// updateGates recomputes the gates. Call it after changing anything that computeGates reads.
func (n *Node) refreshDuties() {
	failed := n.journal.Failure() != ""
	n.choosy = n.memoryBound > 0 || n.replay != nil || failed || n.lapsed || n.scarce || n.follows() || n.confirming || n.journal.Waits() || n.savesInVain() ||
		n.cluster.Resetting()
	unable, unwilling := n.replay != nil || n.standsStill() || n.suspended || n.follows(), failed || n.paused != notPaused
	n.still, n.hiding = unable || unwilling, unable || unwilling && !n.replicated
	n.halting = n.paused != notPaused || n.backlog == fullBacklog || n.suspended || n.crowded || n.gated() || len(n.exports) > 0 || n.standsStill() || n.starting() || n.assumes
}

// waitForWrite makes the current client's next replies, and the pushes that its command causes,
// wait until the mutation just logged is committed.
func (n *Node) noteWrite() {
	n.cause = n.journal.Written()
	if n.current != nil {
		n.current.out.Until = n.cause
	}
}

// waitForKeys makes the client's next replies, and the pushes that its command causes, wait until
// the last writes to the command's keys are committed.
func (n *Node) show(c *client, p *parsed) {
	c.out.Until = max(c.out.Until, n.awaits(c, p.row, p.args))
	n.cause = c.out.Until
}

// appendData emits the step's data log records. They go first among the effects, so that a driver
// writes them before it sends any reply.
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

// loadData replays the next records of the data log. An unreadable log stops the node, because it
// must not serve part of its data as if that were all.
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
		n.cluster.DataLog.Position = 0 // this is a different log from the one that the node knew
		n.cluster.WriteRecord()
	}
	// The boot record is valid only if the log has not been turned off or failed since.
	if n.HasHadDataLog() && !n.cluster.DataLog.Cut && n.settings.AppendOnly {
		n.found = numbers.Life
	}
	n.cluster.DataLog.Cut = false // what was loaded is all that this boot has
	n.found.Void, n.past = numbers.Life.Void, numbers.Past
	if numbers.Void {
		n.found.Whole = false // the log lost records earlier and never got them back
	}
	n.followRole() // a replica keeps whatever keys its primary has
	n.settleSlots(numbers.Tie)
	n.nameDataLog()
	n.refreshDuties()
	n.followCopies()
	n.followMigrations()
	n.scheduleExpiry()
}

// dataPersisted releases everything that waited for the data log to reach a position.
func (n *Node) dataPersisted(position uint64, written bool) {
	if !n.journal.IsOpen() {
		return // appendonly was turned off meanwhile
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

// dataFailed starts refusing writes. Records that are not on disk stay in memory, and the replies
// that depend on them keep waiting.
func (n *Node) dataFailed(reason string) {
	if n.journal.IsOpen() {
		n.options.Marks.Hit(marks.DataLogFailed)
		n.journal.Fail(reason)
		if !n.syncsAlways() {
			n.noteCut(math.MaxUint64)
		}
		n.failSaves(command.LogFailed(reason))
		n.refreshDuties()
		n.at.Log(News{Event: DataFailed, Details: []NewsDetail{{Name: "error", Value: reason}}})
		n.followBacklog() // writers held by the backlog are refused now
	}
}

// dataReopened continues a data log that had failed, or starts one after CONFIG SET appendonly yes.
func (n *Node) dataReopened(last uint64) {
	switch {
	case !n.settings.AppendOnly, n.journal.IsOpen() && n.journal.Failure() == "":
		return // appendonly was turned off meanwhile, or the log is already in use
	case n.journal.IsOpen() && last >= n.journal.LastPersisted():
		n.options.Marks.Hit(marks.DataLogReopened)
		n.journal.Reopen(last)
		n.at.Log(News{Event: DataBack})
		n.refreshDuties()
		// The disk may hold more than was reported, and no Persisted event will follow for it.
		n.dataPersisted(last, false)
		n.sync()
	default: // appendonly was turned on, or records that were written but not synced are lost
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

// parkUntilRenumbered is called before the data log is renumbered. It parks the replies that await
// replica acks at the maximum position, until clampPositions gives them a new one.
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

// clampPositions is called when the data log continues from an earlier position. It lowers every
// awaited position to the log's end, because the log may take long to reach the old ones. The
// rewrite that has just begun restores what was written there.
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

// renumber maps the positions that parked replies and published messages wait for.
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

// onDataSettingsChanged applies appendonly and appendfsync. Opening a log is up to the driver; see
// dataReopened.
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
				c.out.Until = 0 // the next log may be shorter; see dataReopened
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
