package gotest

import (
	"time"

	"github.com/ember-cluster/ember/internal/search"
)

// By default a test gets no more seeds once it has reached one of these.
const (
	defaultSeeds    = 1000
	defaultTime     = 2 * time.Second
	defaultFailures = 20 // which tell the rate well enough
	// sequentialSeeds is for a test in which no goroutine competes with another or with a timer.
	sequentialSeeds = 50
)

// zeroFirst is the strategy for a test. Seed 0 runs first and alone, in every shard. It has the
// default order, and shows how many places for a switch the test has, which the other seeds need.
type zeroFirst struct {
	test *test
	rest search.Strategy
	// isFrugal ends the search when further seeds would tell little.
	isFrugal bool

	started, ended, failed int
}

func (z *zeroFirst) Next() (search.Trial, bool) {
	if z.started == 0 {
		z.started++
		return search.Trial{Seed: 0}, true
	}
	if z.ended == 0 || z.hasEnough() {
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

func (z *zeroFirst) hasEnough() bool {
	hasOneOrder := !z.test.first.competed && z.started >= sequentialSeeds
	return z.isFrugal && (hasOneOrder || z.failed >= defaultFailures)
}

func (z *zeroFirst) Learn(outcome *search.Outcome) {
	z.ended++
	if outcome.Failed() {
		z.failed++
	}
	z.rest.Learn(outcome)
}
