package core

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/points"
	"github.com/ember-cluster/ember/core/shard"
)

// rewriting is how the node keeps the log of its data short: see shard.Round.
type rewriting struct {
	round *shard.Round
	// roundAsked says that a client has asked for a round, which begins behind the present Step.
	roundAsked bool
	// rounds counts those that have ended, roundTook is how long the last one took, roundBegun when the present one began.
	rounds     uint64
	roundTook  time.Duration
	roundBegun time.Duration
}

// beginRewrite starts a rewrite. gap says that the log lacks changes until the rewrite ends. All
// records that are not keys are written again first, because the start of the log will be released.
func (n *Node) beginRound(gap bool) {
	n.roundAsked, n.roundBegun = false, n.at.Now
	n.round.Begin(gap)
	n.writeTie()
	if libraries := n.space.Libraries(); libraries != nil {
		n.journal.Add(shard.KindLibraries, len(libraries), func(dst []byte) []byte { return append(dst, libraries...) })
	}
	n.writeLife()
	n.writePlace()
}

// maxRewrittenTail is how many bytes of unapplied entries postpone a rewrite on a replica, because
// the rewrite begins with another copy of them. They are applied within a round trip.
const maxRewrittenTail = 16 << 20

// advanceRewrite runs after the step's record is sealed. It starts a rewrite if one is due, and
// writes the next pages of a running one.
func (n *Node) stepRound() {
	if n.copies != nil && n.copies.Void() {
		return // the running full sync replaces the log's contents anyway
	}
	if n.copies == nil && n.past.Place.Epoch > 0 && !n.cluster.BootRegistered() {
		return // replication has not yet read its position and entries from the old records
	}
	if n.copies != nil && !n.round.Running() && n.copies.Unapplied() > maxRewrittenTail {
		return
	}
	if n.roundAsked || n.round.Due(n.settings.RewritePercentage, n.settings.RewriteMinSize) || n.options.Points.Take(points.EarlyRewrite) && n.round.Due(1, 0) {
		n.beginRound(false)
	}
	n.round.Step(n.at.Now, n.counters.Commands)
}

// resumeRewrite restores the rewrite state from the loaded log. It repeats the last Release, which
// a crash may have prevented.
func (n *Node) resumeRounds() {
	n.round.Resume(n.replay)
	n.saveAll()
	if began := n.replay.RoundBegan(); began > 0 {
		n.at.Emit(Effect{Kind: Release, Log: DataLog, Position: began})
	}
}

// finishRewrite releases the old records once a rewrite is persisted.
func (n *Node) releaseData() {
	gap := n.round.Gap()
	if before, ended := n.round.Persisted(); ended {
		if gap {
			n.gapEnd = n.journal.LastPersisted()
			n.sync()
		}
		n.rounds, n.roundTook, n.placed = n.rounds+1, n.at.Now-n.roundBegun, false
		n.options.Marks.Hit(marks.DataRewritten)
		n.at.Emit(Effect{Kind: Release, Log: DataLog, Position: before})
	}
}
