package planner

import (
	"fmt"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// newShardsModel returns a balanced cluster of shards without replicas. Its other nodes are spares.
func newShardsModel(t *testing.T, shards, nodeCount int) *planModel {
	nodes := make([]topology.Node, nodeCount)
	for i := range nodes {
		nodes[i].Host = fmt.Sprint("10.0.0.", i+1)
	}
	m := newPlanModel(t, topology.Policy{Members: 1}, nodes)
	m.resize(shards)
	return m
}

// resize sets the number of shards, and runs rounds of migrations that all take equally long. It
// returns the number of rounds, and of slots that have moved.
func (m *planModel) resize(shards int) (rounds, moved int) {
	m.setPolicy(topology.Policy{Shards: shards, Members: 1})
	for m.plan() {
		for m.plan() {
		}
		for _, move := range m.state.Migrations() {
			moved += move.Slots.Len()
		}
		for m.react() {
		}
		rounds++
	}
	return rounds, moved
}

// shares returns the slot counts of the shards that have slots, in ascending order, and the number
// of their ranges.
func (m *planModel) shares() (counts []int, ranges int) {
	for _, shard := range m.state.Shards() {
		if owned := m.state.SlotsOf(shard.ID); !owned.Empty() {
			counts = append(counts, owned.Len())
			ranges += len(owned.Ranges())
		}
	}
	slices.Sort(counts)
	return counts, ranges
}

// Doubling the shards takes one round of migrations, and halving them at most two (see room). Either
// moves half of the slots, and leaves each shard about one range.
func TestShardsMigrateTogether(t *testing.T) {
	t.Parallel()
	for _, shards := range []int{5, 50} {
		m := newShardsModel(t, shards, 2*shards)
		for i, count := range []int{2 * shards, shards} {
			rounds, moved := m.resize(count)
			m.expectPolicy()
			if _, ranges := m.shares(); rounds > 1+i || moved > slots.Count/2 || ranges > count+1 {
				t.Errorf("to %d shards: %d rounds move %d slots, and leave %d ranges", count, rounds, moved, ranges)
			}
		}
	}
}

func TestRunningMigrationsAreLimited(t *testing.T) {
	t.Parallel()
	const shards = maxMigrations + 1
	m := newShardsModel(t, shards, 2*shards)
	m.setPolicy(topology.Policy{Shards: 2 * shards, Members: 1})
	for m.plan() {
	}
	if running := len(m.state.Migrations()); running != maxMigrations {
		t.Errorf("%d migrations run", running)
	}
}

// Each old shard must give a new one some slots. If each cut a range for that, growing from 3 to 12
// shards one by one would leave 66 ranges.
func TestGrowthKeepsRangesWhole(t *testing.T) {
	t.Parallel()
	m := newShardsModel(t, 3, 12)
	for shards := 4; shards <= 12; shards++ {
		if rounds, _ := m.resize(shards); rounds >= shards {
			t.Errorf("%d migrations fill shard %d", rounds, shards)
		}
	}
	if _, ranges := m.shares(); ranges > 40 {
		t.Errorf("12 shards have %d ranges", ranges)
	}
}

// Under ManualSlots, uneven shares stay. A new shard takes half of the largest, and a dissolved one
// gives the others equal parts, apart from a rest of 27 slots.
func TestManualSlotsStayWhereTheyAre(t *testing.T) {
	t.Parallel()
	m := newShardsModel(t, 4, 5)
	m.apply(topology.SetManualSlots(true))
	l := NewLayout(m.state, m.condition)
	uneven := l.migrate(l.active[0], l.active[1], 1000).Command.(topology.BeginMigration)
	if !l.Evens(&uneven) {
		t.Error("a migration between two lasting shards does not count as evening")
	}
	m.apply(uneven)
	m.react()
	for _, step := range []struct {
		shards int
		want   []int
	}{
		{4, []int{3096, 4096, 4096, 5096}},
		{3, []int{5119, 5119, 6146}},
		{4, []int{3073, 3073, 5119, 5119}},
	} {
		m.resize(step.shards)
		if got, _ := m.shares(); !slices.Equal(got, step.want) {
			t.Fatalf("%d shards have %v slots, want %v", step.shards, got, step.want)
		}
	}
	m.apply(topology.SetManualSlots(false))
	m.resize(4)
	m.expectPolicy()
}
