package embertest

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/search/searchtest"
)

// Sweep calls [Run] with the given number of consecutive seeds, each in a subtest such as "seed=7",
// and ends the test at the first that fails. The environment variables of package simtest override
// that, such as SIM_SEEDS=1000..2000, or SIM_SEEDS=fresh with SIM_FOR=10m.
//
// With goroutines.Main, the seeds run on all cores and have no subtests.
func Sweep(t *testing.T, seeds int, options Options, f func(t *testing.T, c *Sim)) {
	t.Helper()
	if seeds < 1 {
		t.Fatalf("embertest: Sweep needs at least one seed, not %d", seeds)
	}
	first := cmp.Or(options.Seed, 1)
	own := search.Range{First: first, Last: first + uint64(seeds) - 1}
	if goroutines.Enabled() {
		runHosted(t, own, options, f)
		return
	}
	test := searchtest.New(t, searchtest.Options{Seeds: own})
	test.Refuse(search.Jobs, "bubbles run one at a time")
	test.Refuse(search.ShrinkFor, "a run in a bubble does not repeat exactly")
	test.Refuse(search.Budget, "a run in a bubble has no process of its own")
	controls := test.Controls
	controls.Jobs = 1
	if seed, ok := controls.ReplayedSeed(); ok {
		controls.RunOnly(seed)
	} else if controls.Replay != "" {
		t.Fatalf("embertest: %s: a bubble can repeat only a seed. A saved run needs goroutines.Main.", search.Replay.Variable)
	}
	test.Sweep(&bubbles{t: t, options: options, f: f, own: own, endless: controls.Endless, pageDirectory: test.SaveDirectory()})
}

// bubbles is the subject that runs each seed in a subtest with a bubble.
type bubbles struct {
	t       *testing.T
	options Options
	f       func(*testing.T, *Sim)
	// own has the seeds that the test runs by default.
	own           search.Range
	endless       bool
	pageDirectory string
}

func (b *bubbles) Run(trial search.Trial) (search.Outcome, error) {
	options := b.options
	options.Seed = cmp.Or(trial.Seed, 1)
	isOwn := b.own.First <= trial.Seed && trial.Seed <= b.own.Last
	r := &run{needsSeed: !isOwn, pageDirectory: b.pageDirectory}
	selected := false
	passed := b.t.Run(fmt.Sprint("seed=", trial.Seed), func(t *testing.T) {
		selected = true
		r.perform(t, options, b.f)
	})
	switch {
	case !passed:
		return search.OutcomeOf(&sim.Report{Verdict: sim.Violation, Check: "test", Detail: "the test's log has the cause"}), nil
	case !selected: // by -run, which may reject all further seeds too
		return search.Outcome{Skipped: true, Final: b.endless && !isOwn}, nil
	}
	return search.OutcomeOf(new(r.pump.world.Report(""))), nil
}
