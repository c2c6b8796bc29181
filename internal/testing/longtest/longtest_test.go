package longtest

import (
	"flag"
	"fmt"
	"runtime"
	"strconv"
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

func (e endedTest) Skip(args ...any) { e.stop("skipped: " + fmt.Sprint(args...)) }

func (e endedTest) stop(how string) {
	e.end <- how
	runtime.Goexit()
}

// ending returns how f ends a test.
func ending(t *testing.T, f func(testing.TB)) string {
	test := endedTest{t, make(chan string, 1)}
	go func() {
		f(test)
		test.end <- "continued"
	}()
	return <-test.end
}

func TestSkipFailsWhereSkippingIsForbidden(t *testing.T) {
	for value, want := range map[string]string{"": "skipped: ", "1": "failed: "} {
		t.Setenv("EMBER_NO_SKIP", value)
		got := ending(t, func(test testing.TB) { Skip(test, "%s is missing", "redis-cli") })
		if !strings.HasPrefix(got, want) || !strings.HasSuffix(got, "redis-cli is missing") {
			t.Errorf("with EMBER_NO_SKIP=%s the test %s", value, got)
		}
	}
}

var _ = flag.Bool("rewrite", false, "stands for the flag of packages with golden files")

// setFlag sets a flag until the test ends.
func setFlag(t *testing.T, name, value string) {
	before := flagValue(name)
	if err := flag.Set(name, value); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { flag.Set(name, before) })
}

func TestCostlyTestsRunOnlyOnRequest(t *testing.T) {
	for _, c := range []struct{ name, variable, flag, value, want string }{
		{name: "by default", want: "skipped: it is costly"},
		{name: "skipping forbidden", variable: "EMBER_NO_SKIP", want: "failed: "},
		{name: "requested", variable: "EMBER_COSTLY_TESTS", want: "continued"},
		{name: "large size", variable: "EMBER_LONG_TESTS", want: "continued"},
		{name: "selected", flag: "test.run", value: "TestName", want: "continued"},
		{name: "rewriting", flag: "rewrite", value: "true", want: "continued"},
	} {
		t.Run(c.name, func(t *testing.T) {
			for _, variable := range []string{"EMBER_COSTLY_TESTS", "EMBER_LONG_TESTS", "EMBER_NO_SKIP"} {
				t.Setenv(variable, "")
			}
			setFlag(t, "test.run", "")
			setFlag(t, "rewrite", "false")
			if c.variable != "" {
				t.Setenv(c.variable, "1")
			}
			if c.flag != "" {
				setFlag(t, c.flag, c.value)
			}
			if got := ending(t, Costly); !strings.HasPrefix(got, c.want) {
				t.Errorf("the test %s, want %q", got, c.want)
			}
		})
	}
}

func TestShortSkipsTestsThatStartPrograms(t *testing.T) {
	setShort := func(short bool) {
		if err := flag.Set("test.short", strconv.FormatBool(short)); err != nil {
			t.Fatal(err)
		}
	}
	defer setShort(testing.Short())
	t.Setenv("EMBER_NO_SKIP", "1")

	setShort(false)
	if got := ending(t, StartsPrograms); got != "continued" {
		t.Errorf("without -short the test %s", got)
	}
	setShort(true)
	for _, begin := range []func(testing.TB){StartsPrograms, func(test testing.TB) { External(test) }} {
		if got := ending(t, begin); !strings.HasPrefix(got, "skipped: -short") {
			t.Errorf("with -short the test %s", got)
		}
	}
}
