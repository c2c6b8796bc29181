//go:build linux && (amd64 || arm64)

package gotest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/goroutines/internal/overlay"
)

func reject(t *testing.T, output, pattern string) {
	t.Helper()
	if regexp.MustCompile(pattern).MatchString(output) {
		t.Errorf("want no match of %s\n%s", pattern, output)
	}
}

// gate runs some tests of the package suites as the manual's gate does.
func gate(t *testing.T, wantStatus int, tests string, flags ...string) string {
	t.Helper()
	args := []string{"./suites", "-run=^Test(" + tests + ")$", "-plain=all", "-vet=off", "-seeds=2"}
	return execute(t, ".", wantStatus, append(args, flags...)...)
}

func TestPlainAllSeesWhatOneTestDoesToAnother(t *testing.T) {
	t.Chdir(sample)
	expect(t, gate(t, exitFailed, "Override|Default"),
		`^no newline\n--- FAIL: TestDefault .*\n    --- FAIL: TestDefault/inner .*\n.*has changed\n.*but passes alone.*\nFAIL\n`)
	output := gate(t, exitFailed, "Override|Default", "-v")
	expect(t, output, `--- PASS: TestOverride`, `has changed\n(.*\n)*--- FAIL: TestDefault `)
	reject(t, output, `--- PASS: TestDefault`)
}

func TestPlainRunHasTheNameAndPathOfGoTest(t *testing.T) {
	t.Chdir(sample)
	otherTools := t.TempDir()
	os.WriteFile(filepath.Join(otherTools, "gofmt"), nil, 0o755)
	t.Setenv("PATH", otherTools+":"+os.Getenv("PATH"))
	expect(t, gate(t, exitFailed, "Override|Surroundings"), `/suites\.test finds`, `finds .*/bin/gofmt\n`)
}

func TestPlainAllTellsWhyEverySeedFails(t *testing.T) {
	t.Chdir(sample)
	expect(t, gate(t, exitPassed, "Override|NeedsOverride|Year", "-now=1990-01-01"),
		`note: TestNeedsOverride is not simulated, because it needs an earlier test`,
		`note: TestYear fails with every seed, but passes in a plain run. It passes with the real clock: -now=`, ` 2 run plain\]`)
	expect(t, gate(t, exitFailed, "Year", "-now=1990-01-01", "-plain=false"), `makes a difference. It passes with the real clock`)
	// go test ends before this happens, so it refutes nothing.
	expect(t, gate(t, exitFailed, "PanicsLater"), `after the test has ended: panic: later`)
}

func TestPlainRunThatPassesHidesNoBug(t *testing.T) {
	t.Chdir(sample)
	const early = "-now=1990-01-01"
	expect(t, gate(t, exitFailed, "YearBesideProcess", early), `FAIL: TestYearBesideProcess/hangs`)
	expect(t, gate(t, exitFailed, "YearAndOrder", early, "-seeds=20"), `fails in another way \(panic in`)
	expect(t, gate(t, exitPassed, "YearAfterStatistics", early), `note: TestYearAfterStatistics fails with every seed`)
}

func TestCrashOfAPlainRunHidesNothing(t *testing.T) {
	t.Chdir(sample)
	const tests = "Override|Crash|AfterCrash"
	output := gate(t, exitFailed, tests)
	expect(t, output, `--- FAIL: TestCrash .*\npanic: crashed`, `--- FAIL: TestAfterCrash .*\n.*after the crash`)
	reject(t, output, `FAIL: TestMain`)

	t.Setenv("SAMPLE", "background")
	expect(t, gate(t, exitFailed, "Override|Crash"), `^--- FAIL: TestMain .*\n    panic: crashed`)
	t.Setenv(writeBaselineControl.Variable, filepath.Join(t.TempDir(), "known"))
	expect(t, gate(t, exitPassed, tests), `new in the baseline: TestAfterCrash failure in a plain run\n`,
		`new in the baseline: TestMain crash in a plain run\n    panic: crashed`, `embersim test -plain=all -seeds=1 ./suites`)
	reject(t, gate(t, exitPassed, tests), `new in`)
}

