package scenarios

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// Disabling the checks does not change a run's history.
func TestChecksChangeNothing(t *testing.T) {
	for seed := uint64(1); seed <= longtest.Pick[uint64](1, 3); seed++ {
		options := Options{Seed: seed}
		checked, err := swarm.Run(options)
		if err != nil {
			t.Fatal(err)
		}
		options.Unchecked = true
		unchecked, err := swarm.Run(options)
		if err != nil {
			t.Fatal(err)
		}
		if checked.Hash != unchecked.Hash || checked.Events != unchecked.Events || unchecked.Result.Judgement != nil {
			t.Errorf("seed %d: hash %s with checks, %s without", seed, checked.Hash, unchecked.Hash)
		}
	}
}

// embersim bench requires the same of its longer runs, which include reads at replicas.
func TestChecksChangeNothingInTheBenchmark(t *testing.T) {
	length := longtest.Pick(10*time.Second, time.Minute)
	benchmark := clusterBenchmark("swarm", 0, length, longtest.Pick[uint64](1, 5), mixOf(mix{clients: 8}))
	checked, _, err := benchmark(false)
	if err != nil {
		t.Fatal(err)
	}
	if unchecked, _, err := benchmark(true); err != nil || unchecked != checked {
		t.Errorf("%d events with checks, %d without: %v", checked, unchecked, err)
	}
}
