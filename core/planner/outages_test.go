package planner

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// The wait for a failover counts only the time in which one is possible. Members that return together after
// a long outage therefore still get it.
func TestFailoverIsExpectedForTheDelayOnceItIsPossible(t *testing.T) {
	t.Parallel()
	const delay = time.Minute
	primary, replica := topology.NodeID{3}, topology.NodeID{4}
	m := newModelWithASuccessor(t)
	m.apply(topology.SetVoters{Voters: []topology.NodeID{{1}, {2}, {5}}})
	for name, obstacles := range map[string][]topology.NodeID{"replica": {replica}, "voters": {{1}, {2}}} {
		var outages Outages
		for _, moment := range []struct {
			at        time.Duration
			alsoDown  []topology.NodeID
			failsOver bool
		}{
			{0, nil, true},
			{time.Second, obstacles, false},
			{5 * delay, nil, true},
			{6*delay - 1, nil, true},
			{6 * delay, nil, false},
		} {
			outages = outages.Updated(moment.at, m.state, func(id topology.NodeID) topology.Health {
				if id == primary || slices.Contains(moment.alsoDown, id) {
					return topology.Failed
				}
				return topology.Alive
			})
			want := Condition{Health: topology.Failed, Lost: moment.at >= delay, FailsOver: moment.failsOver}
			if got := outages.Condition(moment.at, delay, primary, topology.Failed); got != want {
				t.Errorf("with an outage of the %s, the condition at %v is %+v, want %+v", name, moment.at, got, want)
			}
		}
	}
}
