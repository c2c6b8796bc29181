package shard

import (
	"cmp"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/settings"
)

// Rewriter owns the rewriting of the data log, Ember's form of Redis's AOF rewrite. A rewrite
// appends all keys to the same log, a few pages per step, between the ordinary writes. Once its
// last page is persisted, the records before its start are released.
//
// A rewrite starts
//
//   - when the log is much larger than the data (datalog.Rewrite.Due);
//   - earlier than that when the disk is nearly full (reserve.go);
//   - at the end of the step in which a client sends BGREWRITEAOF (Request);
//   - when the log lacks earlier changes, because appendonly was just turned on or a failed log has
//     lost records (Reopened). A full sync that interrupts such a rewrite starts it again, and so
//     does the end of a script during which it began.
//
// All but the last are put off while a script is suspended, while a full sync is incomplete, until
// a restarted node has handed its log to replication, while a replica has more than
// maxRewrittenTail bytes of unapplied entries, while the removal of released records is behind, and
// while the disk has no room for them.
//
// Writes pay for the pages of a running rewrite in their own step, which slows clients down. Where
// that is not enough, holdsWrites makes them wait: for the start of a rewrite, for its pages, or for
// the removal of what it has released. The log's files therefore stay within three times the data
// (see datalog.Rewrite), plus at most
//
//	 64 MiB   auto-aof-rewrite-min-size, or the writes that the last rewrite has left unpaid
//	128 MiB   writes while a rewrite is due (maxDelayBytes)
//	 96 MiB   released records in the segment in which the last rewrite began (maxQueuedAtBegin)
//	 64 MiB   writes that are not paid for (maxOwed)
//	 64 MiB   writes and pages before the first released segments are removed (removal.go)
//	 80 MiB   on a replica, maxOverrun at each of those four waits, and maxRewrittenTail
type Rewriter struct {
	// machine writes the pages and paces them.
	machine *datalog.Rewrite
	// requested is set from BGREWRITEAOF until the rewrite starts.
	requested bool
	// awaited is set if a client has asked for the running rewrite, or for one meanwhile.
	awaited bool
	// provisional is set if the rewrite began while a script was suspended. It then lacks its
	// preamble, because the store defers those records, and only marks the gap.
	provisional bool
	// skipStep is set by SkipStep.
	skipStep bool
	// count is the number of completed rewrites.
	count uint64
	// began is when the current or last rewrite started.
	began time.Duration
	// took is the duration of the last rewrite.
	took time.Duration
	// awaitsQueue is set while a rewrite is due, but too much is queued for the disk.
	awaitsQueue bool
	// holdsWrites is set while writes must wait for the rewrite.
	holdsWrites bool
	// dueSize is the size of the log when the next rewrite became due, or 0 if it is not.
	dueSize int64
	// overrun is how much the log has grown, without pages, since the rewriter fell behind. written
	// is the measure of that at the end of the last step.
	overrun, written int64
	// syncRequested is the log's last position when the rewriter last asked for an fsync.
	syncRequested uint64
	reserve       reserve
	removal       removal

	data *dataLog
	// preamble logs the records that are not keys.
	preamble func()
	points   marks.Buggify
	marks    *marks.Set
}

// begin starts a rewrite, which closes the log's gap if it has one. held says whether a script is
// suspended.
func (r *Rewriter) begin(held bool) {
	gap, now := r.data.integrity.rewritesGap(), r.data.at.Now
	r.awaited = r.requested
	r.requested = false
	r.provisional = held
	r.began = now
	r.dueSize = 0
	r.reserve.onRewrite()
	if held {
		r.machine.Begin(gap)
		return
	}
	r.machine.BeginWith(gap, r.preamble)
	if r.points.Take(marks.SlowRewrite) {
		r.machine.Postpone(now + slowRewrite)
	}
}

// completePreamble begins a provisional rewrite again. It is called while no script is suspended.
func (r *Rewriter) completePreamble() {
	if r.provisional && r.machine.Running() {
		r.begin(false)
	}
}

// slowRewrite is how long marks.SlowRewrite delays a rewrite, so that a small one overlaps with
// full syncs, migrations and crashes as a large one would.
const slowRewrite = 400 * time.Millisecond

// maxRewrittenTail is how many bytes of unapplied entries postpone a rewrite on a replica, because
// the rewrite begins with another copy of them. They are applied within a round trip.
const maxRewrittenTail = 16 << 20

const (
	// maxOwed is how many bytes of pages a rewrite may owe before writes wait for it.
	maxOwed = 64 << 20
	// maxQueuedAtBegin is how many unpersisted bytes postpone an automatic rewrite. A new segment
	// begins only after a sync, so they would share one with the rewrite, and could not be freed.
	maxQueuedAtBegin = 64 << 20
	// maxDelayBytes is how much the log may grow while a rewrite is due but delayed.
	maxDelayBytes = 128 << 20
	// rewriteInterval is the usual least time between the starts of two automatic rewrites. Fast
	// clients would otherwise make the node copy a small dataset several times a second.
	rewriteInterval = 3 * time.Second
	// maxOverrun is the Rewriter.overrun at which a replica refuses entries. At half of it, the
	// replica stops acknowledging them, which usually makes the primary's clients wait in time.
	maxOverrun = 16 << 20
)

