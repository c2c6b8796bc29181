package simtest

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/watchdog"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/search/searchtest"
	"github.com/ember-cluster/ember/sim/shrink"
)

// Seeds is a range of seeds, from the field First to the field Last, which it includes.
type Seeds = search.Range

// Options configures [Run]. The zero value is valid.
type Options struct {
	// For limits the duration of the sweep. The default is 5 seconds, or no limit if Seeds is set.
	For time.Duration
	// Seeds is the range to sweep. By default the sweep starts at 1 and runs until the time is up.
	Seeds Seeds
	// ShrinkFor limits the real time spent shrinking a failure. By default the limit is a minute
	// of CPU time. Either way, shrinking takes at most half of the time until the test's deadline.
	ShrinkFor time.Duration
	// Shrink holds protocol-specific options for shrinking. Its Run, First and Stop fields are
	// overwritten. With a Budget, which replaces that minute, or with a Cost, the work is estimated
	// instead of measured. The result then does not depend on the machine or its load.
	Shrink shrink.Options
	// Marks lists marks ([sim.Host.Mark]) that the sweep must hit at least once. The test fails if
	// it misses one, because it has then not exercised what it is meant to.
	Marks []string
	// Directory holds the saved runs. The default is testdata/<test name>.
	Directory string
	// Scenario is written to the saved runs. Set it to the name of the program.Scenario under
	// test, so that the program's commands can run those Scripts without the flag --scenario.
	Scenario string
}

// Run replays saved runs, checks determinism and sweeps seeds, as the package documentation
// describes.
func Run(t *testing.T, s sim.Simulation, options Options) {
	t.Helper()
	test := searchtest.New(t, searchtest.Options(options))
	r := runner{name: t.Name(), simulation: s, shrinking: options.Shrink, stepLimit: test.Controls.StepLimit()}
	switch test.Controls.Replay {
	case "":
		test.Simulate(r, searchtest.Traits{})
	case search.InWorker: // this process only performs a run of goroutines.Run
	default:
		r.replay(t, test.ReplayedScript(s.Draw))
	}
}

// replay performs one run, and prints its events.
func (r runner) replay(t *testing.T, script sim.Script) {
	t.Helper()
	report, err := r.perform(sim.Config{Trace: os.Stdout}, script)
	if err != nil {
		t.Fatal(err)
	}
	if report.Verdict != sim.OK {
		t.Errorf("%s\n%s", report.Signature(), report.Detail)
	}
	t.Logf("%d events, hash %s", report.Events, report.Hash)
}

// runner is a searchtest.Simulation that performs runs in this process.
type runner struct {
	name       string // of the test
	simulation sim.Simulation
	shrinking  shrink.Options
	stepLimit  time.Duration
}

func (r runner) Draw(seed uint64) sim.Script { return r.simulation.Draw(seed) }

func (r runner) Attempt(script sim.Script, most uint64) (sim.Report, error) {
	return r.perform(sim.Config{Until: most}, script)
}

// perform performs a run, and gives it up if a step never returns.
func (r runner) perform(config sim.Config, script sim.Script) (sim.Report, error) {
	world, err := watchdog.Run(r.stepLimit, func() (*sim.World, error) { return r.simulation.Perform(config, script) })
	if report := search.ReportOfHang(err, script.Scenario, script.Seed); report != nil {
		return *report, nil
	}
	if err != nil {
		return sim.Report{}, err
	}
	return world.Report(script.Scenario), nil
}

func (r runner) Shrink(script sim.Script, limits search.Limits) (shrink.Result, error) {
	options := r.shrinking
	options.Run = r.simulation.Attempt
	if options.Budget > 0 && options.Cost == nil {
		options.Cost = estimateCost
	}
	options = search.RejectHangs(limits.Apply(options), r.stepLimit)
	// Even the run that has failed may hang now, if a step that was given up holds a lock.
	return watchdog.Run(r.stepLimit, func() (shrink.Result, error) { return shrink.Shrink(script, options) })
}

// estimateCost returns the CPU time that a run with this report takes for a typical protocol.
func estimateCost(report *sim.Report) time.Duration {
	const perRun, perEvent = 500 * time.Microsecond, 5 * time.Microsecond
	return perRun + time.Duration(report.Events)*perEvent
}

func (r runner) Explain(script sim.Script) (search.Story, error) {
	return search.Explain(&script, r.name, nil, func(config sim.Config) (*sim.World, error) {
		return r.simulation.Perform(config, script)
	})
}

// CheckDeterminism passes a run with an endless step, which the sweep then reports.
func (r runner) CheckDeterminism(script sim.Script) error {
	difference, err := watchdog.Run(r.stepLimit, func() (*sim.Divergence, error) { return r.performTwice(script) })
	if _, hangs := errors.AsType[*watchdog.Hang](err); err != nil && !hangs {
		return err
	}
	if difference != nil {
		return fmt.Errorf("seed %d is not deterministic: a process depends on something outside its host, "+
			"such as the real clock or map order.\n%v", script.Seed, difference)
	}
	return nil
}

func (r runner) performTwice(script sim.Script) (*sim.Divergence, error) {
	var failed error
	difference := sim.Twice(func(j *sim.Journal) {
		if _, err := r.simulation.Perform(sim.Config{Journal: j}, script); err != nil {
			failed = err
		}
	})
	return difference, failed
}
