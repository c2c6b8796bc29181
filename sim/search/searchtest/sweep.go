// Package searchtest runs a search as a Go test, for the packages simtest, goroutines and
// embertest. It is an implementation package and no API: its names can change in any release.
//
// [Test.Sweep] runs the seeds of any subject. [Test.Simulate] does more for a [Simulation], whose
// runs repeat: it replays the saved runs first, and shrinks and saves a failure.
package searchtest

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/shrink"
)

// Options has the fields of simtest.Options, which documents them.
type Options struct {
	For       time.Duration
	Seeds     search.Range
	ShrinkFor time.Duration
	Shrink    shrink.Options
	Marks     []string
	Directory string
	Scenario  string
}

// A Test is the search of one Go test.
type Test struct {
	Controls *search.Controls

	t        *testing.T
	name     string // in saved results
	options  Options
	recorder *search.Recorder
	// hasFailingRun is set if a recorded run shows that the test fails.
	hasFailingRun bool
}

// New reads the controls, whose defaults are the options. It ends the test if one is invalid.
func New(t *testing.T, options Options) *Test {
	t.Helper()
	defaults := search.Controls{Seeds: options.Seeds, For: options.For, ShrinkFor: options.ShrinkFor}
	if options.Seeds == (search.Range{}) {
		defaults.Seeds.First, defaults.Endless = 1, true
		defaults.For = cmp.Or(options.For, 5*time.Second)
	}
	controls, err := search.Resolve(defaults, nil)
	if err != nil {
		t.Fatal(err)
	}
	if controls.Fresh || controls.Save != "" {
		preventCaching()
	}
	options.Directory = cmp.Or(options.Directory, filepath.Join("testdata", filepath.FromSlash(t.Name())))
	test := &Test{Controls: controls, t: t, name: uniqueName(t), options: options}
	if line := controls.RefusalOfReplay(); line != "" {
		test.print(line)
	}
	return test
}

var usedNames sync.Map

// uniqueName numbers the further searches of one test, as with -count, so that the results of one
// that passes cannot replace those of one that has failed.
func uniqueName(t *testing.T) string {
	name := t.Name()
	for number := 2; ; number++ {
		if _, isUsed := usedNames.LoadOrStore(name, true); !isUsed {
			return name
		}
		name = fmt.Sprint(t.Name(), "#", number)
	}
}

// preventCaching makes go test run the test again next time. It caches no result without the log of
// the test's inputs.
func preventCaching() {
	if log := flag.Lookup("test.testlogfile"); log != nil && log.Value.String() != "" {
		_ = os.Remove(log.Value.String()) // another test may have removed it
	}
}

// Refuse tells a user who has set a control why it has no effect on this test.
func (test *Test) Refuse(control *search.Control, reason string) {
	test.t.Helper()
	if line := test.Controls.Refusal(control, reason); line != "" {
		test.print(line)
	}
}

// print prints a line that the user needs even if the test passes without -v.
func (test *Test) print(line string) {
	test.t.Helper()
	if testing.Verbose() {
		test.t.Log(line)
	} else {
		fmt.Fprintf(os.Stdout, "%s: %s\n", test.t.Name(), line)
	}
}

// Sweep runs the seeds of a subject that reports its own failures to the test. It ends the test
// if one has failed.
func (test *Test) Sweep(subject search.Subject) {
	test.t.Helper()
	test.beginResults()
	result := test.search(subject, Traits{}, test.recorder.Add)
	test.endResults(result.Wall, result.Err)
	if result.Err != nil {
		test.t.Fatal(result.Err)
	}
	if len(result.Failures) > 0 {
		test.t.FailNow()
	}
}

