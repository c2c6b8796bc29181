package gotest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
	"github.com/ember-cluster/ember/sim/shrink"
)

// A report is what the command prints about a test.
type report struct {
	status string // statusPass, statusFail or statusNotSimulated
	output string // of the test binary in one run
	// lines follow the test's own log.
	lines []string
}

const statusPass, statusFail, statusNotSimulated = "PASS", "FAIL", "SKIP"

func (r *result) failsAs(other *result) bool {
	return r.verdict == other.verdict && r.check == other.check
}

// isSlow reports whether a failure takes too long to be repeated.
func (r *result) isSlow() bool { return r.check == checkBudget || r.check == kernel.CheckSpinning }

// judge returns the report of a test whose seeds have all run.
func (c *command) judge(t *test) report {
	lacksNothing := func(r *result) bool { return r.lacked == "" }
	alwaysFails := uint64(len(t.failures)) == t.started
	switch {
	case len(t.failures) == 0 && t.unsupported != nil:
		return notSimulated(t.unsupported.detail)
	case len(t.failures) == 0 && c.replay != nil:
		return report{status: statusPass, output: t.first.output, lines: []string{
			"embersim: the run passes. An edit can move its switches and leave the bug, so run the test without -replay too.",
		}}
	case len(t.failures) == 0:
		return report{status: statusPass, output: t.first.output}
	case c.replay != nil:
		heading := fmt.Sprintf("embersim: the run fails. It has made %s.", plural(uint64(len(t.first.switches)), "switch"))
		return report{status: statusFail, output: t.first.output, lines: slices.Concat(details(t.first), []string{heading}, story(t.first))}
	case alwaysFails && !slices.ContainsFunc(t.failures, lacksNothing):
		// The user must be able to see that this is the cause.
		r := notSimulated("it fails after " + t.first.lacked)
		r.output, r.lines = t.first.output, append(details(t.first), r.lines...)
		return r
	}
	return c.explain(t)
}

func notSimulated(reason string) report {
	return report{status: statusNotSimulated, lines: []string{"embersim: not simulated: " + reason}}
}

// explain shrinks one failure of a test, and counts the others.
func (c *command) explain(t *test) report {
	// A failure without a delay is the more serious, and the lowest seed makes the choice
	// repeatable.
	slices.SortFunc(t.failures, func(a, b *result) int { return cmp.Or(compareFlags(a.delayed, b.delayed), cmp.Compare(a.seed, b.seed)) })
	same := slices.DeleteFunc(slices.Clone(t.failures), func(r *result) bool { return !r.failsAs(t.failures[0]) })
	count := fmt.Sprintf("embersim: %d of %d seeds fail.", len(t.failures), t.started)
	if t.started == 1 {
		count = "embersim: the only seed that has run fails."
	}

	small, shown := c.shrink(t, same)
	lines := details(shown)
	if small == nil {
		lines = append(lines, count)
		// Shrinking may have taken a run that is only slow for one that times out.
		if !shown.isSlow() && shown.check != checkTimeout {
			lines = append(lines, "It does not repeat, so the test depends on something that is not simulated, such as an address.")
		}
		lines = append(lines, "To run the seed again:", "    "+c.commandLine(t, c.seedFlags(shown.seed)...))
		return report{status: statusFail, output: shown.output, lines: lines}
	}
	lines = append(lines, count+" "+diagnosis(small, uint64(len(t.failures)) == t.started))
	lines = append(lines, story(shown)...)
	lines = append(lines, "To repeat this run (add -debug for Delve):", "    "+c.commandLine(t, "-replay="+small.word()))
	return report{status: statusFail, output: shown.output, lines: append(lines, c.otherFailures(t)...)}
}

