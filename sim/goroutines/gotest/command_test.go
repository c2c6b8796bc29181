//go:build linux && (amd64 || arm64)

package gotest

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/goroutines/internal/overlay"
	"github.com/ember-cluster/ember/sim/search"
)

// sample is a module that knows nothing of Ember.
const sample = "testdata/sample"

// built has the binaries of all tests, because linking one costs as much as fifty seeds.
var built *binaries

// toolchain patches the standard library once, which costs as much as ten seeds.
var toolchain = sync.OnceValues(overlay.Prepare)

// newCommand returns a command that shares its toolchain and its binaries with the other tests.
func newCommand(t testing.TB, stdout, stderr io.Writer) *command {
	t.Helper()
	longtest.StartsPrograms(t)
	patched, err := toolchain()
	if err != nil {
		t.Fatal(err)
	}
	return &command{stdout: stdout, stderr: stderr, progress: newProgress(stderr, false), toolchain: patched, binaries: built}
}

func TestMain(m *testing.M) {
	directory, err := os.MkdirTemp("", "gotest")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(directory)
	built = newBinaries(directory)
	m.Run()
}

// execute runs the command in a directory, and returns what it has printed. Its callers are costly
// tests, because the command builds each package with the patched library.
func execute(t *testing.T, directory string, wantStatus int, args ...string) string {
	t.Helper()
	longtest.Costly(t)
	return executeAlways(t, directory, wantStatus, args...)
}

// executeAlways is execute for the few tests that a plain go test runs.
func executeAlways(t *testing.T, directory string, wantStatus int, args ...string) string {
	t.Helper()
	t.Chdir(directory)
	var stdout, stderr strings.Builder
	if status := newCommand(t, &stdout, &stderr).main(args); status != wantStatus {
		t.Fatalf("%v exits with %d, want %d\n%s%s", args, status, wantStatus, &stdout, &stderr)
	}
	if wantStatus == exitUsage || stdout.Len() == 0 {
		return stderr.String()
	}
	return stdout.String()
}

func expect(t *testing.T, output string, patterns ...string) {
	t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(output) {
			t.Errorf("want a match of %s\n%s", pattern, output)
		}
	}
}

// reportOf returns the lines about one failed test.
func reportOf(output, test string) string {
	return regexp.MustCompile(`--- FAIL: ` + test + ` .*\n( .*\n)*`).FindString(output)
}

func TestSoundTestsPass(t *testing.T) {
	t.Setenv("SAMPLE", "set")
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -short")
	output := executeAlways(t, sample, exitPassed, "-v", "./sound", "./empty", "-seeds", "20", "-now=2031-01-01", "-word", "given")
	expect(t, output,
		`short: true word: given variable: set year: 2031\n--- PASS: TestSetup`,
		`--- PASS: TestParallel .*\n(    --- (PASS|SKIP): TestParallel/\w+ .*\n){3}`,
		`not today\n--- SKIP: TestSkip`, `--- PASS: ExampleSign`,
		`\nPASS\nok  \texample.com/sample/sound\t\S+ \[10 tests, \d+ runs, 2 skipped\]\n`,
		`\]\n\?   \texample.com/sample/empty\t\[no test files\]\n$`)
	if _, err := os.Stat("sound/testdata/greeting.txt"); err != nil {
		t.Error("a test has changed the real module:", err)
	}
}

