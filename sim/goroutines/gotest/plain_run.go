package gotest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
)

// A plainRun is a run of an ordinary test binary on the real machine, or one test's share of it.
type plainRun struct {
	output  string
	err     error
	elapsed time.Duration
	// findings has the innermost tests that have failed, and a crash. It is empty unless err is set.
	findings []finding
	// isComplete is set if every selected test has run.
	isComplete bool
	// shares has the output of each top-level test, and under "" the rest.
	shares map[string]*strings.Builder
}

const kindPlainFailure, kindPlainCrash = "failure in a plain run", "crash in a plain run"

// testMain is the name under which the command reports what a package does outside its tests.
const testMain = "TestMain"

// vetFlags makes only -plain=all vet, because only that stands in for go test.
func (o *options) vetFlags() []string {
	switch {
	case !o.plainAll:
		return []string{"-vet=off"}
	case o.vet != "":
		return []string{"-vet=" + o.vet}
	}
	return nil
}

// buildPlain builds a package's tests with the ordinary standard library. It lets the go command name
// the binary, because some tests look at that name.
func (c *command) buildPlain(p *testPackage) (binary string, err error) {
	args := slices.Concat(c.vetFlags(), c.buildFlags, c.argument(p))
	directory, err := c.binaries.get(append([]string{"plain", p.Dir}, args...), func(path string) error {
		build := exec.Command("go", append([]string{"test", "-c", "-o", path + "/"}, args...)...)
		if output, err := build.CombinedOutput(); err != nil {
			return buildError(output, err)
		}
		return nil
	})
	if err != nil {
		return "", err
	}
	files, err := os.ReadDir(directory)
	if err != nil || len(files) == 0 {
		return "", cmp.Or(err, errors.New("go test -c has written no binary"))
	}
	return filepath.Join(directory, files[0].Name()), nil
}

// plainPath returns the PATH that go test gives a test, which begins with the toolchain's own programs.
func (c *command) plainPath() string {
	return filepath.Join(c.goRoot, "bin") + string(filepath.ListSeparator) + os.Getenv("PATH")
}

// plainOvertime is how long after its timeout a plain run is ended, as under go test. The binary's own
// timeout does not cover its initializers and TestMain.
const plainOvertime = time.Minute

// performPlain runs tests on the real machine, as go test does. Without flags it runs all that the
// user has selected.
func (c *command) performPlain(ctx context.Context, p *testPackage, timeout time.Duration, flags ...string) *plainRun {
	binary, err := c.buildPlain(p)
	if err != nil {
		return readPlainRun("", err, c.options)
	}
	flags = append(flags, "-test.paniconexit0", "-test.timeout="+timeout.String())
	if c.list != nil {
		flags = append(flags, "-test.list="+c.list.String())
	}
	if c.cover {
		flags = append(flags, "-test.gocoverdir="+p.counters)
	}
	p.plainTurn.Lock()
	defer p.plainTurn.Unlock()
	ctx, cancel := context.WithTimeout(ctx, timeout+plainOvertime)
	defer cancel()
	tests := exec.CommandContext(ctx, binary, slices.Concat(c.testFlags, flags, c.binaryArgs)...)
	tests.Cancel = func() error { return tests.Process.Signal(syscall.SIGQUIT) } // it prints its stacks
	tests.Dir = p.Dir
	tests.Env = append(tests.Environ(), "PATH="+c.plainPath())
	tests.WaitDelay = time.Minute // a process that they have started may keep the output open
	kernel.EndWithParent(tests)
	began := time.Now()
	output, err := tests.CombinedOutput()
	if err != nil && ctx.Err() == context.DeadlineExceeded {
		err = fmt.Errorf("it has not ended within -timeout: %w", err)
	}
	run := readPlainRun(c.separateFraming(string(output)), err, c.options)
	run.elapsed = time.Since(began)
	return run
}

var (
	// failedBinary matches the line that a test binary prints after all its tests, if one has failed.
	failedBinary = regexp.MustCompile(`(?m)^\x16?FAIL$`)
	// passedBinary matches that line if all have passed. It may continue a test's unfinished line, but
	// does not end a name such as DB_PASS.
	passedBinary = regexp.MustCompile(`(?m)(^|[^A-Z_\x17])PASS$`)
	// noTests matches the warning of a test binary whose flags select no test.
	noTests = regexp.MustCompile(`(?m)^testing: warning: no tests to run$`)
)