func TestSkipForLackOfADatabase(t *testing.T) {
	t.Chdir(sample)
	database, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("DATABASE", database.Addr().String())
	defer database.Close()
	expect(t, gate(t, exitPassed, "Override|Query", "-plain=false"),
		`--- SKIP: TestQuery .*\n.*it skips after trying to reach`, `runs, 1 not simulated\]`)
	expect(t, gate(t, exitFailed, "Query", "-plain"), `the query is wrong`)
	t.Setenv("SAMPLE", "database") // TestMain looks for it
	expect(t, gate(t, exitFailed, "Query", "-plain"), `the query is wrong`, `all run plain`)

	t.Setenv("SAMPLE", "")
	t.Setenv("DATABASE", "")
	expect(t, gate(t, exitPassed, "Query", "-plain"), `runs, 1 skipped\]`)
}

func TestFlakyLineAllowsNoBrokenTest(t *testing.T) {
	t.Chdir(sample)
	path := filepath.Join(t.TempDir(), "known")
	flags := []string{"-now=1990-01-01", "-baseline=" + path}
	output := gate(t, exitPassed, "Rare", append(flags, "-seeds=20", "-write-baseline="+path)...)
	expect(t, output, `new in the baseline: TestRare failure with some seeds\n`, `TestRare leak in \S+ with some seeds\n`,
		`overtaken\n(.*\n)* +embersim test .*-replay=TestRare:`)
	reject(t, output, `FAIL`)

	// One failing seed does not show that all fail.
	seed := regexp.MustCompile(`-replay=TestRare:(\d+):`).FindStringSubmatch(output)[1]
	expect(t, gate(t, exitPassed, "Rare", append(flags, "-seeds="+seed+".."+seed)...), `known failure`)
	expect(t, gate(t, exitFailed, "Override|Rare", flags...), `broken by another test`)
	for change, want := range map[string]string{"regression": `go:\d+: new`, "leak": `nothing can ever wake`} {
		t.Setenv("SAMPLE", change)
		expect(t, gate(t, exitFailed, "Rare", append(flags, "-delay=0")...), want, `allows this only with some seeds`)
	}

	// A line without an ending allows only a rare failure.
	text, _ := os.ReadFile(path)
	os.WriteFile(path, []byte(strings.ReplaceAll(string(text), someSeeds, "")), 0o644)
	t.Setenv("SAMPLE", "")
	gate(t, exitPassed, "Rare", append(flags, "-seeds=20")...)
	t.Setenv("SAMPLE", "regression")
	expect(t, gate(t, exitFailed, "Rare", flags...), `allows this only with some seeds`)
}

func TestLineFromSeedsAllowsNoPlainFailure(t *testing.T) {
	t.Chdir(sample)
	const tests = "Override|NeedsOverride"
	path := filepath.Join(t.TempDir(), "known")
	expect(t, gate(t, exitPassed, tests, "-plain=false", "-write-baseline="+path), `TestNeedsOverride failure with every seed\n`)
	gate(t, exitPassed, tests, "-baseline="+path)
	t.Setenv("SAMPLE", "regression")
	expect(t, gate(t, exitFailed, tests, "-baseline="+path), `go:\d+: new\n`)

	expect(t, gate(t, exitPassed, tests, "-write-baseline="+path), `TestNeedsOverride failure in a plain run\n`, `1 known failure\]`)
}

func TestWhatCannotStartRunsPlain(t *testing.T) {
	t.Chdir(sample)
	service, err := net.Listen("unix", filepath.Join(t.TempDir(), "s"))
	if err != nil {
		t.Fatal(err)
	}
	defer service.Close()
	t.Setenv("DATABASE", service.Addr().String())
	t.Setenv("SAMPLE", "socket")
	expect(t, gate(t, exitFailed, "Override", "-plain=false"), `before any test has run`)
	expect(t, gate(t, exitPassed, "Override", "-plain"), `note: .* run plain:\n.*dial unix`, `all run plain\]`)
	expect(t, gate(t, exitFailed, "Override|Default"), `the default has changed`)
}

