// Package harness is the Go test that packages simtest and goroutines share. It replays saved
// scripts, sweeps seeds, and shrinks and saves a failure, wherever the runs are performed.
package harness

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/parallel"
	"github.com/ember-cluster/ember/sim/shrink"
	"github.com/ember-cluster/ember/sim/sweep"
)

// A Runner performs the runs of a simulation. Its methods are called concurrently.
type Runner interface {
	// Draw generates the script for a seed.
	Draw(seed uint64) sim.Script
	// Attempt is [sim.Simulation.Attempt].
	Attempt(script sim.Script, most uint64) (sim.Report, error)
	// CheckDeterminism runs a script twice and returns an error if the runs differ.
	CheckDeterminism(script sim.Script) error
	// Explain runs a script and describes the run.
	Explain(script sim.Script, title string) (Story, error)
	Traits() Traits
}

// Traits describes the runs of a Runner. Only Cost is required.
type Traits struct {
	// Cost estimates the CPU time of a run from its report, which is the same on every machine.
	Cost func(report *sim.Report) time.Duration
	// FirstSeeds is the number of seeds that a sweep runs even if its time is up.
	FirstSeeds int
	// Successes says what the clients of a sweep have achieved, given the sums of its marks.
	Successes func(marks map[string]uint64) string
	// Vacuity returns an error if the runs so far could not have failed.
	Vacuity func() error
}

// A Scheduler is a Runner whose scripts also decide the order of goroutines.
type Scheduler interface {
	// ListSwitches returns a script for the same run, which lists its switches between goroutines
	// instead of drawing them, so that each can be removed.
	ListSwitches(script sim.Script) (sim.Script, error)
	// Tidy is called with each script that has been shrunk.
	Tidy(script *sim.Script)
	// Nearby returns variations of a saved script, which may still reach its bug after an edit of
	// the program has moved the switches.
	Nearby(saved sim.Script) []sim.Script
}

// Options has the fields of simtest.Options, which documents them.
type Options struct {
	For       time.Duration
	Seeds     sweep.Range
	ShrinkFor time.Duration
	Shrink    shrink.Options
	Marks     []string
	Directory string
	Scenario  string
}

// CheckBudget is the check that fails when a run has used too much real time. Such a run is not
// shrunk, because it is slow and does not end at the same event twice.
const CheckBudget = "budget"

// endless is a seed that no sweep reaches.
const endless = 1<<31 - 2

// withDefaults applies the environment variables and the defaults.
func (o Options) withDefaults(name string, lookup func(string) (string, bool)) (Options, error) {
	if _, set := lookup("SIM_FOR"); set {
		o.Seeds = sweep.Range{First: cmp.Or(o.Seeds.First, 1), Last: endless}
	}
	seeds, hasSeeds := lookup("SIM_SEEDS")
	if hasSeeds && seeds != freshSeeds {
		if err := o.Seeds.UnmarshalText([]byte(seeds)); err != nil {
			return o, fmt.Errorf("SIM_SEEDS: %w, or %q", err, freshSeeds)
		}
		o.For = 0
	}
	for variable, limit := range map[string]*time.Duration{"SIM_FOR": &o.For, "SIM_SHRINK_FOR": &o.ShrinkFor} {
		if text, set := lookup(variable); set {
			var err error
			if *limit, err = time.ParseDuration(text); err != nil || *limit <= 0 {
				return o, fmt.Errorf("%s: %q is not a duration such as 10m", variable, text)
			}
		}
	}
	if o.Seeds == (sweep.Range{}) {
		o.Seeds = sweep.Range{First: 1, Last: endless}
		o.For = cmp.Or(o.For, 5*time.Second)
	}
	if seeds == freshSeeds {
		o.Seeds = moveToFreshSeeds(o.Seeds)
		preventCaching()
	}
	o.Directory = cmp.Or(o.Directory, filepath.Join("testdata", filepath.FromSlash(name)))
	return o, nil
}

