package availability

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/service"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: if one machine of a healthy cluster keeps failing, and its shard can spare it, all those
// failures together stop the shard for no longer than spec.Incident.SeriesLimit.

func (l *laws) judgeSeries() {
	var judgedUntil time.Duration
	for _, in := range l.incidents {
		if len(in.lost) != 1 || l.fault(in).At < judgedUntil {
			continue
		}
		shard, _ := in.state.ShardOf(in.lost[0])
		at := slices.IndexFunc(in.state.Shards(), func(s topology.Shard) bool { return s.ID == shard.ID })
		worst := in.shards[at]
		span, failures := l.series(in, &worst.Timing)
		if failures <= spec.CountedFailures || !l.canSpare(&shard, in.lost[0]) {
			continue
		}
		judgedUntil = span.To
		l.run.Oracle.Record(spec.SeriesLimit, "")
		worst.Election = l.elections.between(span.From, span.To, func(campaign) bool { return true })
		var total time.Duration
		for _, outage := range l.outages(shard.ID, span) {
			total += outage.To - outage.From
		}
		if limit := worst.SeriesLimit() + spec.CountedFailures*l.blur(); total > limit {
			l.run.Failf("failing machine", "%s has failed %d times from %v on, and stopped its shard for %v in all, "+
				"although the shard could spare it, and the timeouts and round trips allow only %v",
				l.run.NameOf(in.lost[0]), failures, rounded(span.From), rounded(total), rounded(limit))
		}
	}
}

// series returns for how long nothing else happens than that an incident's machine fails again and again.
func (l *laws) series(in *incident, timing *spec.Timing) (span service.Span, failures int) {
	from := l.fault(in).At
	span = service.Span{From: from, To: l.interruption(from)}
	faults := slices.DeleteFunc(slices.Clone(l.run.Plan.Faults), func(f sim.Fault) bool { return f.At < from })
	slices.SortStableFunc(faults, func(a, b sim.Fault) int { return cmp.Compare(a.At, b.At) })
	returned := from
	for i := range faults {
		f := &faults[i]
		isSameMachine := slices.Equal(lostNodes(l.run, f, in.state), in.lost)
		if f.At >= span.To || !isSameMachine || !timing.Repeats(f, returned) {
			span.To = min(span.To, f.At)
			break
		}
		failures++
		returned = l.end(f)
	}
	return span, failures
}

// canSpare reports whether a shard has two other members in sync, and they could do all that one does.
func (l *laws) canSpare(shard *topology.Shard, member topology.NodeID) bool {
	isWeak := func(n *facts.Node) bool {
		_, automatic := n.Settings.Takeover()
		return !automatic || needs(n) >= len(shard.InSync)
	}
	return len(shard.InSync) > 2 && slices.Contains(shard.InSync, member) && !slices.ContainsFunc(l.latest(shard.InSync), isWeak)
}