func TestFailuresAreExplained(t *testing.T) {
	// A test that fails with every seed needs few of them.
	const constant = "Hang|Timeout|Exit|LatePanic|BeforeProcess|Listener|Lookup|Bubble"
	output := execute(t, sample, exitFailed, "./flaky", "-run="+constant, "-seeds=3")
	output += execute(t, ".", exitFailed, "./flaky", "-skip="+constant+"|TwoWays", "-seeds=30")
	const ordering = `This one needs no delay, only this order:`
	const oneSwitch = `\n +t=\S+ +goroutine \d [^\n]*\.go:\d+\)\n +To repeat`
	for test, want := range map[string]string{
		"TestOrder":                `--- FAIL: TestOrder/two.*\n.*got 1, want 2\n.*\d+ of 30 seeds fail. ` + ordering + oneSwitch,
		"TestLate":                 `only if a goroutine is late, here by 2ms:` + oneSwitch,
		"TestMapOrder":             `needs no switch, and passes with another order of maps\.`,
		"TestPanic":                `panic: send on closed channel\n.*TestPanic.func1\n.*flaky_test.go`,
		"TestLeak":                 `nothing can ever wake.*\n.*\[chan send\]\n.*flaky.TestLeak.func1`,
		"TestHangBesideTicker":     `(?s)go:\d+: waiting.*hangs: nothing can ever wake it.*BesideTicker.func1.*3 of 3 seeds fail`,
		"TestTimeout":              `has not ended after 10m0s of virtual time`,
		"TestLockOrder":            `(?s)cycle of locks:.*for the lock that goroutine \d has taken at.*` + ordering,
		"TestBubble":               `panic: deadlock: .*\n(.*\n)*.*\[chan receive.*\n.*flaky.forgottenWorker`,
		"TestExitZero":             `unexpected call to os.Exit\(0\)`,
		"TestLatePanic":            `after the test has ended: panic: too late`,
		"TestFailureBeforeProcess": `go:\d+: wrong\n.*the test has failed, and the rest is not simulated`,
		"TestForgottenListener":    `connection refused`,
		"TestLeakAfterLookup":      `nothing can ever wake`,
		"TestExit":                 `exits with status 3\n.*No order that was tried makes a difference`,
	} {
		expect(t, reportOf(output, test), want)
	}
	// Long delays are off by default, a goroutine that ticks is not stuck, and only -race sees a
	// race.
	for _, test := range []string{"TestVeryLate", "TestLeftover", "TestRace"} {
		if report := reportOf(output, test); report != "" {
			t.Errorf("a false alarm:\n%s", report)
		}
	}

	// The printed command repeats the failure, also without optimizations.
	command := regexp.MustCompile(`embersim test (.*)`).FindStringSubmatch(reportOf(output, "TestOrder"))[1]
	for _, flags := range []string{"", " -gcflags=-N", " -gcflags=-l"} {
		expect(t, execute(t, ".", exitFailed, strings.Fields(command+flags)...), `got 1, want 2\n.*It has made 1 switch\.`)
	}
}

func TestSaveWritesAShrunkRunForEachWayToFail(t *testing.T) {
	output := execute(t, sample, exitFailed, "./flaky", "-run=TestTwoWays", "-seeds=30", "-jobs=2", "-save", t.TempDir())
	saved := regexp.MustCompile(`Saved for -replay: (.*)`).FindAllStringSubmatch(output, -1)
	if len(saved) != 2 {
		t.Fatalf("want two saved runs\n%s", output)
	}
	expect(t, execute(t, ".", exitFailed, "./flaky", "-replay", saved[0][1]), `status 3\n.*0 switches`)
	expect(t, execute(t, ".", exitFailed, "./flaky", "-replay", saved[1][1]), `overtaken\n.*1 switch\.`)
}

func TestFlagsAfterArgsGoToTheTests(t *testing.T) {
	output := execute(t, sample, exitPassed, "./golden", "-v", "-shard=1/2", "-seeds=4", "-args", "-save")
	expect(t, output, `save: true`, `2 runs, shard 1/2`)
	expect(t, execute(t, ".", exitPassed, "-keep-going", "./golden", "-seeds=2"), `ok .*/golden`)
	expect(t, execute(t, ".", exitFailed, "./setup", "-args", "-save"), `flag provided but not defined: -save`)
	expect(t, execute(t, ".", exitUsage, "./golden", "-shard=3/2"), `not a shard`)
	expect(t, execute(t, ".", exitUsage, "./golden", "-plain=some"), `want all, true or false`)
}

func TestSavedResultsShowWhatWasNotTested(t *testing.T) {
	directory := t.TempDir()
	execute(t, sample, exitFailed, "./broken", "./outside", "-run=TestStatistics", "-seeds=2", "-plain=false", "-save", directory)
	summaries, errs := search.Merge([]string{directory})
	if len(summaries) != 2 || errs != nil || summaries[1].Runs() != 0 {
		t.Fatalf("want the command's results, and no runs of a test that is not simulated: %+v, %v", summaries, errs)
	}
	expect(t, fmt.Sprint(summaries[0].Problems), `sample/broken has failed before any test`)
}

func TestStricterFlags(t *testing.T) {
	output := execute(t, sample, exitFailed, "-run", "VeryLate|Leftover", "-delay=1s", "-leaks=all", "-seeds=30", "./flaky")
	expect(t, reportOf(output, "TestVeryLate"), `late, here by 100ms`)
	expect(t, reportOf(output, "TestLeftover"), `leaves goroutines behind.*\n.*\n.*flaky.tick`, `embersim test -leaks=all -replay=`)
	execute(t, ".", exitPassed, "-run", "TestLate$|Leak", "-delay=0", "-leaks=none", "-seeds=30", "./flaky")
}