// Run replays saved scripts, checks determinism and sweeps seeds, as the documentation of package
// simtest describes.
func Run(t *testing.T, s Runner, options Options) {
	t.Helper()
	options, err := options.withDefaults(t.Name(), os.LookupEnv)
	if err != nil {
		t.Fatal(err)
	}
	paths, err := filepath.Glob(filepath.Join(options.Directory, "*.sim"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".sim"), func(t *testing.T) { replay(t, s, path, &options) })
	}
	keepGoing := !slices.Contains([]string{"", "0", "false"}, os.Getenv("SIM_KEEP_GOING"))
	if t.Failed() && !keepGoing {
		return // a sweep would find the same bug again
	}
	if err := s.CheckDeterminism(options.draw(s, options.Seeds.First)); err != nil {
		t.Fatal(err)
	}
	failures, err := search(t, s, &options, keepGoing)
	if err != nil {
		t.Fatal(err)
	}
	for _, report := range failures {
		if report.Check == CheckBudget {
			t.Errorf("seed %d fails: %s\n\n%s\nSIM_SEEDS=%[1]d repeats the run.", report.Seed, report.Signature(), report.Ending())
		} else {
			saveFailure(t, s, new(options.draw(s, report.Seed)), &options)
		}
	}
}

// draw returns the script of a seed, with the seed and the scenario, which Draw may omit.
func (o *Options) draw(s Runner, seed uint64) sim.Script {
	script := s.Draw(seed)
	script.Seed, script.Scenario = seed, cmp.Or(script.Scenario, o.Scenario)
	return script
}

// replay runs a saved script.
func replay(t *testing.T, s Runner, path string, options *Options) {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	script, err := sim.ParseScript(string(text))
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	report, err := s.Attempt(script, 0)
	if err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	if report.Verdict != sim.OK {
		t.Errorf("%s: %s\n%s", path, report.Signature(), report.Detail)
	} else if scheduler, ok := s.(Scheduler); ok {
		tryNearby(t, s, scheduler.Nearby(script), options)
	}
}

// tryNearby fails the test of a saved run that has passed, if one of its variations fails.
func tryNearby(t *testing.T, s Runner, scripts []sim.Script, options *Options) {
	errs := make([]error, len(scripts))
	first := parallel.First(len(scripts), runtime.GOMAXPROCS(0), func(i int) bool {
		report, err := s.Attempt(scripts[i], 0)
		errs[i] = err
		return err != nil || report.Verdict != sim.OK && report.Verdict != sim.Unknown
	})
	if first < 0 {
		return
	}
	if errs[first] != nil {
		t.Fatal(errs[first])
	}
	t.Log("The saved run passes, but its faults and inputs fail with another schedule.")
	saveFailure(t, s, &scripts[first], options)
}

// search sweeps seeds and returns the report of the lowest one that fails. With keepGoing, it
// returns one for each signature.
func search(t *testing.T, s Runner, options *Options, keepGoing bool) ([]sim.Report, error) {
	t.Helper()
	begun := time.Now()
	traits, sum := s.Traits(), newSummary(options.Seeds.First)
	var (
		mutex  sync.Mutex // guards sum, failed and broken
		failed []sim.Report
		broken error
	)
	parallel.First(int(options.Seeds.Count()), runtime.GOMAXPROCS(0), func(i int) bool {
		if options.For > 0 && i >= max(traits.FirstSeeds, 1) && time.Since(begun) >= options.For {
			return true // end the sweep
		}
		script := options.draw(s, options.Seeds.First+uint64(i))
		report, err := s.Attempt(script, 0)
		mutex.Lock()
		defer mutex.Unlock()
		if err != nil {
			broken = err
			return true
		}
		sum.add(script.Seed, &report)
		if report.Verdict == sim.OK {
			return false
		}
		report.Seed = script.Seed
		failed = append(failed, report)
		return !keepGoing
	})
	if broken == nil && failed == nil && traits.Vacuity != nil {
		broken = traits.Vacuity()
	}
	if broken == nil && failed == nil {
		sum.print(t, traits, time.Since(begun))
		if unhit := sum.unhit(options.Marks); len(unhit) > 0 {
			t.Errorf("no run hit these marks: %s. Add faults or inputs that reach them, or sweep for longer.", strings.Join(unhit, ", "))
		}
	}
	if failed == nil {
		return nil, broken
	}
	slices.SortFunc(failed, func(a, b sim.Report) int { return cmp.Compare(a.Seed, b.Seed) })
	if !keepGoing {
		return failed[:1], broken
	}
	firsts, table := group(failed)
	t.Errorf("%d of %d runs fail:\n%s", len(failed), sum.runs, table)
	return firsts, broken
}

// group returns the first report with each signature, and a line about each such group.
func group(reports []sim.Report) (firsts []sim.Report, table string) {
	const shownSeeds = 10
	seeds := map[string][]uint64{}
	for _, report := range reports {
		if seeds[report.Signature()] == nil {
			firsts = append(firsts, report)
		}
		seeds[report.Signature()] = append(seeds[report.Signature()], report.Seed)
	}
	for _, report := range firsts {
		all := seeds[report.Signature()]
		table += fmt.Sprintf("%6d  %s, first in the seeds %v\n", len(all), report.Signature(), all[:min(len(all), shownSeeds)])
	}
	return firsts, table
}

