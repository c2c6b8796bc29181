package shard

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/store/settings"
)

// syncWatch knows the age of the oldest record that is not persisted. When that reaches a limit,
// the sync is overdue, and the node acknowledges no further write: a primary pauses its writers,
// and a replica withholds its acknowledgements. That bounds what a power loss takes under
// appendfsync everysec, and lets the shard go on without a member whose disk hangs under any
// policy.
type syncWatch struct {
	// spans cover the unpersisted records, oldest first.
	spans   []appendSpan
	overdue bool
	// syncing is the most bytes that the running sync has to write. The driver begins a sync at the
	// latest after syncBatch bytes, so later records do not count.
	syncing int
}

// appendSpan stands for the records up to a position that were appended within spanLength.
type appendSpan struct {
	last  uint64
	began time.Duration
}

const (
	// maxUnsyncedAge allows a second until the periodic sync begins, and another for that sync.
	maxUnsyncedAge = 2 * time.Second
	// maxUnreportedAge replaces it under appendfsync no, where a sync writes a whole segment.
	maxUnreportedAge = 6 * time.Second
	// hangsAfter is how long a sync must have been overdue before the node is not ready.
	hangsAfter = time.Second
	spanLength = 50 * time.Millisecond
	syncBatch  = 8 << 20
)

// onAppended records that the driver was given the records up to a position. kept is the size of
// all unpersisted ones.
func (w *syncWatch) onAppended(now time.Duration, position uint64, kept int) {
	if newest := len(w.spans) - 1; newest >= 0 && now < w.spans[newest].began+spanLength {
		w.spans[newest].last = position
	} else {
		w.spans = append(w.spans, appendSpan{position, now})
	}
	if w.syncing < syncBatch {
		w.syncing = kept
	}
}

// onPersisted records that the records up to a position are persisted, and kept bytes are not.
func (w *syncWatch) onPersisted(position uint64, kept int) {
	w.spans = slices.DeleteFunc(w.spans, func(s appendSpan) bool { return s.last <= position })
	w.syncing = kept
}

// syncDueAt returns when the oldest unpersisted record is overdue, or Never.
func (d *dataLog) syncDueAt() time.Duration {
	switch {
	case len(d.watch.spans) == 0:
		return step.Never
	case d.settings.AppendFsync == settings.FsyncNever:
		return d.watch.spans[0].began + maxUnreportedAge
	}
	return d.watch.spans[0].began + maxUnsyncedAge
}

// SyncHangs reports whether a sync has been overdue for more than a moment.
func (d *dataLog) SyncHangs() bool { return d.watch.overdue && d.at.Now-d.syncDueAt() >= hangsAfter }

// syncDeadline returns when WatchSync must run next, or Never.
func (d *dataLog) syncDeadline() time.Duration {
	if d.watch.overdue {
		return step.Never
	}
	return d.syncDueAt()
}

// WatchSync runs at the start of each step, before any command.
func (s *Store) WatchSync() {
	if len(s.watch.spans) > 0 && s.syncDeadline() <= s.at.Now {
		s.updateOverdue()
	}
}

// updateOverdue is called when the oldest unpersisted record may have changed, or is due.
func (s *Store) updateOverdue() {
	overdue := s.syncDueAt() <= s.at.Now
	if overdue == s.watch.overdue {
		return
	}
	s.watch.overdue = overdue
	s.updateStatus()
	if overdue {
		s.at.Log(step.LogEvent{Event: step.SyncOverdue})
	} else if s.integrity.open() && !s.integrity.failed() {
		s.at.Log(step.LogEvent{Event: step.SyncReturned})
	}
	// After a long step the driver got the record late, and may not have begun its sync yet.
	if overdue && s.settings.AppendFsync == settings.FsyncEverySecond {
		s.requestSync()
	}
}

// stopWatchingSync is called when the log has failed or is closed, so that no sync will end.
func (s *Store) stopWatchingSync() {
	s.watch.spans = nil
	s.watch.syncing = 0
	s.updateOverdue()
}
