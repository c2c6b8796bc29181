package availability

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/service"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: if the first fault of a run takes nodes from a healthy cluster that can do without
// them, no shard has an outage beyond spec.Incident.Limit until something else happens. That includes
// the nodes' return. The check sees only the writes of clients that keep trying: those of the
// probe and of the drills.

// incident follows the first fault of a run.
type incident struct {
	run   *facts.Run
	meter *service.Meter
	phase phase
	// faults is the length of the plan's list when index, that of the earliest, was found.
	faults, index int
	// state is the configuration that the fault has met, and lost has the nodes that it takes away.
	state *topology.State
	lost  []topology.NodeID
	// shards has what the fault means for each shard of state.
	shards []spec.Incident
	// changedAt is when a setting has changed, a slot has begun to migrate or a long script has run
	// since, or sim.Never.
	changedAt time.Duration
	election  election
}

type phase uint8

const (
	awaitsFault phase = iota
	awaitsLeader
	judged
	// unjudged means that the rule does not apply to the run.
	unjudged
)

// election is the replacement of a raft leader that the fault has taken away.
type election struct {
	// term is that of the lost leader, and took the time until there was another.
	term uint64
	took time.Duration
	// campaigners are the indexes of the nodes that have asked for votes, and rounds is at least
	// their number.
	campaigners []int
	rounds      int
}

func watchFirstFault(run *facts.Run) {
	if !run.Probed || run.Scale != 0 { // small windows make a long value take many round trips
		return
	}
	in := &incident{run: run, meter: service.NewMeter(run), changedAt: sim.Never}
	run.Booted.Subscribe(func(n *facts.Node) {
		n.StepBegins.Call(in.checkFault)
		n.StepEnds.Call(func() {
			in.checkElection(n)
			if n.ScriptSuspended() {
				in.recordChange()
			}
		})
		n.SettingsChange.Call(in.recordChange)
	})
	run.Committed.Subscribe(func(change *facts.Change) {
		if isMigrating(change.After) {
			in.recordChange()
		}
	})
	run.Ended.Subscribe(in.judge)
}

func isMigrating(state *topology.State) bool {
	return len(state.Migrations()) > 0 || len(state.OpenSlots()) > 0
}

func (in *incident) recordChange() {
	if in.phase != awaitsFault {
		in.changedAt = min(in.changedAt, in.run.Now())
	}
}

func (in *incident) fault() *sim.Fault { return &in.run.Plan.Faults[in.index] }

// checkFault runs before each step, so it finds the nodes as the first fault has found them.
func (in *incident) checkFault() {
	faults := in.run.Plan.Faults
	if in.phase != awaitsFault || len(faults) == 0 {
		return
	}
	if in.faults != len(faults) {
		first := firstFault(in.run, noFault)
		in.faults = len(faults)
		in.index = slices.IndexFunc(faults, func(f sim.Fault) bool { return f.At == first })
	}
	if in.run.Now() >= in.fault().At {
		in.phase = in.begin()
	}
}

// begin records what the fault has met, and returns the next phase.
func (in *incident) begin() phase {
	run := in.run
	leader := healthyLeader(run, in.fault().At)
	if leader == nil {
		return unjudged
	}
	in.state = leader.State()
	in.lost = lostNodes(run, in.fault(), in.state)
	if len(in.lost) == 0 {
		return unjudged
	}
	for _, shard := range in.state.Shards() {
		described, survives := in.describe(&shard)
		if !survives && !in.state.SlotsOf(shard.ID).Empty() {
			return unjudged
		}
		in.shards = append(in.shards, described)
	}
	if in.isLost(leader.ID()) {
		in.election.term = leader.Consensus().Status().Term
		return awaitsLeader
	}
	return judged
}

func (in *incident) isLost(id topology.NodeID) bool { return slices.Contains(in.lost, id) }

