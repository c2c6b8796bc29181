package scenarios

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// Slow steps of a primary and of its replica leave the configuration as it is. Pauses of the same
// length change it.
func TestSlowStepsChangeNoShard(t *testing.T) {
	version := func(kind sim.FaultKind) uint64 {
		t.Helper()
		script, err := named(t, "failover").Draw(Options{Seed: 2, Duration: 20 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		script.Plan.Faults = nil
		if kind != 0 {
			script.Plan.Faults = []sim.Fault{
				{At: 7 * time.Second, For: 3 * time.Second, Kind: kind, Hosts: []string{"node-1"}},
				{At: 13 * time.Second, For: 3 * time.Second, Kind: kind, Hosts: []string{"node-4"}},
			}
		}
		outcome, err := Replay(script, cluster.Watch{})
		if err != nil || outcome.Verdict != sim.OK {
			t.Fatal(kind, outcome.Detail, err)
		}
		return outcome.Result.Cluster.HighestVersion()
	}
	if baseline, busy, paused := version(0), version(sim.FaultBusy), version(sim.FaultPause); busy != baseline || paused <= baseline {
		t.Errorf("the configuration ends at version %d without faults, %d with slow steps, %d with pauses", baseline, busy, paused)
	}
}