// saveFailure shrinks a failing script, saves it with a page, and fails the test.
func saveFailure(t *testing.T, s Runner, script *sim.Script, options *Options) {
	t.Helper()
	if err := s.CheckDeterminism(*script); err != nil {
		t.Fatal(err)
	}
	small, err := shrinkAll(t, s, *script, options)
	if err != nil {
		t.Fatalf("seed %d failed in the sweep, but when it was run again: %v", script.Seed, err)
	}
	story, err := s.Explain(small.Script, t.Name())
	if err != nil {
		t.Fatal(err)
	}
	timeline := story.Timeline
	if legend := story.legend(small.Script.Plan.Faults); legend != "" {
		timeline += "\n" + legend
	}
	if !small.Complete {
		timeline += "\nShrinking has stopped at its limit, so a smaller run may fail too. SIM_SHRINK_FOR=10m lets it take that long.\n"
	}
	small.Script.Note = fmt.Sprintf("seed %d, shrunk from %d faults and %d inputs to %d and %d\nfails: %s\n\n%s", script.Seed,
		len(script.Plan.Faults), len(script.Plan.Inputs), len(small.Script.Plan.Faults), len(small.Script.Plan.Inputs),
		small.Report.Signature(), timeline)
	base := filepath.Join(options.Directory, fmt.Sprintf("seed-%d", script.Seed))
	files := map[string]string{base + ".sim": small.Script.String()}
	advice := fmt.Sprintf("The run is saved in %s.sim; go test -run '^%s$' replays it.", base, t.Name())
	if story.Page != "" {
		files[base+".html"] = story.Page
		advice += fmt.Sprintf("\nOpen %s.html to step through it.", base)
	}
	if err := write(options.Directory, files); err != nil {
		t.Error(err) // still report the failure
	}
	t.Errorf("seed %d fails: %s\n\n%s\n%s", script.Seed, small.Report.Signature(), abridge(timeline, story.Causes, &small.Report), advice)
}

// shrinkBudget is the estimated CPU time for each part of shrinking, unless Options.ShrinkFor is
// set. Unlike real time, it gives a busy machine the same result as an idle one.
const shrinkBudget = time.Minute

// shrinkTime returns the real time for one part of shrinking. Without Options.ShrinkFor, it is only
// meant to save the report from go test's timeout, if runs cost far more than their estimate.
func shrinkTime(t *testing.T, options *Options) time.Duration {
	if deadline, set := t.Deadline(); set && options.ShrinkFor == 0 {
		return time.Until(deadline) / 2
	}
	return cmp.Or(options.ShrinkFor, math.MaxInt64)
}

// shrinkAll shrinks the faults and inputs, and then the switches that remain. Each part has its own
// limit.
func shrinkAll(t *testing.T, s Runner, script sim.Script, options *Options) (shrink.Result, error) {
	shrinkOnce := func(script sim.Script) (shrink.Result, error) {
		begun, limit := time.Now(), shrinkTime(t, options)
		o := options.Shrink
		o.Run = s.Attempt
		o.First = func(n int, holds func(i int) bool) int { return parallel.First(n, runtime.GOMAXPROCS(0), holds) }
		o.Stop = func() bool { return time.Since(begun) >= limit }
		if o.Cost == nil {
			o.Cost = s.Traits().Cost
		}
		if options.ShrinkFor == 0 {
			o.Budget = cmp.Or(o.Budget, shrinkBudget)
		}
		return shrink.Shrink(script, o)
	}
	small, err := shrinkOnce(script)
	scheduler, ok := s.(Scheduler)
	if err != nil || !ok {
		return small, err
	}
	scheduler.Tidy(&small.Script)
	listed, err := scheduler.ListSwitches(small.Script)
	if err != nil || listed.String() == small.Script.String() {
		return small, err
	}
	// A run that dies may not have reported its switches.
	if smaller, err := shrinkOnce(listed); err == nil && smaller.Report.Signature() == small.Report.Signature() {
		scheduler.Tidy(&smaller.Script)
		smaller.Complete = smaller.Complete && small.Complete
		return smaller, nil
	}
	return small, nil
}

// write writes files, creating directory if necessary.
func write(directory string, files map[string]string) error {
	if err := os.MkdirAll(directory, 0o755); err != nil {
		return err
	}
	for path, text := range files {
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}
