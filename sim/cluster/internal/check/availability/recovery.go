package availability

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/service"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: whenever the last fault has ended, each shard accepts writes within spec.Incident.RecoveryLimit, and
// goes on doing so until the next fault. That does not hold while it must load or send data.

// calms returns the spans in which no fault has an effect and no node is at work, after the first fault.
func (l *laws) calms() (calms []service.Span) {
	var troubles []service.Span
	for i := range l.run.Plan.Faults {
		f := &l.run.Plan.Faults[i]
		troubles = append(troubles, service.Span{From: f.At, To: l.end(f)})
	}
	for _, work := range slices.Concat(l.work, l.loads) {
		troubles = append(troubles, *work)
	}
	troubles = append(troubles, service.Span{From: l.commandsFrom(0), To: sim.Never})
	slices.SortStableFunc(troubles, func(a, b service.Span) int { return cmp.Compare(a.From, b.From) })
	first, from := firstFault(l.run), time.Duration(0)
	for _, trouble := range troubles {
		if first <= from && from < trouble.From {
			calms = append(calms, service.Span{From: from, To: trouble.From})
		}
		from = max(from, trouble.To)
	}
	return calms
}

func (l *laws) judgeRecoveries() {
	run := l.run
	if !isSuitable(run) {
		return
	}
	for _, calm := range l.calms() {
		state := l.meter.StateAt(calm.From)
		if state == nil || !l.isTried(calm) {
			continue
		}
		run.Oracle.Record(spec.RecoveryLimit, "")
		for _, shard := range state.Shards() {
			l.judgeRecovery(&shard, calm)
		}
	}
}

func (l *laws) judgeRecovery(shard *topology.Shard, calm service.Span) {
	run := l.run
	for _, outage := range l.outages(shard.ID, calm) {
		from := max(calm.From, l.lastLackedMembers(shard.ID, outage.To))
		incident := spec.Incident{Timing: l.timing(shard.Members)}
		incident.Election = l.elections.between(calm.From, outage.To, func(campaign) bool { return true })
		if outage.To == calm.To { // the next fault may have cut an election short
			incident.Election.Took = sim.Never
		}
		for _, n := range l.latest(shard.Members) {
			if delay, automatic := n.Settings.Takeover(); automatic {
				incident.TakeoverDelay = max(incident.TakeoverDelay, delay)
			}
		}
		isOrdinaryWrite := outage.To-outage.From <= incident.Limit()+l.blur()
		if limit := incident.RecoveryLimit() + l.blur(); outage.To > from+limit && !isOrdinaryWrite {
			run.Failf("recovery", "the shard of %s accepted no write from %v to %v, although the last fault had ended at %v, "+
				"and the timeouts and round trips allow only %v from then",
				run.NameOf(shard.Primary), rounded(outage.From), rounded(outage.To), rounded(calm.From), rounded(limit))
			return
		}
	}
}

// lastLackedMembers returns the latest time, up to a limit, at which a shard had fewer members in sync than
// its primary needs. It then had to send data first. With cluster-require-full-coverage any shard counts.
func (l *laws) lastLackedMembers(id topology.ShardID, limit time.Duration) (last time.Duration) {
	lacks := func(shard topology.Shard) bool {
		primary := l.run.Latest(shard.Primary)
		return (shard.ID == id || l.run.FullCoverage) && primary != nil && len(shard.InSync) < needs(primary)
	}
	for _, at := range append(slices.Clone(l.commits), limit) {
		if state := l.meter.StateAt(at - 1); at <= limit && state != nil && slices.ContainsFunc(state.Shards(), lacks) {
			last = at
		}
	}
	return last
}
