package searchtest

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

var isChild = flag.Bool("child", false, "produce a failure, in a child process")

// hasFailed lets the child fail only the first time that it runs its test.
var hasFailed bool

type passing struct{}

func (passing) Run(search.Trial) (search.Outcome, error) {
	return search.OutcomeOf(&sim.Report{Verdict: sim.OK}), nil
}

// The results show a failure that no seed shows, and a later pass of the test does not replace them.
func TestResultsKeepAFailureOfTheTest(t *testing.T) {
	if *isChild {
		New(t, Options{}).Sweep(passing{})
		if !hasFailed {
			hasFailed = true
			t.Error("an assertion after the sweep")
		}
		return
	}
	longtest.StartsPrograms(t)
	directory := t.TempDir()
	child := exec.Command(os.Args[0], "-test.run="+RunPattern(t.Name()), "-test.count=2", "-child")
	child.Env = []string{"SIM_SEEDS=1..3", "SIM_SAVE=" + directory}
	output, _ := child.CombinedOutput()
	summaries, errs := search.Merge([]string{directory})
	got := ""
	for _, summary := range summaries {
		got += fmt.Sprintln(summary.Runs(), summary.Problems)
	}
	if !regexp.MustCompile(`^3 .*the test has failed.*\n3 \[\]\n$`).MatchString(got) {
		t.Errorf("want a failure and a pass, got\n%s%v\n%s", got, errs, output)
	}
}