// advance runs after the step's record is sealed. It starts a rewrite if one is due, and writes the
// next pages of a running one. commands is Store.clientWork, and repl may be nil.
func (r *Rewriter) advance(commands uint64, repl *replication.Machine) {
	at := r.data.at
	if repl != nil && !r.machine.Running() && repl.Unapplied() > uint64(at.Scale.Of(maxRewrittenTail)) {
		return
	}
	if r.machine.Running() {
		r.abandonIfExhausted()
	} else if r.mustBegin(repl != nil && repl.PrimaryTerm() == 0) {
		r.begin(false)
	}
	if !r.machine.Running() || r.skipStep {
		return
	}
	if r.lingers(repl) {
		r.machine.Postpone(at.Now + lingerPause)
	}
	r.machine.Limits.Ratio = r.reserve.ratio(r.sizes())
	r.machine.Limits.Awaited = r.awaited || r.machine.Gap()
	before := r.data.log.Last()
	r.machine.Step(at.Now, commands)
	if r.data.log.Last() > before && r.awaitsFsync(commands) {
		r.data.requestSync()
	}
}

// clientWork counts the work that a rewrite would delay, and by which it is paced. On a replica
// that includes the primary's writes, because their replies wait for it.
func (s *Store) clientWork() uint64 {
	if s.Status.Replica() {
		return s.counters.Commands + s.counters.Changes
	}
	return s.counters.Commands
}

// lingerPause is how often a lingering rewrite checks whether it may go on.
const lingerPause = 200 * time.Millisecond

// lingers reports whether the running rewrite writes only the pages that it owes, because its end
// releases records that a replica may need to catch up. The bound on the log holds all the same.
// A rewrite for which anything waits never lingers.
func (r *Rewriter) lingers(repl *replication.Machine) bool {
	needed := r.awaited || r.holdsWrites || r.machine.Gap() || r.reserve.reached
	return !needed && repl != nil && repl.ExpectsCatchUp()
}

// mustBegin reports whether a rewrite begins in this step.
func (r *Rewriter) mustBegin(isReplica bool) bool {
	settings := r.data.settings
	forced := r.requested || (r.points.Take(marks.EarlyRewrite) && r.machine.Due(1, 0))
	tight := false
	if r.reserve.active() {
		log := r.sizes()
		if r.reserve.forbidsRewrite(log) {
			return false
		}
		tight = settings.RewritePercentage > 0 && r.reserve.wantsRewrite(log)
	}
	// A replica cannot stop the writes at once, and they would use up the space while it waits.
	if forced || (tight && isReplica) {
		return true
	}
	if !tight && !r.dueBySize() {
		return false
	}
	limit := int64(r.data.at.Scale.Of(maxQueuedAtBegin))
	if r.reserve.active() && !isReplica {
		limit = min(limit, r.reserve.margin/2)
	}
	r.awaitsQueue = int64(r.data.log.Kept()) > limit
	return !r.awaitsQueue
}

// dueBySize reports whether the log is so large that a rewrite must not be delayed any longer.
func (r *Rewriter) dueBySize() bool {
	settings, at := r.data.settings, r.data.at
	if !r.machine.Due(settings.RewritePercentage, settings.RewriteMinSize) {
		r.dueSize = 0
		return false
	}
	size, _ := r.machine.Size()
	r.dueSize = cmp.Or(r.dueSize, size)
	grown := size - r.dueSize
	if grown >= int64(at.Scale.Of(maxDelayBytes)) {
		return true
	}
	tooSoon := r.count > 0 && at.Now < r.began+rewriteInterval && grown/2 < settings.RewriteMinSize
	// Until then the disk may still have what the last rewrite has released.
	awaitsMeasurement := r.reserve.active() && r.reserve.released > 0
	return !tooSoon && !awaitsMeasurement
}

// updateLag reports whether writes must wait to keep the log within its limit, and updates overrun.
// works says whether the log can be written.
func (r *Rewriter) updateLag(works bool) (behind bool) {
	if !works {
		r.removal.end()
	}
	size, _ := r.machine.Size()
	r.removal.endStep(size)
	behind = r.awaitsQueue || r.removal.behind || r.machine.Owed() > int64(r.data.at.Scale.Of(maxOwed))
	if !behind || !works {
		r.overrun = 0
		r.written = 0
		return false
	}
	written := size - r.sizes().paged
	if r.written > 0 {
		r.overrun += max(written-r.written, 0)
	}
	r.written = written
	return true
}

