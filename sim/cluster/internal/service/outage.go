package service

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// This file finds the outages in the writes of the probes, and those of single clients.

// shardWrites are the writes to one shard.
type shardWrites struct {
	id     topology.ShardID
	writes []facts.Write
}

// A Span is an interval of time.
type Span struct{ From, To time.Duration }

// Outages returns the outages of a shard that some writes show.
func (m *Meter) Outages(writes []facts.Write, id topology.ShardID) []Span {
	for _, shard := range m.byShard(writes) {
		if shard.id == id {
			return m.outagesOf(shard.writes, effortsOf(shard.writes), m.startOf(nil))
		}
	}
	return nil
}

// shardOutages are the outages of one shard.
type shardOutages struct {
	id    topology.ShardID
	spans []Span
	// servedAt is when the shard has served last.
	servedAt time.Duration
}

// probedShards returns the outages that the writes of the probes and the clients show.
func (m *Meter) probedShards(history *facts.History, started time.Duration) (shards []shardOutages) {
	for _, shard := range m.byShard(append(writesOf(history.Operations), history.Probes...)) {
		spans := m.outagesOf(shard.writes, effortsOf(shard.writes), started)
		// The probe stops at its first answer after the heal. A client that waits on says nothing
		// about the shard.
		spans = slices.DeleteFunc(spans, func(gap Span) bool { return gap.From > m.run.Chaos })
		shards = append(shards, shardOutages{id: shard.id, spans: spans, servedAt: lastAnswer(shard.writes)})
	}
	return shards
}

// needsShard reports whether an operation's shard answers it at once if it serves.
func needsShard(op *facts.Operation) bool { return op.Keyed && !op.Blocking && !op.CrossSlot }

func asWrite(op *facts.Operation) facts.Write {
	return facts.Write{Slot: op.Slot, Call: op.Call, End: op.Return, Answered: op.Answered}
}

func writesOf(operations []facts.Operation) (writes []facts.Write) {
	for i := range operations {
		if op := &operations[i]; needsShard(op) && !op.ReadOnly {
			writes = append(writes, asWrite(op))
		}
	}
	return writes
}

// byShard assigns each write to the shard that owned its slot when the write ended.
func (m *Meter) byShard(writes []facts.Write) (shards []shardWrites) {
	for _, w := range writes {
		if w.End == 0 { // it is still waiting
			w.End = m.run.Now()
		}
		state := m.StateAt(w.End)
		if state == nil {
			continue
		}
		owner, owned := state.Owner(w.Slot)
		if !owned {
			continue
		}
		at := slices.IndexFunc(shards, func(s shardWrites) bool { return s.id == owner.ID })
		if at < 0 {
			at = len(shards)
			shards = append(shards, shardWrites{id: owner.ID})
		}
		shards[at].writes = append(shards[at].writes, w)
	}
	return shards
}

// startOf returns when the cluster no longer counts as starting, even if it has answered nothing.
func (m *Meter) startOf(operations []facts.Operation) time.Duration {
	started := sim.Never
	if m.CountsStart && len(operations) > 0 {
		started = operations[0].Call
	}
	for _, f := range m.run.Plan.Faults {
		if canStopService(f.Kind) {
			started = min(started, f.At)
		}
	}
	return started
}

func lastAnswer(writes []facts.Write) (last time.Duration) {
	for _, w := range writes {
		if w.Answered {
			last = max(last, w.End)
		}
	}
	return last
}

// outagesOf returns the outages of one shard, which are the parts of the efforts without an answer.
// The time before the first answer counts only once the cluster has started.
func (m *Meter) outagesOf(writes []facts.Write, efforts []Span, started time.Duration) (outages []Span) {
	var answers []time.Duration
	for _, w := range writes {
		if w.Answered {
			answers = append(answers, w.End)
		}
	}
	slices.Sort(answers)
	if len(answers) > 0 {
		started = min(started, answers[0])
	}
	add := func(from, to time.Duration) {
		from = max(from, started)
		if to-from >= m.shortestOutage {
			outages = append(outages, Span{from, to})
		}
	}
	for _, trying := range efforts {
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

// clientOutage is an outage of one client.
type clientOutage struct {
	Span
	client  int
	shard   topology.ShardID
	unended bool
}

// longestOfAClient returns the longest outage in the reads or the writes of one client, or the
// client 0 if there is none.
func (m *Meter) longestOfAClient(operations []facts.Operation, started time.Duration) (longest clientOutage) {
	type source struct {
		client int
		reads  bool
	}
	var sources []source
	requests := map[source][]facts.Write{}
	for i := range operations {
		op := &operations[i]
		if !needsShard(op) {
			continue
		}
		from := source{op.Client, op.ReadOnly}
		if requests[from] == nil {
			sources = append(sources, from)
		}
		requests[from] = append(requests[from], asWrite(op))
	}
	for _, from := range sources {
		for _, shard := range m.byShard(requests[from]) {
			for _, gap := range m.outagesOf(shard.writes, joinFailures(effortsOf(shard.writes), shard.writes), started) {
				if gap.To-gap.From > longest.To-longest.From {
					longest = clientOutage{Span: gap, client: from.client, shard: shard.id, unended: lastAnswer(shard.writes) < gap.To}
				}
			}
		}
	}
	return longest
}

// joinFailures joins an effort that ends with a failure to the next, if that begins with one. One
// client may send so few requests that its pauses say nothing.
func joinFailures(efforts []Span, writes []facts.Write) (joined []Span) {
	calls, ends := map[time.Duration]bool{}, map[time.Duration]bool{} // of the failed writes
	for _, w := range writes {
		if !w.Answered {
			calls[w.Call] = true
			ends[w.End] = true
		}
	}
	for _, effort := range efforts {
		if last := len(joined) - 1; last >= 0 && ends[joined[last].To] && calls[effort.From] {
			joined[last].To = effort.To
		} else {
			joined = append(joined, effort)
		}
	}
	return joined
}
