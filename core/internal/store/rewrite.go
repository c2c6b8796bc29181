package store

import (
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/step"
)

// Rewriter owns the rewriting of the data log, Ember's form of Redis's AOF rewrite. A rewrite
// appends all keys to the same log, a few pages per step, between the ordinary writes. Once its
// last page is persisted, the records before its start are released.
//
// A rewrite starts
//
//   - when the log is larger than auto-aof-rewrite-min-size and has grown by
//     auto-aof-rewrite-percentage since the last rewrite (advance);
//   - at the end of the step in which a client sends BGREWRITEAOF (Request);
//   - when the log lacks earlier changes, because appendonly was just turned on or a failed log has
//     lost records (Reopened). A full sync that interrupts such a rewrite starts it again, and so
//     does the end of a script during which it began.
//
// The first two are put off while a script is suspended, while a full sync is incomplete, until a
// restarted node has handed its log to replication, and while a replica has more than
// maxRewrittenTail bytes of unapplied entries.
type Rewriter struct {
	// machine writes the pages and paces them.
	machine *shard.Rewrite
	// requested is set from BGREWRITEAOF until the rewrite starts.
	requested bool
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

	data *dataLog
	// preamble logs the records that are not keys.
	preamble func()
	points   points.Buggify
	marks    *marks.Set
}

// begin starts a rewrite, which closes the log's gap if it has one. held says whether a script is
// suspended.
func (r *Rewriter) begin(held bool) {
	gap, now := r.data.integrity.rewritesGap(), r.data.at.Now
	r.requested = false
	r.provisional = held
	r.began = now
	if held {
		r.machine.Begin(gap)
		return
	}
	r.machine.BeginWith(gap, r.preamble)
	if r.points.Take(points.SlowRewrite) {
		r.machine.Postpone(now + slowRewrite)
	}
}

// completePreamble begins a provisional rewrite again. It is called while no script is suspended.
func (r *Rewriter) completePreamble() {
	if r.provisional && r.machine.Running() {
		r.begin(false)
	}
}

// slowRewrite is how long points.SlowRewrite delays a rewrite, so that a small one overlaps with
// full syncs, migrations and crashes as a large one would.
const slowRewrite = 400 * time.Millisecond

// maxRewrittenTail is how many bytes of unapplied entries postpone a rewrite on a replica, because
// the rewrite begins with another copy of them. They are applied within a round trip.
const maxRewrittenTail = 16 << 20

// advance runs after the step's record is sealed. It starts a rewrite if one is due, and writes the
// next pages of a running one. commands counts the executed commands, and repl may be nil.
func (r *Rewriter) advance(commands uint64, repl *replication.Machine) {
	at, settings := r.data.at, r.data.settings
	if repl != nil && !r.machine.Running() && repl.Unapplied() > uint64(at.Scale.Of(maxRewrittenTail)) {
		return
	}
	due := r.requested || r.machine.Due(settings.RewritePercentage, settings.RewriteMinSize)
	if due || (r.points.Take(points.EarlyRewrite) && r.machine.Due(1, 0)) {
		r.begin(false)
	}
	if r.skipStep {
		r.skipStep = false
		return
	}
	r.machine.Step(at.Now, commands)
}

// resume restores the rewrite state from the loaded log. It repeats the last Release, which a crash
// may have prevented.
func (r *Rewriter) resume(replay *shard.Replay) {
	r.machine.Resume(replay)
	if began := replay.RewriteBegan(); began > 0 {
		r.data.at.Emit(step.Effect{Kind: step.Release, Log: step.DataLog, Position: began})
	}
}

// finish releases the old records once a rewrite is persisted.
func (r *Rewriter) finish() {
	before, ended := r.machine.Persisted()
	if !ended {
		return
	}
	d := r.data
	if d.integrity.rewritten(d.log.LastPersisted()) {
		d.SyncSoon()
	}
	d.link.positionSaved = false
	r.count++
	r.took = d.at.Now - r.began
	r.marks.Hit(marks.DataRewritten)
	d.at.Emit(step.Effect{Kind: step.Release, Log: step.DataLog, Position: before})
}

// Request starts a rewrite at the end of the step (BGREWRITEAOF).
func (r *Rewriter) Request() error {
	if err := r.data.Unusable(); err != nil {
		return err
	}
	if r.machine.Running() || r.requested {
		return command.ErrRewriting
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
	p := RewriteProgress{Running: r.machine.Running(), Requested: r.requested, Count: r.count, Began: r.began, Took: r.took}
	p.Processed, p.Total = r.machine.Keys()
	p.Size, p.Base = r.machine.Size()
	return p
}

// SkipStep makes this step write no page of a rewrite. The caller has stored a large element, whose
// input buffer is not garbage before the step ends.
func (r *Rewriter) SkipStep() { r.skipStep = true }