func TestWhatCannotBeSimulatedIsListed(t *testing.T) {
	database, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer database.Close()
	t.Setenv("DATABASE", database.Addr().String())
	expect(t, execute(t, sample, exitFailed, "./outside", "./setup", "-seeds=5", "-plain=false"),
		`--- SKIP: TestProcess .*\n.*not simulated: it starts another process`,
		`--- SKIP: TestDatabase .*\n.*connection refused\n.*not simulated: it fails after trying to reach `+database.Addr().String(),
		`--- SKIP: TestLookup .*\n.*no such host\n.*after trying to reach db.invalid`,
		`--- SKIP: TestAllocations .*\n.*it counts allocations`,
		`--- SKIP: TestStatistics .*\n.*\n.*the statistics of the runtime`,
		`--- SKIP: TestMain .*\n.*before the tests, it starts another process\n`)
}

func TestSelection(t *testing.T) {
	output := execute(t, sample, exitPassed, "-v", "-run=Parallel/skip|Skip|Setup", "-skip=TestSetup", "-seeds=1", "./sound")
	names := regexp.MustCompile(`=== RUN +(\S+)`).FindAllString(output, -1)
	if got := strings.Join(names, ","); got != "=== RUN   TestParallel,=== RUN   TestParallel/skipped,=== RUN   TestSkip" {
		t.Errorf("these have run: %s", got)
	}
}

func TestMistakes(t *testing.T) {
	expect(t, execute(t, sample, exitFailed, "./broken", "./missing", "./untested"),
		`FAIL\t\S+/broken \[build failed\]`, `FAIL\t./missing`, `FAIL\t\S+/untested`)
	for args, want := range map[string]string{
		"-seeds 9..1": "not a range of seeds", "-for 5": "not a duration", "-leaks some": "want auto, stuck, all or none",
		"-run": "needs a value", "-debug": "needs -replay", "-replay TestOrder:1:zz=yield": "not the name of a switch",
		"-bench .": "use go test",
	} {
		expect(t, execute(t, ".", exitUsage, strings.Fields(args)...), want)
	}
}

// The two tools are built on first use, which takes a while.
func TestJSONAndCoverage(t *testing.T) {
	longtest.External(t)
	profile := filepath.Join(t.TempDir(), "profile")
	args := []string{
		"-json", "-seeds=30", "-coverprofile", profile, "-run=Order$|Ticker|Sign|Skip|TestProcess", "-skip=Map|Lock",
		"./flaky", "./sound", "./outside",
	}
	var results []string
	output := ""
	for line := range strings.Lines(execute(t, sample, exitFailed, args...)) {
		var event struct{ Action, Package, Test, Output string }
		if err := json.Unmarshal([]byte(line), &event); err != nil {
			t.Fatal(line, err)
		}
		if slices.Contains([]string{"pass", "fail", "skip"}, event.Action) {
			results = append(results, event.Action+" "+filepath.Base(event.Package)+" "+event.Test)
		}
		if event.Test == "TestOrder/two" || event.Test == "" {
			output += event.Output
		}
	}
	want := []string{
		"fail flaky TestOrder/two", "fail flaky TestOrder", "fail flaky TestHangBesideTicker/inner", "fail flaky TestHangBesideTicker",
		"fail flaky ", "skip sound TestSkip", "pass sound ExampleSign", "pass sound ", "pass outside TestProcess", "pass outside ",
	}
	if !slices.Equal(results, want) {
		t.Errorf("results:\n%q\nwant:\n%q", results, want)
	}
	expect(t, output, `seeds fail`, `coverage: 66.7% of statements`)
	text, err := os.ReadFile(profile)
	if err != nil {
		t.Fatal(err)
	}
	expect(t, string(text), `^mode: set\n(example.com/sample/flaky/.*\n){2}(example.com/sample/sound/sound.go:\S+ 1 [01]\n){3}$`)

	expect(t, execute(t, ".", exitPassed, "-plain", "-cover", "./setup"), `coverage: 100.0% of statements \[no test was simulated`)
}

// It needs a third build of the standard library, and a C compiler.
func TestRace(t *testing.T) {
	longtest.External(t, "gcc")
	t.Setenv("CGO_ENABLED", "1")
	output := execute(t, sample, exitFailed, "-race", "-run=Race", "./flaky")
	expect(t, output, `(?s)DATA RACE.*TestRace.*embersim test -race -replay=TestRace:0 ./flaky`)
	execute(t, ".", exitPassed, "-race", "-seeds=5", "./apart")
}

// Tests that were written without a thought of Ember must pass.
func TestStandardLibrary(t *testing.T) {
	packages := longtest.Pick([]string{"context"}, []string{"context", "io", "sync/atomic", "net/http/httptest"})
	output := execute(t, ".", exitPassed, append(packages, "-short", "-seeds=3", "-delay=0")...)
	expect(t, output, `ok  \tcontext\t\S+ \[\d\d tests`)
}
