package store

import (
	"fmt"
	"math"
	"slices"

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
// While the records are loaded, the cluster protocols run and data commands get LOADING. A reply
// waits until every write that it reveals is committed (commit.go). It waits for the disk only
// under appendfsync always.

// appendData emits the step's data log records. They go first among the effects, so that a driver
// writes them before it sends any reply.
func (s *Store) appendData() {
	s.log.Seal()
	if !s.held {
		s.advanceRewrite()
	}
	if s.log.Kept() >= s.backlogThreshold {
		s.updateBacklog()
	}
	for first := 0; ; first++ {
		position, bytes, ok := s.log.Next()
		if !ok {
			return
		}
		acknowledged := !s.log.Waits() && shard.Kind(bytes[0]) == shard.KindMutations && !s.Status.Replica()
		s.at.Effects = slices.Insert(s.at.Effects, first, step.Effect{Kind: step.Append, Acknowledged: acknowledged, Log: step.DataLog, Position: position, Bytes: bytes})
	}
}

// Replay loads the next records of the data log, of which the first is at the given position. If
// kept is set, the store may keep their memory. After an error the node must stop, because it must
// not serve part of its data as if that were all.
func (s *Store) Replay(first uint64, records [][]byte, kept bool) error {
	read := s.replay.Read
	if kept {
		read = s.replay.ReadOwned
	}
	for i, record := range records {
		if err := read(first+uint64(i), record); err != nil {
			return err
		}
	}
	return nil
}

// Open ends loading, with a log that ends at last. If the log is complete and is this node's, Open
// calls accept, which may still reject the loaded data. After an error the node must stop.
func (s *Store) Open(last uint64, accept func() error) error {
	numbers, err := s.replay.End(last)
	if err == nil && s.settings.AppendOnly {
		err = verifyLogID(&s.cluster.DataLog, &numbers.Tie, last)
	}
	if err == nil {
		err = accept()
	}
	if err != nil {
		return err
	}
	s.marks.HitIf(s.space.Len() > 0, marks.DataLoaded)
	if s.settings.AppendOnly {
		s.log.Open(last, numbers)
		s.synced = last
		s.resumeRewrite()
	}
	s.replay = nil
	s.updateLogStatus()
	if numbers.Tie.Log == [16]byte{} && s.cluster.DataLog.Position > 0 && s.log.IsOpen() && s.cluster.LogFailure() == nil {
		s.cluster.DataLog.Position = 0 // this is a different log from the one that the node knew
		s.cluster.WriteRecord()
	}
	// The boot record is valid only if the log has not been turned off or failed since.
	if s.HasHadDataLog() && !s.cluster.DataLog.Cut && s.settings.AppendOnly {
		s.boot.found = numbers.Life
	}
	s.cluster.DataLog.Cut = false // what was loaded is all that this boot has
	s.boot.found.Void, s.entries.recovered = numbers.Life.Void, numbers.Past
	if numbers.Void {
		s.boot.found.Whole = false // the log lost records earlier and never got them back
	}
	s.copies.record = numbers.Tie
	s.updateRole()
	if s.OnConfig(s.cluster.State()); s.copies.recordAt == 0 {
		s.writeOwnership() // LinkLogs trusts a position only once this boot has synced it
	}
	s.LinkLogs()
	return nil
}

// Persisted releases everything that waited for the data log to reach a position.
func (s *Store) Persisted(position uint64, written bool) {
	if !s.log.IsOpen() {
		return // appendonly was turned off meanwhile
	}
	if !written {
		s.synced = max(s.synced, position)
	}
	s.log.Persisted(position)
	s.endTailLossIfSynced()
	s.reportPersisted()
	s.LinkLogs()
	s.finishRewrite()
	s.host.Persisted()
	if s.backlog != noBacklog {
		s.updateBacklog()
	}
}

// Failed starts refusing writes. Records that are not on disk stay in memory, and the replies
// that depend on them keep waiting.
func (s *Store) Failed(reason string) {
	if s.log.IsOpen() {
		s.marks.Hit(marks.DataLogFailed)
		s.log.Fail(reason)
		if !s.syncsAlways() {
			s.beginTailLoss(math.MaxUint64)
		}
		s.updateLogStatus()
		s.at.Log(step.LogEvent{Event: step.DataFailed, Details: []step.LogField{{Name: "error", Value: reason}}})
		s.updateBacklog() // writers held by the backlog are refused now
	}
}

// Reopened continues a data log that had failed, or starts one after CONFIG SET appendonly yes. It
// reports whether it did.
func (s *Store) Reopened(last uint64) bool {
	switch {
	case !s.settings.AppendOnly, s.log.IsOpen() && s.log.Failure() == "":
		return false // appendonly was turned off meanwhile, or the log is already in use
	case s.log.IsOpen() && last >= s.log.LastPersisted():
		s.marks.Hit(marks.DataLogReopened)
		s.log.Reopen(last)
		s.at.Log(step.LogEvent{Event: step.DataBack})
		s.updateLogStatus()
		// The disk may hold more than was reported, and no Persisted event will follow for it.
		s.Persisted(last, false)
		s.SyncSoon()
	default: // appendonly was turned on, or records that were written but not synced are lost
		s.rewrite.machine.Abandon()
		s.replicate()
		s.parkUntilRenumbered()
		s.log.Begin(last)
		s.synced = last
		s.beginRewrite(true)
		s.cluster.DataLog.Position, s.positionSaved = min(s.cluster.DataLog.Position, last), false
		s.clampPositions()
	}
	s.tailLoss.until = s.log.Last()
	s.endTailLossIfSynced()
	s.onDataLogChanged()
	s.recordBoot()
	s.updateLogStatus()
	return true
}

// SettingsChanged applies appendonly and appendfsync. Opening a log is up to the driver; see
// Reopened.
func (s *Store) SettingsChanged() {
	s.settings.AppendOnly = s.settings.AppendOnly && s.options.DataLog
	s.log.SetAlways(s.settings.AppendFsync == settings.FsyncAlways)
	if s.log.IsOpen() && !s.settings.AppendOnly {
		s.rewrite.machine.Abandon()
		s.replicate()
		s.log.Close()
		s.beginTailLoss(math.MaxUint64)
		s.host.LogClosed()
	}
	if s.log.Failure() != "" && !s.syncsAlways() {
		s.beginTailLoss(math.MaxUint64)
	}
	if s.machine != nil && s.needsAcks() {
		s.log.SetNeedsAcks(true) // for the rest of this step; checkAckMode handles the reverse
	}
	s.onDataLogChanged()
	s.recordBoot()
	s.dirty.Replies = true
	s.updateLogStatus()
}

// syncsAlways reports whether a write counts only once it is synced (appendfsync always).
func (s *Store) syncsAlways() bool {
	return s.log.IsOpen() && s.settings.AppendFsync == settings.FsyncAlways
}

// HasGap reports whether the log on disk lacks earlier changes, so that a restart would load older
// data.
func (s *Store) HasGap() bool { return s.rewrite.machine.Gap() || s.synced < s.gapEnd }

// AllSynced reports whether every change so far is synced.
func (s *Store) AllSynced() bool {
	return s.log.IsOpen() && !s.rewrite.machine.Gap() && s.log.Last() <= s.synced
}

// Unusable returns why the data log cannot be written, or nil.
func (s *Store) Unusable() error {
	if !s.log.IsOpen() {
		return command.ErrNoLog
	}
	if reason := s.log.Failure(); reason != "" {
		return command.LogFailed(reason)
	}
	return nil
}

// SyncSoon requests an fsync, unless the fsync policy will cause one anyway.
func (s *Store) SyncSoon() {
	if s.log.IsOpen() && s.settings.AppendFsync == settings.FsyncNever {
		s.at.Emit(step.Effect{Kind: step.Sync, Log: step.DataLog})
	}
}

// SyncNow requests an fsync without waiting for the next periodic one.
func (s *Store) SyncNow() {
	if s.log.IsOpen() && s.settings.AppendFsync != settings.FsyncAlways {
		s.at.Emit(step.Effect{Kind: step.Sync, Log: step.DataLog})
	}
}

// Outdated reports whether a restart would load old data, because CONFIG SET turned appendonly on
// and not all keys are written yet. A clean shutdown waits until it is false.
func (s *Store) Outdated() bool {
	return s.settings.AppendOnly && !s.Status.Loading && (!s.log.IsOpen() || s.rewrite.machine.Gap())
}

// onDataLogChanged discards the positions that refer to the data log, after it was reopened or its
// settings changed.
func (s *Store) onDataLogChanged() {
	s.fullSync.end = 0
	s.entries.unsynced, s.entries.tracked, s.acks.syncing = nil, replication.Position{}, logPosition{}
	s.applySettings()
	s.updateStatus()
}

func (s *Store) checkLog() error {
	if s.Status.Loading && s.log.IsOpen() {
		return fmt.Errorf("core: the data log is open during loading")
	}
	return s.log.Check()
}
