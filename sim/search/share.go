package search

import (
	"maps"
	"slices"
)

// Cases counts what one check of a run has judged, and what it has let pass with an excuse.
type Cases struct {
	Judged  int `json:"judged"`
	Excused int `json:"excused,omitempty"`
}

// Share sums up one check's cases in a sweep.
type Share struct {
	Check string
	// Runs counts the runs that had a case, and Cases their cases.
	Runs, Cases int
	// Excused is the excused share of a run's cases, in parts per million, averaged over those
	// runs. A few long runs therefore cannot decide it.
	Excused int
}

// shareSum is a Share before the division.
type shareSum struct {
	runs, cases int
	excused     int64
}

func (t *Tally) addCases(checks map[string]Cases) {
	//unordered: sums do not depend on the order
	for name, c := range checks {
		if all := c.Judged + c.Excused; all > 0 {
			sum := t.shares[name]
			t.shares[name] = shareSum{sum.runs + 1, sum.cases + all, sum.excused + 1_000_000*int64(c.Excused)/int64(all)}
		}
	}
}

// Shares returns the share of each check that has had a case, by name.
func (t *Tally) Shares() (shares []Share) {
	for _, name := range slices.Sorted(maps.Keys(t.shares)) {
		sum := t.shares[name]
		shares = append(shares, Share{Check: name, Runs: sum.runs, Cases: sum.cases, Excused: int(sum.excused / int64(sum.runs))})
	}
	return shares
}
