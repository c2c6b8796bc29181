package gotest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
	"github.com/ember-cluster/ember/sim/search"
)

// A part is a whole test or one of its subtests. It is the subject of one search.
type part struct {
	*command
	test   *test
	name   string
	orders *orders
	cancel <-chan struct{} // is closed when the command is interrupted

	// These are set by the first run, which ends before another begins. first stays nil for a
	// subtest that cannot run apart from the whole test.
	scope      scope
	first      *result
	afterFirst func()
	// among is the scope with the earlier subtests, if the part runs alone and may need them.
	among *scope
	// missing is an omitted subtest that the part may need.
	missing string

	// mutex guards these while the seeds run.
	mutex       sync.Mutex
	unsupported *result
	classes     map[string]*class
	// completed counts the runs that have failed by a leak at most, and alarms the other runs that
	// the baseline does not excuse.
	runs, completed, alarms int
	// firstAlarm and lastNovel are values of runs. A novel run has shown a new order.
	firstAlarm, lastNovel int
	cpu                   time.Duration
	leakCounts            map[string]int // the runs that have leaked at each site
	// varies is set once a run has shown that the seed decides something.
	varies   bool
	stresses stresses

	// constant has the answers of isConstant.
	constant map[finding]bool

	// outcomes is kept for -save.
	outcomes []*search.Outcome
	elapsed  time.Duration
	report   report
}

// A class has the seeds that fail in exactly the same way, and the whole result of the lowest.
type class struct {
	example *result
	seeds   []uint64
}

func (t *test) newPart(name string, s scope) *part {
	return &part{
		command: t.command, test: t, name: name, scope: s, orders: &t.subtestOrders,
		classes: map[string]*class{}, leakCounts: map[string]int{},
	}
}

func (p *part) isWhole() bool { return p == p.test.whole }

// start adds the part's search to the pool.
func (p *part) start(ctx context.Context, pool *search.Pool) {
	p.cancel = ctx.Done()
	strategy := &zeroFirst{part: p, rest: search.Consecutive(p.controls)}
	// Only the strategy knows which failures count, and how the parts share the time.
	unlimited := &search.Controls{KeepGoing: true}
	p.test.pending.Add(1)
	pool.Add(search.Search{Subject: p, Strategy: strategy, Controls: unlimited, Rank: p.rank, Observe: p.keep}, func(found *search.Result) {
		p.elapsed = found.Wall
		p.test.release(ctx)
	})
}

// Run implements search.Subject.
func (p *part) Run(trial search.Trial) (search.Outcome, error) {
	p.progress.beginRun(p.name)
	var r *result
	if trial.Seed == 0 {
		r = p.runFirst()
	} else {
		r = p.try(p.drawn(trial.Seed))
	}
	if r == nil || p.isVoid(r) {
		return search.Outcome{Skipped: true, Final: true}, nil
	}
	if r.completed() {
		r = cmp.Or(p.stress(trial.Seed), r)
	}
	p.record(r)
	outcome := search.OutcomeOf(r.summary())
	outcome.Skipped = r.verdict == kernel.Unsupported
	outcome.Final = outcome.Skipped || r.isSlow() || p.replay != nil
	return outcome, nil
}

// isVoid reports whether a run says nothing about the part.
func (p *part) isVoid(r *result) bool {
	if p.scope.mode == modeParallel { // each test has its own limits, which their sum may exceed
		return r.missed || r.isSlow() || r.verdict == kernel.Unsupported
	}
	isCutShort := r.check == checkTotal && !r.failed() && r != p.first
	return r.missed || isCutShort
}

func (p *part) runFirst() *result {
	if !p.isWhole() {
		if p.first == nil {
			p.probe()
		}
		return p.first
	}
	p.test.began = time.Now()
	switch {
	case p.replay != nil:
		p.first = p.try(attempt{scope: p.scope, seed: p.replay.seed, schedule: p.replay.schedule, describes: true, covers: p.cover})
	case p.scope.mode == modeParallel:
		p.first = p.try(p.drawn(0))
	default:
		p.test.survey()
	}
	p.afterFirst()
	return p.first
}

func (p *part) try(a attempt) *result { return p.perform(p.test.pkg, a) }

// drawn returns the run of a seed.
func (p *part) drawn(seed uint64) attempt {
	a := attempt{scope: p.scope, seed: seed, covers: p.cover, abandonAt: p.clock.abandonAt()}
	if seed == 0 {
		return a
	}
	a.schedule = p.drawSchedule(seed, p.delay)
	if adopted := p.stresses.adopted.Load(); adopted != nil && adopted.seed == seed {
		a.schedule = adopted.schedule
	}
	if p.scope.mode != modeParallel { // see isVoid
		a.suspectAfter = 10 * p.first.cpu
	}
	return a
}

// drawSchedule keeps the sum of the delays a little below the limit. Many seeds use up their budget,
// and would otherwise tie with every sleep of that round length.
func (p *part) drawSchedule(seed uint64, limit time.Duration) schedule.Schedule {
	s := schedule.Draw(seed, limit, p.first.places)
	s.DelayBudget -= s.DelayBudget / 20
	return s
}

// record keeps what the strategy and the report need of a result.
func (p *part) record(r *result) {
	isNovel := p.orders.add(r.orders)
	p.mutex.Lock()
	defer p.mutex.Unlock()
	p.runs++
	p.cpu += r.cpu
	p.varies = p.varies || !r.isLike(p.first)
	if isNovel {
		p.lastNovel = p.runs
	}
	for _, leak := range r.leaks {
		p.leakCounts[leak.Site]++
	}
	switch {
	case r.verdict == kernel.Unsupported:
		p.unsupported = r
	case r.completed():
		p.completed++
	case slices.ContainsFunc(p.findingsOf(r), func(f finding) bool { return !p.baseline.has(p.test.pkg, f) }):
		p.alarms++
		if p.alarms == 1 {
			p.firstAlarm = p.runs
			p.clock.reserve(r.cpu)
			p.announce(r.seed)
		}
	}
	if r.failed() {
		p.classify(r)
	}
}

// announce starts the notice of a failure, unless an interrupt may have caused that.
func (p *part) announce(seed uint64) {
	select {
	case <-p.cancel:
	default:
		p.notices.add(p, seed)
	}
}

func (p *part) classify(r *result) {
	key := fmt.Sprint(p.findingsOf(r), r.leaks, r.lacked == "")
	if p.classes[key] == nil {
		p.classes[key] = &class{example: r}
	}
	c := p.classes[key]
	c.seeds = append(c.seeds, r.seed)
	if r.seed < c.example.seed {
		c.example = r
	}
}
