package store

import (
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/step"
)

// logRewrite owns the rewriting of the data log, Ember's form of Redis's AOF rewrite. A rewrite
// appends all keys to the same log, a few pages per step, between the ordinary writes. Once its
// last page is persisted, the records before its start are released.
//
// A rewrite starts
//
//   - when the log is larger than auto-aof-rewrite-min-size and has grown by
//     auto-aof-rewrite-percentage since the last rewrite (advanceRewrite);
//   - at the end of the step in which a client sends BGREWRITEAOF (Store.Rewrite);
//   - when the log lacks earlier changes, because appendonly was just turned on or a failed log has
//     lost records (Reopened). A full sync that interrupts such a rewrite starts it again, and so
//     does the end of a script during which it began.
//
// The first two are put off while a script is suspended, while a full sync is incomplete, until a
// restarted node has handed its log to replication, and while a replica has more than
// maxRewrittenTail bytes of unapplied entries.
type logRewrite struct {
	// machine writes the pages and paces them.
	machine *shard.Rewrite
	// requested is set from BGREWRITEAOF until the rewrite starts.
	requested bool
	// provisional is set if the rewrite began while a script was suspended. It then lacks its
	// preamble, because the store defers those records, and only marks the gap.
	provisional bool
	// skipStep is set by SkipRewriteStep.
	skipStep bool
	// count is the number of completed rewrites.
	count uint64
	// began is when the current or last rewrite started.
	began time.Duration
	// took is the duration of the last rewrite.
	took time.Duration
}

// beginRewrite starts a rewrite. gap says that the log lacks changes until the rewrite ends.
func (s *Store) beginRewrite(gap bool) {
	s.rewrite.requested, s.rewrite.provisional, s.rewrite.began = false, s.held, s.at.Now
	if s.held {
		s.rewrite.machine.Begin(gap)
		return
	}
	s.rewrite.machine.BeginWith(gap, s.writePreamble)
	if s.points.Take(points.SlowRewrite) {
		s.rewrite.machine.Postpone(s.at.Now + slowRewrite)
	}
}

// writePreamble writes all records that are not keys again, because a rewrite releases the start of
// the log.
func (s *Store) writePreamble() {
	s.writeOwnership()
	if libraries := s.space.Libraries(); libraries != nil {
		s.log.Add(shard.KindLibraries, len(libraries), func(dst []byte) []byte { return append(dst, libraries...) })
	}
	s.writeBoot()
	s.rewriteApplied()
}

// slowRewrite is how long points.SlowRewrite delays a rewrite, so that a small one overlaps with
// full syncs, migrations and crashes as a large one would.
const slowRewrite = 400 * time.Millisecond

// maxRewrittenTail is how many bytes of unapplied entries postpone a rewrite on a replica, because
// the rewrite begins with another copy of them. They are applied within a round trip.
const maxRewrittenTail = 16 << 20

// rewriteWaits reports whether a rewrite may neither start nor continue.
func (s *Store) rewriteWaits() bool {
	// A stopping node exits when its log is synced, and each sync would bring another page. Only a
	// rewrite that closes a gap is worth that wait.
	if s.Status.Stopping && !s.rewrite.machine.Gap() {
		return true
	}
	if s.machine != nil {
		return s.machine.Incomplete() // the running full sync replaces the log's contents anyway
	}
	// Replication has not yet read its position and entries from the old records.
	return s.entries.recovered.Place.Epoch > 0 && !s.cluster.BootRegistered()
}

// advanceRewrite runs after the step's record is sealed. It starts a rewrite if one is due, and
// writes the next pages of a running one.
func (s *Store) advanceRewrite() {
	if s.rewrite.provisional && s.rewrite.machine.Running() {
		s.beginRewrite(true)
	}
	if s.rewriteWaits() {
		return
	}
	if s.machine != nil && !s.rewrite.machine.Running() && s.machine.Unapplied() > uint64(s.at.Scale.Of(maxRewrittenTail)) {
		return
	}
	if s.rewrite.requested || s.rewrite.machine.Due(s.settings.RewritePercentage, s.settings.RewriteMinSize) || s.points.Take(points.EarlyRewrite) && s.rewrite.machine.Due(1, 0) {
		s.beginRewrite(false)
	}
	if s.rewrite.skipStep {
		s.rewrite.skipStep = false
		return
	}
	s.rewrite.machine.Step(s.at.Now, s.counters.Commands)
}

// resumeRewrite restores the rewrite state from the loaded log. It repeats the last Release, which
// a crash may have prevented.
func (s *Store) resumeRewrite() {
	s.rewrite.machine.Resume(s.replay)
	if began := s.replay.RewriteBegan(); began > 0 {
		s.at.Emit(step.Effect{Kind: step.Release, Log: step.DataLog, Position: began})
	}
}

// finishRewrite releases the old records once a rewrite is persisted.
func (s *Store) finishRewrite() {
	gap := s.rewrite.machine.Gap()
	if before, ended := s.rewrite.machine.Persisted(); ended {
		if gap {
			s.gapEnd = s.log.LastPersisted()
			s.SyncSoon()
		}
		s.rewrite.count, s.rewrite.took, s.positionSaved = s.rewrite.count+1, s.at.Now-s.rewrite.began, false
		s.marks.Hit(marks.DataRewritten)
		s.at.Emit(step.Effect{Kind: step.Release, Log: step.DataLog, Position: before})
	}
}

// Rewrite starts a rewrite at the end of the step (BGREWRITEAOF).
func (s *Store) Rewrite() error {
	if err := s.Unusable(); err != nil {
		return err
	}
	if s.rewrite.machine.Running() || s.rewrite.requested {
		return command.ErrRewriting
	}
	s.rewrite.requested = true
	return nil
}

// RewriteProgress describes the rewrites of the data log, for INFO.
type RewriteProgress struct {
	Running, Requested bool
	// Count is the number of completed rewrites.
	Count uint64
	// Began is when the current or last rewrite started, and Took is the duration of the last one.
	Began, Took time.Duration
	// Processed and Total count the keys of the running rewrite.
	Processed, Total int
	// Size is the size of the log in bytes, and Base its size after the last rewrite.
	Size, Base int64
}

// RewriteProgress returns the state of the rewrites.
func (s *Store) RewriteProgress() RewriteProgress {
	r := &s.rewrite
	p := RewriteProgress{Running: r.machine.Running(), Requested: r.requested, Count: r.count, Began: r.began, Took: r.took}
	p.Processed, p.Total = r.machine.Keys()
	p.Size, p.Base = r.machine.Size()
	return p
}

// SkipRewriteStep makes this step write no page of a rewrite. The caller has stored a large
// element, whose input buffer is not garbage before the step ends.
func (s *Store) SkipRewriteStep() { s.rewrite.skipStep = true }
