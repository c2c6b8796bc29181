package gotest

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/shrink"
)

// A shrinker looks for the run of a test that fails as an example does, with the fewest switches.
type shrinker struct {
	part     *part
	group    *group
	example  *result
	deadline time.Time
	cancel   <-chan struct{}
	cpu      time.Duration // that its runs have taken
}

// A shrunkRun is what a shrinker has found.
type shrunkRun struct {
	replay    *replay
	result    *result // with the story
	before    int     // the number of switches that the seed has made
	isMinimal bool
}

// shrink shrinks one run of the example's group. It returns nil if the failure does not repeat.
func (s *shrinker) shrink() *shrunkRun {
	if s.example.isSlow() {
		return nil
	}
	run := s.chooseRun()
	if run == nil {
		return nil
	}
	return s.shrinkRun(run)
}

// shrinkRun shrinks a run that has failed as the example does. It returns nil if the failure does not
// repeat.
func (s *shrinker) shrinkRun(run *replay) *shrunkRun {
	before := len(run.schedule.Switches)
	s.removeTests(run)
	// The pool's other workers are busy with other tests.
	limits := search.Limits{Jobs: 1, For: s.part.controls.ShrinkFor, Cancel: s.cancel, Improved: s.improved}
	if limits.For == 0 {
		limits.Deadline = s.deadline
	}
	options := shrink.Options{Run: s.attempt, Reductions: schedule.Reductions}
	small, err := shrink.Shrink(run.script(), limits.Start().Apply(options))
	if err != nil {
		return nil
	}
	run.schedule, _ = schedule.Of(&small.Script) // an earlier run has parsed it
	s.removeTests(run)
	if !small.Complete {
		s.removeKinds(run)
	}
	shown := s.perform(attempt{scope: run.scope, seed: run.seed, schedule: run.schedule, describes: true})
	if !shown.failsAs(s.example) {
		return nil
	}
	run.schedule.Switches = shown.switches // without those that it no longer reaches
	s.showSelects(run, shown)
	return &shrunkRun{replay: run, result: shown, before: before, isMinimal: small.Complete}
}

// improved passes a smaller run on to the early notice of the failure.
func (s *shrinker) improved(script sim.Script, _ *sim.Report) {
	if better, err := replayOf(&script); err == nil {
		s.part.notices.update(s.part, better)
	}
}

// chooseRun runs the first failures again, and returns the one with the fewest switches, or nil if
// none repeats. Shrinking works best from few switches, and the seeds differ much in that.
func (s *shrinker) chooseRun() (best *replay) {
	const candidates = 5
	p, seeds, spent := s.part, s.group.seeds, time.Duration(0)
	for _, seed := range seeds[:min(len(seeds), candidates)] {
		isLessSerious := p.delays(seed) != p.delays(seeds[0])
		if best != nil && (isLessSerious || len(best.schedule.Switches) == 0 || spent > search.ShrinkWork/4 || !s.hasTime()) {
			break
		}
		again := s.perform(attempt{scope: p.scope, seed: seed, schedule: p.drawn(seed).schedule, records: true})
		spent += again.cpu
		if again.failsAs(s.example) && (best == nil || len(again.switches) < len(best.schedule.Switches)) {
			best = p.replayOf(again)
		}
	}
	return best
}

// replayOf returns the replay of a run that has recorded its switches.
func (p *part) replayOf(r *result) *replay {
	return &replay{scope: p.scope, seed: r.seed, schedule: schedule.Schedule{Switches: r.switches}}
}

// removeKinds removes all delays, or all switches, if the run still fails. The diagnosis says that
// it needs them, which unfinished shrinking has not shown.
func (s *shrinker) removeKinds(run *replay) {
	punctual := slices.DeleteFunc(slices.Clone(run.schedule.Switches), func(one emberabi.Switch) bool { return one.Kind == emberabi.Delay })
	for _, fewer := range [][]emberabi.Switch{nil, punctual} {
		a := run.attempt()
		a.schedule.Switches = fewer
		if len(fewer) < len(run.schedule.Switches) && s.fails(a) {
			run.schedule = a.schedule
		}
	}
}

func (s *shrinker) hasTime() bool {
	select {
	case <-s.cancel:
		return false
	default:
		return time.Now().Before(s.deadline)
	}
}

func (s *shrinker) attempt(script sim.Script, most uint64) (sim.Report, error) {
	run, err := replayOf(&script)
	if err != nil {
		return sim.Report{}, err
	}
	a := run.attempt()
	a.until = most
	return *s.perform(a).summary(), nil
}

func (s *shrinker) fails(a attempt) bool { return s.perform(a).failsAs(s.example) }

func (s *shrinker) perform(a attempt) *result {
	p := s.part
	a.abandonAt = time.Time{}
	a.countsLeak = func(leak stacks.Leak) bool {
		// In this order, because isHarmless is valid only after the search, and no leak is shrunk before.
		return slices.Contains(s.group.findings, p.test.leakFinding(leak)) && !p.isHarmless(leak)
	}
	// Only the last run waits for the timeout, to confirm the hang.
	if s.example.check == checkTimeout && p.first.completed() && !a.describes && a.scope.mode == p.scope.mode {
		a.hangsAfter = 10*p.first.events + 10_000
	}
	r := p.try(a)
	s.cpu += r.cpu
	if p.countsEveryFailure(r) && !slices.Contains(p.findingsOf(r), s.group.findings[0]) {
		r.check = "another failure" // the check names only the first
	}
	return r
}

// failure returns the run for saving, with the lines of its report.
func (r *shrunkRun) failure(lines []string) *search.Failure {
	return &search.Failure{
		Result: shrink.Result{Script: r.replay.script(), Report: *r.result.summary()},
		Story:  search.Story{Timeline: r.result.output + strings.Join(lines, "\n")},
		Origin: fmt.Sprintf("%s to %d", search.Plural(r.before, "switch"), len(r.replay.schedule.Switches)),
	}
}
