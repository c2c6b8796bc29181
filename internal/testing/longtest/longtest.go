// Package longtest chooses the size of a test, and reports a test that cannot run.
//
//	go test -short ./...                               small sizes; compiles and starts no program
//	go test ./...                                      small sizes; needs only Go
//	EMBER_COSTLY_TESTS=1 go test ./...                 small sizes, and the costly tests too
//	EMBER_LONG_TESTS=1 go test -tags external ./...    large sizes, costly tests and other programs
//
// A test that takes long because of its size chooses the size with [Pick]. If it takes seconds even
// at its small size, it begins with [Costly]. A test that runs the go command or starts a process
// calls [StartsPrograms]. A test that needs a program other than Go, root or network namespaces, or
// that builds for another platform, begins with [External] instead. Its file has the build tag
// external itself only if it is slow to compile or needs a TestMain of its own.
package longtest

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// Enabled reports whether tests run at their large sizes.
func Enabled() bool {
	return os.Getenv("EMBER_LONG_TESTS") == "1"
}

// Pick returns large if tests run at their large sizes, and small otherwise.
func Pick[T any](small, large T) T {
	if Enabled() {
		return large
	}
	return small
}

// Costly skips a test that takes too long for a plain go test. The test runs with
// EMBER_COSTLY_TESTS=1, which .ci/run always sets, and at the large size. It also runs under -run and
// -rewrite, because a user who selects a test or updates its golden file expects it to run.
func Costly(t testing.TB) {
	t.Helper()
	if !runsCostly() {
		Skip(t, "it is costly: "+howToRunCostly)
	}
}

// AllCostly is [Costly] for a TestMain that is costly itself. It exits instead of skipping.
func AllCostly() {
	flag.Parse()
	if runsCostly() {
		return
	}
	fmt.Fprintln(os.Stderr, "skipping all tests, because TestMain is costly: "+howToRunCostly)
	if forbidsSkipping() {
		os.Exit(1)
	}
	os.Exit(0)
}

const howToRunCostly = "set EMBER_COSTLY_TESTS=1, or select tests with -run"

func runsCostly() bool {
	requested := os.Getenv("EMBER_COSTLY_TESTS") == "1" || Enabled()
	selected := flagValue("test.run") != "" || flagValue("test.list") != ""
	rewrites := flagValue("rewrite") == "true"
	return requested || selected || rewrites
}

// flagValue returns the value of a flag, or "" if the test binary has no such flag.
func flagValue(name string) string {
	f := flag.Lookup(name)
	if f == nil {
		return ""
	}
	return f.Value.String()
}

// Skip ends a test that cannot run on this machine, and says why. With EMBER_NO_SKIP=1, which
// .ci/run sets, it fails the test instead.
func Skip(t testing.TB, format string, args ...any) {
	t.Helper()
	if forbidsSkipping() {
		t.Fatalf("EMBER_NO_SKIP is set, but the test cannot run: "+format, args...)
	}
	t.Skipf(format, args...) //nolint:forbidigo // only this package may skip
}

func forbidsSkipping() bool {
	return os.Getenv("EMBER_NO_SKIP") == "1"
}

// StartsPrograms skips the test under -short. Call it before a test compiles or starts a program,
// including its own binary. EMBER_NO_SKIP has no effect on it, because the user asked for the skip.
func StartsPrograms(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: it compiles or starts another program") //nolint:forbidigo // only this package may skip
	}
}

// AllStartPrograms exits under -short. Call it first in a TestMain that compiles or starts a program
// for all tests of its package, as goroutines.Main does.
func AllStartPrograms() {
	flag.Parse()
	if testing.Short() {
		fmt.Fprintln(os.Stderr, "-short: skipping all tests, because TestMain compiles or starts another program")
		os.Exit(0)
	}
}

// External skips the test, as [Skip] does, unless it was built with the tag external and all the
// programs are installed. It implies [StartsPrograms].
func External(t testing.TB, programs ...string) {
	t.Helper()
	StartsPrograms(t)
	if !HasExternalTag() {
		Skip(t, "it needs more than Go: run it with -tags external")
	}
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			Skip(t, "%v", err)
		}
	}
}

// HasExternalTag reports whether the test was built with the tag external. A build constraint in
// this package would make the go command compile and vet nearly all tests again for the tag.
func HasExternalTag() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.ContainsFunc(info.Settings, func(setting debug.BuildSetting) bool {
		return setting.Key == "-tags" && slices.Contains(strings.Split(setting.Value, ","), "external")
	})
}

// QuickRapidChecks sets how many cases each rapid property test of the package tries at the small
// size, instead of rapid's default of 100. Call it from an init function in a test file.
// RAPID_CHECKS and -rapid.checks take precedence.
//
// One of the package's tests must also call [Pick]. The go command does not see which variables
// init reads, so it would reuse the cached result of the small size for the large one.
func QuickRapidChecks(n int) {
	if Enabled() || os.Getenv("RAPID_CHECKS") != "" {
		return
	}
	if err := flag.Set("rapid.checks", strconv.Itoa(n)); err != nil {
		panic("longtest: the package's tests do not import rapid: " + err.Error())
	}
}

// FixRapidCases makes rapid try the same cases in each run of a test, also under -short. Call it in a
// test that demands that its cases reach something, so that it does not depend on luck. RAPID_SEED and
// -rapid.seed choose other cases.
func FixRapidCases(t testing.TB) {
	t.Helper()
	if os.Getenv("RAPID_SEED") == "" {
		t.Setenv("RAPID_SEED", "1") // this also refuses a parallel test, because the flags are global
		changeFlag(t, "rapid.seed", func(seed uint64) uint64 { return max(seed, 1) })
	}
	if testing.Short() { // rapid divides these
		changeFlag(t, "rapid.checks", func(checks uint64) uint64 { return 5 * checks })
		changeFlag(t, "rapid.steps", func(steps uint64) uint64 { return 2 * steps })
	}
}

// changeFlag changes a numeric flag until the test ends.
func changeFlag(t testing.TB, name string, change func(uint64) uint64) {
	value := flag.Lookup(name).Value
	before := value.String()
	number, err := strconv.ParseUint(before, 10, 64)
	if err == nil {
		err = value.Set(strconv.FormatUint(change(number), 10))
	}
	if err != nil {
		t.Fatalf("-%s: %v", name, err)
	}
	t.Cleanup(func() { _ = value.Set(before) }) // it has had that value
}
