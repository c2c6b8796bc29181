package shard

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/settings"
)

// dataLog owns the data log, which makes a node's keys survive a restart:
//
//	loading ─► open: one record per step ─► Persisted
//	            └─► LogFailed: writes are refused ─► LogReopened
//
// While the records are loaded, the cluster protocols run and data commands get LOADING. A reply
// waits until every write that it reveals is committed (commit.go). It waits for the disk only
// under appendfsync always. log_events.go passes the driver's events to it and to the other parts.
type dataLog struct {
	// log is open once the data are loaded, if appendonly is on.
	log datalog.Log
	// replay is not nil while the data are loading.
	replay *datalog.Replay
	// synced is the position up to which the log is synced, whatever appendfsync says.
	synced uint64
	// lazy is the position of the latest record that needs no sync of its own, or 0.
	lazy      uint64
	integrity integrity
	link      logLink
	index     logIndex
	watch     syncWatch

	at       *step.Current
	settings *settings.Settings
}

// Log returns the data log, which says whether a position is committed. The caller must not modify
// it.
func (d *dataLog) Log() *datalog.Log { return &d.log }

// Synced returns the position up to which the data log is synced, whatever appendfsync says.
func (d *dataLog) Synced() uint64 { return d.synced }

// Replay loads the next records of the data log, of which the first is at the given position. If
// kept is set, the store may keep their memory. After an error the node must stop, because it must
// not serve part of its data as if that were all.
func (d *dataLog) Replay(first uint64, records [][]byte, kept bool) error {
	read := d.replay.Read
	if kept {
		read = d.replay.ReadOwned
	}
	for i, record := range records {
		if err := read(first+uint64(i), record); err != nil {
			return err
		}
		d.index.add(first+uint64(i), record)
	}
	return nil
}

// loadedLog is what a replay has found. It gives plain names to the fields of datalog.Numbers.
type loadedLog struct {
	numbers   datalog.Numbers
	ownership datalog.Ownership
	boot      datalog.BootRecord
	entries   datalog.RecoveredEntries
	endsInGap bool
}

func nameFields(n datalog.Numbers) loadedLog {
	return loadedLog{numbers: n, ownership: n.Tie, boot: n.Life, entries: n.Past, endsInGap: n.Void}
}

// endLoading continues the loaded log, which ends at last, unless appendonly is off.
func (d *dataLog) endLoading(last uint64, loaded *loadedLog) {
	d.replay = nil
	d.integrity = recoverIntegrity(findings{
		boot: d.integrity.boot, appendOnly: d.settings.AppendOnly,
		link: d.link.found, record: loaded.boot, endsInGap: loaded.endsInGap,
	})
	if d.settings.AppendOnly {
		d.log.Open(last, loaded.numbers)
		d.synced = last
	}
	d.link.onLoaded(d.settings.AppendOnly && loaded.ownership.Log == noLogID, d.integrity.idle())
}

// emitRecords emits the step's records. They go first among the effects, so that a driver writes
// them before it sends any reply.
func (d *dataLog) emitRecords(commits *Commits) {
	for first := 0; ; first++ {
		position, bytes, ok := d.log.Next()
		if !ok {
			return
		}
		d.index.add(position, bytes)
		d.watch.onAppended(d.at.Now, position, d.log.Kept())
		acknowledged := commits.acknowledges(bytes)
		effect := step.Effect{
			Kind: step.Append, Acknowledged: acknowledged, Log: step.DataLog, Position: position, Bytes: bytes,
			Lazy: position == d.lazy && datalog.Kind(bytes[0]) == datalog.KindApplied,
		}
		d.at.Effects = slices.Insert(d.at.Effects, first, effect)
	}
}

// release lets the driver delete the records before a position.
func (d *dataLog) release(before uint64) {
	d.index.release(before)
	d.at.Emit(step.Effect{Kind: step.Release, Log: step.DataLog, Position: before})
}

// writeBootRecord appends the boot record if it has changed, or if again is set.
func (d *dataLog) writeBootRecord(stopping, again bool) {
	record := d.integrity.bootRecord(d.syncsAlways(), stopping)
	if record == (datalog.BootRecord{}) || (record == d.integrity.logged && !again) {
		return
	}
	position := d.log.Add(datalog.KindBoot, 0, record.Append)
	if d.integrity.recordLogged(record, position) {
		d.requestSync()
	}
	d.saveFlag()
}

