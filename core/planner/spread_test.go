package planner

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/topology"
)

// newMachines returns a cluster with a machine in each of the zones, and that many nodes on each. The
// nodes of all machines but the first are down until join is called.
func newMachines(t rapid.TB, members int, zones []string, sizes []int) *planModel {
	var nodes []topology.Node
	for machine, zone := range zones {
		for i := range sizes[machine] {
			nodes = append(nodes, topology.Node{Zone: zone, Host: fmt.Sprint("10.0.0.", machine), ClientPort: uint16(7000 + i)})
		}
	}
	m := newPlanModel(t, topology.Policy{Shards: topology.AutoShards, Members: members}, nodes)
	for _, n := range m.state.Nodes()[sizes[0]:] {
		m.conditions[n.ID] = Condition{Health: topology.Failed}
	}
	return m
}

func (m *planModel) join(machine int) {
	for _, n := range m.state.Nodes() {
		if n.Host == fmt.Sprint("10.0.0.", machine) {
			delete(m.conditions, n.ID)
		}
	}
}

// spreads returns the spread of each active shard.
func (m *planModel) spreads() (all []spread) {
	for _, s := range NewLayout(m.state, m.condition).active {
		all = append(all, spreadOf(s.members))
	}
	return all
}

func TestShardsSpreadOverTheMachinesOfAZone(t *testing.T) {
	t.Parallel()
	for zones, want := range map[string][]spread{
		"a a a":   {{1, 3}, {1, 3}, {1, 3}},
		"a b c a": {{1, 2}, {3, 3}, {3, 3}, {3, 3}},
	} {
		for _, eager := range []bool{false, true} {
			m := newMachines(t, 3, strings.Fields(zones), []int{3, 3, 3, 3})
			for machine := range want {
				m.join(machine)
				m.converge(eager)
			}
			got := m.spreads()
			slices.SortFunc(got, func(a, b spread) int { return a.domains - b.domains })
			if !slices.Equal(got, want) {
				t.Errorf("the zones %s give the spreads %v, want %v\n%v", zones, got, want, m.state)
			}
		}
	}
}

// A cluster that has its copies on different machines stays as it is, although other machines are idle.
func TestShardOnDistinctMachinesDoesNotMove(t *testing.T) {
	t.Parallel()
	m := newMachines(t, 3, []string{"a", "a", "b", "a", "b"}, []int{1, 1, 1, 1, 1})
	m.join(1)
	m.join(2)
	m.converge(true)
	m.join(3)
	m.join(4)
	if change := Next(m.state, m.condition); change != nil {
		t.Errorf("%s\n%v", change.Text, m.state)
	}
}

func TestVolatileShardIsNeverConfinedToOneMachine(t *testing.T) {
	t.Parallel()
	rapid.Check(t, func(t *rapid.T) {
		zones := rapid.SliceOfN(rapid.SampledFrom([]string{"", "a", "a", "b", "c"}), 2, 5).Draw(t, "zones")
		sizes := rapid.SliceOfN(rapid.IntRange(1, 4), len(zones), len(zones)).Draw(t, "sizes")
		m := newMachines(t, rapid.IntRange(2, 3).Draw(t, "members"), zones, sizes)
		m.options.Volatile = true
		for machine := range zones {
			m.join(machine)
			for range rapid.IntRange(0, 30).Draw(t, "steps") {
				if !rapid.Bool().Draw(t, "planner") || !m.plan() {
					m.react()
				}
			}
		}
		m.converge(rapid.Bool().Draw(t, "eager"))
		if slices.ContainsFunc(m.spreads(), func(s spread) bool { return s.machines == 1 }) {
			t.Fatalf("the spreads are %v\n%v", m.spreads(), m.state)
		}
	})
}

func TestShardOnOneHostOfAZoneIsReported(t *testing.T) {
	t.Parallel()
	m := newMachines(t, 2, []string{"a", "a"}, []int{4, 1})
	m.converge(true)
	m.join(1)
	m.converge(true)
	risks := strings.Join(NewLayout(m.state, m.condition).Risks(), "\n")
	if strings.Count(risks, "(host 10.0.0.0)") != 1 {
		t.Errorf("the risks are:\n%s", risks)
	}
}
