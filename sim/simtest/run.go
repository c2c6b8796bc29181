package simtest

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/parallel"
	"github.com/ember-cluster/ember/sim/shrink"
	"github.com/ember-cluster/ember/sim/sweep"
	"github.com/ember-cluster/ember/sim/view"
)

// Options configures [Run]. The zero value is valid.
type Options struct {
	// For limits the duration of the sweep. The default is 5 seconds, or no limit if Seeds is set.
	For time.Duration
	// Seeds is the range to sweep. By default the sweep starts at 1 and runs until the time is up.
	Seeds sweep.Range
	// ShrinkFor limits the time spent shrinking a failure. The default is 30 seconds.
	ShrinkFor time.Duration
	// Shrink holds protocol-specific options for shrinking. Its Run, First and Stop fields are
	// overwritten.
	Shrink shrink.Options
	// Marks lists marks ([sim.Host.Mark]) that the sweep must hit at least once. The test fails if
	// it misses one, because it has then not exercised what it is meant to.
	Marks []string
	// Directory holds the saved scripts. The default is testdata/<test name>.
	Directory string
	// Scenario is written to the saved scripts. Set it to the name of the program.Scenario under
	// test, so that the program's commands can run those scripts without the flag --scenario.
	Scenario string
}

// endless is a seed that no sweep reaches.
const endless = 1<<31 - 2

// withDefaults applies the environment variables and the defaults.
func (o Options) withDefaults(name string, lookup func(string) (string, bool)) (Options, error) {
	if text, set := lookup("SIM_SEEDS"); set {
		if err := o.Seeds.UnmarshalText([]byte(text)); err != nil {
			return o, fmt.Errorf("SIM_SEEDS: %w", err)
		}
		o.For = 0
	}
	if text, set := lookup("SIM_FOR"); set {
		limit, err := time.ParseDuration(text)
		if err != nil || limit <= 0 {
			return o, fmt.Errorf("SIM_FOR: %q is not a duration such as 10m", text)
		}
		o.For = limit
	}
	if o.Seeds == (sweep.Range{}) {
		o.Seeds = sweep.Range{First: 1, Last: endless}
		o.For = cmp.Or(o.For, 5*time.Second)
	}
	o.ShrinkFor = cmp.Or(o.ShrinkFor, 30*time.Second)
	o.Directory = cmp.Or(o.Directory, filepath.Join("testdata", filepath.FromSlash(name)))
	return o, nil
}

// Run replays saved scripts, checks determinism and sweeps seeds, as the package documentation
// describes.
func Run(t *testing.T, s sim.Simulation, options Options) {
	t.Helper()
	options, err := options.withDefaults(t.Name(), os.LookupEnv)
	if err != nil {
		t.Fatal(err)
	}
	s.Draw = labelled(s.Draw, options.Scenario)
	paths, err := filepath.Glob(filepath.Join(options.Directory, "*.sim"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".sim"), func(t *testing.T) { replay(t, s, path) })
	}
	if t.Failed() {
		return // a sweep would find the same bug again
	}
	if err := checkDeterminism(s, options.Seeds.First); err != nil {
		t.Fatal(err)
	}
	script, err := search(t, s, &options)
	if err != nil {
		t.Fatal(err)
	}
	if script != nil {
		saveFailure(t, s, script, &options)
	}
}

// labelled wraps draw to set the script's seed and scenario, which draw may omit.
func labelled(draw func(seed uint64) sim.Script, scenario string) func(seed uint64) sim.Script {
	return func(seed uint64) sim.Script {
		script := draw(seed)
		script.Seed, script.Scenario = seed, cmp.Or(script.Scenario, scenario)
		return script
	}
}

// replay runs a saved script.
func replay(t *testing.T, s sim.Simulation, path string) {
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
	}
}

// checkDeterminism runs a seed twice and returns an error if the runs differ.
func checkDeterminism(s sim.Simulation, seed uint64) error {
	script := s.Draw(seed)
	var failed error
	difference := sim.Twice(func(j *sim.Journal) {
		if _, err := s.Perform(sim.Config{Journal: j}, script); err != nil {
			failed = err
		}
	})
	if failed != nil {
		return failed
	}
	if difference != nil {
		return fmt.Errorf("seed %d is not deterministic: a process depends on something outside its host, such as the real clock or map order.\n%v", seed, difference)
	}
	return nil
}