var errResultIgnored = errors.New("a test has failed, although TestMain exits with status 0")

func readPlainRun(output string, err error, o *options) *plainRun {
	if err == nil && failedTest.MatchString(output) && !passedBinary.MatchString(output) {
		err = errResultIgnored
	}
	r := &plainRun{output: output, err: err, isComplete: err == nil}
	var crashed string
	if err != nil {
		crashed = r.readFailures()
		failsAfterTests := len(r.findings) == 1 && crashed == testMain && passedBinary.MatchString(output)
		r.isComplete = failsAfterTests || crashed == "" && !o.failFast
	}
	r.divideOutput(o.verbose, crashed)
	return r
}

// readFailures sets the findings. It returns the top-level test that has crashed the binary, testMain if
// the output names none, or "" if there was no crash.
func (r *plainRun) readFailures() (crashed string) {
	failed := failedTest.FindAllStringSubmatch(r.output, -1)
	isParent := map[string]bool{}
	for _, match := range failed {
		for i, c := range match[1] {
			if c == '/' {
				isParent[match[1][:i]] = true
			}
		}
	}
	for _, match := range failed {
		if !isParent[match[1]] {
			r.findings = append(r.findings, finding{match[1], kindPlainFailure})
		}
	}
	switch {
	case failed != nil && failedBinary.MatchString(r.output):
		return ""
	case failed != nil && strings.Contains(r.output, " [recovered"): // package testing reports the test, and panics again
		crashed = topLevel(failed[len(failed)-1][1])
	default:
		crashed = testMain
	}
	r.findings = append(r.findings, finding{crashed, kindPlainCrash})
	return crashed
}

// divideOutput sets the shares. Without -v, what a test prints comes before its verdict, and its log
// follows that, indented.
func (r *plainRun) divideOutput(verbose bool, crashed string) {
	r.shares = map[string]*strings.Builder{}
	var owner string
	var unowned strings.Builder
	for line := range strings.Lines(r.output) {
		switch match := turn.FindStringSubmatch(line); {
		case match != nil:
			owner = topLevel(match[3])
			if !verbose {
				r.share(owner).WriteString(unowned.String())
				unowned.Reset()
			}
		case isBinaryVerdict(line), !verbose && line[0] != ' ' && !strings.HasPrefix(owner, "Example"):
			owner = ""
		}
		if owner == "" {
			unowned.WriteString(line)
		} else {
			r.share(owner).WriteString(line)
		}
	}
	r.share(crashed).WriteString(unowned.String())
}

func (r *plainRun) share(test string) *strings.Builder {
	if r.shares[test] == nil {
		r.shares[test] = &strings.Builder{}
	}
	return r.shares[test]
}

// of returns the share of a top-level test in a run of its package, or nil if the test may not have run.
func (r *plainRun) of(test string) *plainRun {
	own := &plainRun{elapsed: r.elapsed}
	own.findings = slices.DeleteFunc(slices.Clone(r.findings), func(f finding) bool { return !isWithin(f.test, test) })
	owners := []string{test}
	if len(own.findings) > 0 {
		own.err = r.err
		owners = append(owners, "")
	} else if !r.isComplete {
		return nil
	}
	for _, owner := range owners {
		if share := r.shares[owner]; share != nil {
			own.output += share.String()
		}
	}
	return own
}

// fails reports whether a test, one of its subtests or one of its parents has failed.
func (r *plainRun) fails(test string) bool {
	return slices.ContainsFunc(r.findings, func(f finding) bool { return areRelated(f.test, test) })
}

// selectionFlag returns the flag that selects only this test, and keeps the user's choice of subtests.
func (t *test) selectionFlag() string {
	if !t.command.selectsSubtests() {
		return "-test.run=^" + strings.Join(t.whole.scope.names, "$|^") + "$"
	}
	skip := "-test.skip=^$"
	for _, flag := range t.command.testFlags {
		if pattern, found := strings.CutPrefix(flag, "-test.skip="); found && pattern != "" {
			skip = flag
		}
	}
	for _, other := range t.pkg.tests {
		if !slices.Contains(t.whole.scope.names, other.name) {
			skip += "|^" + other.name + "$"
		}
	}
	return skip
}
