package harness

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/sweep"
)

// freshSeeds is the value of SIM_SEEDS that moves a sweep to seeds that it has probably never run.
const freshSeeds = "fresh"

// SeedBlock divides the distance by which a fresh sweep moves, so that a Runner can treat its first
// seeds like the seeds from 1.
const SeedBlock = 1000

func moveToFreshSeeds(seeds sweep.Range) sweep.Range {
	distance := SeedBlock * (1 + rand.Uint64N(1_000_000))
	return sweep.Range{First: seeds.First + distance, Last: seeds.Last + distance}
}

// preventCaching keeps go test from repeating the result of fresh seeds. It caches no result
// without the log of the test's inputs.
func preventCaching() {
	if log := flag.Lookup("test.testlogfile"); log != nil && log.Value.String() != "" {
		_ = os.Remove(log.Value.String()) // another test may have removed it
	}
}

// A summary adds up the runs of a sweep.
type summary struct {
	runs    int
	seeds   sweep.Range
	virtual time.Duration
	faults  map[string]int64
	marks   map[string]uint64
}

func newSummary(first uint64) *summary {
	return &summary{seeds: sweep.Range{First: first}, faults: map[string]int64{}, marks: map[string]uint64{}}
}

func (s *summary) add(seed uint64, report *sim.Report) {
	s.runs++
	s.seeds.Last = max(s.seeds.Last, seed)
	s.virtual += report.VirtualTime
	for kind, count := range report.Faults {
		s.faults[kind] += count
	}
	for name, hits := range report.Marks {
		s.marks[name] += hits
	}
}

// unhit returns the names that no run has hit.
func (s *summary) unhit(marks []string) []string {
	return slices.DeleteFunc(slices.Clone(marks), func(name string) bool { return s.marks[name] > 0 })
}

// print says in one line what a sweep without failures has covered. It does so without -v too,
// because a pass means little without it.
func (s *summary) print(t *testing.T, traits Traits, elapsed time.Duration) {
	t.Helper()
	line := fmt.Sprintf("%d runs passed in %v: seeds %v, %v of virtual time", s.runs, elapsed.Round(100*time.Millisecond), s.seeds,
		s.virtual.Round(time.Second))
	if traits.Successes != nil && traits.Successes(s.marks) != "" {
		line += ", " + traits.Successes(s.marks)
	}
	var faults []string
	for _, kind := range slices.Sorted(maps.Keys(s.faults)) {
		faults = append(faults, fmt.Sprint(s.faults[kind], " ", kind))
	}
	line += ". Faults: " + cmp.Or(strings.Join(faults, ", "), "none")
	if testing.Verbose() {
		t.Log(line)
	} else {
		fmt.Fprintf(os.Stdout, "%s: %s\n", t.Name(), line)
	}
}
