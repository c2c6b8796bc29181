package gotest

import (
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/sim/search"
)

// A clock divides the time of -total between searching and explaining.
type clock struct {
	end time.Time // zero without -total
	// searching is the time that was left after the builds.
	searching time.Duration
	// tests and jobs are the numbers of tests that share it, and of runs at a time.
	tests, jobs int
	// tooSlow counts the tests whose first run has been abandoned.
	tooSlow atomic.Int32
	// reserved is the estimated time that the failures so far will take to explain.
	reserved atomic.Int64
}

// startSearch is called when the packages have been built.
func (c *clock) startSearch(tests, jobs int) {
	c.searching = time.Until(c.end)
	c.tests, c.jobs = tests, jobs
}

// longestRun keeps slow tests from taking all the time. It begins at a quarter, and halves whenever
// each job has wasted that on a test, but it is never less than an equal share.
func (c *clock) longestRun() time.Duration {
	jobs := max(c.jobs, 1)
	equalShare := c.searching / time.Duration(max(c.tests/jobs, 1))
	halvings := int(c.tooSlow.Load()) / jobs
	return max((c.searching/4)>>halvings, equalShare)
}

// leastRun is the CPU time that a run gets even if the time is up.
const leastRun = time.Second

// abandonAt returns the time by which a run of the search must end if it begins now, or zero.
func (c *clock) abandonAt() time.Time {
	if c.end.IsZero() {
		return c.end
	}
	return time.Now().Add(min(c.longestRun(), time.Until(c.end)))
}

// reserve ends the search earlier, for a failure of which one run takes some time.
func (c *clock) reserve(run time.Duration) {
	const runsToExplain = 100
	c.reserved.Add(int64(runsToExplain * run))
}

func (c *clock) searchIsOver() bool {
	return !c.end.IsZero() && time.Until(c.end) <= max(0, min(time.Duration(c.reserved.Load()), c.searching/3))
}

// explainBy returns the time by which a failure must be explained. Without -total, that matters only
// on a busy machine.
func (c *clock) explainBy() time.Time {
	const least, most = 4 * time.Second, 4 * search.ShrinkWork
	if c.end.IsZero() {
		return time.Now().Add(most)
	}
	return time.Now().Add(min(max(time.Until(c.end), least), most))
}
