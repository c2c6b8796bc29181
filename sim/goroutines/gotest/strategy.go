package gotest

import (
	"sync"
	"time"

	"github.com/ember-cluster/ember/sim/search"
)

// By default a part gets no more seeds once it has reached one of these.
const (
	defaultSeeds    = 1000
	defaultTime     = 2 * time.Second
	defaultFailures = 20 // which tell the rate well enough
	// sequentialSeeds is for a test in which no goroutine competes with another or with a timer.
	sequentialSeeds = 50
	// choicelessSeeds is for such a test that also leaves the seed nothing else to choose, and whose
	// runs are alike. The initializers of other modules may still differ, so a test that -run selects
	// gets all its seeds.
	choicelessSeeds = 3
)

// zeroFirst is the strategy for a part. Seed 0 runs first and alone, in every shard. It has the
// default order, and shows how many places for a switch the part has, which the other seeds need.
type zeroFirst struct {
	part *part
	rest search.Strategy

	started, ended int
}

func (z *zeroFirst) Next() (search.Trial, bool) {
	p := z.part
	if z.started == 0 {
		hasPassedInSurvey := !p.isWhole() && p.first == nil
		if hasPassedInSurvey && p.clock.searchIsOver() {
			return search.Trial{}, false
		}
		z.started++
		return search.Trial{Seed: 0}, true
	}
	if z.ended == 0 || p.hasEnough(z.started) {
		return search.Trial{}, false
	}
	trial, ok := z.rest.Next()
	if ok && trial.Seed == 0 {
		trial, ok = z.rest.Next()
	}
	if ok {
		z.started++
	}
	return trial, ok
}

func (z *zeroFirst) Learn(outcome *search.Outcome) {
	z.ended++
	z.rest.Learn(outcome)
}

// hasEnough reports whether the part needs no more seeds than have started. With only a range of
// seeds, the answer does not depend on the machine's speed.
func (p *part) hasEnough(started int) bool {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	limit := p.controls.For
	if !p.isDefault { // -for is the time of a whole test
		limit /= time.Duration(len(p.test.subtests) + 1)
	}
	switch {
	case p.clock.searchIsOver(), p.controls.For > 0 && p.cpu >= limit, p.alarms > 0 && !p.controls.KeepGoing:
		return true
	case !p.first.competed && !p.isWhole() && p.first.completed(): // the seeds of the whole test cover it
		return true
	case !p.varies && started >= choicelessSeeds && p.completed == p.runs && !p.given["run"]:
		return true
	case !p.isDefault:
		return false
	case !p.first.competed && started >= sequentialSeeds, p.alarms >= defaultFailures:
		return true
	case p.total > 0:
		knowsRate := p.alarms > 0 && started >= 2*p.firstAlarm+defaultFailures
		return knowsRate || started >= 200+10*p.lastNovel
	}
	return !p.isWhole() && started >= 50+2*p.lastNovel
}

// rank orders the searches in the pool. Usually that is the order of the output. Under -total the
// parts share the CPU, and a part's share falls with each seed that shows no new order.
func (p *part) rank(started int) int64 {
	const patience = 20 // so many such seeds halve the share
	p.mutex.Lock()
	defer p.mutex.Unlock()
	switch {
	case p.total == 0:
		return int64(p.test.number)
	case p.runs == 0 && p.isWhole():
		return 0
	case p.runs == 0:
		// A subtest's first run only repeats the default order. It waits until it can expect more.
		const worthwhileRuns = 4
		t := p.test
		cpu := t.pkg.listing.cpu + t.whole.first.cpu/time.Duration(len(t.subtests))
		return worthwhileRuns * cpu.Microseconds() * patience
	}
	weight := patience + p.runs - p.lastNovel
	if !p.first.competed && started > 1 { // only its maps and random numbers can vary
		weight *= 10
	}
	// Runs in progress count too, or all workers would take the same part.
	return p.cpu.Microseconds() / int64(p.runs) * int64(started) * int64(weight)
}

// orders is the union of the results' orders.
type orders struct {
	mutex sync.Mutex
	seen  []byte
}

// add reports whether a run has visited two sites in a new succession.
func (o *orders) add(pairs string) (isNovel bool) {
	o.mutex.Lock()
	defer o.mutex.Unlock()
	if len(o.seen) == 0 {
		o.seen = make([]byte, len(pairs))
	}
	for i := range len(pairs) {
		isNovel = isNovel || pairs[i]&^o.seen[i] != 0
		o.seen[i] |= pairs[i]
	}
	return isNovel
}
