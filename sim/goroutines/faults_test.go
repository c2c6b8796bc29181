package goroutines

import (
	"slices"
	"strings"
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

func TestFirstSeedsHaveEveryFault(t *testing.T) {
	test := Test{Hosts: []Host{{Name: "a"}, Postgres("db"), {Name: "bank", isAPI: true}}}
	test.setDefaults()
	for _, first := range []uint64{1, 7001, 123456001} {
		seen, plainCrashes := map[string]bool{}, 0
		for seed := first; seed < first+firstSeeds; seed++ {
			plan := test.draw("test", seed).Plan
			for _, f := range plan.Faults {
				seen[f.Kind.String()+f.Point] = true
				if f.Kind == sim.FaultCrash && f.Amount == 0 {
					plainCrashes++
				}
			}
			seen["point"+pointTerminate] = seen["point"+pointTerminate] || len(plan.Inputs) > 0
		}
		for _, sort := range sortsOf(DefaultFaults()) {
			if name := DefaultFaults()[sort.class].Kind.String() + sort.point; !seen[name] {
				t.Errorf("the seeds from %d lack %s", first, name)
			}
		}
		if plainCrashes < 8 {
			t.Errorf("the seeds from %d have %d power losses that are certain to strike", first, plainCrashes)
		}
	}
}

func TestDNSFailsOnlyWherePartitionsMay(t *testing.T) {
	for name, test := range map[string]Test{
		"Faults": {Faults: DefaultFaults().Without(sim.FaultPartition)},
		"Allow":  {Allow: func(f sim.Fault, _ []sim.Fault) bool { return !f.Kind.Network() }},
	} {
		test.Hosts = []Host{{Name: "a"}}
		test.setDefaults()
		for seed := range uint64(50) {
			if plan := test.draw("test", seed).Plan.String(); strings.Contains(plan, "dns") {
				t.Fatalf("%s does not keep DNS out of seed %d:\n%s", name, seed, plan)
			}
		}
	}
}
