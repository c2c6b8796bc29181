package scenarios

import (
	"testing"

	"github.com/ember-cluster/ember/core/topology"
)

// Each kind of run has its share of a thousand consecutive seeds, wherever they begin.
func TestSeedsTakeTheKindsEvenly(t *testing.T) {
	for _, first := range []uint64{1, 123_456_789} {
		counts := map[kind]int{}
		for seed := first; seed < first+1000; seed++ {
			counts[kindOf(seed)]++
		}
		for _, k := range kinds {
			if got := counts[k]; got == 0 || got < k.share-3 || got > k.share+3 {
				t.Errorf("from seed %d on, %q has %d of 1000 runs, want about %d", first, k.scenario, got, k.share)
			}
		}
	}
}

// The swarm's run of a named scenario has that scenario's plan.
func TestTheSwarmDrawsNamedScenarios(t *testing.T) {
	for _, k := range kinds[1:] {
		seed := uint64(1)
		for kindOf(seed) != k {
			seed++
		}
		got, err := swarm.Draw(Options{Seed: seed})
		if err != nil {
			t.Fatal(err)
		}
		want, err := named(t, k.scenario).Draw(Options{Seed: seed, Duration: k.duration})
		if err != nil {
			t.Fatal(err)
		}
		if want.Scenario = got.Scenario; got.String() != want.String() {
			t.Errorf("seed %d is not the run of %s", seed, k.scenario)
		}
	}
}

func TestFewRunsBeginAtAnOldFormat(t *testing.T) {
	const seeds = 600
	old, levels := 0, map[int]bool{}
	for seed := uint64(1); seed <= seeds; seed++ {
		s := newBuilder("swarm", Options{Seed: seed}, shape{})
		drawSwarm(s.firstEpisode())
		if s.config.HoldUpgrade > 0 && s.config.HeldFormat < int(topology.LowestServedFormat) {
			old++
			levels[s.config.HeldFormat] = true
		}
	}
	t.Logf("%d of %d runs begin at an old level", old, seeds)
	if old < seeds/100 || old > seeds/20 {
		t.Error("want from 1% to 5%")
	}
	if !levels[int(topology.Format2)] || len(levels) < 3 {
		t.Errorf("the levels are %v, want level 2 and several others", levels)
	}
}
