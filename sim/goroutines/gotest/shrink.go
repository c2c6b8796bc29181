package gotest

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/search"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
	"github.com/ember-cluster/ember/sim/shrink"
	"github.com/ember-cluster/ember/sim/sweep"
)

// A shrinker looks for the run of a test that fails as an example does, with the fewest switches.
type shrinker struct {
	test    *test
	example *result
}

// A shrunkRun is what a shrinker has found.
type shrunkRun struct {
	replay    *replay
	result    *result // with the story
	before    int     // the number of switches that the seed has made
	isMinimal bool
}

// shrinkDeadline ends shrinking for a test that mostly computes, which no estimate can see.
const shrinkDeadline = 4 * search.ShrinkWork

// shrink shrinks one run of the example's group. It returns nil if the failure does not repeat.
func (s *shrinker) shrink(ctx context.Context, group search.Group) *shrunkRun {
	if s.example.isSlow() {
		return nil
	}
	run := s.chooseRun(group.Runs)
	if run == nil {
		return nil
	}
	before := len(run.schedule.Switches)
	// The pool's other workers are busy with other tests.
	limits := search.Limits{Jobs: 1, For: s.test.command.controls.ShrinkFor, Deadline: time.Now().Add(shrinkDeadline), Cancel: ctx.Done()}
	options := shrink.Options{Run: s.attempt, Reductions: schedule.Reductions, Cost: s.estimateCost}
	small, err := shrink.Shrink(run.script(), limits.Apply(options))
	if err != nil {
		return nil
	}
	run.schedule, _ = schedule.Of(&small.Script) // the script has been run
	shown := s.perform(attempt{seed: run.seed, schedule: run.schedule, describes: true})
	if !shown.failsAs(s.example) {
		return nil
	}
	run.schedule.Switches = shown.switches // without those that it no longer reaches
	return &shrunkRun{replay: run, result: shown, before: before, isMinimal: small.Complete}
}

// chooseRun runs the first failures again, and returns the one with the fewest switches, or nil if
// none repeats. Shrinking works best from few switches, and the seeds differ much in that.
func (s *shrinker) chooseRun(failures []sweep.Run) (best *replay) {
	const candidates = 5
	t, spent := s.test, time.Duration(0)
	for _, run := range failures[:min(len(failures), candidates)] {
		isLessSerious := t.delays(run.Seed) != t.delays(failures[0].Seed)
		if best != nil && (isLessSerious || spent > search.ShrinkWork/4) {
			break
		}
		again := s.perform(attempt{seed: run.Seed, schedule: t.command.drawn(t, run.Seed).schedule, records: true})
		spent += s.estimateCost(again.summary())
		if again.failsAs(s.example) && (best == nil || len(again.switches) < len(best.schedule.Switches)) {
			best = &replay{test: t.name, seed: run.Seed, schedule: schedule.Schedule{Switches: again.switches}}
		}
	}
	return best
}

func (s *shrinker) attempt(script sim.Script, most uint64) (sim.Report, error) {
	order, err := schedule.Of(&script)
	return *s.perform(attempt{seed: script.Seed, schedule: order, until: most}).summary(), err
}

func (s *shrinker) perform(a attempt) *result {
	t := s.test
	a.test = t.name
	// Only the last run waits for the timeout, to confirm the hang.
	if s.example.check == checkTimeout && !t.first.failed() && !a.describes {
		a.hangsAfter = 10*t.first.events + 10_000
	}
	return t.command.perform(t.pkg, a)
}

// estimateCost returns the CPU time of a run. It errs on the high side, because a suite may have
// many failures to shrink.
func (s *shrinker) estimateCost(report *sim.Report) time.Duration {
	const perRun, perEvent, perPlace = 30 * time.Millisecond, 150 * time.Microsecond, time.Microsecond
	if report.Check == checkBudget || report.Check == kernel.CheckSpinning {
		return s.test.command.budget
	}
	return perRun + time.Duration(report.Events)*perEvent + time.Duration(s.test.first.places)*perPlace
}

// failure returns the run for saving, with the lines of its report.
func (r *shrunkRun) failure(lines []string) *search.Failure {
	return &search.Failure{
		Result: shrink.Result{Script: r.replay.script(), Report: *r.result.summary()},
		Story:  search.Story{Timeline: r.result.output + strings.Join(lines, "\n")},
		Origin: fmt.Sprintf("%s to %d", search.Plural(r.before, "switch"), len(r.replay.schedule.Switches)),
	}
}
