package search

import (
	"cmp"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/watchdog"
	"github.com/ember-cluster/ember/sim/shrink"
)

// ShrinkWork is the CPU time after which shrinking ends by default. Unlike real time, it lets a busy
// machine get about as far as an idle one.
const ShrinkWork = time.Minute

// Limits says what the shrinking of one failure may use, and who follows it. Only Jobs is required.
type Limits struct {
	Jobs int
	// For, if not 0, is a real time that replaces ShrinkWork.
	For time.Duration
	// Deadline, if not zero, is when the report is due. Shrinking takes at most half of the time
	// until then.
	Deadline time.Time
	// Cancel ends shrinking when it is closed.
	Cancel <-chan struct{}
	// Progress and Improved are as in shrink.Options.
	Progress func(shrink.Progress)
	Improved func(sim.Script, *sim.Report)

	began     time.Time
	cpuBefore time.Duration
	// reserve is the fraction of each limit that is kept for later.
	reserve float64
}

// Start returns the limits with their clocks running. All copies of the result share one budget.
func (l Limits) Start() Limits {
	l.began, l.cpuBefore = time.Now(), watchdog.FamilyCPU()
	return l
}

// Reserve returns limits that leave a fraction of the budget for a later call of [shrink.Shrink].
func (l Limits) Reserve(fraction float64) Limits {
	l.reserve = fraction
	return l
}

// Apply adds started limits to the options of a call of [shrink.Shrink]. The options' own Budget
// replaces ShrinkWork, and their own Cost replaces the measured CPU time.
func (l Limits) Apply(options shrink.Options) shrink.Options {
	work := cmp.Or(options.Budget, ShrinkWork)
	switch {
	case options.Cost == nil:
		options.Budget = 0
	case l.For == 0:
		options.Budget, work = work, 0
	}
	options.First = func(n int, holds func(i int) bool) int { return First(n, l.Jobs, holds) }
	options.Stop = func() bool { return l.areReached(work) }
	progress, improved := options.Progress, options.Improved
	options.Progress = func(p shrink.Progress) {
		if l.Progress != nil {
			l.Progress(p)
		}
		if progress != nil {
			progress(p)
		}
	}
	options.Improved = func(script sim.Script, report *sim.Report) {
		if l.Improved != nil {
			l.Improved(script, report)
		}
		if improved != nil {
			improved(script, report)
		}
	}
	return options
}

func (l Limits) isCanceled() bool {
	select {
	case <-l.Cancel:
		return true
	default:
		return false
	}
}

// areReached reports whether shrinking must end. work limits the CPU time, unless it is not positive.
func (l Limits) areReached(work time.Duration) bool {
	if l.isCanceled() {
		return true
	}
	exceeds := func(used, limit time.Duration) bool { return float64(used) >= (1-l.reserve)*float64(limit) }
	elapsed := time.Since(l.began)
	if !l.Deadline.IsZero() && exceeds(elapsed, l.Deadline.Sub(l.began)/2) {
		return true
	}
	if l.For != 0 {
		return exceeds(elapsed, l.For)
	}
	// Other tests may share the process, but the jobs cannot have used more than a core each.
	cpu := min(watchdog.FamilyCPU()-l.cpuBefore, time.Duration(l.Jobs)*elapsed)
	return work > 0 && exceeds(cpu, work)
}

// ProgressLines returns a Limits.Progress that prints a line about every ten seconds.
func ProgressLines(seed uint64, print func(line string)) func(shrink.Progress) {
	const interval = 10 * time.Second
	printed := time.Now()
	return func(p shrink.Progress) {
		if time.Since(printed) >= interval {
			printed = time.Now()
			print(fmt.Sprintf("shrinking seed %d: %s and %s are left (trying %s)",
				seed, Plural(p.Faults, "fault"), Plural(p.Inputs, "input"), p.Pass))
		}
	}
}
