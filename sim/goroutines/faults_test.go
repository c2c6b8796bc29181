package goroutines

import (
	"slices"
	"testing"

	"github.com/ember-cluster/ember/sim"
)

func TestInMemoryHostIsNeverStopped(t *testing.T) {
	test := Test{Hosts: []Host{{Name: "server"}, {Name: "broker", InMemory: true}}}
	test.setDefaults()
	struck := map[string][]sim.FaultKind{}
	for seed := range uint64(200) {
		for _, f := range test.effects(test.draw("test", seed).Plan) {
			struck[f.Hosts[0]] = append(struck[f.Hosts[0]], f.Kind)
		}
	}
	for _, kind := range struck["broker"] {
		if kind.Down() || isOfDisk(kind) {
			t.Fatalf("the broker has had the fault %v", kind)
		}
	}
	if !slices.Contains(struck["broker"], sim.FaultPause) || !slices.Contains(struck["broker"], sim.FaultPartition) {
		t.Error("the broker has not been paused and partitioned")
	}
	if !slices.Contains(struck["server"], sim.FaultCrash) {
		t.Error("the server has not crashed")
	}
}

func TestAtMostStoppedCountsSIGTERM(t *testing.T) {
	for limit := range 2 {
		test := Test{Hosts: []Host{{Name: "a"}, {Name: "b"}, {Name: "c"}}, Allow: sim.AtMostStopped(limit)}
		test.setDefaults()
		terminations := 0
		for seed := range uint64(200) {
			plan := test.draw("test", seed).Plan
			terminations += len(plan.Inputs)
			faults := test.effects(plan)
			for _, f := range faults {
				atStart := overlapping(faults, sim.Fault{At: f.At, For: 1})
				if !test.Allow(f, atStart) {
					t.Fatalf("seed %d stops more than %d hosts at %v:\n%v", seed, limit, f.At, plan)
				}
			}
		}
		if (terminations > 0) != (limit > 0) {
			t.Errorf("%d times SIGTERM with the limit %d", terminations, limit)
		}
	}
}
