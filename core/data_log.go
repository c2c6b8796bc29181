package core

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/step"
)

// This file drives the data log, which makes a node's keys survive a restart:
//
//	Start ─► loading ─► open: one record per step ─► Persisted
//	                     └─► LogFailed: writes are refused ─► LogReopened
//
// While DataRecords are loaded, the cluster protocols run and data commands get LOADING. A reply
// waits until every write that it reveals is committed (replies.go). It waits for the disk only
// under appendfsync always.

// dataLog owns the data log and what is known about its state on disk.
type dataLog struct {
	// log is open once the data are loaded, if appendonly is on.
	log shard.Log
	// replay is not nil while the data are loading.
	replay *shard.Replay
	loaded loadProgress
	// synced is the position up to which the log is synced, whatever appendfsync says.
	synced uint64
	// gapEnd is the position that must be synced before the log on disk has no gap.
	gapEnd uint64
	// positionSaved is set once the node log has recorded the data log's position since this boot
	// and since the last rewrite.
	positionSaved bool
	backlog       backlog
	// backlogThreshold is the number of unpersisted bytes at which backlog must be recomputed.
	backlogThreshold int

	at       *step.Current
	settings *settings.Settings
	rewrite  *logRewrite
}

// appendData emits the step's data log records. They go first among the effects, so that a driver
// writes them before it sends any reply.
func (n *Node) appendData() {
	n.data.log.Seal()
	if !n.scripts.suspended() {
		n.advanceRewrite()
	}
	if n.data.log.Kept() >= n.data.backlogThreshold {
		n.updateBacklog()
	}
	for first := 0; ; first++ {
		position, bytes, ok := n.data.log.Next()
		if !ok {
			return
		}
		n.at.Effects = slices.Insert(n.at.Effects, first, Effect{Kind: Append, Log: DataLog, Position: position, Bytes: bytes})
	}
}

// loadData replays the next records of the data log. An unreadable log stops the node, because it
// must not serve part of its data as if that were all.
func (n *Node) loadData(e *DataRecords) {
	if !n.Loading() {
		panic("core: DataRecords after loading has ended")
	}
	read := n.data.replay.Read
	if e.Kept {
		read = n.data.replay.ReadOwned
	}
	for i, record := range e.Records {
		if err := read(e.First+uint64(i), record); err != nil {
			n.at.Emit(Effect{Kind: Stop, Err: err})
			return
		}
	}
	n.data.loaded.read, n.data.loaded.size = e.Read, e.Size
	if !e.End {
		return
	}
	numbers, err := n.data.replay.End(e.Last)
	if err == nil && n.settings.AppendOnly {
		err = verifyLogID(&n.cluster.DataLog, &numbers.Tie, e.Last)
	}
	if err == nil && len(n.space.Libraries()) > 0 {
		err = n.scripts.loadLibraries()
	}
	if err != nil {
		n.at.Emit(Effect{Kind: Stop, Err: err})
		return
	}
	n.options.Marks.HitIf(n.space.Len() > 0, marks.DataLoaded)
	if n.settings.AppendOnly {
		n.data.log.Open(e.Last, numbers)
		n.data.synced = e.Last
		n.resumeRewrite()
	}
	n.data.replay, n.data.loaded.keys = nil, n.space.Len()
	if numbers.Tie.Log == [16]byte{} && n.cluster.DataLog.Position > 0 && n.data.log.IsOpen() && n.cluster.LogFailure() == nil {
		n.cluster.DataLog.Position = 0 // this is a different log from the one that the node knew
		n.cluster.WriteRecord()
	}
	// The boot record is valid only if the log has not been turned off or failed since.
	if n.HasHadDataLog() && !n.cluster.DataLog.Cut && n.settings.AppendOnly {
		n.boot.found = numbers.Life
	}
	n.cluster.DataLog.Cut = false // what was loaded is all that this boot has
	n.boot.found.Void, n.entries.recovered = numbers.Life.Void, numbers.Past
	if numbers.Void {
		n.boot.found.Whole = false // the log lost records earlier and never got them back
	}
	n.repl.updateRole() // a replica keeps whatever keys its primary has
	n.restoreOwnership(numbers.Tie)
	n.linkLogs()
	n.updateGates()
	n.updateReplication()
	n.updateMigrations()
	n.expiry.schedule()
}

// dataPersisted releases everything that waited for the data log to reach a position.
func (n *Node) dataPersisted(position uint64, written bool) {
	if !n.data.log.IsOpen() {
		return // appendonly was turned off meanwhile
	}
	if !written {
		n.data.synced = max(n.data.synced, position)
	}
	n.data.log.Persisted(position)
	n.tailLoss.endIfSynced()
	n.entries.reportPersisted()
	n.linkLogs()
	n.finishRewrite()
	n.updateSaved()
	if len(n.out.Waiting()) > 0 {
		n.releaseReplies()
	}
	n.heldMessages.release()
	if n.data.backlog != noBacklog {
		n.updateBacklog()
	}
}

// dataFailed starts refusing writes. Records that are not on disk stay in memory, and the replies
// that depend on them keep waiting.
func (n *Node) dataFailed(reason string) {
	if n.data.log.IsOpen() {
		n.options.Marks.Hit(marks.DataLogFailed)
		n.data.log.Fail(reason)
		if !n.data.syncsAlways() {
			n.tailLoss.begin(math.MaxUint64)
		}
		n.failSaves(command.LogFailed(reason))
		n.updateGates()
		n.at.Log(LogEvent{Event: DataFailed, Details: []LogField{{Name: "error", Value: reason}}})
		n.updateBacklog() // writers held by the backlog are refused now
	}
}

