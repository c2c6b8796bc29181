// Package gotest is the command embersim test, which runs ordinary Go tests under the simulator. It
// is an implementation package and no API: its names can change in any release.
//
// The command builds each package's test binary with the patched standard library, and runs each
// test in a new process for each seed. That process is the only host of a world, and the kernel
// that answers its system calls runs in the command itself. Its initializers, its TestMain and
// package testing are all simulated, so the tests need no line that names Ember.
//
// A test has parts, each with its own seeds and verdict: the whole test, and each subtest that has
// more than one order or does not pass.
//
// A subtest runs alone, or after the earlier subtests if it needs them. It runs only as part of its
// whole test if it needs later subtests too, has a random name, or is one of more than 1,000. If a
// subtest fails alone, the command tries that failure again with its siblings. If a subtest cannot
// be simulated, a leak that every seed shows in its test is only a note, because that subtest may
// be the one that stops the goroutine.
//
// Under -plain=all, the seeds and the plain run of the package may disagree. The command then also
// runs the test alone on the real machine:
//
//	seeds              package  alone   verdict
//	pass               fails    passes  failed: another test may break it
//	pass               fails    fails   failed
//	all fail           passes   fails   run plain: it needs an earlier test
//	all fail           passes   passes  failed as flaky if one of 50 seeds passes, or else run plain
//	fail in many ways  passes   passes  failed: the order matters
//
// If an initializer or TestMain does something that cannot be simulated, or the simulator cannot
// start a package for another reason, the whole package runs plain. If TestMain runs no test there
// either, the package's line begins with "?" instead of "ok". Only -plain=all helps a test that
// skips itself for lack of something other than a machine or a port, such as a Unix socket.
//
// After a test, its goroutines get up to five more virtual seconds to end. Those of an initializer
// or of TestMain may stay. A goroutine that waits for a channel in a package variable, or for I/O,
// is not a leak, because something may still wake it.
//
// The events of -json, the errors of builds and the coverage profile are those of go test, but the
// order of subtests can differ, and what TestMain prints appears once for each test.
//
// A test that fails only under the harsher flags -delay=1s and -count=2 gets a note, unless its
// shrunk run needs less than 10 ms of delay. A subtest that fails only without its siblings gets
// the note "has failed alone", and passes. A spec of Ginkgo v2 is named TestName/file.go@line. A
// test also runs plain if it fails with every seed, and seems to need the runtime's real statistics
// or a subtest that the command has left out.
//
// The server of -postgres starts only for a test that connects, and its database takes the first
// name with which the test does so. The command reads no assertion of the Antithesis SDK in a plain
// run.
//
// The files are:
//
//	flags.go      the command line
//	controls.go   the flags that are variables too
//	packages.go   lists and builds the packages, and lists their tests
//	binaries.go   builds each binary once
//	test.go       the life of one test
//	survey.go     divides a test into parts; ginkgo.go does so for Ginkgo
//	parallel.go   runs the parallel tests together
//	subject.go    a part as the subject of a search
//	strategy.go   the seeds of a part; clock.go divides the time of -total
//	stress.go     tries harsher flags on a test that passes
//	scope.go      which tests take part in a run
//	run.go        one run, and its verdict
//	leaks.go      finds and judges leaks
//	finding.go    tells failures apart; baseline.go lists the known ones
//	verdicts.go   the table of verdicts, and the choice of one
//	failure.go    explains the failures of a part
//	shrink.go     removes the switches that a failure does not need
//	cause.go      varies one thing, to establish a cause
//	excuse.go     tells whether a failure or a skip is due to the simulation
//	plain.go      lets the real machine judge; plain_run.go runs tests there
//	delegate.go   leaves a package without a test binary to go test
//	postgres.go   the server of -postgres
//	save.go       writes the files of -save
//	framing.go    tells the lines of package testing from a test's own, under -json
//	output.go     prints a package as go test would; blocks.go prints a test, and notes.go the notes
package gotest

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/overlay"
	"github.com/ember-cluster/ember/sim/search"
)

// The exit statuses, which are those of go test.
const exitPassed, exitFailed, exitUsage = 0, 1, 2

// Main executes the command with the arguments after its name, and returns the exit status. It
// shows its progress if stderr is a terminal.
func Main(args []string, stdout, stderr io.Writer, terminal bool) int {
	c := &command{stdout: stdout, stderr: stderr, progress: newProgress(stderr, terminal)}
	return c.main(args)
}

