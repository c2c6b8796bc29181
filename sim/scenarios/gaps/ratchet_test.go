package main

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim/search"
)

// measured returns a sweep of 600 runs, in which 1000 statements of one package ran or did not.
func measured(t *testing.T, statementsRun int, features func(seed int) []string) *measurement {
	t.Helper()
	return repeated(t, 1, statementsRun, features)
}

// repeated returns a sweep that has each run of measured several times.
func repeated(t *testing.T, times, statementsRun int, features func(seed int) []string) *measurement {
	t.Helper()
	m := &measurement{tally: *search.NewTally(search.Plan{Features: []string{"a", "b", "mark:m", "never", "rare"}})}
	for seed := range 600 * times {
		m.tally.Add(search.Run{Seed: uint64(seed), Verdict: "ok", Features: features(seed % 600)})
	}
	m.blocks = blocks{}
	err := m.blocks.add(fmt.Sprintf(
		"mode: set\n%[1]score/x/x.go:1.1,2.2 %d 1\n%[1]score/x/y.go:1.1,2.2 %[3]d 0\n%[1]scmd/z/z.go:1.1,2.2 9 0\n",
		module, statementsRun, 1000-statementsRun))
	if err != nil {
		t.Fatal(err)
	}
	m.coverage = m.blocks.byPackage()
	return m
}

// markIn returns features with which some runs hit the mark m.
func markIn(runs int) func(int) []string {
	return func(seed int) []string { return []string{"a", "b", "mark:m"}[:3-min(seed/runs, 1)] }
}

func TestTheReportNamesTheRarest(t *testing.T) {
	m := measured(t, 800, markIn(7))
	if got := m.rarestFeatures(1); !strings.HasSuffix(got, ":\n     7  mark:m\n") {
		t.Errorf("the rarest feature is %q", got)
	}
	common := module + "core/x/common.go:1.1,2.2 900 1\n"
	for range rareBatches + 1 {
		if err := m.blocks.add(common); err != nil {
			t.Fatal(err)
		}
	}
	if got := m.blocks.rarestFiles(5); !strings.HasSuffix(got, ":\n   800  core/x/x.go\n") {
		t.Errorf("the rarest files are %q", got)
	}
}

func TestRatchet(t *testing.T) {
	both := func(int) []string { return []string{"a", "b"} }
	either := func(seed int) []string { return both(0)[seed%2:][:1] }
	seldomEither := func(seed int) []string { return either(seed)[:1-min(seed/120, 1)] }
	withRare := func(seed int) []string { return []string{"a", "b", "rare"}[:3-min(seed/9, 1)] }
	for _, c := range []struct {
		name          string
		before, after *measurement
		want          []string
	}{
		{"accepted gaps", measured(t, 800, either), measured(t, 800, either), nil},
		{"noise", measured(t, 800, withRare), measured(t, 795, both), nil},
		{"lost feature", measured(t, 800, both), measured(t, 800, func(int) []string { return []string{"a"} }), []string{"no run produced b"}},
		{"lost pair", measured(t, 800, both), measured(t, 800, either), []string{"no run had both a and b"}},
		{"thinned mark", measured(t, 800, markIn(100)), measured(t, 800, markIn(24)), []string{
			"24 runs produced mark:m instead of 100",
		}},
		{"rarer mark", measured(t, 800, markIn(100)), measured(t, 800, markIn(50)), nil},
		{"same gaps in a larger sweep", measured(t, 800, seldomEither), repeated(t, 5, 800, seldomEither), nil},
		{"lost pair in a larger sweep", measured(t, 800, both), repeated(t, 5, 800, either), []string{"no run had both a and b"}},
		{"thinned mark in a larger sweep", measured(t, 800, markIn(100)), repeated(t, 5, 800, markIn(24)), []string{
			"120 runs produced mark:m instead of 500",
		}},
		{"lost coverage", measured(t, 800, both), measured(t, 760, both), []string{
			"the coverage of core/... fell from 80.0% to 76.0%", "the coverage of core/x fell from 80.0% to 76.0%",
		}},
	} {
		accepted, err := parse(c.before.accept("1..600"))
		if got := c.after.compare(accepted); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, %v, want %q", c.name, got, err, c.want)
		}
	}
}

func TestAcceptedFileParses(t *testing.T) {
	text, err := os.ReadFile("accepted.txt")
	if err != nil {
		t.Fatal(err)
	}
	if a, err := parse(string(text)); err != nil || a.coverage[allPackages].run == 0 {
		t.Errorf("%v, or the file lacks the coverage of the core", err)
	}
}

func TestExcusedSharesMayNotGrow(t *testing.T) {
	// excusing returns a sweep in which a check is excused in some of 600 runs.
	excusing := func(check string, runs int) *measurement {
		m := &measurement{tally: *search.NewTally(search.Plan{})}
		for seed := range 600 {
			cases := search.Cases{Judged: 7}
			if seed < runs {
				cases = search.Cases{Excused: 1 + seed}
			}
			m.tally.Add(search.Run{Seed: uint64(seed), Verdict: "ok", Checks: map[string]search.Cases{check: cases}})
		}
		return m
	}
	for _, c := range []struct {
		before, after *measurement
		want          []string
	}{
		{excusing("lag", 60), excusing("lag", 75), nil},
		{excusing("lag", 60), excusing("lag", 120), []string{"lag is excused in 20.0% of its cases instead of 10.0%"}},
		{excusing("lag", 60), excusing("other", 0), []string{"lag has had no case"}},
		{excusing("lossless run", 294), excusing("lossless run", 306), []string{
			"lossless run is excused in 51.0% of its cases instead of 49.0%",
		}},
	} {
		accepted, err := parse(c.before.accept("1..600"))
		if got := c.after.compareShares(accepted); err != nil || !slices.Equal(got, c.want) {
			t.Errorf("got %q, %v, want %q", got, err, c.want)
		}
	}
}
