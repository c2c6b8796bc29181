package search

import (
	"slices"
	"testing"
)

func TestNeverMetReportsOnlyPairsThatChanceDoesNotExplain(t *testing.T) {
	tally := NewTally(Plan{Features: []string{"always", "even", "never", "odd", "once"}})
	for seed := range uint64(200) {
		features := []string{"always", []string{"even", "odd"}[seed%2]}
		if seed == 130 {
			features = append(features, "once")
		}
		tally.Add(Run{Seed: seed, Verdict: "ok", Features: features})
	}
	if got := []int{tally.RunsWith("even"), tally.RunsWith("never"), tally.RunsWith("once")}; !slices.Equal(got, []int{100, 0, 1}) {
		t.Errorf("the runs with even, never and once are %v", got)
	}
	if got := tally.NeverMet(50); !slices.Equal(got, [][2]string{{"even", "odd"}}) {
		t.Errorf("the pairs that never met are %v", got)
	}
	if got := tally.NeverMet(51); got != nil {
		t.Errorf("only 50 runs are expected to have %v", got)
	}
}