func compareFlags(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

func details(r *result) []string {
	if r.detail == "" {
		return nil
	}
	return strings.Split(r.detail, "\n")
}

// story returns the last switches of a run.
func story(r *result) []string {
	const most = 30
	if omitted := len(r.story) - most; omitted > 0 {
		return append([]string{fmt.Sprintf("  after %d earlier switches:", omitted)}, r.story[omitted:]...)
	}
	return r.story
}

// diagnosis says what a shrunk failure needs.
func diagnosis(small *replay, always bool) string {
	switch delay := small.schedule.Delay(); {
	case delay > 0:
		return fmt.Sprintf("This one fails only if a goroutine is late, here by %v:", delay)
	case len(small.schedule.Switches) > 0:
		return "This one needs no delay, only this order:"
	case always:
		return "The order of the goroutines does not matter."
	}
	return "This one needs no switch: each goroutine runs until it blocks, and the seed decides selects, maps and random numbers."
}

// otherFailures names a seed for each of the first other ways in which a test fails.
func (c *command) otherFailures(t *test) (lines []string) {
	const most = 3
	seen := []*result{t.failures[0]}
	for _, r := range t.failures {
		if len(lines) < most && !slices.ContainsFunc(seen, r.failsAs) {
			seen = append(seen, r)
			lines = append(lines, fmt.Sprintf("It fails in another way (%s) with %s.", r.check, strings.Join(c.seedFlags(r.seed), " ")))
		}
	}
	return lines
}

func (c *command) seedFlags(seed uint64) []string {
	flags := []string{fmt.Sprintf("-seeds=%d..%[1]d", seed)}
	if c.delay != defaultDelay {
		flags = append(flags, "-delay="+c.delay.String())
	}
	return flags
}

// Shrinking ends after so many runs or so much CPU time, whichever comes first.
const mostShrinkRuns, mostShrinkTime = 2000, 20 * time.Second

// shrink returns the run with the fewest switches that fails as the given ones do, and its result.
// The run is nil if the failure does not repeat.
func (c *command) shrink(t *test, same []*result) (*replay, *result) {
	original := slices.MaxFunc(same, func(a, b *result) int { return len(a.output+a.detail) - len(b.output+b.detail) }) // one has them
	if original.isSlow() {
		return nil, original
	}
	runs, used := 0, time.Duration(0)
	try := func(a attempt) *result {
		a.test = t.name
		// Only the last run waits for the timeout, to confirm the hang.
		if original.check == checkTimeout && !t.first.failed() && !a.describes {
			a.hangsAfter = 10*t.first.events + 10_000
		}
		r := c.perform(t.pkg, a)
		runs, used = runs+1, used+r.cpu
		return r
	}
	// Shrinking works best from few switches, and the seeds differ much in that.
	const candidates = 5
	var best *replay
	for _, r := range same[:min(len(same), candidates)] {
		if best != nil && (r.delayed != same[0].delayed || used > mostShrinkTime/4) {
			break
		}
		again := try(attempt{seed: r.seed, schedule: c.drawn(t, r.seed).schedule, records: true})
		if again.failsAs(r) && (best == nil || len(again.switches) < len(best.schedule.Switches)) {
			best = &replay{test: t.name, seed: r.seed, schedule: schedule.Schedule{Switches: again.switches}}
		}
	}
	if best == nil {
		return nil, original
	}

	var script sim.Script
	best.schedule.Write(&script)
	small, err := shrink.Shrink(script, shrink.Options{
		Reductions: schedule.Reductions,
		Stop:       func() bool { return runs >= mostShrinkRuns || used >= mostShrinkTime },
		Run: func(script sim.Script, most uint64) (sim.Report, error) {
			order, err := schedule.Of(&script)
			r := try(attempt{seed: best.seed, schedule: order, until: most})
			return sim.Report{Verdict: r.verdict, Check: r.check, Events: r.events}, err
		},
	})
	if err != nil {
		return nil, original
	}
	best.schedule, _ = schedule.Of(&small.Script) // the script has been run
	shown := try(attempt{seed: best.seed, schedule: best.schedule, describes: true})
	if !shown.failsAs(original) {
		return nil, original
	}
	best.schedule.Switches = shown.switches // without those that it no longer reaches
	return best, shown
}
