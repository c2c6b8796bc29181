package search

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// StoppedShrinking follows the timeline of a run that may not be minimal.
const StoppedShrinking = "Shrinking has stopped at its limit" + mayBeSmaller + " SIM_SHRINK_FOR=10m lets it take that long."

// interruptedShrinking replaces StoppedShrinking after an interrupt.
const interruptedShrinking = "Shrinking was interrupted" + mayBeSmaller

const mayBeSmaller = ", so a smaller run may fail too."

// DescribePass says in one line what a search without failures has covered. successes, which may be
// empty, says what its clients have achieved.
func (r *Result) DescribePass(successes string) string {
	line := fmt.Sprintf("%d runs passed in %v: seeds %v", r.Runs(), r.Wall.Round(100*time.Millisecond), r.Seeds)
	if r.Plan.Shard.Count > 1 {
		line += fmt.Sprint(" of shard ", r.Plan.Shard)
	}
	line += fmt.Sprintf(", %v of virtual time", r.Virtual.Round(time.Second))
	if successes != "" {
		line += ", " + successes
	}
	var faults []string
	for _, kind := range slices.Sorted(maps.Keys(r.Faults)) {
		faults = append(faults, fmt.Sprint(r.Faults[kind], " ", kind))
	}
	return line + ". Faults: " + cmp.Or(strings.Join(faults, ", "), "none")
}

// shownSeeds is the number of seeds that a summary names for each group.
const shownSeeds = 10

// An Announcer chooses the failures that a search prints as soon as it finds them, because a later
// run may end the process. Those are as many of each group as the summary would name.
type Announcer struct {
	// All lifts that limit.
	All    bool
	counts map[string]int // by signature
}

// Line returns the line for an outcome, with the command that repeats it, or "".
func (a *Announcer) Line(plan *Plan, outcome *Outcome) string {
	if !outcome.Failed() {
		return ""
	}
	if a.counts == nil {
		a.counts = map[string]int{}
	}
	signature := Signature(&outcome.Run)
	a.counts[signature]++
	if a.counts[signature] > shownSeeds && !a.All {
		return ""
	}
	ending := "has failed"
	if IsUndecided(&outcome.Run) {
		ending = "is undecided"
	}
	return fmt.Sprintf("seed %d %s with %q; to repeat it: %s", outcome.Seed, ending, signature, Reproduce(plan, outcome.Seed, outcome.Mix))
}

// DescribeGroups returns a table with a line for each group of failures.
func DescribeGroups(t *Tally) string {
	table := fmt.Sprintf("%d of %d runs fail:\n", len(t.Failures), t.Runs())
	for _, group := range Groups(t.Failures) {
		var seeds []uint64
		for _, run := range group.Runs[:min(len(group.Runs), shownSeeds)] {
			seeds = append(seeds, run.Seed)
		}
		table += fmt.Sprintf("%6d  %s, first in the seeds %v\n", len(group.Runs), group.Signature, seeds)
	}
	return table
}

// String returns the verdict and the timeline.
func (f *Failure) String() string {
	return fmt.Sprintf("seed %d fails: %s\n\n%s", f.Script.Seed, f.Report.Signature(), f.Timeline)
}

// Plural returns a count with its noun, such as "1 run" or "2 switches".
func Plural(count int, noun string) string {
	switch {
	case count == 1:
	case strings.HasSuffix(noun, "ch"):
		noun += "es"
	default:
		noun += "s"
	}
	return fmt.Sprint(count, " ", noun)
}
