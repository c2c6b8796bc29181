package availability

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/service"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: if a fault takes nodes from a healthy cluster that can do without them, no shard has an
// outage beyond spec.Incident.Limit until something else happens. A node that restarts meanwhile does not
// make the outage longer.

// An incident is a fault that has met a healthy cluster.
type incident struct {
	// index is the fault's place in the plan.
	index int
	// state is the configuration that the fault has met, and lost has the nodes that it takes away.
	state       *topology.State
	lost        []topology.NodeID
	losesLeader bool
	// shards has what the fault means for each shard of state.
	shards []spec.Incident
}

func (l *laws) fault(in *incident) *sim.Fault { return &l.run.Plan.Faults[in.index] }

// findIncidents runs before each step, so it finds the nodes as a fault has found them.
func (l *laws) findIncidents() {
	now := l.run.Now()
	for i := range l.run.Plan.Faults {
		if at := l.run.Plan.Faults[i].At; l.seen < at && at <= now {
			l.beginIncident(i)
		}
	}
	l.seen = now
}

func (l *laws) beginIncident(index int) {
	run, fault := l.run, &l.run.Plan.Faults[index]
	for i := range run.Plan.Faults {
		if other := &run.Plan.Faults[i]; i != index && other.At < fault.At && fault.At <= l.end(other) {
			return
		}
	}
	leader := healthyLeader(run, fault.At)
	if leader == nil {
		return
	}
	in := &incident{index: index, state: leader.State(), lost: lostNodes(run, fault, leader.State())}
	if len(in.lost) == 0 {
		return
	}
	in.losesLeader = slices.Contains(in.lost, leader.ID())
	for _, shard := range in.state.Shards() {
		described, survives := l.describe(in, &shard)
		if !survives && !in.state.SlotsOf(shard.ID).Empty() {
			return
		}
		in.shards = append(in.shards, described)
	}
	l.incidents = append(l.incidents, in)
}

// describe says what a fault means for a shard, and whether the guarantees let it serve.
func (l *laws) describe(in *incident, shard *topology.Shard) (i spec.Incident, survives bool) {
	i = spec.Incident{
		Timing: l.timing(shard.InSync), OneWay: l.fault(in).Kind == sim.FaultPartitionOneWay,
		PrimaryLost: slices.Contains(in.lost, shard.Primary),
	}
	remaining, needed, hasSuccessor := 0, 1, false
	for _, id := range shard.InSync {
		if slices.Contains(in.lost, id) {
			i.ReplicaLost = i.ReplicaLost || id != shard.Primary
			continue
		}
		n := l.run.Latest(id)
		remaining++
		needed = max(needed, needs(n))
		if delay, automatic := n.Settings.Takeover(); automatic {
			hasSuccessor = true
			i.TakeoverDelay = max(i.TakeoverDelay, delay)
		}
	}
	return i, remaining >= needed && (hasSuccessor || !i.PrimaryLost)
}

// election describes the replacement of the raft leader, if the fault has taken that away.
func (l *laws) election(in *incident) spec.Election {
	if !in.losesLeader {
		return spec.Election{}
	}
	fault := l.fault(in)
	isHeard := func(c campaign) bool {
		isCutOff := slices.Contains(in.lost, l.run.IDs[c.node]) && (fault.For == 0 || c.at < fault.At+fault.For)
		return !isCutOff
	}
	elected := l.elections.nextLeader(fault.At)
	found := l.elections.between(fault.At, elected, isHeard)
	if elected == sim.Never { // the old one has returned, or none was elected
		found = spec.Election{Took: sim.Never, Rounds: max(found.Rounds, 1)}
	}
	return found
}

// limits returns the longest outage that each shard may have.
func (l *laws) limits(in *incident) (limits []time.Duration) {
	election := l.election(in)
	for _, i := range in.shards {
		i.Election = election
		limits = append(limits, i.Limit()+l.blur())
	}
	if l.run.FullCoverage { // one shard's outage may stop the others
		return slices.Repeat([]time.Duration{slices.Max(limits)}, len(limits))
	}
	return limits
}

// undisturbed returns the time from an incident's fault until something else happens.
func (l *laws) undisturbed(in *incident) service.Span {
	from := l.fault(in).At
	to := l.interruption(from)
	for i := range l.run.Plan.Faults {
		if at := l.run.Plan.Faults[i].At; i != in.index && at >= from {
			to = min(to, at)
		}
	}
	return service.Span{From: from, To: to}
}

// interruption returns when commands or work first may hold up writes that are sent after a time.
func (l *laws) interruption(after time.Duration) time.Duration {
	first := l.commandsFrom(after)
	for _, work := range l.work {
		if work.To > after {
			first = min(first, work.From)
		}
	}
	return first
}

// hasWritten reports whether a shard has accepted a write between the last change of the configuration
// and a time.
func (l *laws) hasWritten(shard topology.ShardID, state *topology.State, at time.Duration) bool {
	var since time.Duration
	if next, _ := slices.BinarySearch(l.commits, at); next > 0 {
		since = l.commits[next-1]
	}
	owned := state.SlotsOf(shard)
	return slices.ContainsFunc(l.probes, func(w facts.Write) bool {
		return w.Answered && since < w.Call && w.End < at && owned.Contains(w.Slot)
	})
}

func (l *laws) judgeIncident(in *incident) {
	run, fault, span := l.run, l.fault(in), l.undisturbed(in)
	if !l.isTried(span) {
		return
	}
	run.Oracle.Record(spec.OutageLimit, "")
	limits := l.limits(in)
	for at, shard := range in.state.Shards() {
		for _, outage := range l.outages(shard.ID, span) {
			limit := limits[at]
			// A node that returns before the shard has gone on without it may start the wait again, unless
			// it has restarted.
			returns := fault.At + fault.For
			returnsEarly := fault.For > 0 && outage.From < returns && returns < outage.From+limit
			if returnsEarly && !(fault.Kind.Down() && l.hasWritten(shard.ID, in.state, fault.At)) {
				limit += returns - outage.From
			}
			if outage.To-outage.From > limit {
				run.Failf("outage", "the shard of %s accepted no write for %v from %v, "+
					"although the timeouts and round trips allow only %v after the fault %q",
					run.NameOf(shard.Primary), rounded(outage.To-outage.From), rounded(outage.From), rounded(limit), fault)
				return
			}
		}
	}
}
