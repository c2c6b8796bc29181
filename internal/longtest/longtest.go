// Package longtest selects between the quick test suite and the full one.
//
//	go test ./...                                  the quick suite: a few minutes, needs only Go
//	EMBER_LONG_TESTS=1 go test -tags long ./...    the full suite, which .ci/run runs
//
// A test that takes long because of its size runs in both suites and chooses the size with [Pick].
// A test that cross-compiles, runs WebAssembly, or needs a browser, network namespaces or another
// program belongs in a file that starts with "//go:build long". The quick suite does not compile
// such a file, so no test passes without having run. Most packages have all their tests in such
// files, because compiling and linking them would take too long; see CONTRIBUTING.md.
package longtest

import (
	"flag"
	"os"
	"strconv"
)

// Enabled reports whether the full suite is running.
func Enabled() bool {
	return os.Getenv("EMBER_LONG_TESTS") == "1"
}

// Pick returns full if the full suite is running, and quick otherwise.
func Pick[T any](quick, full T) T {
	if Enabled() {
		return full
	}
	return quick
}

// QuickRapidChecks sets how many cases each rapid property test of the package tries in the quick
// suite, instead of rapid's default of 100. Call it from an init function in a test file.
// RAPID_CHECKS and -rapid.checks take precedence.
func QuickRapidChecks(n int) {
	if Enabled() || os.Getenv("RAPID_CHECKS") != "" {
		return
	}
	if err := flag.Set("rapid.checks", strconv.Itoa(n)); err != nil {
		panic("longtest: the package's tests do not import rapid: " + err.Error())
	}
}
