package search

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/watchdog"
	"github.com/ember-cluster/ember/sim/shrink"
)

// This file has what the front ends whose runs share one process do about a step that never
// returns.

// CheckEndlessStep is the check that fails when the watchdog gives a run up. Such a run is not
// shrunk, because each attempt would leave another goroutine running.
const CheckEndlessStep = "endless step"

// DefaultStepLimit is the CPU time of a step without a [Budget]. A usual step takes microseconds.
const DefaultStepLimit = 10 * time.Second

// StepLimit returns the CPU time after which a step is given up. The CPU time of a whole run cannot
// be measured in a shared process, but a run has used its budget once one of its steps has.
func (c *Controls) StepLimit() time.Duration { return cmp.Or(c.Budget, DefaultStepLimit) }

// StepLimitFromEnvironment is [Controls.StepLimit] for a command that obeys no other control.
func StepLimitFromEnvironment() (time.Duration, error) {
	c := &Controls{sources: map[*Control]string{}}
	err := c.override(Texts{Budget: Budget.FromEnvironment()}, func(control *Control) string { return control.Variable })
	return c.StepLimit(), err
}

// ReportOfHang returns the report of a run that the watchdog has given up, or nil if err is not its
// error.
func ReportOfHang(err error, scenario string, seed uint64) *sim.Report {
	hang, ok := errors.AsType[*watchdog.Hang](err)
	if !ok {
		return nil
	}
	return &sim.Report{
		Seed: seed, Scenario: scenario, Verdict: sim.Stalled, Check: CheckEndlessStep, Detail: hang.Error(),
		VirtualTime: hang.Virtual, Events: hang.Events,
	}
}

// Unshrunk returns the failure of a run that cannot be repeated to shrink or explain it.
func Unshrunk(script sim.Script, run *Run) *Failure {
	report := sim.Report{Verdict: sim.Verdict(run.Verdict), Check: run.Check, Detail: run.Detail, VirtualTime: run.Virtual}
	return &Failure{Result: shrink.Result{Script: script, Report: report}, Story: Story{Timeline: report.Ending()}}
}

// RejectHangs changes the options of [shrink.Shrink] so that a candidate with an endless step
// counts as one that passes, and maxAbandoned of them end the shrinking. Their First and Stop must
// be set.
func RejectHangs(options shrink.Options, stepLimit time.Duration) shrink.Options {
	first, stop := options.First, options.Stop
	var hangs atomic.Int64
	options.First = func(n int, holds func(i int) bool) int {
		return first(n, func(i int) bool {
			fails, err := watchdog.Run(stepLimit, func() (bool, error) { return holds(i), nil })
			if err != nil {
				hangs.Add(1)
			}
			return fails
		})
	}
	options.Stop = func() bool { return stop() || hangs.Load() >= maxAbandoned }
	return options
}

// maxAbandoned is the number of steps that were given up and still run, at which a search ends.
// They would leave little CPU time for further runs.
const maxAbandoned = 8

// TooManyHangs says why a search has ended early, if [Result.Exhausted] is set.
var TooManyHangs = fmt.Sprintf("the sweep has ended early, because %d steps have not returned", maxAbandoned)
