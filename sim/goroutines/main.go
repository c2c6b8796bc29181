package goroutines

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal" //nolint:depguard // Main is the main function of the tests
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/ember-cluster/ember/sim/goroutines/internal/antithesis"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/overlay"
	"github.com/ember-cluster/ember/sim/search"
)

// Environment variables, besides the controls of package search. Of those, the patched runtime reads
// search.Replay, to learn that its process performs a run.
const (
	breakVariable     = "SIM_BREAK"     // the event before which a replay stops in the debugger
	binaryVariable    = "SIM_BINARY"    // where Main keeps the patched test binary
	engineVariable    = "SIM_CONTAINER" // the command that runs containers, or "off"
	containedVariable = "SIM_CONTAINED" // set in the container
	rebuiltVariable   = "SIM_REBUILT"   // set for the patched test binary
	coverVariable     = "SIM_COVER"     // the patched test binary's flags for coverage
	scratchVariable   = "SIM_SCRATCH"   // a directory that Main removes, however the tests end
	sourceVariable    = "SIM_SOURCE"    // where the patched test binary was built
	testVariable      = "SIM_TEST"      // in a worker, the name of the test whose run it performs
)

// Main runs the tests of a package and exits. A package that calls [Run] needs this line:
//
//	func TestMain(m *testing.M) { goroutines.Main(m) }
//
// Main builds the test binary again with a patched standard library, and runs that instead, so it
// needs the go command and the module's source. Tests that do not call Run behave as before. If
// [Supported] returns an error, Main runs the tests without the patches, and Run fails with that
// error.
//
// On macOS, Main builds the tests for Linux and runs them all in a container without a network.
// That needs Docker or Podman, but no image. SIM_CONTAINER names the command on any system, or is
// "off".
func Main(m *testing.M) {
	status, err := runTests(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, "goroutines:", err)
		os.Exit(1)
	}
	os.Exit(status)
}

func runTests(m *testing.M) (status int, err error) {
	if !kernel.Available() && Supported() == nil {
		err := runPatched()
		if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() {
			return exit.ExitCode(), nil
		}
		return 0, err
	}
	if kernel.Available() && search.Replay.FromEnvironment() != "" {
		parent := os.TempDir() // a worker's is in the scratch directory already
		if search.Replay.FromEnvironment() != search.InWorker {
			parent = cmp.Or(os.Getenv(scratchVariable), parent)
		}
		directory, err := kernel.IsolateTemporaryFiles(parent)
		if err != nil {
			return 0, fmt.Errorf("creating a temporary directory: %w", err)
		}
		defer os.RemoveAll(directory)
	}
	return m.Run(), nil
}

// Supported returns an error, with advice, if [Run] cannot work with this release of Go or on this
// system. A test can use it to skip itself.
func Supported() error {
	if kernel.Available() {
		return nil
	}
	engine, err := findEngine()
	switch {
	case err != nil:
		return err
	case engine != "":
		return overlay.Supported(runtime.Version(), "linux", runtime.GOARCH)
	}
	return overlay.Supported(runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// runPatched builds the patched test binary, and runs it with the arguments of this one.
func runPatched() error {
	if os.Getenv(rebuiltVariable) == os.Args[0] {
		return errors.New("the rebuilt test binary lacks the patches")
	}
	temporary, err := filepath.Abs(os.TempDir())
	if err != nil {
		return err
	}
	scratch, remove, err := kernel.NewScratch(temporary, "goroutines")
	if err != nil {
		return err
	}
	defer remove()
	binary, err := filepath.Abs(cmp.Or(os.Getenv(binaryVariable), filepath.Join(scratch, filepath.Base(os.Args[0]))))
	if err != nil {
		return err
	}
	coverage, err := coverageFlags()
	if err != nil {
		return err
	}
	engine, _ := findEngine() // Supported has returned its error
	if engine != "" {
		if err := crossCompile(coverage); err != nil {
			return err
		}
	}
	if err := errors.Join(os.RemoveAll(binary+programsSuffix), buildPatched(binary, coverage)); err != nil {
		return err
	}
	environment := []string{
		rebuiltVariable + "=" + binary, coverVariable + "=" + strings.Join(coverage, " "), sourceVariable + "=" + packageDirectory,
	}
	if os.Getenv(antithesis.OutputVariable) == "" { // for the clients and hosts that run in that process
		environment = antithesis.WithOutput(environment)
	}
	if engine != "" {
		err = runInContainer(engine, binary, environment)
	} else {
		err = runHere(binary, append(environment, scratchVariable+"="+scratch))
	}
	if err != nil {
		return err
	}
	return preventCaching(binary)
}

func runHere(binary string, environment []string) error {
	tests := exec.Command(binary, os.Args[1:]...)
	tests.Env = append(os.Environ(), environment...)
	tests.Stdin, tests.Stdout, tests.Stderr = os.Stdin, os.Stdout, os.Stderr
	kernel.EndWithParent(tests)
	// This process must outlive an interrupt, to remove the files of the tests.
	interrupts := make(chan os.Signal, 1)
	for _, s := range []os.Signal{os.Interrupt, syscall.SIGTERM} {
		if !signal.Ignored(s) {
			signal.Notify(interrupts, s)
		}
	}
	defer close(interrupts)
	defer signal.Stop(interrupts)
	if err := tests.Start(); err != nil {
		return err
	}
	go func() {
		for s := range interrupts {
			_ = tests.Process.Signal(s) // they may have exited
		}
	}()
	return tests.Wait()
}

// scratchDirectory creates a directory for the files of runs, such as their databases. Unlike one
// from t.TempDir, it is also removed after an interrupt or go test's timeout.
func scratchDirectory(t *testing.T) string {
	t.Helper()
	directory, err := os.MkdirTemp(os.Getenv(scratchVariable), "runs")
	if err != nil {
		t.Fatal("goroutines: ", err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(directory) })
	return directory
}

// preventCaching keeps go test from caching the result of tests that have built programs, because
// it would not notice a change of their source. It caches no result without the log of a test's
// inputs.
func preventCaching(binary string) error {
	log := flagValue(startArguments, "-test.testlogfile")
	if _, err := os.Stat(binary + programsSuffix); err != nil || log == "" {
		return nil
	}
	if err := os.Remove(log); !errors.Is(err, os.ErrNotExist) { // a sweep of fresh seeds removes it too
		return err
	}
	return nil
}

// startArguments is os.Args, which simulated code may see changed.
var startArguments = os.Args
