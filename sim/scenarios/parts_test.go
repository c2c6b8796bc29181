package scenarios

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// Replication survives faults when half of its entries and pages go in parts, as large ones do.
func TestReplicationInParts(t *testing.T) {
	for _, scenario := range []Scenario{named(t, "failover"), named(t, "partition-primary")} {
		script, err := scenario.Draw(Options{Seed: 2, Duration: 20 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		script.Plan.Faults = append(script.Plan.Faults, sim.Fault{
			Kind: sim.FaultPoint, Point: marks.MessageInParts.String(), Amount: random.Million / 2,
			Hosts: []string{"node-1", "node-2", "node-3", "node-4", "node-5", "node-6"},
		})
		if outcome, err := Replay(script, cluster.Watch{}); err != nil || outcome.Verdict != sim.OK {
			t.Errorf("%s: %s, %v", scenario.Name, outcome.Detail, err)
		}
	}
}
