package longtest

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func TestVariablePicksTheSize(t *testing.T) {
	for value, want := range map[string]string{"": "small", "0": "small", "1": "large"} {
		t.Setenv("EMBER_LONG_TESTS", value)
		if got := Pick("small", "large"); got != want {
			t.Errorf("EMBER_LONG_TESTS=%s picks the %s size, want the %s one", value, got, want)
		}
	}
}

// endedTest records how a test ends.
type endedTest struct {
	testing.TB
	end chan string
}

func (e endedTest) Fatalf(format string, args ...any) {
	e.stop("failed: " + fmt.Sprintf(format, args...))
}
func (e endedTest) Skipf(format string, args ...any) {
	e.stop("skipped: " + fmt.Sprintf(format, args...))
}

func (e endedTest) stop(how string) {
	e.end <- how
	runtime.Goexit()
}

func TestSkipFailsWhereSkippingIsForbidden(t *testing.T) {
	for value, want := range map[string]string{"": "skipped: ", "1": "failed: "} {
		t.Setenv("EMBER_NO_SKIP", value)
		test := endedTest{t, make(chan string, 1)}
		go func() {
			Skip(test, "%s is missing", "redis-cli")
			test.end <- "continued"
		}()
		if got := <-test.end; !strings.HasPrefix(got, want) || !strings.HasSuffix(got, "redis-cli is missing") {
			t.Errorf("with EMBER_NO_SKIP=%s the test %s", value, got)
		}
	}
}