// backpressure returns how a replica must slow its primary down for the rewriter to catch up.
func (r *Rewriter) backpressure() (withholdsAcks, refusesEntries bool) {
	limit := int64(r.data.at.Scale.Of(maxOverrun))
	return r.overrun > limit/2, r.overrun > limit
}

// endStep recomputes whether writes wait or are refused, and reports whether either has changed.
func (r *Rewriter) endStep() (changed bool) {
	held := r.holdsWrites
	works := r.data.log.IsOpen() && r.data.log.Failure() == "" // or else no rewrite ends
	behind := r.updateLag(works)
	if r.reserve.margin > 0 {
		changed = r.reserve.update(r.sizes())
	}
	r.awaitsQueue = false
	r.skipStep = false
	r.machine.Limits.Urgent = r.reserve.awaitsRewrite
	r.holdsWrites = behind || (works && r.reserve.awaitsRewrite)
	if _, keys := r.machine.Keys(); r.holdsWrites && keys == 0 && r.syncRequested != r.data.log.Last() {
		r.syncRequested = r.data.log.Last()
		r.data.SyncNow() // the writers wait for nothing else
	}
	r.marks.HitIf(r.holdsWrites && !held, marks.WritesAwaitRewrite)
	return changed || r.holdsWrites != held
}

// awaitsFsync reports whether the rewrite is so far ahead of the disk that its next page would wait
// for the periodic fsync.
func (r *Rewriter) awaitsFsync(commands uint64) bool {
	_, keys := r.machine.Keys()
	paused := keys > 0 && r.machine.Deadline(commands) == datalog.Never
	return paused && r.data.settings.AppendFsync == settings.FsyncEverySecond
}

// abandonIfExhausted abandons a rewrite that is about to fill the disk. Keys returns 0 once all
// pages are written, and the rewrite then needs no more room. One that closes a gap must go on,
// because the log is useless without it.
func (r *Rewriter) abandonIfExhausted() {
	if _, keys := r.machine.Keys(); keys > 0 && !r.machine.Gap() && r.reserve.exhausted(r.sizes()) {
		r.machine.Abandon()
	}
}

func (r *Rewriter) sizes() (log logSizes) {
	log.size, _ = r.machine.Size()
	paged, base := r.machine.Copied()
	log.base = base
	// A full sync frees space only at its end, which it never reaches if it must wait for that.
	log.rewriting = (r.machine.Running() && !r.machine.InFullSync()) || r.awaitsQueue
	if r.machine.Running() {
		_, keys := r.machine.Keys()
		log.paged = paged
		log.copied = keys == 0
	}
	return log
}

// resume restores the rewrite state from the loaded log, and continues a rewrite that the last boot
// has left unfinished. It repeats the last Release, which a crash may have prevented.
func (r *Rewriter) resume(replay *datalog.Replay) {
	r.machine.Resume(replay)
	if r.data.settings.RewritePercentage == 0 {
		r.machine.Abandon()
	}
	r.began = r.data.at.Now
	r.marks.HitIf(r.machine.Running(), marks.RewriteResumed)
	r.reserve.onLoaded(r.sizes())
	if began := replay.RewriteBegan(); began > 0 {
		r.data.release(began)
	}
}

// finish releases the old records once a rewrite is persisted.
func (r *Rewriter) finish() {
	oldSize, _ := r.machine.Size()
	before, ended := r.machine.Persisted()
	if !ended {
		return
	}
	size, _ := r.machine.Size()
	r.reserve.onReleased(oldSize - size)
	r.removal.begin()
	d := r.data
	if d.integrity.rewritten(d.log.LastPersisted()) {
		d.SyncSoon()
	}
	d.link.positionSaved = false
	r.count++
	r.took = d.at.Now - r.began
	r.marks.Hit(marks.DataRewritten)
	d.release(before)
}

const errNoRoomForRewrite command.Error = "ERR The disk has no room for a rewrite: delete keys or enlarge it (aof-disk-reserve)"

// Request starts a rewrite at the end of the step (BGREWRITEAOF).
func (r *Rewriter) Request() error {
	if err := r.data.Unusable(); err != nil {
		return err
	}
	if r.machine.Running() || r.requested {
		r.awaited = true
		return command.ErrRewriting
	}
	if r.reserve.forbidsRewrite(r.sizes()) {
		return errNoRoomForRewrite
	}
	r.requested = true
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

// Progress returns the state of the rewrites.
func (r *Rewriter) Progress() RewriteProgress {
	p := RewriteProgress{
		Running: r.machine.Running(), Requested: r.requested, Count: r.count, Began: r.began, Took: r.took,
	}
	p.Processed, p.Total = r.machine.Keys()
	p.Size, p.Base = r.machine.Size()
	return p
}

// SkipStep makes this step write no page of a rewrite. The caller has stored a large element, whose
// input buffer is not garbage before the step ends.
func (r *Rewriter) SkipStep() { r.skipStep = true }
