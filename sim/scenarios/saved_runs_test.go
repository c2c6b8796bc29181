package scenarios

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/internal/variants"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/shrink"
	"github.com/ember-cluster/ember/sim/simtest"
)

var (
	leastVariants = flag.Int("variants", 0, "try at least this many variants of each saved run, and log how many reach its situation")
	extraLatency  = flag.Duration("latency", 0, "add this to the network latency of each saved run")
)

// The runs in testdata once failed. Some variant of each must still reach the situation that it was
// saved for (see situation_test.go), and no variant up to that one may fail.
func TestSavedRuns(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.sim")
	if err != nil || len(paths) == 0 {
		t.Fatalf("there are no saved runs: %v", err)
	}
	least := max(*leastVariants, longtest.Pick(1, 2))
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".sim"), func(t *testing.T) {
			t.Parallel()
			script := readSavedRun(t, path)
			s, err := parseSituation(script.Note)
			if err != nil {
				t.Fatal(err)
			}
			tried, complete, furthest := 0, 0, 0
			for ; tried < least || (complete == 0 && tried < variants.Limit); tried++ {
				p := s.follow()
				replayVariant(t, variants.Of(script, tried), p)
				furthest = max(furthest, p.reached)
				complete += onlyIf(p.complete(), 1)
			}
			t.Logf("%d of %d variants reach the situation", complete, tried)
			if complete == 0 {
				t.Errorf("no variant reaches step %d, %q: aim the run at a mark (see CONTRIBUTING.md)", furthest+1, s.steps[furthest].line)
			}
		})
	}
}

// readSavedRun reads a saved run, and adds extraLatency to it.
func readSavedRun(t *testing.T, path string) sim.Script {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	saved, err := sim.ParseScript(string(text))
	if err != nil {
		t.Fatal(err)
	}
	config, plan, err := cluster.FromScript(saved)
	if err != nil {
		t.Fatal(err)
	}
	if config.Settle < time.Minute {
		t.Errorf("a variant may need more than settle=%v: give the run a minute", config.Settle)
	}
	config.Network.Latency += *extraLatency
	script, err := cluster.NewScript(saved.Scenario, config, plan)
	if err != nil {
		t.Fatal(err)
	}
	script.Note = saved.Note
	return script
}

// replayVariant replays a variant into a trace. If it fails, it saves the run and ends the
// test.
func replayVariant(t *testing.T, script sim.Script, trace *progress) {
	t.Helper()
	outcome, err := Replay(script, cluster.Watch{Trace: trace})
	if err != nil {
		t.Fatal(err)
	}
	if outcome.Verdict == sim.OK {
		return
	}
	path := filepath.Join(os.TempDir(), filepath.Base(t.Name())+".sim")
	if err := os.WriteFile(path, []byte(script.String()), 0o600); err != nil {
		t.Error(err)
	}
	t.Fatalf("%s: %s: %s\ngo run ./cmd/embersim replay %s", outcome.Verdict, outcome.Check, outcome.Detail, path)
}

// Package simtest can sweep the default scenario. No other test runs these seeds.
func TestSweepWithSimtest(t *testing.T) {
	longtest.Costly(t)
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
		Seeds:  search.Range{First: 101, Last: longtest.Pick[uint64](101, 104)},
		Shrink: shrink.Options{Reductions: cluster.Reductions(), Defaults: cluster.Defaults},
	})
}