// search sweeps seeds and returns the script of the lowest one that fails, or nil.
func search(t *testing.T, s sim.Simulation, options *Options) (*sim.Script, error) {
	begun := time.Now()
	tally := sweep.NewTally(sweep.Plan{Scenario: t.Name(), Seeds: &options.Seeds})
	var (
		mutex  sync.Mutex // guards tally, failed and broken
		failed *sim.Script
		broken error
	)
	parallel.First(int(options.Seeds.Count()), runtime.GOMAXPROCS(0), func(i int) bool {
		if options.For > 0 && time.Since(begun) >= options.For {
			return true // end the sweep
		}
		script := s.Draw(options.Seeds.First + uint64(i))
		report, err := s.Attempt(script, 0)
		mutex.Lock()
		defer mutex.Unlock()
		if err != nil {
			broken = err
			return true
		}
		tally.Add(sweep.Run{Seed: script.Seed, Verdict: string(report.Verdict), Events: report.Events, Virtual: report.VirtualTime, Marks: report.Marks})
		if report.Verdict == sim.OK {
			return false
		}
		if failed == nil || script.Seed < failed.Seed {
			failed = &script
		}
		return true
	})
	if broken == nil && failed == nil {
		t.Logf("%d runs passed: %d events, %v of virtual time, in %v", tally.Runs(), tally.Events, tally.Virtual.Round(time.Second),
			time.Since(begun).Round(time.Millisecond))
		if unhit := tally.Unhit(options.Marks); len(unhit) > 0 {
			t.Errorf("no run hit these marks: %s. Add faults or inputs that reach them, or sweep for longer.", strings.Join(unhit, ", "))
		}
	}
	return failed, broken
}

// saveFailure shrinks a failing script, saves it with a page, and fails the test.
func saveFailure(t *testing.T, s sim.Simulation, script *sim.Script, options *Options) {
	begun := time.Now()
	o := options.Shrink
	o.Run = s.Attempt
	o.First = func(n int, holds func(i int) bool) int { return parallel.First(n, runtime.GOMAXPROCS(0), holds) }
	o.Stop = func() bool { return time.Since(begun) >= options.ShrinkFor }
	small, err := shrink.Shrink(*script, o)
	if err != nil {
		t.Fatal(err)
	}
	recorder, page := view.NewRecorder(), new(strings.Builder)
	world, err := s.Perform(sim.Config{Observe: recorder.Observe}, small.Script)
	if err != nil {
		t.Fatal(err)
	}
	meta, err := view.NewMeta(world)
	if err != nil {
		t.Fatal(err)
	}
	meta.Title = t.Name()
	if err := view.WritePage(page, meta, recorder.Take()); err != nil {
		t.Fatal(err)
	}
	timeline := view.Timeline(world, &small.Script)
	if !small.Complete {
		timeline += fmt.Sprintf("\nShrinking ran out of time after %v (Options.ShrinkFor), so a smaller run may fail too.\n", options.ShrinkFor)
	}
	small.Script.Note = fmt.Sprintf("seed %d, shrunk from %d faults and %d inputs to %d and %d\nfails: %s\n\n%s", script.Seed,
		len(script.Plan.Faults), len(script.Plan.Inputs), len(small.Script.Plan.Faults), len(small.Script.Plan.Inputs), small.Report.Signature(), timeline)
	base := filepath.Join(options.Directory, fmt.Sprintf("seed-%d", script.Seed))
	if err := write(options.Directory, map[string]string{base + ".sim": small.Script.String(), base + ".html": page.String()}); err != nil {
		t.Error(err) // still report the failure
	}
	t.Errorf("seed %d fails: %s\n\n%s\nThe run is saved in %s.sim; go test -run '^%s$' replays it.\nOpen %s.html to step through it.", script.Seed,
		small.Report.Signature(), timeline, base, t.Name(), base)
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
