package scenarios

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// With -repair the test varies the seed and the timing of each plan that misses its situation, and
// rewrites the plan if a variant reaches it. If the plan names planted bugs, it and any variant
// must also fail with each of them:
//
//	go test ./sim/scenarios -run TestSavedRunsReachTheirSituations -repair 2000000
var repairEvents = flag.Uint64("repair", 0, "repair saved plans, simulating at most this many events for each")

// Each saved plan still reaches the situation that it was saved for, and says what it guards
// against; see situation_test.go.
func TestSavedRunsReachTheirSituations(t *testing.T) {
	paths, err := filepath.Glob("testdata/*.sim")
	if err != nil || len(paths) == 0 {
		t.Fatalf("there are no saved plans: %v", err)
	}
	directory := t.TempDir()
	planted := sync.OnceValues(func() (string, error) { return plantBugs(directory) })
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".sim"), func(t *testing.T) {
			t.Parallel()
			text, err := os.ReadFile(path)
			if err != nil {
				t.Fatal(err)
			}
			script, err := sim.ParseScript(string(text))
			if err != nil {
				t.Fatal(err)
			}
			s, err := parseSituation(script.Note)
			if err != nil {
				t.Fatal(err)
			}
			reached, _ := s.try(t, script)
			if *repairEvents > 0 {
				reached = s.repair(t, path, script, reached, s.catcher(t, planted))
			}
			// A lapsed plan may reach its situation by chance, which is no reason to fail.
			if reached < len(s.steps) && !s.lapsed {
				t.Errorf("the run does not reach step %d, %q: run this test with -repair", reached+1, s.steps[reached].line)
			}
		})
	}
}

// try replays a script, and returns the number of steps that it reached and its outcome.
func (s *situation) try(t *testing.T, script sim.Script) (int, *Outcome) {
	t.Helper()
	p := s.follow()
	outcome, err := Replay(script, cluster.Watch{Trace: p})
	if err != nil {
		t.Fatal(err)
	}
	return p.reached, outcome
}

var lapsedLine = regexp.MustCompile(`(?m)^lapsed: .*\n`)

// plantBugs builds one simulator with the bugs of all plans in a directory, and returns its path.
func plantBugs(directory string) (string, error) {
	simulator := filepath.Join(directory, "planted")
	if out, err := exec.Command("go", "run", "../mutants", "--saved", "--emit", simulator).CombinedOutput(); err != nil {
		return "", fmt.Errorf("planting the bugs: %w\n%s", err, out)
	}
	return simulator, nil
}

// catcher returns a function that reports whether a script fails with each of the plan's bugs.
// planted returns the result of plantBugs.
func (s *situation) catcher(t *testing.T, planted func() (string, error)) func(sim.Script) bool {
	t.Helper()
	if len(s.bugs) == 0 {
		return func(sim.Script) bool { return true }
	}
	simulator, err := planted()
	if err != nil {
		t.Fatal(err)
	}
	variant := filepath.Join(t.TempDir(), "variant.sim")
	failsWith := func(bug string) bool {
		const violation, crashed = 2, 4 // exit statuses
		replay := exec.Command(simulator, "replay", variant)
		replay.Env = append(os.Environ(), "EMBER_PLANTED_BUG="+bug)
		exit, failed := errors.AsType[*exec.ExitError](replay.Run())
		return failed && exit.ExitCode() >= violation && exit.ExitCode() <= crashed
	}
	return func(script sim.Script) bool {
		if err := os.WriteFile(variant, []byte(script.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		return !slices.ContainsFunc(s.bugs, func(bug string) bool { return !failsWith(bug) })
	}
}

// repair searches by hill climbing for a variant that reaches all steps and catches the plan's
// bugs, and saves it, unless the plan itself does. It returns the most steps that a variant
// reached. A variant that fails a check is a finding of its own.
func (s *situation) repair(t *testing.T, path string, original sim.Script, reached int, catches func(sim.Script) bool) int {
	t.Helper()
	if reached == len(s.steps) && catches(original) {
		return reached
	}
	source, best, repaired := random.New(original.Seed), original, false
	// current drifts among the variants that are as good as best, and sometimes starts over.
	for events, current := uint64(0), best; events < *repairEvents && !repaired; {
		if source.IntN(10) == 0 {
			current = best
		}
		variant := vary(current, source)
		steps, outcome := s.try(t, variant)
		events += outcome.Events + 1000 // starting a run costs as much
		switch {
		case outcome.Verdict != sim.OK:
			failing := filepath.Join(os.TempDir(), filepath.Base(path))
			t.Errorf("a variant, saved in %s (%v), fails: %s", failing, os.WriteFile(failing, []byte(variant.String()), 0o600), outcome.Detail)
			return reached
		case steps == len(s.steps) && catches(variant):
			best, reached, repaired = variant, steps, true
		case steps > reached:
			best, current, reached = variant, variant, steps
		case steps == reached:
			current = variant
		}
	}
	if reached == len(s.steps) && !repaired {
		t.Errorf("no variant that reaches the situation catches %v", s.bugs)
	}
	if repaired {
		best.Note = lapsedLine.ReplaceAllString(best.Note, "")
		if err := os.WriteFile(path, []byte(best.String()), 0o644); err != nil {
			t.Fatal(err)
		}
		t.Log("repaired")
	}
	return reached
}

// vary returns a script with another seed, or with one fault or input at another time, or with
// everything from some moment on shifted.
func vary(script sim.Script, source *random.Stream) sim.Script {
	v := script.Clone()
	faults, inputs := v.Plan.Faults, v.Plan.Inputs
	span := time.Millisecond << source.IntN(13)
	shift := source.Duration(-span, span).Truncate(time.Microsecond)
	move := func(at *time.Duration) { *at = max(*at+shift, 0) }
	config, _, _ := cluster.FromScript(v) // the script has been replayed
	// Shrinking has often left just enough time to settle.
	setPhase(&v, "settle", max(config.Settle, time.Minute))
	switch kind := source.IntN(6); {
	case kind <= 1 && len(faults) > 0:
		move(&faults[source.IntN(len(faults))].At)
	case kind == 2 && len(faults) > 0:
		if f := &faults[source.IntN(len(faults))]; f.For > 0 {
			f.For = max(f.For+shift, time.Millisecond)
		}
	case kind == 3 && len(inputs) > 0:
		move(&inputs[source.IntN(len(inputs))].At)
	case kind == 4:
		from := source.Duration(0, config.Chaos)
		for i := range faults {
			if faults[i].At >= from {
				move(&faults[i].At)
			}
		}
		for i := range inputs {
			if inputs[i].At >= from {
				move(&inputs[i].At)
			}
		}
		setPhase(&v, "chaos", max(config.Chaos+shift, time.Millisecond))
	default:
		v.Seed = uint64(source.IntN(1_000_000))
	}
	return v
}

// setPhase sets the duration of one of the two phases of a run.
func setPhase(script *sim.Script, phase string, length time.Duration) {
	for _, setting := range script.Settings {
		for i, value := range setting.Values {
			if setting.Name == "run" && value.Key == phase {
				setting.Values[i].Text = length.String()
			}
		}
	}
}
