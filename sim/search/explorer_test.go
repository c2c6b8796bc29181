package search

import (
	"slices"
	"testing"
)

// A plain sweep would almost never hit a mark that needs four particular switches. The explorer
// finds them one at a time, because each raises the hit count of another mark.
func TestExplorerFollowsCoverage(t *testing.T) {
	var kinds []Kind
	for _, name := range []string{"crash", "loss", "pause", "delay", "reset", "kill"} {
		kinds = append(kinds, Kind{name, true})
	}
	e := newExplorer(kinds, 1)
	for seed := range uint64(600) {
		mix := e.Next()
		run := &Run{Seed: seed, Marks: map[string]uint64{"usual": 1}}
		has := func(choices ...string) bool {
			return !slices.ContainsFunc(choices, func(c string) bool { return !slices.Contains(mix, c) })
		}
		if has("crash=off") {
			run.Marks["usual"] = 4
		}
		if has("crash=off", "loss=300ms") {
			run.Marks["usual"] = 64
		}
		if has("crash=off", "loss=300ms", "delay=2s") {
			run.Marks["usual"] = 1000
		}
		if has("crash=off", "loss=300ms", "delay=2s", "reset=300ms") {
			run.Marks["rare"] = 1
		}
		e.Learn(mix, run)
	}
	finds := e.Finds()
	last := finds[len(finds)-1]
	if len(finds) != 2 || !slices.Equal(last.Marks, []string{"rare"}) || !slices.Contains(last.Mix, "delay=2s") {
		t.Errorf("after 600 runs there is %v", finds)
	}
}

func TestEveryThirdRunUsesTheSeedsMix(t *testing.T) {
	e := newExplorer([]Kind{{Name: "crash"}}, 1)
	for range 30 {
		if mix := e.Next(); mix != nil {
			t.Fatalf("the first of three has the mix %v", mix)
		}
		e.Next()
		e.Next()
	}
}
