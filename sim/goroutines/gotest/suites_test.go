//go:build linux && (amd64 || arm64)

package gotest

import (
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/search"
)

func TestNothingHidesAFailure(t *testing.T) {
	output := execute(t, sample, exitFailed, "./suites", "-run=Bug", "-seeds=20", "-plain=false")
	expect(t, reportOf(output, "TestBugSuite"), `--- FAIL: TestBugSuite/panics `, `--- SKIP: TestBugSuite/process `,
		`\n    --- FAIL: TestBugSuite/group/a:b,_c .*\n        \S+ overtaken\n        embersim: \d+ of 20 seeds`)
	for test, want := range map[string]string{
		"TestBugAfterProcess":    `--- FAIL: TestBugAfterProcess/wrong`,
		"TestBugAfterSibling":    `(?s)overtaken.*-replay=upto=TestBugAfterSibling/use:`,
		"TestBugBesideLeak":      `(?s)overtaken.*another way \(leak in suites.TestBugBesideLeak.func1\)`,
		"TestBugRareLeak":        `(?s)nothing can ever wake.*passes with other random numbers\.`,
		"TestBugAfterStatistics": `always`,
		parallelTests:            `(?s)in use.*-replay=parallel=TestBugLeft,TestBugRight:0 `,
	} {
		expect(t, reportOf(output, test), want)
	}
	if count := strings.Count(output, "overtaken"); count != 3 {
		t.Errorf("three failures have %d reports\n%s", count, output)
	}
	for word, want := range map[string]string{`TestBugSuite/group`: "overtaken", `parallel=`: "in use"} {
		expect(t, execute(t, ".", exitFailed, "./suites", regexp.MustCompile(`-replay=`+word+`\S+`).FindString(output)), want)
	}
}

func TestSuitesRaiseNoFalseAlarm(t *testing.T) {
	directory := t.TempDir()
	t.Setenv(search.Save.Variable, directory)
	expect(t, execute(t, sample, exitPassed, "./suites", "-run=Sound", "-seeds=20", "-plain=false"),
		`note: TestSoundWorker always leaves a goroutine waiting at a receive in suites.idle`,
		`note: TestSoundWarmUp/second has failed alone, but not after`,
		`it fails without TestSoundProcess/produce`, `3 not simulated\]`,
		`note: TestSoundJoin/start has failed alone, but not among`)
	summaries, _ := search.Merge([]string{directory})
	for _, summary := range summaries {
		if len(summary.Failures) > 0 {
			t.Error("the saved results fail:", summary.Plan.Scenario)
		}
	}
	execute(t, ".", exitFailed, "./suites", "-run=SoundWorker", "-seeds=2", "-leaks=stuck")
}

func TestBaselineAllowsOnlyKnownFailures(t *testing.T) {
	path := filepath.Join(t.TempDir(), "known")
	t.Setenv(baselineControl.Variable, path)
	args := []string{"./suites", "-run=BugSuite|BesideLeak", "-seeds=20", "-plain=false"}
	expect(t, execute(t, sample, exitFailed, args...), `no such file`)
	expect(t, execute(t, ".", exitPassed, append(args, "-write-baseline", path)...), `4 known failures`)

	text, _ := os.ReadFile(path)
	os.WriteFile(path, []byte(strings.Replace(string(text), "example.com/sample/suites TestBugBesideLeak failure", "# fixed", 1)), 0o644)
	expect(t, execute(t, ".", exitFailed, args...), `--- FAIL: TestBugBesideLeak .*\n.*overtaken`, `3 known failures`)
}

func TestKnownFailureHidesNoOther(t *testing.T) {
	path := filepath.Join(t.TempDir(), "known")
	t.Setenv(writeBaselineControl.Variable, path)
	execute(t, sample, exitPassed, "./suites", "-run=Known", "-seeds=1")
	t.Setenv("SAMPLE", "process")
	expect(t, execute(t, ".", exitPassed, "./suites", "-run=PlainFailure"), `all run plain, 1 known failure`)

	t.Setenv(writeBaselineControl.Variable, "")
	t.Setenv(baselineControl.Variable, path)
	t.Setenv("SAMPLE", "regression")
	expect(t, execute(t, ".", exitFailed, "./suites", "-run=Known", "-seeds=1"),
		`FAIL: TestKnownBesideProcess/process`, `FAIL: TestKnownAmongMany/1`, `-replay=TestKnownInParent,`, `FAIL: FuzzKnown/seed#1`)
}

func TestBaselineAsEditorsSaveIt(t *testing.T) {
	b := baseline{path: filepath.Join(t.TempDir(), "known")}
	os.WriteFile(b.path, []byte("\ufeffp\tTest/#00\tfailure\t# why\r\n\t# old\r\n"), 0o644)
	if err := b.read(); err != nil || !b.has(&testPackage{ImportPath: "p"}, finding{"Test/#00", kindFailure}) {
		t.Errorf("got %q, %v", b.entries, err)
	}
}