// search runs the seeds. It reports a pass, and leaves it to the caller to explain a failure.
func (test *Test) search(subject search.Subject, traits Traits, observe func(*search.Outcome) error) *search.Result {
	test.t.Helper()
	result := search.Search{
		Subject: subject, Strategy: search.Consecutive(test.Controls), Controls: test.Controls,
		Plan: test.plan(), AtLeast: traits.FirstSeeds, Observe: observe,
	}.Run(context.Background())
	test.hasFailingRun = len(result.Failures) > 0
	if result.Exhausted {
		test.print(search.TooManyHangs)
	}
	switch {
	case result.Err != nil:
	case result.Runs() == 0:
		test.print("no seed has run, because the shard or -run selects none")
	case len(result.Failures) == 0:
		result.Err = test.reportPass(result, traits)
	case test.Controls.KeepGoing:
		test.t.Error(search.DescribeGroups(result.Tally))
	}
	return result
}

// reportPass says what the runs have covered. It returns an error if they could not have failed.
func (test *Test) reportPass(result *search.Result, traits Traits) error {
	test.t.Helper()
	if traits.Vacuity != nil {
		if err := traits.Vacuity(); err != nil {
			return err
		}
	}
	successes := ""
	if traits.Successes != nil {
		successes = traits.Successes(result.MarkHits)
	}
	test.print(result.DescribePass(successes))
	if traits.Trouble != nil {
		if line := traits.Trouble(result.MarkHits); line != "" {
			test.print(line)
		}
	}
	// The command report checks the marks of all shards together.
	leavesMarksToReport := test.Controls.Shard.Count > 1 && test.Controls.Save != ""
	if unhit := result.Unhit(test.options.Marks); len(unhit) > 0 && !leavesMarksToReport {
		test.t.Errorf("no run hit these marks: %s. Add faults or inputs that reach them, or sweep for longer.", strings.Join(unhit, ", "))
	}
	return nil
}

func (test *Test) plan() search.Plan {
	pkg := "."
	if info, ok := debug.ReadBuildInfo(); ok {
		pkg = strings.TrimSuffix(info.Path, ".test")
	}
	reproduce := fmt.Sprintf("%s=%s %s %s", search.Seeds.Variable, search.AnySeed, test.goTest(), search.CommandLine(pkg))
	plan := test.Controls.Plan(path.Join(pkg, test.name), reproduce)
	plan.Marks, plan.Demands = test.options.Marks, test.options.Marks
	return plan
}

// goTest returns the command that runs only this test.
func (test *Test) goTest() string {
	var settings []debug.BuildSetting
	if info, ok := debug.ReadBuildInfo(); ok {
		settings = info.Settings
	}
	return goTestCommand(test.t.Name(), settings)
}

// goTestCommand passes the build's tags on, because the package may not compile without them.
// It omits those that the command gets from GOFLAGS.
func goTestCommand(name string, settings []debug.BuildSetting) string {
	words, inherited := []string{"go", "test"}, strings.Fields(os.Getenv("GOFLAGS"))
	for _, setting := range settings {
		if setting.Key == "-tags" && !slices.Contains(inherited, "-tags="+setting.Value) {
			words = append(words, "-tags", setting.Value)
		}
	}
	return search.CommandLine(append(words, "-run", RunPattern(name))...)
}

// RunPattern returns the value of -run that selects only the named test.
func RunPattern(name string) string {
	return "^" + strings.ReplaceAll(regexp.QuoteMeta(name), "/", "$/^") + "$"
}

// SaveDirectory returns the directory in which the user wants the test's files, or "".
func (test *Test) SaveDirectory() string { return test.Controls.Directory(test.plan().Scenario) }

var build = sync.OnceValue(func() string {
	executable, _ := os.Executable() // then the build may be unknown
	return search.SourceBuild(".", executable)
})

func (test *Test) beginResults() {
	test.t.Helper()
	var err error
	if test.recorder, err = test.Controls.Record(test.plan(), build); err != nil {
		test.t.Fatal(err)
	}
}

// endResults ends the results when the test ends, because its own assertions can still fail it.
func (test *Test) endResults(wall time.Duration, failure error) {
	test.t.Cleanup(func() {
		if failure == nil && test.t.Failed() && !test.hasFailingRun {
			failure = errors.New("the test has failed although no seed has, as it does if a saved run fails; see its log")
		}
		if err := test.recorder.Close(wall, failure); err != nil {
			test.t.Error(err)
		}
	})
}
