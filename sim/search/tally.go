package search

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Tally accumulates the runs of one or more machines.
type Tally struct {
	// Plan is the first machine's plan. The others must have the same scenario and seeds.
	Plan     Plan
	Verdicts map[string]int
	// Failures holds the runs that did not pass. Sort orders them.
	Failures []Run
	Events   uint64
	Virtual  time.Duration
	// Wall is the longest elapsed time that a machine reported.
	Wall time.Duration
	// Unfinished lists the truncated files.
	Unfinished []string

	seen     seedSet
	doubled  map[uint64]bool // the seeds that were run more than once
	marks    map[string]MarkCount
	features featureRuns
	shares   map[string]shareSum
	served   []Run
}

// A seedSet has a bit for each seed, because a small protocol runs millions of them in a minute.
type seedSet map[uint64]uint64

func (s seedSet) add(seed uint64)      { s[seed/64] |= 1 << (seed % 64) }
func (s seedSet) has(seed uint64) bool { return s[seed/64]&(1<<(seed%64)) != 0 }

// MarkCount counts the hits of a mark.
type MarkCount struct {
	Name string
	Hits uint64
	Runs int // number of runs with at least one hit
}

// NewTally returns a tally for a sweep that runs in this process.
func NewTally(p Plan) *Tally {
	t := &Tally{}
	if err := t.begin(&p); err != nil {
		panic("sweep: the first plan was rejected: " + err.Error())
	}
	return t
}

// begin records the first plan and checks later ones against it.
func (t *Tally) begin(p *Plan) error {
	if t.seen == nil {
		t.Plan = *p
		t.Verdicts, t.seen, t.marks = map[string]int{}, seedSet{}, map[string]MarkCount{}
		t.doubled, t.shares = map[uint64]bool{}, map[string]shareSum{}
		return nil
	}
	ours, theirs := t.Plan.Seeds, p.Seeds
	if t.Plan.Scenario != p.Scenario || (ours == nil) != (theirs == nil) || ours != nil && *ours != *theirs {
		return fmt.Errorf("these are parts of different sweeps: %s of %s and %s of %s", seedsOf(ours), t.Plan.Scenario, seedsOf(theirs), p.Scenario)
	}
	return nil
}

func seedsOf(r *Range) string {
	if r == nil {
		return "any seeds"
	}
	return "seeds " + r.String()
}

// Add adds one run.
func (t *Tally) Add(r Run) {
	t.Verdicts[r.Verdict]++
	t.Events += r.Events
	t.Virtual += r.Virtual
	if t.seen.has(r.Seed) {
		t.doubled[r.Seed] = true
	}
	t.seen.add(r.Seed)
	t.features.add(r.Features)
	t.addCases(r.Checks)
	if r.Service != (Service{}) {
		t.served = append(t.served, Run{Seed: r.Seed, Mix: r.Mix, Service: r.Service})
	}
	//unordered: sums do not depend on the order
	for name, hits := range r.Marks {
		count := t.marks[name]
		t.marks[name] = MarkCount{Name: name, Hits: count.Hits + hits, Runs: count.Runs + 1}
	}
	if r.Verdict != "ok" {
		r.Marks, r.Features = nil, nil
		t.Failures = append(t.Failures, r)
	}
}

// Runs returns the number of runs.
func (t *Tally) Runs() int {
	runs := 0
	//unordered: a sum does not depend on the order
	for _, count := range t.Verdicts {
		runs += count
	}
	return runs
}

// Sort orders the failures by seed instead of by arrival.
func (t *Tally) Sort() {
	slices.SortFunc(t.Failures, func(a, b Run) int { return cmp.Compare(a.Seed, b.Seed) })
}

// Missing returns the number of seeds in the range that were not run, and the first of them. It
// returns zeros if the sweep has no range.
func (t *Tally) Missing() (count, first uint64) {
	if t.Plan.Seeds == nil {
		return 0, 0
	}
	for seed := t.Plan.Seeds.First; seed <= t.Plan.Seeds.Last && seed >= t.Plan.Seeds.First; seed++ {
		if !t.seen.has(seed) {
			if count == 0 {
				first = seed
			}
			count++
		}
	}
	return count, first
}

// Doubled returns the number of seeds that were run more than once, which indicates overlapping
// shards.
func (t *Tally) Doubled() int { return len(t.doubled) }

// Marks returns the counts of all marks in the plan, rarest first, including those never hit.
func (t *Tally) Marks() []MarkCount {
	counts := make([]MarkCount, len(t.Plan.Marks))
	for i, name := range t.Plan.Marks {
		counts[i] = t.marks[name]
		counts[i].Name = name
	}
	slices.SortFunc(counts, func(a, b MarkCount) int {
		return cmp.Or(cmp.Compare(a.Runs, b.Runs), cmp.Compare(a.Hits, b.Hits), cmp.Compare(a.Name, b.Name))
	})
	return counts
}

// Unhit returns the names that were never hit, in the order given.
func (t *Tally) Unhit(names []string) []string {
	var unhit []string
	for _, name := range names {
		if t.marks[name].Hits == 0 {
			unhit = append(unhit, name)
		}
	}
	return unhit
}