// dataReopened continues a data log that had failed, or starts one after CONFIG SET appendonly yes.
func (n *Node) dataReopened(last uint64) {
	switch {
	case !n.settings.AppendOnly, n.data.log.IsOpen() && n.data.log.Failure() == "":
		return // appendonly was turned off meanwhile, or the log is already in use
	case n.data.log.IsOpen() && last >= n.data.log.LastPersisted():
		n.options.Marks.Hit(marks.DataLogReopened)
		n.data.log.Reopen(last)
		n.at.Log(LogEvent{Event: DataBack})
		n.updateGates()
		// The disk may hold more than was reported, and no Persisted event will follow for it.
		n.dataPersisted(last, false)
		n.data.syncSoon()
	default: // appendonly was turned on, or records that were written but not synced are lost
		n.rewrite.machine.Abandon()
		n.repl.replicate()
		n.parkUntilRenumbered()
		n.data.log.Begin(last)
		n.data.synced = last
		n.beginRewrite(true)
		n.cluster.DataLog.Position, n.data.positionSaved = min(n.cluster.DataLog.Position, last), false
		n.clampPositions()
	}
	n.tailLoss.until = n.data.log.Last()
	n.tailLoss.endIfSynced()
	n.onDataLogChanged()
	n.recordBoot()
	n.updateGates()
	n.expiry.schedule()
}

// onDataSettingsChanged applies appendonly and appendfsync. Opening a log is up to the driver; see
// dataReopened.
func (n *Node) onDataSettingsChanged() {
	n.settings.AppendOnly = n.settings.AppendOnly && n.options.DataLog
	n.data.log.SetAlways(n.settings.AppendFsync == settings.FsyncAlways)
	if n.data.log.IsOpen() && !n.settings.AppendOnly {
		n.rewrite.machine.Abandon()
		n.repl.replicate()
		n.data.log.Close()
		n.tailLoss.begin(math.MaxUint64)
		n.failSaves(command.ErrNoLog)
		n.migration.LogEndsAt(0)
		for _, c := range n.clients.byID {
			if c != nil && !n.data.log.Awaits(c.out.Until) {
				c.out.Until = 0 // the next log may be shorter; see dataReopened
			}
		}
	}
	if n.data.log.Failure() != "" && !n.data.syncsAlways() {
		n.tailLoss.begin(math.MaxUint64)
	}
	n.onDataLogChanged()
	n.recordBoot()
	n.dirty.replies = true
	n.updateGates()
}

// loading reports whether the data are still being loaded.
func (d *dataLog) loading() bool { return d.replay != nil }

// syncsAlways reports whether a write counts only once it is synced (appendfsync always).
func (d *dataLog) syncsAlways() bool {
	return d.log.IsOpen() && d.settings.AppendFsync == settings.FsyncAlways
}

// hasGap reports whether the log on disk lacks earlier changes, so that a restart would load older
// data.
func (d *dataLog) hasGap() bool { return d.rewrite.machine.Gap() || d.synced < d.gapEnd }

// allSynced reports whether every change so far is synced.
func (d *dataLog) allSynced() bool {
	return d.log.IsOpen() && !d.rewrite.machine.Gap() && d.log.Last() <= d.synced
}

// unusable returns why the data log cannot be written, or nil.
func (d *dataLog) unusable() error {
	if !d.log.IsOpen() {
		return command.ErrNoLog
	}
	if reason := d.log.Failure(); reason != "" {
		return command.LogFailed(reason)
	}
	return nil
}

// syncSoon requests an fsync, unless the fsync policy will cause one anyway.
func (d *dataLog) syncSoon() {
	if d.log.IsOpen() && d.settings.AppendFsync == settings.FsyncNever {
		d.at.Emit(Effect{Kind: Sync, Log: DataLog})
	}
}

// syncNow requests an fsync without waiting for the next periodic one.
func (d *dataLog) syncNow() {
	if d.log.IsOpen() && d.settings.AppendFsync != settings.FsyncAlways {
		d.at.Emit(Effect{Kind: Sync, Log: DataLog})
	}
}

// Outdated reports whether a restart would load old data, because CONFIG SET turned appendonly on
// and not all keys are written yet. A clean shutdown waits until it is false.
func (n *Node) Outdated() bool {
	return n.settings.AppendOnly && !n.Loading() && (!n.data.log.IsOpen() || n.rewrite.machine.Gap())
}

// onDataLogChanged discards the positions that refer to the data log, after it was reopened or its
// settings changed.
func (n *Node) onDataLogChanged() {
	n.fullSync.end = 0
	n.entries.unsynced, n.entries.tracked, n.acks.syncing = nil, replication.Position{}, logPosition{}
	n.repl.applySettings()
	n.updatePrimaryStatus()
}

// loadProgress is the progress of loading the data log, for INFO.
type loadProgress struct {
	// read and size are in bytes of the log.
	read, size int64
	begun      time.Duration
	keys       int
}

func (d *dataLog) check() error {
	if d.loading() && d.log.IsOpen() {
		return fmt.Errorf("core: the data log is open during loading")
	}
	return d.log.Check()
}