func (c *command) main(args []string) int {
	stdout, stderr := c.stdout, c.stderr
	values, _ := exec.Command("go", "env", "GOROOT", "GOFLAGS").Output() // the toolchain's errors are reported later
	c.goRoot, c.goFlags, _ = strings.Cut(string(values), "\n")
	args = slices.Concat(testFlagsOf(c.goFlags), args)
	o, err := parseFlags(args)
	if errors.Is(err, flag.ErrHelp) {
		fmt.Fprint(stdout, usage)
		return exitPassed
	}
	if err != nil {
		fmt.Fprintf(stderr, "embersim test: %v; see embersim test -help\n", err)
		return exitUsage
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGPIPE)
	defer stop()
	c.options = o
	passed, err := c.run(ctx)
	c.debugger.Wait()
	c.progress.close()
	switch {
	case err != nil:
		fmt.Fprintln(stderr, "embersim test:", err)
		return exitFailed
	case !passed:
		return exitFailed
	}
	return exitPassed
}

// A command is one execution of embersim test.
type command struct {
	*options
	goRoot, goFlags string // the values of GOROOT and GOFLAGS
	stdout, stderr  io.Writer
	progress        *progress

	// toolchain is nil if Ember cannot patch the user's Go, for the reason toolchainErr.
	toolchain    *overlay.Toolchain
	toolchainErr error

	scratch  string // a directory for the binaries and the coverage counters
	binaries *binaries
	debugger sync.WaitGroup
	clock    clock
	notices  notices
	tests    int // counts those that have been listed
	printed  []*test
}

func (c *command) run(ctx context.Context) (passed bool, err error) {
	began := time.Now()
	if c.directory != "" {
		if err := os.Chdir(c.directory); err != nil {
			return false, err
		}
	}
	if c.toolchain == nil { // tests share one
		c.toolchain, c.toolchainErr = overlay.Prepare()
	}
	var removeScratch func()
	if c.scratch, removeScratch, err = kernel.NewScratch(os.TempDir(), "embersim-test"); err != nil {
		return false, err
	}
	defer removeScratch()
	if c.binaries == nil { // tests share theirs
		c.binaries = newBinaries(c.scratch)
	}
	if c.toolchainErr != nil {
		if !c.runsPlain() || !c.asksForPlain { // or a new release of Go would end all simulation unnoticed
			return false, fmt.Errorf("%w\nWith -plain, all tests run on the real machine instead", c.toolchainErr)
		}
		c.note("all tests run plain: " + c.toolchainErr.Error())
	}
	if err := c.baseline.read(); err != nil {
		return false, err
	}
	if err := c.preparePostgres(); err != nil {
		return false, fmt.Errorf("-postgres: %w", err)
	}
	if c.total > 0 {
		c.clock.end = began.Add(c.total)
	}
	c.note(c.controls.RefusalOfReplay())
	packages, err := c.listPackages()
	if err != nil {
		return false, err
	}
	if c.replay != nil && len(packages) != 1 {
		return false, fmt.Errorf("-replay needs one package, but %d match", len(packages))
	}

	recorder, err := c.recordCommand()
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go c.startAll(ctx, packages)
	passed, err = c.printAll(ctx, packages)
	c.notices.close(errors.Is(err, errInterrupted))
	if c.baseline.grows {
		lines := newLines(c.printed)
		c.note(fmt.Sprintf("adding %s to %s", search.Plural(len(lines), "failure"), c.baseline.path))
		err = cmp.Or(err, c.baseline.write(lines))
	}
	return passed, cmp.Or(err, recorder.Close(time.Since(began), cmp.Or(err, untested(packages))))
}

// note prints a line to standard error, unless it is empty.
func (c *command) note(line string) {
	if line != "" {
		fmt.Fprintln(c.progress.before(c.stderr), "embersim test:", line)
	}
}

// startAll builds one package after another, while the tests of the earlier ones run. Under -total
// it builds all first, so that the earlier ones cannot use up the time.
func (c *command) startAll(ctx context.Context, packages []*testPackage) {
	pool := search.StartPool(ctx, c.controls.Jobs)
	context.AfterFunc(ctx, pool.Close) // until then, a test can add searches
	if c.total > 0 {
		for _, p := range packages {
			c.prepare(ctx, p)
		}
		c.clock.startSearch(c.tests, c.controls.Jobs)
	}
	for _, p := range packages {
		if c.total == 0 {
			c.prepare(ctx, p)
		}
		c.progress.addTests(len(p.tests))
		for _, t := range p.tests {
			t.start(ctx, pool)
		}
		if p.together != nil {
			go p.runTogether(ctx, pool)
		}
		close(p.prepared)
	}
}
