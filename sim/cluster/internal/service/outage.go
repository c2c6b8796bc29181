package service

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// This file finds the outages in the writes of the clients and of the probe.

// shardWrites are the writes to one shard.
type shardWrites struct {
	id     topology.ShardID
	writes []facts.Write
}

// A Span is an interval of time.
type Span struct{ From, To time.Duration }

// Outages returns the outages of a shard that some writes show.
func (m *Meter) Outages(writes []facts.Write, id topology.ShardID) []Span {
	for _, shard := range m.writesByShard(&facts.History{Probes: writes}) {
		if shard.id == id {
			return m.outagesOf(shard.writes)
		}
	}
	return nil
}

// writesByShard assigns each write to the shard that owned its slot when the write ended.
func (m *Meter) writesByShard(history *facts.History) (shards []shardWrites) {
	add := func(w facts.Write) {
		if w.End == 0 { // it is still waiting
			w.End = m.run.Now()
		}
		state := m.stateAt(w.End)
		if state == nil {
			return
		}
		owner, owned := state.Owner(w.Slot)
		if !owned {
			return
		}
		at := slices.IndexFunc(shards, func(s shardWrites) bool { return s.id == owner.ID })
		if at < 0 {
			at = len(shards)
			shards = append(shards, shardWrites{id: owner.ID})
		}
		shards[at].writes = append(shards[at].writes, w)
	}
	for i := range history.Operations {
		if op := &history.Operations[i]; op.Keyed && !op.ReadOnly && !op.Blocking && !op.CrossSlot {
			add(facts.Write{Slot: op.Slot, Call: op.Call, End: op.Return, Answered: op.Answered})
		}
	}
	for _, w := range history.Probes {
		add(w)
	}
	return shards
}

// outagesOf returns the outages of one shard. Until its first answer the cluster is still starting,
// so that time counts only from the first fault on.
func (m *Meter) outagesOf(writes []facts.Write) (outages []Span) {
	var answers []time.Duration
	for _, w := range writes {
		if w.Answered {
			answers = append(answers, w.End)
		}
	}
	slices.Sort(answers)
	started := sim.Never
	if len(answers) > 0 {
		started = answers[0]
	}
	for _, f := range m.run.Plan.Faults {
		if canStopService(f.Kind) {
			started = min(started, f.At)
		}
	}
	add := func(from, to time.Duration) {
		from = max(from, started)
		if to-from >= m.shortestOutage {
			outages = append(outages, Span{from, to})
		}
	}
	for _, trying := range effortsOf(writes) {
		for ; len(answers) > 0 && answers[0] <= trying.To; answers = answers[1:] {
			add(trying.From, answers[0])
			trying.From = answers[0]
		}
		add(trying.From, trying.To)
	}
	return outages
}

// effortsOf returns the times in which clients kept trying to write: some write was waiting, or one
// had failed and the next was about to be sent. It sorts the writes.
func effortsOf(writes []facts.Write) (efforts []Span) {
	slices.SortStableFunc(writes, func(a, b facts.Write) int { return cmp.Compare(a.Call, b.Call) })
	var resumesBy time.Duration
	for _, w := range writes {
		if len(efforts) == 0 || w.Call > resumesBy {
			efforts = append(efforts, Span{w.Call, w.Call})
		}
		if last := &efforts[len(efforts)-1]; w.End >= last.To {
			last.To = w.End
			resumesBy = w.End
			if !w.Answered {
				resumesBy += longestPause
			}
		}
	}
	return efforts
}

// cause returns the value of Outage.Fault.
func (m *Meter) cause(id topology.ShardID, outage Span) (cause *sim.Fault) {
	var shard topology.Shard
	if state := m.stateAt(outage.From); state != nil {
		shard, _ = state.Shard(id)
	}
	// rank is higher for a fault that is closer to the shard's writes.
	rank := func(f *sim.Fault) int {
		strikes := func(id topology.NodeID) bool {
			name := m.run.NameOf(id)
			return slices.Contains(f.Hosts, name) || slices.Contains(f.Peers, name)
		}
		switch {
		case strikes(shard.Primary):
			return 2
		case slices.ContainsFunc(shard.Members, strikes):
			return 1
		}
		return 0
	}
	for _, f := range m.run.Plan.Faults {
		// The first write that waits may have been sent just before the fault, or after a short one.
		hasBegun := f.At <= outage.From+m.shortestOutage
		isRecent := (f.For == 0 && !f.Kind.Instant()) || outage.From <= f.At+f.For+longestPause
		if !hasBegun || !isRecent || !canStopService(f.Kind) {
			continue
		}
		if cause == nil || cmp.Or(cmp.Compare(rank(&f), rank(cause)), cmp.Compare(f.At, cause.At)) > 0 {
			cause = new(f)
		}
	}
	return cause
}

// canStopService reports whether a kind of fault can make writes wait by itself.
func canStopService(kind sim.FaultKind) bool {
	harmless := []sim.FaultKind{sim.FaultPoint, sim.FaultDuplicate, sim.FaultReorder, sim.FaultDrift}
	return !slices.Contains(harmless, kind)
}
