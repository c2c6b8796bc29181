package clients

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Invariant: if all faults strike one machine of a cluster that could do without it, no shard
// refuses writes for longer than Setup.LongestOutage. From the first fault on, this check sees only
// the clients' writes. Whom the nodes then consider in sync is no excuse.

func watchOutages(run *facts.Run) {
	if run.LongestOutage == 0 {
		return
	}
	var healthy *topology.State
	run.Committed.Subscribe(func(change *facts.Change) {
		hasBegun := func(f sim.Fault) bool { return f.At <= run.Now() }
		if !slices.ContainsFunc(run.Plan.Faults, hasBegun) {
			healthy = change.After
		}
	})
	run.Ended.Subscribe(func(end *facts.End) {
		sick, ok := sickMachine(run)
		if !ok || healthy == nil || !canDoWithout(healthy, run.IDs[sick]) {
			return
		}
		acknowledged := acknowledgements(end.Operations)
		for _, in := range run.Plan.Inputs {
			deadline := in.At + run.LongestOutage
			if in.Args[0] != "SET" || deadline > run.Chaos {
				continue
			}
			key := in.Args[1]
			inTime := func(at time.Duration) bool { return in.At <= at && at <= deadline }
			if !slices.ContainsFunc(acknowledged[key], inTime) && keepsWriting(run.Plan, key, in.At, deadline) {
				run.Failf("one machine", "no write of %q succeeded from %v to %v, although only %s had faults",
					key, in.At, deadline, run.Hosts[sick].Name())
				return
			}
		}
	})
}

// sickMachine returns the index of the node that all faults strike.
func sickMachine(run *facts.Run) (index int, ok bool) {
	index = slices.IndexFunc(run.Hosts, func(host facts.Host) bool {
		only := []string{host.Name()}
		strikesAnother := func(f sim.Fault) bool { return !slices.Equal(f.Hosts, only) && !slices.Equal(f.Peers, only) }
		return !slices.ContainsFunc(run.Plan.Faults, strikesAnother)
	})
	return index, index >= 0
}

// canDoWithout reports whether the other nodes have a majority of the voters, and a copy of all keys.
func canDoWithout(state *topology.State, sick topology.NodeID) bool {
	isOther := func(id topology.NodeID) bool { return id != sick }
	shard, _ := state.ShardOf(sick)
	isDispensable := slices.ContainsFunc(shard.InSync, isOther) || state.SlotsOf(shard.ID).Empty()
	return isDispensable && state.HasQuorum(isOther)
}

// acknowledgements returns the times at which the SETs of each key succeeded.
func acknowledgements(operations []facts.Operation) map[string][]time.Duration {
	times := map[string][]time.Duration{}
	for i := range operations {
		if op := &operations[i]; op.Args[0] == "SET" && op.Answered && op.Reply.Text == "OK" {
			times[op.Args[1]] = append(times[op.Args[1]], op.Return)
		}
	}
	return times
}

// keepsWriting reports whether clients are told to SET a key in each quarter of an interval. A
// client does not repeat a write whose outcome is unknown, so one alone shows no outage.
func keepsWriting(plan *sim.Plan, key string, from, to time.Duration) bool {
	var quarters [4]bool
	for _, in := range plan.Inputs {
		if in.Args[0] == "SET" && in.Args[1] == key && from <= in.At && in.At < to {
			quarters[4*(in.At-from)/(to-from)] = true
		}
	}
	return !slices.Contains(quarters[:], false)
}