func TestAnotherReleaseOfGoRunsPlain(t *testing.T) {
	longtest.Costly(t)
	t.Chdir(sample)
	for flags, want := range map[string]string{
		"-run=TestOverride":                   `^1 .*GOTOOLCHAIN=go1.*With -plain`,
		"-run=TestOverride -plain":            `^0 .*GOTOOLCHAIN=go1.*ok .*all run plain\]`,
		"-run=TestNeedsOverride$ -plain=true": `^1 .*no override`,
	} {
		var output strings.Builder
		c := newCommand(t, &output, &output)
		c.toolchainErr = overlay.Supported("go1.99", "linux", "amd64")
		status := c.main(strings.Fields(flags + " ./suites"))
		expect(t, fmt.Sprint(status, " ", &output), "(?s)"+want)
	}
}

func TestSeedsGoWhereTheyCanMatter(t *testing.T) {
	t.Chdir(sample)
	run := func(selection string) string { return execute(t, ".", exitPassed, "./choices", "-seeds=5", selection) }
	const onlyNothing = "-skip=Number|From|Time|Key|Case|Collection"
	expect(t, run(onlyNothing), `1 test, 3 runs\]`)
	expect(t, run("-run=Nothing"), `1 test, 5 runs\]`)
	expect(t, run("-skip=Nothing"), `10 tests, 50 runs\]`)
	for _, initializer := range []string{"random", "registry"} {
		t.Setenv("SAMPLE", initializer)
		expect(t, run(onlyNothing), `1 test, 5 runs\]`)
	}
	t.Setenv("SAMPLE", "unlucky")
	expect(t, execute(t, ".", exitFailed, "./choices", "-seeds=20", "-run=Device"), `passes with other random numbers\.`)
}

func TestLineForARarePlainFailure(t *testing.T) {
	t.Chdir(sample)
	path, marker := filepath.Join(t.TempDir(), "known"), filepath.Join(t.TempDir(), "marker")
	t.Setenv("MARKER", marker)
	os.WriteFile(marker, nil, 0o644)
	expect(t, gate(t, exitPassed, "Once", "-write-baseline="+path), `TestOnce failure in a plain run with some seeds\n`)
	os.WriteFile(marker, nil, 0o644)
	expect(t, gate(t, exitPassed, "Once", "-baseline="+path), `1 known failure`)
	t.Setenv("SAMPLE", "regression")
	gate(t, exitFailed, "Once", "-baseline="+path)
}

func TestLineForACrashOfAPackageAllowsNoOtherFailure(t *testing.T) {
	t.Chdir(sample)
	path := filepath.Join(t.TempDir(), "known")
	const lines = "example.com/sample/suites TestMain crash in a plain run\nexample.com/sample/suites TestCrash failure in a plain run\n"
	os.WriteFile(path, []byte(lines), 0o644)
	gate(t, exitFailed, "Override|Crash", "-baseline="+path)
	t.Setenv("SAMPLE", "process") // TestMain cannot be simulated
	gate(t, exitFailed, "Override|Default", "-plain", "-baseline="+path)
}

func TestPlainRunEndsWithoutItsOwnTimeout(t *testing.T) {
	longtest.Costly(t)
	t.Chdir(sample)
	c := newCommand(t, io.Discard, io.Discard)
	c.options, _ = parseFlags([]string{"./suites"})
	packages, err := c.listPackages()
	if err != nil {
		t.Fatal(err)
	}
	// The binary ignores a negative timeout.
	run := c.performPlain(t.Context(), packages[0], 100*time.Millisecond-plainOvertime, "-test.run=^TestEndless$")
	expect(t, fmt.Sprint(run.err), `not ended within -timeout`)
}

