package gotest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
)

// A test is a top-level test, example or fuzz target, with the results of its seeds.
type test struct {
	pkg  *testPackage
	name string

	// The pool guards these until it has finished the test.
	started, running uint64
	cpu              time.Duration
	first            *result // of seed 0
	unsupported      *result
	failures         []*result // without their output
	began            time.Time

	// done is closed when report and elapsed are set.
	done    chan struct{}
	report  report
	elapsed time.Duration
}

// A pool performs the runs of all tests. Its workers share the seeds of the earliest test that has
// any left, so that one test uses all cores and the results come in order.
type pool struct {
	*command
	ctx     context.Context //nolint:containedctx // it lasts as long as the pool
	mutex   sync.Mutex
	changed sync.Cond
	tests   []*test // that are not finished
}

// startPool starts the workers, which end with the context.
func (c *command) startPool(ctx context.Context) *pool {
	p := &pool{command: c, ctx: ctx}
	p.changed.L = &p.mutex
	context.AfterFunc(ctx, func() { p.add(nil) })
	for range c.jobs {
		go p.work()
	}
	return p
}

func (p *pool) add(tests []*test) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.tests = append(p.tests, tests...)
	p.progress.addTests(len(tests))
	p.changed.Broadcast()
}

func (p *pool) work() {
	for {
		t, number := p.take()
		if t == nil {
			return
		}
		if isLast := p.record(t, number, p.perform(t.pkg, p.attempt(t, number))); isLast {
			t.report = p.judge(t)
			t.elapsed = time.Since(t.began)
			p.progress.endTest(t.report.status == statusFail)
			close(t.done)
		}
	}
}

// attempt returns a test's run with a number, from 0 on.
func (c *command) attempt(t *test, number uint64) attempt {
	if r := c.replay; r != nil {
		return attempt{test: t.name, seed: r.seed, schedule: r.schedule, describes: true, covers: c.cover}
	}
	if number == 0 {
		return c.drawn(t, 0)
	}
	return c.drawn(t, max(c.seeds.First, 1)+number-1)
}

// drawn returns the run of a seed. That of seed 0 has the default order, and shows how many places
// for a switch the test has.
func (c *command) drawn(t *test, seed uint64) attempt {
	a := attempt{test: t.name, seed: seed, covers: c.cover}
	if seed > 0 {
		a.schedule = schedule.Draw(seed, c.delay, t.first.places)
	}
	return a
}

// take waits for the next run. It returns nil when the pool has ended.
func (p *pool) take() (t *test, number uint64) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	for p.ctx.Err() == nil {
		// The first run may show that a test needs no more.
		i := slices.IndexFunc(p.tests, func(t *test) bool { return t.started == 0 || t.first != nil && p.wantsMore(t) })
		if i < 0 {
			p.changed.Wait()
			continue
		}
		t = p.tests[i]
		if t.started == 0 {
			t.began = time.Now()
		}
		t.started++
		t.running++
		p.progress.beginRun(t.name)
		return t, t.started - 1
	}
	return nil, 0
}

func (p *pool) wantsMore(t *test) bool {
	hasTime := p.time == 0 || t.cpu < p.time
	isSlowFailure := slices.ContainsFunc(t.failures, (*result).isSlow)
	hasEnded := p.replay != nil || t.unsupported != nil || isSlowFailure || p.failFast && t.failures != nil
	if p.isDefault && (len(t.failures) >= defaultFailures || !t.first.competed && t.started >= sequentialSeeds) {
		return false
	}
	return t.started < p.seeds.Count()+min(p.seeds.First, 1) && hasTime && !hasEnded
}

// record adds a result, and reports whether it is the test's last.
func (p *pool) record(t *test, number uint64, r *result) (isLast bool) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	defer p.changed.Broadcast()
	t.running--
	t.cpu += r.cpu
	if number == 0 {
		t.first = r
	}
	switch {
	case r.verdict == kernel.Unsupported:
		t.unsupported = r
	case r.failed():
		if isNew := !slices.ContainsFunc(t.failures, r.failsAs); !isNew && number > 0 {
			r.output, r.detail = "", "" // there may be thousands
		}
		t.failures = append(t.failures, r)
	}
	if t.running > 0 || p.wantsMore(t) {
		return false
	}
	p.tests = slices.DeleteFunc(p.tests, func(other *test) bool { return other == t })
	return true
}
