package searchtest

import (
	"cmp"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

// A Simulation performs the runs that it draws. Its methods are called concurrently.
type Simulation interface {
	search.Replayer
	// Draw generates the run of a seed.
	Draw(seed uint64) sim.Script
	// Attempt is [sim.Simulation.Attempt].
	Attempt(script sim.Script, most uint64) (sim.Report, error)
}

// Traits has what only some simulations offer.
type Traits struct {
	// FirstSeeds is the number of seeds that a sweep runs even if its time is up.
	FirstSeeds int
	// Successes says what the clients of a sweep have achieved, given the sums of its marks.
	Successes func(marks map[string]uint64) string
	// Observe receives the report of each seed, concurrently.
	Observe func(report *sim.Report)
	// Trouble is like Successes for what has gone wrong without failing a run.
	Trouble func(marks map[string]uint64) string
	// Vacuity returns an error if the runs so far could not have failed.
	Vacuity func() error
	// Nearby returns variations of a saved run, which may still reach its bug after an edit of
	// the program has moved the switches between goroutines.
	Nearby func(saved sim.Script) []sim.Script
}

// simulated is the subject of a test that has a Simulation.
type simulated struct {
	*Test
	simulation Simulation
	traits     Traits
}

// Simulate replays saved runs, checks determinism and sweeps seeds, as the documentation of
// package simtest describes.
func (test *Test) Simulate(simulation Simulation, traits Traits) {
	test.t.Helper()
	s := &simulated{test, simulation, traits}
	test.beginResults()
	s.replaySavedRuns()

	var wall time.Duration
	var err error
	if !test.t.Failed() || test.Controls.KeepGoing { // a sweep would find the same bug again
		wall, err = s.sweep()
	}
	test.endResults(wall, err)
	if err != nil {
		test.t.Fatal(err)
	}
}

// ReplayedScript returns the saved run that the control Replay names. It ends the test if there is
// none.
func (test *Test) ReplayedScript(draw func(seed uint64) sim.Script) sim.Script {
	test.t.Helper()
	if seed, ok := test.Controls.ReplayedSeed(); ok {
		return test.complete(draw(seed), seed)
	}
	script, err := search.ReadScript(test.Controls.Replay)
	if err != nil {
		test.t.Fatalf("%s: %v", search.Replay.Variable, err)
	}
	return script
}

// complete adds the seed and the scenario, which Draw may omit.
func (test *Test) complete(script sim.Script, seed uint64) sim.Script {
	script.Seed, script.Scenario = seed, cmp.Or(script.Scenario, test.options.Scenario)
	return script
}

func (s *simulated) draw(seed uint64) sim.Script { return s.complete(s.simulation.Draw(seed), seed) }

func (s *simulated) Run(trial search.Trial) (search.Outcome, error) {
	report, err := s.simulation.Attempt(s.draw(trial.Seed), 0)
	if s.traits.Observe != nil {
		s.traits.Observe(&report)
	}
	return search.OutcomeOf(&report), err
}

// sweep runs the seeds, and reports the lowest that fails. If it keeps going, it reports the lowest
// of each group.
func (s *simulated) sweep() (wall time.Duration, err error) {
	s.t.Helper()
	if err := s.simulation.CheckDeterminism(s.draw(s.Controls.Seeds.First)); err != nil {
		return 0, err
	}
	var announcer search.Announcer
	plan := s.plan()
	result := s.search(s, s.traits, func(outcome *search.Outcome) error {
		if line := announcer.Line(&plan, outcome); line != "" {
			s.print(line)
		}
		return s.recorder.Add(outcome)
	})
	if result.Err != nil {
		return result.Wall, result.Err
	}
	for _, group := range search.Groups(result.Failures) {
		if err = s.reportGroup(group); err != nil || !s.Controls.KeepGoing {
			break
		}
	}
	return result.Wall, err
}

func (s *simulated) reportGroup(group search.Group) error {
	s.t.Helper()
	run := group.Runs[0]
	script := s.draw(run.Seed)
	switch {
	case search.IsUndecided(&run):
		s.t.Errorf("seed %d is undecided: %s\n\n%s\nThat shows no bug, so the run is not saved. SIM_SEEDS=%[1]d repeats it.",
			run.Seed, group.Signature, run.Detail)
	case run.Check == search.CheckEndlessStep:
		s.t.Error(s.save(search.Unshrunk(script, &run), s.baseFor(run.Seed, group.Signature)))
	default:
		return s.reportFailure(s.t, script, group.Signature, s.baseFor(run.Seed, group.Signature))
	}
	return nil
}

// replaySavedRuns replays each saved run of the test's directory in a subtest.
func (s *simulated) replaySavedRuns() {
	s.t.Helper()
	paths, err := filepath.Glob(filepath.Join(s.options.Directory, "*.sim"))
	if err != nil {
		s.t.Error(err)
	}
	for _, path := range paths {
		s.t.Run(strings.TrimSuffix(filepath.Base(path), ".sim"), func(t *testing.T) {
			if err := s.replay(t, path); err != nil {
				t.Error(err)
			}
		})
	}
}

func (s *simulated) replay(t *testing.T, path string) error {
	script, err := search.ReadScript(path)
	if err != nil {
		return err
	}
	report, err := s.simulation.Attempt(script, 0)
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", path, err)
	case report.Verdict != sim.OK && search.IsUnfinished(&script):
		return s.resumeShrinking(t, path, script, &report)
	case report.Verdict != sim.OK:
		return fmt.Errorf("%s: %s\n%s", path, report.Signature(), report.Detail)
	case s.traits.Nearby != nil:
		return s.tryNearby(t, s.traits.Nearby(script))
	}
	return nil
}

// resumeShrinking shrinks a failing saved run further if the user has set a time for that, and else
// says how to. The test's options do not count, or each go test would shrink the run again.
func (s *simulated) resumeShrinking(t *testing.T, path string, script sim.Script, report *sim.Report) error {
	if search.ShrinkFor.FromEnvironment() == "" {
		return fmt.Errorf("%s: %s\n%s\n%s", path, report.Signature(), report.Detail, s.adviceToShrink())
	}
	base := strings.TrimSuffix(path, ".sim")
	if s.Controls.Save != "" {
		base = s.baseFor(script.Seed, report.Signature())
	}
	return s.reportFailure(t, script, report.Signature(), base)
}

// tryNearby fails the test of a saved run that has passed, if one of its variations fails.
func (s *simulated) tryNearby(t *testing.T, scripts []sim.Script) error {
	errs, signatures := make([]error, len(scripts)), make([]string, len(scripts))
	first := search.First(len(scripts), s.Controls.Jobs, func(i int) bool {
		report, err := s.simulation.Attempt(scripts[i], 0)
		errs[i], signatures[i] = err, report.Signature()
		fails := report.Verdict != sim.OK && report.Verdict != sim.Unknown
		return err != nil || fails
	})
	if first < 0 {
		return nil
	}
	if errs[first] != nil {
		return errs[first]
	}
	t.Log("The saved run passes, but its faults and inputs fail with another schedule.")
	return s.reportFailure(t, scripts[first], signatures[first], s.baseFor(scripts[first].Seed, signatures[first]))
}
