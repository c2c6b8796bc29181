package commands

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
)

// withoutRows are the data commands that cannot have a row, and why.
var withoutRows = map[string]string{
	"migrate":        "needs a second server; the migration suite measures it",
	"restore-asking": "is RESTORE",
	"object|freq":    "needs an LFU policy",
	"lolwut":         "has no data",
	"pfdebug":        "is for tests",
}

func TestEveryDataCommandHasARow(t *testing.T) {
	measured := map[*command.Spec]bool{}
	for _, d := range datasets() {
		for _, r := range d.rows {
			for _, st := range r.measured {
				var args [][]byte
				for _, word := range st.words {
					args = append(args, []byte(word))
				}
				spec := command.Resolve(args)
				if spec == nil || !spec.ArityFits(len(args)) {
					t.Errorf("%s: %s is not a valid command", r.text, st.words)
				}
				measured[spec] = true
			}
		}
	}
	for _, top := range command.Specs() {
		for _, spec := range append(slices.Clone(top.Subcommands), top) {
			usesData := spec.Flags&(command.ReadOnly|command.Write|command.PubSub) != 0 || spec.Keys.First > 0 || spec.FindKeys != nil
			isData := usesData && spec.Group != "cluster"
			if _, excused := withoutRows[spec.Name]; isData && measured[spec] == excused {
				t.Errorf("%s: has a row in rows.txt: %v; is in withoutRows: %v", spec.Name, measured[spec], excused)
			}
		}
	}
}

func TestReport(t *testing.T) {
	cost := func(ms time.Duration) Cost { return Cost{CPU: ms * time.Millisecond, Stall: ms * time.Millisecond} }
	got := Report([]Result{
		{"list", "fast", [][]Cost{{cost(8), cost(4), cost(1)}}},
		{"list", "new", [][]Cost{{{}, {}, cost(50)}}},
		{"set", "slow", [][]Cost{{cost(2), {}, cost(32)}}},
	}, []string{"a", "b", "c"}, Options{Sizes: []int{10}})
	for _, want := range []string{
		"Geometric mean of 2 ratios: 2.00. Rows with a ratio above 1.5: 1.\nRows that stall for over 10ms and 1.5 times as long: 1.",
		"| set | `slow` | 16 | 2000 | – | 32000 | 2.00 | 32 |\n" +
			"| list | `fast` | 0.25 | 8000 | 4000 | 1000 | 4.00 | 1.00 |\n| list | `new` | – |",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("the report lacks\n%s\nin\n%s", want, got)
		}
	}
}

func TestACostlyBatchCounts(t *testing.T) {
	got := mean([]Cost{{1, 2, 3}, {1, 2, 3}, {10, 20, 30}})
	if want := (Cost{4, 8, 12}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestBatchesGrowDespiteASlowWakeup(t *testing.T) {
	o := Options{Batch: 3 * time.Millisecond}
	if runs := o.fittingRuns(1, 100*time.Microsecond, 2*time.Millisecond); runs < 2 {
		t.Errorf("a cheap row gets %d runs", runs)
	}
	if runs := o.fittingRuns(1, 100*time.Microsecond, time.Second); runs > 1 {
		t.Errorf("a row that takes a second gets %d runs", runs)
	}
}