// describe says what the fault means for a shard, and whether the guarantees let it serve.
func (in *incident) describe(shard *topology.Shard) (i spec.Incident, survives bool) {
	i = spec.Incident{OneWay: in.fault().Kind == sim.FaultPartitionOneWay, PrimaryLost: in.isLost(shard.Primary)}
	remaining, needed, hasSuccessor := 0, 1, false
	for _, id := range shard.InSync {
		n := in.run.Latest(id)
		options := &n.Options.Replication
		i.Lease = max(i.Lease, options.Lease)
		i.Grace = max(i.Grace, options.Grace)
		i.ElectionTimeout = max(i.ElectionTimeout, n.Options.Consensus.ElectionTimeout)
		if in.isLost(id) {
			i.ReplicaLost = i.ReplicaLost || id != shard.Primary
			continue
		}
		remaining++
		needed = max(needed, int(n.Settings.MinInSync), int(n.Settings.MinReplicas)+1)
		if delay, automatic := n.Settings.Takeover(); automatic {
			hasSuccessor = true
			i.TakeoverDelay = max(i.TakeoverDelay, delay)
		}
	}
	return i, remaining >= needed && (hasSuccessor || !i.PrimaryLost)
}

// checkElection runs after each step.
func (in *incident) checkElection(n *facts.Node) {
	if in.phase != awaitsLeader {
		return
	}
	e := &in.election
	switch n.Consensus().Role() {
	case consensus.PreCandidate, consensus.Candidate:
		isCutOff := in.isLost(n.ID()) && (in.fault().For == 0 || in.run.Now() < in.fault().At+in.fault().For)
		if !isCutOff && !slices.Contains(e.campaigners, n.Index) {
			e.campaigners = append(e.campaigners, n.Index)
		}
	case consensus.Leader:
		terms := int(n.Consensus().Status().Term - e.term)
		if terms == 0 { // the old leader does not know yet
			return
		}
		e.took = in.run.Now() - in.fault().At
		e.rounds = max(len(e.campaigners), terms)
		in.phase = judged
	}
}

// limits returns the longest outage that each shard may have.
func (in *incident) limits() (limits []time.Duration) {
	run := in.run
	for _, i := range in.shards {
		i.Exchange = run.Exchange()
		i.Drift = run.Drift
		i.Election = in.election.took
		i.ElectionRounds = in.election.rounds
		if in.phase == awaitsLeader { // the old one has returned, or none was elected
			i.Election = sim.Never
			i.ElectionRounds = max(len(in.election.campaigners), 1)
		}
		limits = append(limits, i.Limit()+max(run.ProbeInterval, facts.DrillInterval))
	}
	if run.FullCoverage { // one shard's outage may stop the others
		return slices.Repeat([]time.Duration{slices.Max(limits)}, len(limits))
	}
	return limits
}

func (in *incident) judge(end *facts.End) {
	if in.phase != judged && in.phase != awaitsLeader {
		return
	}
	run, fault := in.run, in.fault()
	until := min(firstFault(run, in.index), firstInput(run, stopsWrites), in.changedAt)
	limits := in.limits()
	isTried := func(w facts.Write) bool { return w.Call >= fault.At && w.Call < until }
	if !slices.ContainsFunc(end.Probes, isTried) {
		return
	}
	run.Oracle.Record(spec.OutageLimit, "")
	for at, shard := range in.state.Shards() {
		for _, outage := range in.meter.Outages(end.Probes, shard.ID) {
			from, to := max(outage.From, fault.At), min(outage.To, until)
			limit := limits[at]
			// A node that returns before the shard has gone on without it may start the wait again.
			if returns := fault.At + fault.For; fault.For > 0 && from < returns && returns < from+limit {
				limit += returns - from
			}
			if to-from > limit {
				run.Failf("outage", "the shard of %s accepted no write for %v from %v, "+
					"although the timeouts and round trips allow only %v after the fault %q",
					run.NameOf(shard.Primary), rounded(to-from), rounded(from), rounded(limit), fault)
				return
			}
		}
	}
}

func rounded(d time.Duration) time.Duration { return d.Round(time.Millisecond) }

// stopsWrites reports whether an input may hold up the writes of other clients.
func stopsWrites(in *sim.Input) bool {
	return (isCommand(in) && strings.HasPrefix(in.Host, "operator-")) || hasWord(in, "PAUSE")
}
