package shard

import (
	"errors"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// This file passes what happens to the data log to the parts of the store, in the right order.

// initLog prepares the data log and the parts that depend only on it.
func (s *Store) initLog() {
	s.dataLog = dataLog{at: s.at, settings: s.settings, link: logLink{node: s.cluster, found: s.cluster.DataLog}}
	s.index.spacing = s.at.Scale.Of(indexSpacing)
	s.Reader = LogReader{data: &s.dataLog, read: s.options.ReadLog}
	s.integrity = recoverIntegrity(findings{boot: s.cluster.Boot()})
	if s.options.DataLog {
		s.integrity.state = logLoading
		s.replay = datalog.NewReplay(s.space)
	}
	s.link.onBoot(s.options.DataLog && s.link.found.ID != noLogID)
	s.log.SetPartSize(s.options.RecordBytes)
	s.Rewriter = Rewriter{
		machine: datalog.NewRewrite(&s.log, s.space), data: &s.dataLog, preamble: s.writePreamble, points: s.points,
		marks: s.marks, reserve: reserve{data: &s.dataLog, space: s.space},
		removal: removal{measure: s.options.MeasureLog, at: s.at},
	}
	if s.options.RecordBytes > 0 {
		s.Rewriter.machine.SetPageBytes(s.options.RecordBytes)
	}
	s.backlog = newBacklog(&s.log, s.at, s.options.Unpersisted)
	// Pages alone must not make the disk seem slow.
	s.Rewriter.machine.Limits.Ahead = s.backlog.limit / 8
	s.oldCopy = oldCopy{store: s}
	s.Dumps = Dumps{store: s}
	s.Discards = DiscardGuard{store: s}
}

// Open ends loading, with a log that ends at last. If the log is complete and is this node's, Open
// calls accept, which may still reject the loaded data. After an error the node must stop.
func (s *Store) Open(last uint64, accept func() error) error {
	numbers, err := s.replay.End(last)
	loaded := nameFields(numbers)
	if err == nil && s.settings.AppendOnly {
		err = s.link.verify(loaded.ownership.Log, last)
	}
	if err == nil {
		err = accept()
	}
	if err != nil {
		return err
	}
	s.marks.HitIf(s.space.Len() > 0, marks.DataLoaded)
	s.marks.HitIf(numbers.OldCopy, marks.OldCopyLoaded)
	if s.settings.AppendOnly {
		s.Rewriter.resume(s.replay)
	}
	s.endLoading(last, &loaded)
	s.entries.recovered = loaded.entries
	s.Dumps.onLoaded(numbers.Dumped)
	s.Copies.record = loaded.ownership
	s.updateStatus()
	s.OnConfig()
	s.recordBoot()
	if s.Copies.recordAt == 0 {
		s.Copies.writeRecord() // LinkLogs trusts a position only once this boot has synced it
	}
	s.LinkLogs()
	return nil
}

// appendData ends the step's record, adds the next pages of a rewrite, and emits all records.
func (s *Store) appendData() {
	s.log.Seal()
	if !s.held {
		s.oldCopy.advance()
		s.Rewriter.completePreamble()
		if !s.rewriteWaits() {
			s.Rewriter.machine.Limits.QueueFull = s.backlog.level == fullBacklog
			s.Rewriter.advance(s.clientWork(), s.machine)
		}
	}
	if s.backlog.grown() {
		s.updateBacklog()
	}
	s.emitRecords(&s.Commits)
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
	s.Commits.LastStored = wire.NodeID{}
	s.watch.onPersisted(position, s.log.Kept())
	s.entries.reportPersisted()
	s.LinkLogs()
	s.Rewriter.finish()
	if s.log.Repairing() && !s.integrity.rewritesGap() {
		s.log.EndRepair()
		s.updateStatus()
		s.dirty.Replies = true
	}
	s.integrity.sync(s.synced)
	s.saveFlag()
	s.updateOverdue()
	s.host.Persisted()
	if s.backlog.level != noBacklog {
		s.updateBacklog()
	}
}

// Failed starts refusing writes. Records that are not on disk stay in memory, and the replies
// that depend on them keep waiting.
func (s *Store) Failed(reason string) {
	if !s.log.IsOpen() {
		return
	}
	s.marks.Hit(marks.DataLogFailed)
	s.log.Fail(reason)
	s.Commits.holdParked()
	s.integrity.fail(s.syncsAlways())
	s.saveFlag()
	s.stopWatchingSync()
	s.updateStatus()
	s.at.Log(step.LogEvent{Event: step.DataFailed, Details: []step.LogField{{Name: "error", Value: reason}}})
	s.updateBacklog() // writers held by the backlog are refused now
}

// Reopened continues a data log that had failed, or starts one after CONFIG SET appendonly yes. It
// reports whether it did.
func (s *Store) Reopened(last uint64) bool {
	switch {
	case !s.settings.AppendOnly, s.integrity.state != logOff && !s.integrity.failed():
		return false // appendonly was turned off meanwhile, or the log is already in use
	case s.integrity.failed() && last >= s.log.LastPersisted():
		s.marks.Hit(marks.DataLogReopened)
		s.log.Reopen(last)
		s.integrity.reopen(s.log.Last())
		s.at.Log(step.LogEvent{Event: step.DataBack})
		s.updateStatus()
		// The disk may hold more than was reported, and no Persisted event will follow for it.
		s.Persisted(last, false)
		s.SyncSoon()
	default: // appendonly was turned on, or records that were written but not synced are lost
		s.Rewriter.machine.Abandon()
		s.replicate()
		s.dirty.Replies = s.dirty.Replies || s.integrity.failed() // they have waited for the log
		s.Commits.parkUntilRenumbered()
		if s.integrity.failed() {
			s.log.BeginRepair(last)
		} else {
			s.log.Begin(last)
		}
		s.synced = last
		s.integrity.restart()
		s.link.logEndsAt(last)
		s.Rewriter.begin(s.held)
		s.Commits.clampPositions()
		s.Securer.restartAt(s.log.Last())
		s.Acks.clamp(s.log.Last())
	}
	s.onDataLogChanged()
	return true
}

// SettingsChanged applies appendonly and appendfsync. Opening a log is up to the driver; see
// Reopened.
func (s *Store) SettingsChanged() {
	s.settings.AppendOnly = s.settings.AppendOnly && s.options.DataLog
	s.log.SetAlways(s.settings.AppendFsync == settings.FsyncAlways)
	switch {
	case !s.log.IsOpen():
	case s.settings.AppendOnly:
		s.integrity.setPolicy(s.syncsAlways(), s.log.Last())
	default:
		s.Rewriter.machine.Abandon()
		s.replicate()
		s.log.Close()
		s.entries.unrecorded = datalog.AppliedPosition{}
		s.integrity.handle(turnedOff)
		s.stopWatchingSync()
		s.host.LogClosed()
	}
	if s.machine != nil && s.Commits.needsAcks() {
		s.log.SetNeedsAcks(true) // for the rest of this step; Commits.advance handles the reverse
	}
	s.dirty.Replies = true
	s.onDataLogChanged()
}

// onDataLogChanged discards the positions that refer to the data log, after it was reopened or its
// settings changed, and logs what it is worth now.
func (s *Store) onDataLogChanged() {
	if !s.integrity.loading() {
		s.saveFlag()
	}
	s.entries.forgetUnsynced()
	s.Acks.syncing = logPosition{}
	s.applySettings()
	s.updateRole()
	s.recordBoot()
	s.updateStatus()
}

// recordBoot appends a boot record if it has changed.
func (s *Store) recordBoot() {
	if s.machine != nil {
		s.integrity.replicate(s.machine.Incomplete())
	}
	// A record must not split a script's mutations. Release calls again.
	if s.log.IsOpen() && !s.held {
		s.writeBootRecord(s.Status.Stopping, false)
		s.oldCopy.releaseIfReplaced()
	}
}

// RecordShutdown records a clean shutdown, after which the data log has every entry.
func (s *Store) RecordShutdown() {
	s.stopping = true
	s.updateStatus()
	s.replicate()
	s.recordBoot()
}

// writePreamble writes all records that are not keys again, because a rewrite releases the start of
// the log.
func (s *Store) writePreamble() {
	s.Copies.writeRecord()
	if libraries := s.space.Libraries(); libraries != nil {
		s.log.Add(datalog.KindLibraries, len(libraries), func(dst []byte) []byte { return append(dst, libraries...) })
	}
	if s.machine != nil {
		s.integrity.replicate(s.machine.Incomplete())
	}
	s.writeBootRecord(s.Status.Stopping, true)
	s.entries.rewrite()
}

// rewriteWaits reports whether a rewrite may neither start nor continue.
func (s *Store) rewriteWaits() bool {
	// A stopping node exits when its log is synced, and each sync would bring another page. Only a
	// rewrite that closes a gap is worth that wait.
	if s.Status.Stopping && !s.integrity.rewritesGap() {
		return true
	}
	if s.Rewriter.removal.behind {
		return true // pages enlarge the files as writes do
	}
	if s.machine != nil {
		return s.machine.Incomplete() // the running full sync replaces the log's contents anyway
	}
	// Replication has not yet read its position and entries from the old records.
	return s.entries.recovered.Place.Epoch > 0 && !s.cluster.BootRegistered()
}

// updateBacklog is called when the backlog passes its threshold and when records are freed.
func (s *Store) updateBacklog() {
	if s.backlog.update() {
		s.updateStatus()
	}
}

// Congested reports whether other nodes must not send keys faster than the disk takes them. A
// failed log is not congested, because the keys are then at least kept in memory.
func (s *Store) Congested() bool {
	return (s.backlog.level != noBacklog || s.Rewriter.holdsWrites) && !s.integrity.failed()
}

// LinkLogs takes the next step in recording the data log's ID and position; see logLink.
func (s *Store) LinkLogs() {
	s.link.checkDurable()
	if s.integrity.loading() || !s.options.DataLog || s.cluster.LogFailure() != nil || s.held {
		return
	}
	switch record := &s.Copies.record; {
	case !s.log.IsOpen():
		s.link.setID(noLogID)
	case s.link.saved.ID == noLogID:
		id := record.Log
		if id == noLogID {
			s.random.Fill(id[:])
		}
		s.link.setID(id)
	case record.Log != s.link.saved.ID:
		if s.cluster.RecordDurable() {
			record.Log = s.link.saved.ID
			s.Copies.writeRecord()
		}
	case s.Copies.recordAt <= s.synced:
		s.link.setPosition(s.synced)
	}
}

// ErrBootReused stops a node whose boot number the cluster has already seen.
var ErrBootReused = errors.New("the directory is an older copy: this node has run since it was made")

// skippedBoots is more boots than a node can have had that the configuration does not show.
const skippedBoots = 1000

// stopForNewBoot logs a boot number that was never used, and stops the node.
func (s *Store) stopForNewBoot() {
	if s.link.skipToBoot > 0 {
		return
	}
	known, _ := s.cluster.State().Node(s.cluster.ID())
	s.link.skipTo(max(known.Boot, s.cluster.Boot()) + skippedBoots)
	s.at.Emit(step.Effect{Kind: step.Stop, Err: ErrBootReused})
}
