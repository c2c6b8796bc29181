package gotest

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/internal/search"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/sweep"
)

// A report is what the command prints about a test.
type report struct {
	status string // statusPass, statusFail or statusNotSimulated
	output string // of the test binary in one run
	// lines follow the test's own log.
	lines []string
	// shrunk has the runs that -save writes.
	shrunk []*search.Failure
}

const statusPass, statusFail, statusNotSimulated = "PASS", "FAIL", "SKIP"

func (r *result) failsAs(other *result) bool {
	return r.verdict == other.verdict && r.check == other.check
}

// isSlow reports whether a failure takes too long to be repeated.
func (r *result) isSlow() bool { return r.check == checkBudget || r.check == kernel.CheckSpinning }

// judge returns the report of a test whose seeds have all run.
func (c *command) judge(ctx context.Context, t *test) report {
	passes := len(t.found.Failures) == 0
	switch {
	case passes && t.unsupported != nil:
		return notSimulated(t.unsupported.detail)
	case passes && c.replay != nil:
		return report{status: statusPass, output: t.first.output, lines: []string{
			"embersim: the run passes. An edit can move its switches and leave the bug, so run the test without -replay too.",
		}}
	case passes:
		return report{status: statusPass, output: t.first.output}
	case c.replay != nil:
		heading := fmt.Sprintf("embersim: the run fails. It has made %s.", search.Plural(len(t.first.switches), "switch"))
		return report{status: statusFail, output: t.first.output, lines: slices.Concat(details(t.first), []string{heading}, story(t.first))}
	case t.alwaysFails() && !t.lacksNothing:
		// The user must be able to see that this is the cause.
		r := notSimulated("it fails after " + t.first.lacked)
		r.output, r.lines = t.first.output, append(details(t.first), r.lines...)
		return r
	}
	return c.explain(ctx, t)
}

func (t *test) alwaysFails() bool { return len(t.found.Failures) == t.found.Trials }

func notSimulated(reason string) report {
	return report{status: statusNotSimulated, lines: []string{"embersim: not simulated: " + reason}}
}

// explain shrinks one failure of a test, and names the other ways in which it fails. It shrinks
// those too if the user has asked to keep going, or to save them.
func (c *command) explain(ctx context.Context, t *test) report {
	count := fmt.Sprintf("embersim: %d of %d seeds fail.", len(t.found.Failures), t.found.Trials)
	if t.found.Trials == 1 {
		count = "embersim: the only seed that has run fails."
	}
	groups := search.Groups(t.seriousFirst())
	r := c.explainGroup(ctx, t, groups[0], count)

	const mostNamed = 3
	wantsAll := c.controls.IsSet(search.KeepGoing) || c.controls.IsSet(search.Save)
	for i, group := range groups[1:] {
		run := &group.Runs[0]
		line := fmt.Sprintf("It fails in another way (%s) with %s.", run.Check, strings.Join(c.seedFlags(fmt.Sprint(run.Seed)), " "))
		if wantsAll && c.controls.KeepGoing {
			other := c.explainGroup(ctx, t, group, fmt.Sprintf("embersim: %d of the seeds fail in that way.", len(group.Runs)))
			r.lines = slices.Concat(r.lines, []string{line}, other.lines)
			r.shrunk = append(r.shrunk, other.shrunk...)
		} else if i < mostNamed {
			r.lines = append(r.lines, line)
		}
	}
	return r
}

// seriousFirst returns the failures without a delay, and then the others.
func (t *test) seriousFirst() []sweep.Run {
	var punctual, delayed []sweep.Run
	for _, run := range t.found.Failures {
		if t.delays(run.Seed) {
			delayed = append(delayed, run)
		} else {
			punctual = append(punctual, run)
		}
	}
	return append(punctual, delayed...)
}

// delays reports whether a seed can delay goroutines.
func (t *test) delays(seed uint64) bool { return t.command.drawn(t, seed).schedule.DelayBudget > 0 }

// explainGroup returns the report of one way to fail. count says how many seeds fail.
func (c *command) explainGroup(ctx context.Context, t *test, group search.Group, count string) report {
	example := t.examples[group.Signature]
	small := (&shrinker{t, example}).shrink(ctx, group)
	if small == nil {
		lines := append(details(example), count)
		// Shrinking may have taken a run that is only slow for one that times out.
		if !example.isSlow() && example.check != checkTimeout {
			lines = append(lines, "It does not repeat, so the test depends on something that is not simulated, such as an address.")
		}
		lines = append(lines, "To run the seed again:", "    "+c.commandLine(t, c.seedFlags(fmt.Sprint(example.seed))...))
		return report{status: statusFail, output: example.output, lines: lines}
	}
	lines := append(details(small.result), count+" "+diagnosis(small.replay, t.alwaysFails()))
	lines = append(lines, story(small.result)...)
	if !small.isMinimal {
		lines = append(lines, search.StoppedShrinking)
	}
	lines = append(lines, "To repeat this run (add -debug for Delve):", "    "+c.commandLine(t, "-replay="+small.replay.word()))
	return report{status: statusFail, output: small.result.output, lines: lines, shrunk: []*search.Failure{small.failure(lines)}}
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

func (c *command) seedFlags(seed string) []string {
	flags := []string{"-seeds=" + seed + ".." + seed}
	if c.delay != defaultDelay {
		flags = append(flags, "-delay="+c.delay.String())
	}
	return flags
}
