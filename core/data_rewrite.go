package core

import (
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/shard"
)

// logRewrite owns the rewriting of the data log, Ember's form of Redis's AOF rewrite. A rewrite
// appends all keys to the same log, a few pages per step, between the ordinary writes. Once its
// last page is persisted, the records before its start are released.
//
// A rewrite starts
//
//   - when the log is larger than auto-aof-rewrite-min-size and has grown by
//     auto-aof-rewrite-percentage since the last rewrite (advanceRewrite);
//   - at the end of the step in which a client sends BGREWRITEAOF (Node.Rewrite);
//   - when the log lacks earlier changes, because appendonly was just turned on or a failed log has
//     lost records (dataReopened). A full sync that interrupts such a rewrite starts it again.
//
// The first two are put off while a script is suspended, while a full sync is incomplete, until a
// restarted node has handed its log to replication, and while a replica has more than
// maxRewrittenTail bytes of unapplied entries.
type logRewrite struct {
	// machine writes the pages and paces them.
	machine *shard.Rewrite
	// requested is set from BGREWRITEAOF until the rewrite starts.
	requested bool
	// skipStep is set in a step that has stored a large element. That step writes no page, because
	// the element's input buffer is not garbage before it ends.
	skipStep bool
	// count is the number of completed rewrites.
	count uint64
	// began is when the current or last rewrite started.
	began time.Duration
	// took is the duration of the last rewrite.
	took time.Duration
}

// beginRewrite starts a rewrite. gap says that the log lacks changes until the rewrite ends. All
// records that are not keys are written again first, because the start of the log will be released.
func (n *Node) beginRewrite(gap bool) {
	n.rewrite.requested, n.rewrite.began = false, n.at.Now
	n.rewrite.machine.Begin(gap)
	n.ownership.write()
	if libraries := n.space.Libraries(); libraries != nil {
		n.data.log.Add(shard.KindLibraries, len(libraries), func(dst []byte) []byte { return append(dst, libraries...) })
	}
	n.boot.write()
	n.entries.rewriteApplied()
}

// maxRewrittenTail is how many bytes of unapplied entries postpone a rewrite on a replica, because
// the rewrite begins with another copy of them. They are applied within a round trip.
const maxRewrittenTail = 16 << 20

// advanceRewrite runs after the step's record is sealed. It starts a rewrite if one is due, and
// writes the next pages of a running one.
func (n *Node) advanceRewrite() {
	if n.repl.machine != nil && n.repl.machine.Incomplete() {
		return // the running full sync replaces the log's contents anyway
	}
	if n.repl.machine == nil && n.entries.recovered.Place.Epoch > 0 && !n.cluster.BootRegistered() {
		return // replication has not yet read its position and entries from the old records
	}
	if n.repl.machine != nil && !n.rewrite.machine.Running() && n.repl.machine.Unapplied() > uint64(n.at.Scale.Of(maxRewrittenTail)) {
		return
	}
	if n.rewrite.requested || n.rewrite.machine.Due(n.settings.RewritePercentage, n.settings.RewriteMinSize) || n.options.Points.Take(points.EarlyRewrite) && n.rewrite.machine.Due(1, 0) {
		n.beginRewrite(false)
	}
	if n.rewrite.skipStep {
		n.rewrite.skipStep = false
		return
	}
	n.rewrite.machine.Step(n.at.Now, n.counters.Commands)
}

// resumeRewrite restores the rewrite state from the loaded log. It repeats the last Release, which
// a crash may have prevented.
func (n *Node) resumeRewrite() {
	n.rewrite.machine.Resume(n.data.replay)
	n.saves.markAllSaved()
	if began := n.data.replay.RewriteBegan(); began > 0 {
		n.at.Emit(Effect{Kind: Release, Log: DataLog, Position: began})
	}
}

// finishRewrite releases the old records once a rewrite is persisted.
func (n *Node) finishRewrite() {
	gap := n.rewrite.machine.Gap()
	if before, ended := n.rewrite.machine.Persisted(); ended {
		if gap {
			n.data.gapEnd = n.data.log.LastPersisted()
			n.data.syncSoon()
		}
		n.rewrite.count, n.rewrite.took, n.data.positionSaved = n.rewrite.count+1, n.at.Now-n.rewrite.began, false
		n.options.Marks.Hit(marks.DataRewritten)
		n.at.Emit(Effect{Kind: Release, Log: DataLog, Position: before})
	}
}

// Rewrite implements command.Server.
func (n *Node) Rewrite() error {
	if err := n.data.unusable(); err != nil {
		return err
	}
	if n.rewrite.machine.Running() || n.rewrite.requested {
		return command.ErrRewriting
	}
	n.rewrite.requested = true
	return nil
}
