//go:build linux && (amd64 || arm64)

package gotest

import (
	"path/filepath"
	"testing"
)

func TestViolatedAssertionFailsTheTest(t *testing.T) {
	t.Chdir(sample)
	execute(t, ".", exitPassed, "./asserts", "-seeds=2", "-run=TestHolds")
	for _, plain := range []string{"-plain", "-plain=all"} { // go test passes
		output := execute(t, ".", exitFailed, "./asserts", "-seeds=2", plain)
		expect(t, output, `--- FAIL: TestIsViolated`, `the test fails the assertion "never negative" at bank.go:7`)
	}
	known := filepath.Join(t.TempDir(), "known.txt")
	output := execute(t, ".", exitPassed, "./asserts", "-seeds=2", "-write-baseline="+known)
	expect(t, output, `new in the baseline: TestIsViolated assertion never negative with every seed\n`)
	execute(t, ".", exitPassed, "./asserts", "-seeds=2", "-baseline="+known)
}
