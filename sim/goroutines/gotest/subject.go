package gotest

import (
	"context"
	"sync"
	"time"

	"github.com/ember-cluster/ember/internal/search"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
)

// A test is a top-level test, example or fuzz target. It is the subject of one search.
type test struct {
	command *command
	pkg     *testPackage
	name    string
	// first is the result of the first run, which ends before another begins.
	first *result

	// mutex guards these while the seeds run.
	mutex       sync.Mutex
	unsupported *result
	// examples has one failure for each signature, with its whole output.
	examples map[string]*result
	// lacksNothing is set once a run has failed without trying to use the real machine.
	lacksNothing bool

	// outcomes is kept for -save.
	outcomes []*search.Outcome

	// done is closed when the following fields are set.
	done    chan struct{}
	found   *search.Result
	report  report
	elapsed time.Duration
	err     error // from saving the results
}

// start adds the search of a test to the pool.
func (c *command) start(ctx context.Context, pool *search.Pool, t *test) {
	strategy := &zeroFirst{test: t, rest: search.Consecutive(c.controls), isFrugal: c.isDefault}
	s := search.Search{Subject: t, Strategy: strategy, Controls: c.controls, CountsCPU: true, Observe: t.keep}
	pool.Add(s, func(found *search.Result) {
		if ctx.Err() != nil {
			return
		}
		t.found = found
		t.report = c.judge(ctx, t)
		t.err = c.save(t)
		t.elapsed = time.Since(found.Began)
		c.progress.endTest(t.report.status == statusFail)
		close(t.done)
	})
}

// Run implements search.Subject.
func (t *test) Run(trial search.Trial) (search.Outcome, error) {
	c := t.command
	c.progress.beginRun(t.name)
	a := c.drawn(t, trial.Seed)
	if c.replay != nil {
		a.seed, a.schedule, a.describes = c.replay.seed, c.replay.schedule, true
	}
	r := c.perform(t.pkg, a)
	t.record(r)
	outcome := search.OutcomeOf(r.summary())
	outcome.CPU = r.cpu
	outcome.Skipped = r.verdict == kernel.Unsupported
	outcome.Final = outcome.Skipped || r.isSlow() || c.replay != nil
	return outcome, nil
}

// drawn returns the run of a seed.
func (c *command) drawn(t *test, seed uint64) attempt {
	a := attempt{test: t.name, seed: seed, covers: c.cover}
	if seed > 0 {
		a.schedule = schedule.Draw(seed, c.delay, t.first.places)
	}
	return a
}

// record keeps what the report needs of a result.
func (t *test) record(r *result) {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if t.first == nil {
		t.first = r
	}
	if r.verdict == kernel.Unsupported {
		t.unsupported = r
	}
	if !r.failed() {
		return
	}
	t.lacksNothing = t.lacksNothing || r.lacked == ""
	signature := r.summary().Signature()
	if example := t.examples[signature]; example == nil || r.seed < example.seed {
		t.examples[signature] = r
	}
}
