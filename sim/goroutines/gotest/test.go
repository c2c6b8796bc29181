package gotest

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/sim/search"
)

// A test is a top-level test, example or fuzz target, or the parallel tests of a package together.
// Each of its parts has a search, and it is judged when all of those have ended.
type test struct {
	command *command
	pkg     *testPackage
	name    string
	number  int // its position in the output
	whole   *part
	// isPackage is set if it stands for the plain run of a whole package. Its name cannot show that,
	// because an ordinary test may be called TestMain.
	isPackage bool

	// surveyed is closed when whole.first and the following fields are set.
	surveyed  chan struct{}
	began     time.Time
	subtests  []*part // each after its own subtests
	undivided *result // the survey's first run, which omits no subtest

	// subtestOrders is shared, so that the cases of a table do not each explore the same code.
	subtestOrders orders
	// pending counts what must end before the test is judged.
	pending atomic.Int32

	// done is closed when the reports of the parts and the following fields are set.
	done chan struct{}
	// findings has the failures that were reported, and known those that the baseline has excused.
	findings, known []finding
	// additions has what -write-baseline adds for the test.
	additions []addition
	// inherited has what -write-baseline adds for the tests of which ParallelTests consists.
	inherited []entry
	// fullLogs has failed runs that are closer to those of go test than the runs in the reports.
	fullLogs    []fullLog
	notes       []string
	sharedNotes []sharedNote
	// plainRuns has the runs that plainRun has returned, and ranPlain is set if the first stands in for
	// a part that is not simulated.
	plainRuns []*plainRun
	ranPlain  bool
	elapsed   time.Duration
	err       error
}

func (c *command) newTest(p *testPackage, s scope) *test {
	c.tests++
	t := &test{command: c, pkg: p, name: s.testName(), number: c.tests, surveyed: make(chan struct{}), done: make(chan struct{})}
	t.whole = t.newPart(t.name, s)
	t.whole.orders = &orders{}
	return t
}

// parts returns the narrowest first, because those give the simplest report of a failure.
func (t *test) parts() []*part { return append(slices.Clone(t.subtests), t.whole) }

func (t *test) has(status string) bool {
	return slices.ContainsFunc(t.parts(), func(p *part) bool { return p.report.status == status })
}

// hasRun reports whether some part of the test has got a verdict, in the simulator or in a plain run.
func (t *test) hasRun() bool {
	return slices.ContainsFunc(t.parts(), func(p *part) bool { return p.report.status != statusNotSimulated })
}

// start adds the search of the whole test to the pool. Its first run adds those of the subtests.
func (t *test) start(ctx context.Context, pool *search.Pool) {
	t.whole.afterFirst = func() {
		for _, p := range t.subtests {
			p.start(ctx, pool)
		}
		close(t.surveyed)
	}
	t.whole.start(ctx, pool)
}

// release judges the test, unless something else is pending.
func (t *test) release(ctx context.Context) {
	if t.pending.Add(-1) > 0 || ctx.Err() != nil {
		return
	}
	c := t.command
	for _, p := range t.parts() {
		p.report = p.judge(ctx)
	}
	t.noteLeaks()
	t.noteStresses()
	t.noteEmptySelection()
	t.keepUndividedLog()
	t.judgePlain(ctx)
	if ctx.Err() != nil { // the signal may have ended a plain run
		return
	}
	t.save()
	t.elapsed = time.Since(t.began)
	c.progress.endTest(t.has(statusFail))
	close(t.done)
}

// unexplored returns the parts that have run only in the default order. A subtest that has no seeds
// of its own shares those of the whole test.
func (t *test) unexplored() (names []string) {
	if t.whole.first == nil || t.whole.runs > 1 || t.command.replay != nil {
		return nil
	}
	parts := t.subtests
	if len(parts) == 0 {
		parts = t.parts()
	}
	for _, p := range parts {
		if p.runs <= 1 && p.report.status == statusPass && p.unsupported == nil {
			names = append(names, p.name)
		}
	}
	return names
}
