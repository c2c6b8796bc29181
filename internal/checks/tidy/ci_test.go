package tidy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// bareMachine returns a directory with Go and a shell's usual programs. With it as the PATH,
// .ci/run cannot install others.
func bareMachine(t *testing.T) string {
	programs := strings.Fields("bash cat dirname go grep id mktemp rm tail tee touch")
	longtest.External(t, programs...)
	bin := t.TempDir()
	for _, program := range programs {
		path, _ := exec.LookPath(program)
		if err := os.Symlink(path, filepath.Join(bin, program)); err != nil {
			t.Fatal(err)
		}
	}
	return bin
}

// expectCIFailure runs some sections of .ci/run with the programs in bin.
func expectCIFailure(t *testing.T, bin, only, want string) {
	t.Helper()
	run := exec.CommandContext(t.Context(), filepath.Join(repository, ".ci", "run"))
	run.Env = append(os.Environ(), "PATH="+bin, "CI_ONLY="+only, "GOCACHE="+filepath.Join(t.TempDir(), "go"))
	output, err := run.CombinedOutput()
	if err == nil || !strings.Contains(string(output), want) || strings.Contains(string(output), "all passed") {
		t.Errorf("CI_ONLY=%q: got %v, want a failure with %q:\n%s", only, err, want, output)
	}
}

func TestCIPassesOnlyWhatItRan(t *testing.T) {
	bin := bareMachine(t)
	for _, test := range []struct{ only, want string }{
		{"lnit", "there is no section lnit"},
		{"format lnit", "there is no section lnit"},
		{"peers", "peers SKIPPED"},
		{"faults", "faults SKIPPED"},
		{"bench", "bench SKIPPED"},
		{"format", "format FAILED"}, // gofmt is missing
	} {
		expectCIFailure(t, bin, test.only, test.want)
	}
}

// fakePrograms puts a bash script into bin under each of the names.
func fakePrograms(t *testing.T, bin, names, script string) {
	t.Helper()
	for name := range strings.FieldsSeq(names) {
		path := filepath.Join(bin, name)
		if err := os.RemoveAll(path); err != nil { // it may be a link to the real program
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte("#!/usr/bin/env bash\n"+script+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
}

// With an empty list of packages, go test would test only the root package, and pass.
func TestCIFailsIfThePackagesCannotBeListed(t *testing.T) {
	bin := bareMachine(t)
	fakePrograms(t, bin, "redis-server redis-cli redis-benchmark cc initdb chromium firefox ip nft unshare", "")
	fakePrograms(t, bin, "go", `case $* in "env GOHOSTOS") echo linux ;; env*) echo amd64 ;; list*) exit 1 ;; esac`)
	expectCIFailure(t, bin, "test", "test FAILED")
}

// The section quick allows tests to skip, so it would pass without the costly tests.
func TestCIRunsTheCostlyTests(t *testing.T) {
	bin := bareMachine(t)
	t.Setenv("EMBER_COSTLY_TESTS", "")
	fakePrograms(t, bin, "go", `[[ $1 != test ]] || { echo "go test has EMBER_COSTLY_TESTS=$EMBER_COSTLY_TESTS"; exit 1; }`)
	expectCIFailure(t, bin, "quick", "go test has EMBER_COSTLY_TESTS=1")
}

// The subshell that runs the simulations begins with renice, which kills it here. Once another
// section has run, bash has forgotten that exit status.
func TestCIFailsIfASectionLeavesNoResult(t *testing.T) {
	bin := bareMachine(t)
	fakePrograms(t, bin, "renice", `kill -KILL "$PPID"`)
	fakePrograms(t, bin, "go", "")
	expectCIFailure(t, bin, "sweep connections", "FAILED without a result")
}

// The nightly job uploads failing-runs, and the results of all its seeds take gigabytes.
func TestCIKeepsOnlyTheFailuresOfASweep(t *testing.T) {
	longtest.External(t, "bash", "timeout")
	scratch := t.TempDir()
	bin := filepath.Join(scratch, "bin")
	if err := os.Mkdir(bin, 0o700); err != nil {
		t.Fatal(err)
	}
	fakePrograms(t, bin, "embersim", `mkdir -p failing-runs/a; touch failing-runs/a/{seed-7.sim,shard.jsonl}; exit 2`)
	const script = `. .ci/simulations.sh; go() { :; }; scratch=$0 run_limit=60; cd "$scratch"
		sweep_fresh 10 || find failing-runs -type f | sort`
	run := exec.CommandContext(t.Context(), "bash", "-euc", script, scratch)
	run.Dir = repository
	if output, err := run.CombinedOutput(); string(output) != "failing-runs/a/seed-7.sim\nfailing-runs/failures.txt\n" {
		t.Errorf("got %v and the files\n%s", err, output)
	}
}
