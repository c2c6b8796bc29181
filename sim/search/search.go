package search

import (
	"cmp"
	"context"
	"time"

	"github.com/ember-cluster/ember/sim/internal/watchdog"
)

// A Search runs the trials of a strategy on a subject. It ends when the strategy has no more, when
// its time is up, or at a failure unless it is to keep going. The first three fields are required.
type Search struct {
	Subject  Subject
	Strategy Strategy
	Controls *Controls
	// Plan tells the tally which marks and features exist.
	Plan Plan
	// AtLeast is the number of trials that run even if the time is up. One always does.
	AtLeast int
	// Rank, if not nil, is asked again whenever a trial starts or ends. A pool prefers the search
	// with the lowest rank.
	Rank func(started int) int64
	// Observe is called with each outcome that is not skipped, one call at a time. An error ends
	// the search.
	Observe func(*Outcome) error
}

// A Result is what a search has found.
type Result struct {
	// Tally counts the runs, and has the failures in the order of their seeds.
	*Tally
	// Trials also counts those that were skipped.
	Trials int
	// Seeds has the seeds of the first trial and of the last.
	Seeds Range
	Began time.Time
	// Latest is the run that has ended last.
	Latest Run
	// Faults and MarkHits are sums over all runs.
	Faults   map[string]int64
	MarkHits map[string]uint64
	// Exhausted is set if steps that never return have ended the search.
	Exhausted bool
	// Err is the error that has ended the search, if one has.
	Err error
}

// Run performs the search in a pool of its own. If ctx ends, it returns after the runs in progress.
func (s Search) Run(ctx context.Context) *Result {
	done := make(chan *Result, 1)
	pool := StartPool(ctx, s.Controls.Jobs)
	pool.Add(s, func(r *Result) { done <- r })
	pool.Close()
	return <-done
}

// progress is the state of a search. The mutex of its pool guards it.
type progress struct {
	Search
	result  Result
	rank    int64
	running int  // trials that have no outcome yet
	stopped bool // no further trial may start
	done    func(*Result)
}

func newProgress(s Search, done func(*Result)) *progress {
	result := Result{Tally: NewTally(s.Plan), Faults: map[string]int64{}, MarkHits: map[string]uint64{}}
	return &progress{Search: s, result: result, done: done}
}

// next starts a trial, if one may start now.
func (p *progress) next() (Trial, bool) {
	if p.stopped || p.isOutOfTime() {
		return Trial{}, false
	}
	trial, ok := p.Strategy.Next()
	if !ok {
		return Trial{}, false
	}
	if p.result.Trials == 0 {
		p.result.Began = time.Now()
		p.result.Seeds.First = trial.Seed
	}
	p.result.Seeds.Last = trial.Seed
	p.result.Trials++
	p.running++
	return trial, true
}

func (p *progress) isOutOfTime() bool {
	if p.Controls.For <= 0 || p.result.Trials < max(p.AtLeast, 1) {
		return false
	}
	return time.Since(p.result.Began) >= p.Controls.For
}

// record ends a trial.
func (p *progress) record(trial Trial, outcome *Outcome, err error) {
	p.running--
	p.result.Wall = time.Since(p.result.Began)
	if err == nil {
		outcome.Seed, outcome.Mix = trial.Seed, trial.Mix
		p.Strategy.Learn(outcome)
		err = p.count(outcome)
	}
	p.result.Err = cmp.Or(p.result.Err, err)
	stopsAtFailure := outcome.Failed() && !p.Controls.KeepGoing
	if outcome.Check == CheckEndlessStep && watchdog.Abandoned() >= maxAbandoned {
		p.result.Exhausted = true
	}
	if err != nil || outcome.Final || stopsAtFailure || p.result.Exhausted {
		p.stopped = true
	}
}

func (p *progress) count(outcome *Outcome) error {
	if outcome.Skipped {
		return nil
	}
	p.result.Add(outcome.Run)
	p.result.Latest = outcome.Run
	for kind, count := range outcome.Faults {
		p.result.Faults[kind] += count
	}
	for name, hits := range outcome.Marks {
		p.result.MarkHits[name] += hits
	}
	if p.Observe == nil {
		return nil
	}
	return p.Observe(outcome)
}

// finish hands over the result of a search that has left its pool.
func (p *progress) finish() {
	p.result.Sort()
	p.done(&p.result)
}
