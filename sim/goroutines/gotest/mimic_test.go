//go:build linux && (amd64 || arm64)

package gotest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// An event is a line of -json, without its times.
type event struct{ Action, Package, ImportPath, Test, Output, FailedBuild, Key, Value string }

var elapsedTime = regexp.MustCompile(`\d+\.\d+s`)

// countEvents counts the events in the output of -json. Long lines are joined again.
func countEvents(t *testing.T, output string) map[event]int {
	counts, begun := map[event]int{}, ""
	for line := range strings.Lines(output) {
		var e event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatal(line, err)
		}
		if len(e.Output) > 1000 {
			begun += e.Output
			continue
		}
		e.Output = elapsedTime.ReplaceAllString(strings.TrimSuffix(begun+e.Output, "\n"), "")
		begun = ""
		counts[e]++
	}
	return counts
}

// The command may print more than go test, but must have its verdicts, the tests' own lines, the errors
// of builds and the coverage.
func TestSameEventsAndCoverageAsGoTest(t *testing.T) {
	longtest.External(t)
	t.Chdir(sample)
	theirProfile, ourProfile := filepath.Join(t.TempDir(), "theirs"), filepath.Join(t.TempDir(), "ours")
	args := []string{"-json", "-vet=off", "./awkward/...", "./missing"}
	output, _ := exec.Command("go", append([]string{"test", "-coverprofile=" + theirProfile}, args...)...).Output() // tests fail
	theirs := countEvents(t, string(output))
	ours := countEvents(t, execute(t, ".", exitFailed, append(args, "-seeds=2", "-coverprofile="+ourProfile)...))
	if len(theirs) < 200 {
		t.Fatalf("go test has printed too little:\n%s", output)
	}
	// The last lines of a package have counts, and the command prints a shorter stack.
	mayDiffer := func(e event) bool { return e.Action == "output" && (e.Test == "" || e.Test == "TestPanics") }
	for e, count := range theirs {
		if ours[e] != count && !mayDiffer(e) {
			t.Errorf("got %d of the event %+q, want %d", ours[e], e, count)
		}
	}
	for e := range ours {
		if theirs[e] == 0 && e.Action != "output" {
			t.Errorf("go test lacks the event %+q", e)
		}
	}
	if got, want := sortedLines(t, ourProfile), sortedLines(t, theirProfile); !slices.Equal(got, want) {
		t.Errorf("the profile is\n%s\nwant\n%s", got, want)
	}
}

func sortedLines(t *testing.T, path string) []string {
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return slices.Sorted(strings.Lines(string(text)))
}

func TestPackageOfWhichNothingRanIsNeverOK(t *testing.T) {
	t.Chdir(sample)
	expect(t, execute(t, ".", exitFailed, "./awkward/process"), `--- FAIL: TestFails`, `all run plain\]`)
	expect(t, execute(t, ".", exitFailed, "./setup", "-plain=false"), `FAIL\t\S+/setup\t\S+ \[no test has run\]`)
	expect(t, execute(t, ".", exitFailed, "./outside", "-run=Process", "-plain=false"), `SKIP: TestProcess`, `\[no test has run\]`)
	expect(t, execute(t, ".", exitPassed, "./declined"), `^\?   \t\S+\t\[TestMain has not run the tests\]\n$`)
	expect(t, execute(t, ".", exitPassed, "./declined", "-json"), `"Action":"skip"`)
	expect(t, execute(t, ".", exitPassed, "./setup", "-list=."), `^TestNever\nok `)
}

func TestPlainPackageSaysWhatHasRun(t *testing.T) {
	t.Chdir(sample)
	expect(t, execute(t, ".", exitFailed, "./ignored"), `--- FAIL: TestFails`, `although TestMain exits with status 0`)
	expect(t, execute(t, ".", exitPassed, "./ignored", "-run=OmitsNewline"), `^ok .*all run plain\]`)
	expect(t, execute(t, ".", exitPassed, "./ignored", "-run=Nothing"), `^ok .*\[no tests to run\]`)
}
