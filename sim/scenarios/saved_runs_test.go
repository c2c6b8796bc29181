package scenarios

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/shrink"
	"github.com/ember-cluster/ember/sim/simtest"
	"github.com/ember-cluster/ember/sim/sweep"
)

// The scripts in testdata once failed, or expose a planted bug. They must pass, and so must a few
// seeds that no other test runs.
func TestSavedRuns(t *testing.T) {
	simtest.Run(t, sim.Simulation{
		Draw: func(seed uint64) sim.Script {
			script, err := swarm.Draw(Options{Seed: seed, Duration: 10 * time.Second})
			if err != nil {
				panic(err) // the options are constant
			}
			return script
		},
		Run: func(c sim.Config, script sim.Script) (*sim.World, error) {
			outcome, err := Replay(script, cluster.Watch{Trace: c.Trace, Observe: c.Observe, Journal: c.Journal, Until: c.Until})
			if err != nil {
				return nil, err
			}
			return outcome.Result.Cluster.World, nil
		},
	}, simtest.Options{
		Directory: "testdata", Seeds: sweep.Range{First: 101, Last: 104}, Shrink: shrink.Options{Reductions: cluster.Reductions(), Defaults: cluster.Defaults},
	})
}