// saveFlag brings the flag in the node log up to date. It follows each change of the integrity.
func (d *dataLog) saveFlag() { d.link.setFlag(d.integrity.flag()) }

// canAck is false from when the data log may lack acknowledged entries until the node log has
// recorded that, because a restart in between would wrongly assume that nothing was lost.
func (d *dataLog) canAck() bool { return d.link.durable() }

// awaitsBootRecord implements replication.Start.AwaitsBootRecord. A restart trusts the record only
// if the node log names the data log. Only under appendfsync always does the record vouch for the
// log after a power loss.
func (d *dataLog) awaitsBootRecord() bool {
	if d.integrity.state != logIntact || !d.syncsAlways() {
		return false
	}
	return !d.integrity.logged.Synced || d.synced < d.integrity.loggedAt || d.link.awaitsChange()
}

// fullSyncAwaitsDisk reports whether a full sync has arrived whole and is not durable yet. It is
// called at the end of each step, and asks for the fsync.
func (d *dataLog) fullSyncAwaitsDisk(incomplete bool) bool {
	d.integrity.replicate(incomplete)
	if d.integrity.syncContents(d.log.Last(), d.synced) {
		d.requestSync()
	}
	return d.integrity.contents == contentsUnsynced
}

// syncsAlways reports whether a write counts only once it is synced (appendfsync always).
func (d *dataLog) syncsAlways() bool {
	return d.log.IsOpen() && d.settings.AppendFsync == settings.FsyncAlways
}

// HasGap reports whether the log on disk lacks earlier changes, so that a restart would load older
// data.
func (d *dataLog) HasGap() bool {
	return d.integrity.hasGap() || (d.integrity.open() && d.synced < d.integrity.oldCopyEnd)
}

// AllSynced reports whether every change so far is synced.
func (d *dataLog) AllSynced() bool { return d.log.IsOpen() && !d.HasGap() && d.log.Last() <= d.synced }

// Outdated reports whether a restart would load old data, because CONFIG SET turned appendonly on
// and not all keys are written yet. A clean shutdown waits until it is false.
func (d *dataLog) Outdated() bool {
	return d.settings.AppendOnly && (d.integrity.state == logOff || d.integrity.rewritesGap())
}

// HasHadDataLog reports whether the node kept a data log when it last ran. If so, it must not start
// with keys from another source.
func (d *dataLog) HasHadDataLog() bool { return d.link.saved.ID != noLogID }

// Unusable returns why the data log cannot be written, or nil.
func (d *dataLog) Unusable() error {
	switch {
	case !d.integrity.open():
		return command.ErrNoLog
	case d.integrity.failed():
		return command.LogFailed(d.log.Failure())
	}
	return nil
}

// SyncSoon requests an fsync, unless the fsync policy will cause one anyway.
func (d *dataLog) SyncSoon() {
	if d.log.IsOpen() && (d.settings.AppendFsync == settings.FsyncNever || d.endsLazily()) {
		d.requestSync()
	}
}

// SyncNow requests an fsync without waiting for the next periodic one.
func (d *dataLog) SyncNow() {
	if d.log.IsOpen() && (d.settings.AppendFsync != settings.FsyncAlways || d.endsLazily()) {
		d.requestSync()
	}
}

// endsLazily reports whether the driver may be putting off the sync of the last record.
func (d *dataLog) endsLazily() bool {
	return d.syncsAlways() && d.lazy > d.synced && d.lazy == d.log.Last()
}

func (d *dataLog) requestSync() {
	d.lazy = 0
	d.at.Emit(step.Effect{Kind: step.Sync, Log: step.DataLog})
}

// checkLog checks that the log, its integrity and the flag agree.
func (d *dataLog) checkLog() error {
	i := &d.integrity
	switch {
	case i.open() != d.log.IsOpen(), i.failed() != (d.log.Failure() != ""), i.loading() != (d.replay != nil):
		return fmt.Errorf("core: the state %q does not describe the %v", i.state, &d.log)
	case !i.loading() && i.flag() != d.link.saved.Cut:
		return fmt.Errorf("core: the data log is in the state %q, but the flag in the node log is %t",
			i.state, d.link.saved.Cut)
	}
	return d.log.Check()
}