func TestOrdinaryTestCalledTestMain(t *testing.T) {
	own := &plainRun{}
	ordinary := &test{name: testMain, plainRuns: []*plainRun{own}}
	if ordinary.plainRun(t.Context(), 0) != own {
		t.Error("it gets the plain run of the whole package")
	}
}

func TestReportsSayNoLessThanGoTest(t *testing.T) {
	t.Chdir(sample)
	output := gate(t, exitFailed, "LogOfSiblings", "-plain=false")
	expect(t, output, `printed 0\n`, `count 1\n`, `TestLogOfSiblings/follows.*\n.*follows\n`)
	expect(t, gate(t, exitFailed, "LogAfterProcess", "-plain"), `before\n(.*\n)*.*a plain run fails too.*\n.*\n.*after\n`)
	if output := gate(t, exitFailed, "BugAfterStatistics"); strings.Count(output, "always") != 1 {
		t.Errorf("want the message once, although the seeds and the plain run both fail\n%s", output)
	}
}

func TestPatternThatMatchesNoSubtest(t *testing.T) {
	expect(t, execute(t, sample, exitPassed, "./suites", "-run=Query/typo", "-seeds=1"),
		`^note: TestQuery has no subtest that -run and -skip select\nok .* \[no tests to run\]`)
}

func TestOneNoteForEachCause(t *testing.T) {
	expect(t, execute(t, sample, exitPassed, "./suites", "-run=TestIdle", "-seeds=2"),
		`^note: TestIdleA always leaves a goroutine waiting at .* \(likewise TestIdleB, TestIdleC and 1 more\)\nok `)
}

func TestSharesOfAPlainRun(t *testing.T) {
	const (
		a       = "printed\n--- FAIL: TestA (0.00s)\n    --- FAIL: TestA/x (0.00s)\n        a_test.go:1: wrong\n"
		example = "--- FAIL: Example (0.00s)\ngot:\n1\nwant:\n2\n"
	)
	run := readPlainRun(a+example+"FAIL\n", errors.New("exit status 1"), &options{})
	for test, want := range map[string]string{"TestA": a + "FAIL\n", "Example": example + "FAIL\n", "TestB": ""} {
		if own := run.of(test); own.output != want || (own.err == nil) != (want == "") {
			t.Errorf("%s has the output %q and the error %v", test, own.output, own.err)
		}
	}
	if run := readPlainRun(a+"FAIL\n", errors.New("exit status 1"), &options{failFast: true}); run.of("TestB") != nil {
		t.Error("a test after the failure passes, although -failfast has left it out")
	}
	run = readPlainRun("PASS\ntoo little coverage\n", errors.New("exit status 1"), &options{})
	if own := run.of("TestA"); own == nil || own.err != nil || !run.fails(testMain) {
		t.Error("TestMain has failed after the tests, but does not get the blame alone")
	}
}

// The package imports nothing, because vetting the standard library is slow.
func TestOnlyPlainAllVets(t *testing.T) {
	expect(t, execute(t, sample, exitFailed, "./empty", "-plain=all", "-vet=bools", "-json"), `redundant or`)
	expect(t, execute(t, ".", exitPassed, "./empty", "-plain=all", "-vet=off"), `no test files`)
	for args, want := range map[string]string{"-plain=all": "", "-plain=all -vet=printf": "-vet=printf", "-plain -vet=printf": "-vet=off"} {
		o, _ := parseFlags(strings.Fields(args))
		if got := strings.Join(o.vetFlags(), " "); got != want {
			t.Errorf("with %s, go test -c gets %q, want %q", args, got, want)
		}
	}
}

func TestManualHasTheVerdicts(t *testing.T) {
	table := "| Verdict | When | Printed as |\n|---|---|---|\n"
	for _, v := range verdicts {
		table += fmt.Sprintf("| %s | %s | `%s` |\n", v.name, v.when, v.status)
	}
	page, err := os.ReadFile("../../../docs/simulator/your-tests.md")
	if !strings.Contains(string(page), table+"\n") {
		t.Errorf("the manual (%v) lacks this table:\n%s", err, table)
	}
}
