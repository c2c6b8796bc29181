package scenarios

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// mixes holds the fault mixes, by the scenario that uses them.
var mixes = map[string]sim.FaultMix{"swarm": swarmFaults, "disks": diskFaults}

// tooMuchForSwarm lists the kinds that destroy durable data. Only the disks scenario uses them.
var tooMuchForSwarm = []sim.FaultKind{sim.FaultWipe, sim.FaultDiskLyingSync, sim.FaultDiskBitRot}

// named returns the scenario with a name.
func named(t *testing.T, name string) Scenario {
	t.Helper()
	scenario, err := Find(name)
	if err != nil {
		t.Fatal(err)
	}
	return scenario
}

// Switching a kind of fault off also removes it from the operators' inputs.
func TestASwitchReachesInjectedFaults(t *testing.T) {
	injected := func(switches ...sim.FaultSwitch) bool {
		script, err := named(t, "slot-returns").Draw(Options{Seed: 1, Faults: switches})
		if err != nil {
			t.Fatal(err)
		}
		return slices.ContainsFunc(script.Plan.Inputs, func(in sim.Input) bool { return hasWord(in, sim.FaultCrash.String()) })
	}
	if !injected() || injected(sim.FaultSwitch{Kind: sim.FaultCrash, Off: true}) {
		t.Error("the scenario must inject a crash unless crashes are switched off")
	}
}

// Within 200 seeds, the swarm draws every kind in its mix.
func TestTheSwarmDrawsEveryKind(t *testing.T) {
	missing := slices.DeleteFunc(sim.FaultKinds(), func(kind sim.FaultKind) bool { return slices.Contains(tooMuchForSwarm, kind) })
	for seed := uint64(1); seed <= 200 && len(missing) > 0; seed++ {
		script, err := swarm.Draw(Options{Seed: seed})
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range script.Plan.Faults {
			missing = slices.DeleteFunc(missing, func(kind sim.FaultKind) bool { return kind == f.Kind })
		}
	}
	if len(missing) > 0 {
		t.Errorf("200 seeds have not drawn %v", missing)
	}
}

// The upgrade scenario leaves hosts on different releases and passes.
func TestUpgradesChangeSettings(t *testing.T) {
	outcome, err := named(t, "upgrade").Run(Options{Seed: 3, Duration: time.Minute})
	if err != nil || outcome.Verdict != sim.OK {
		t.Fatal(outcome, err)
	}
	releases := map[int]int{}
	for _, h := range outcome.Result.Cluster.World.Hosts() {
		releases[h.Release()]++
	}
	if len(releases) < 2 || outcome.Faults["upgrade"] < 4 {
		t.Errorf("hosts by release: %v after %v", releases, outcome.Faults)
	}
}