func TestLineWithoutEndingAllowsNoBrokenTest(t *testing.T) {
	for kind, want := range map[string]string{
		"hang": someSeeds, "panic in p.f": someSeeds, "hang" + everySeed: everySeed, "leak in p.f": "", kindPlainFailure: "",
	} {
		if got := parseEntry("Test", kind).ending; got != want {
			t.Errorf("%q has the ending %q, want %q", kind, got, want)
		}
	}
}

func TestTotal(t *testing.T) {
	t.Setenv(totalControl.Variable, "1ns")
	expect(t, execute(t, sample, exitPassed, "./suites", "-run=Worker|WarmUp|Endless", "-plain=false"),
		`SKIP: TestEndless .*\n.*its share of -total`, `\[3 tests, 3 runs, 2 not explored, 1 not simulated\]`)
	t.Setenv(totalControl.Variable, "1h")
	expect(t, execute(t, ".", exitPassed, "./suites", "-run=Bystander"), `\[1 test, \d+ runs\]`)
}

func TestSlowTestsLeaveTimeForOthers(t *testing.T) {
	for _, jobs := range []int{1, 4} {
		c := &clock{searching: 100 * time.Second, tests: 100 * jobs, jobs: jobs}
		var wasted time.Duration
		for range 10 {
			wasted += c.longestRun()
			c.tooSlow.Add(int32(jobs))
		}
		if wasted > time.Minute || c.longestRun() != time.Second {
			t.Errorf("with %d jobs, slow tests take %v, and the next gets %v", jobs, wasted, c.longestRun())
		}
	}
}

func TestTotalFavoursNewOrders(t *testing.T) {
	c := &command{options: &options{total: 1}}
	rankAfter := func(orders ...string) int64 {
		p := c.newTest(nil, alone("Test")).whole
		for _, pairs := range orders {
			p.first = &result{verdict: "ok", orders: pairs, cpu: 1e6, competed: true}
			p.record(p.first)
		}
		return p.rank(len(orders))
	}
	if novel, stale := rankAfter("\x01", "\x02"), rankAfter("\x03", "\x02"); novel >= stale {
		t.Errorf("a part with a new order has rank %d, and one without %d", novel, stale)
	}
}

func TestPlainRunsTheRest(t *testing.T) {
	expect(t, execute(t, sample, exitFailed, "./suites", "-run=SoundProcess|PlainFailure", "-seeds=2"),
		`^--- FAIL: TestPlainFailure .*\n.*exit status 1\n.*a plain run fails.*\nFAIL\n.* 2 run plain\]`)
}

// The texts have the form of Ginkgo v2.12's.
func TestOutputOfGinkgo(t *testing.T) {
	match := specLine.FindStringSubmatch("---\na races\n/src/a_test.go:6\n• [0.000 seconds]\n")
	if match == nil || match[1] != "a_test.go" || match[2] != "6" {
		t.Errorf("a dry run lists %q", match)
	}
	suite := (&command{}).newTest(nil, alone("Test"))
	suite.subtests = []*part{{name: "Test/a_test.go@6"}, {name: "Test/a_test.go@60"}}
	failure := &result{output: "• [FAILED] [0.000 seconds]\na [It] races\n\x1b[38;5;243m/src/a_test.go:60\x1b[0m\n\n"}
	if name := strings.Join(suite.whole.failedSpecs(failure), " "); name != "Test/a_test.go@60" {
		t.Errorf("the failed spec is %q", name)
	}
}

// No command line can make the time run out at a chosen step, so this drives the parts itself.
func TestLackOfTimeHidesNothing(t *testing.T) {
	longtest.Costly(t)
	t.Chdir(sample)
	c := newCommand(t, io.Discard, io.Discard)
	c.options, _ = parseFlags([]string{"./suites"})
	c.scratch = t.TempDir()
	packages, err := c.listPackages()
	if err != nil {
		t.Fatal(err)
	}
	c.prepare(t.Context(), packages[0])
	p := c.newTest(packages[0], alone("TestLivelock")).whole
	p.test.survey()
	p.record(p.first)

	late := &shrinker{part: p, group: &group{seeds: []uint64{1}}, example: &result{check: checkHang}}
	if _, isSure := late.goesAwayIn(p.scope, &replay{}); isSure {
		t.Error("one passing run refutes a failure")
	}

	c.clock.end, p.first.cpu = time.Now(), time.Millisecond
	c.budget = leastRun + 200*time.Millisecond
	for seed := uint64(1); seed < 20 && p.alarms == 0; seed++ {
		p.Run(search.Trial{Seed: seed})
	}
	expect(t, strings.Join(p.judge(t.Context()).lines, "\n"), `has not ended after 1.2s of CPU time`)
}

func TestEachRepetitionHasAVerdict(t *testing.T) {
	const run, pass, fail = "=== RUN   T\n", "--- PASS: T (0.00s)\n", "--- FAIL: T (0.00s)\n"
	c := &command{options: &options{verbose: true}}
	for _, output := range []string{run + pass + run + fail, run + pass + run} {
		if got := c.format("", block{name: "T", report: report{status: statusFail, output: output}}); got != run+pass+run+fail {
			t.Errorf("%q becomes %q", output, got)
		}
	}
}
