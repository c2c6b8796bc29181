package scenarios_test

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/scenarios"
)

// tested returns every scenario at the large size, and a few cheap ones at the small size.
func tested() []scenarios.Scenario {
	quick := []string{
		"steady", "partition", "power-loss", "long-scripts", "formation", "failover", "atomic", "leader-crash",
	}
	return slices.DeleteFunc(scenarios.All(), func(s scenarios.Scenario) bool {
		return !longtest.Enabled() && !slices.Contains(quick, s.Name)
	})
}

// Every scenario passes on its pinned seeds and hits the marks that it requires. Seed 1 is left to
// .ci/run, which runs it twice.
func TestPinnedSeeds(t *testing.T) {
	// Only one run in ten hits the rarest required marks, so that 16 runs would often miss them by chance.
	const lastSeed = 65
	for _, scenario := range tested() {
		t.Run(scenario.Name, func(t *testing.T) {
			t.Parallel()
			hit := map[string]uint64{}
			lacks := func() bool {
				return slices.ContainsFunc(scenario.Demands, func(m marks.Mark) bool { return hit[m.String()] == 0 })
			}
			for seed := uint64(2); seed == 2 || seed <= lastSeed && lacks(); seed++ {
				options := scenarios.Options{Seed: seed}
				if scenario.Name == "detection" {
					// The full sample takes a minute.
					options.Nodes, options.Duration = 16, 4*time.Minute
				}
				outcome, err := scenario.Run(options)
				if err != nil {
					t.Fatal(err)
				}
				if outcome.Verdict != sim.OK {
					t.Errorf("seed %d: %s: %s", seed, outcome.Verdict, outcome.Detail)
				}
				for mark, hits := range outcome.Marks {
					hit[mark] += hits
				}
			}
			for _, mark := range scenario.Demands {
				if hit[mark.String()] == 0 {
					t.Errorf("the required mark %v was not hit", mark)
				}
			}
		})
	}
}

// Replaying a saved run gives the same hash.
func TestReplayIsBitForBit(t *testing.T) {
	for _, scenario := range tested() {
		if scenario.Draw == nil {
			continue
		}
		options := scenarios.Options{Seed: 5, Duration: 5 * time.Second}
		switch scenario.Name { // these are slow at their default size
		case "scale":
			options.Nodes = 20
		case "crash-everywhere":
			options.Duration = time.Second
		}
		drawn, err := scenario.Draw(options)
		if err != nil {
			t.Fatal(err)
		}
		script, err := sim.ParseScript(drawn.String())
		if err != nil {
			t.Fatal(err)
		}
		original, err := scenario.Run(options)
		if err != nil {
			t.Fatal(err)
		}
		replayed, err := scenarios.Replay(script, cluster.Watch{})
		if err != nil {
			t.Fatalf("%s: %v", scenario.Name, err)
		}
		if replayed.Hash != original.Hash || !slices.Equal(replayed.Setting, original.Setting) {
			t.Errorf("%s: hash %s, originally %s", scenario.Name, replayed.Hash, original.Hash)
		}
	}
}
