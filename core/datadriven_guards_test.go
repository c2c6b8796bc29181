package core

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Each of these files would check less than it seems to, if the runner accepted it.
func TestRunnerRejectsBadFiles(t *testing.T) {
	const node, pair = "test a\nstart node 1 delivery=manual\n", "test a\nstart separate 2 delivery=1ms\n"
	for _, test := range []struct{ name, lines, results, failure string }{
		{"too many results", "test a", "OK\nOK", "2 results for 1 lines"},
		{"result of a declaration", node + "let $x be n1 DBSIZE", "7", "no result to compare"},
		{"line before the first test", "n1 PING", "PONG", "outside a test"},
		{"steps that hide others", "steps a\nsteps a", "", "already has these steps"},
		{"no variants", "test a\neach $x:", "", "needs a value"},
		{"unused value", "test a\neach $x:\n  1 | 2", "", "needs a value"},
		{"misspelt variant", node + "each $x: one\nif eno: n1 PING", "", "no variant has"},
		{"misspelt variable", node + "n1 PING", "not $x", "unknown variable"},
		{"misspelt verb", node + "carsh n1", "", "unknown verb"},
		{"misspelt state", node + "check not n1.raedy", "", "unknown state"},
		{"misspelt connection", node + "read n1:other", noReply, "has not been used"},
		{"ignored option", node + "kill n1 dump=old init", "", "does not take"},
		{"misspelt option", node + "kill n1 lsoe=1", "", "lsoe=1: "},
		{"misspelt delivery", "test a\nstart node 1 delivery=manaul", "", "unknown delivery"},
		{"ignored size", "test a\nstart node 2", "", "does not take"},
		{"error before the last line", node + "n1 GET\nn1 PING", "PONG", "got: -ERR"},
		{"remembered error", node + "let $x be n1 GET", "", "gives -ERR"},
		{"remembered silence", node + "let $x be n1 BLPOP a 0", "", "gives (nothing)"},
		{"retried increment", node + "retry n1 INCR a", "3", "got: 1"},
		{"state that never comes", node + "wait 5ms until n1.keys is 1", "", "the state is [0]"},
		{"late reply", pair + "n2 CLUSTER MEET n1", "OK", "got: (nothing)"},
		{"reply after the limit", node + "await 5ms n1 BLPOP a 0.1", "nil-array", "got: (nothing)"},
		{"late state", "test a\nstart shards 1\nn1 SET a 1 PX 5\ndeliver until n1.keys is 0", "", "the limit is 0s"},
	} {
		t.Run(test.name, func(t *testing.T) {
			if got := failureOf(t, test.lines+"\n----\n"+test.results+"\n"); !strings.Contains(string(got), test.failure) {
				t.Errorf("the failure is %q, want %q in it", got, test.failure)
			}
		})
	}
}

// failureOf runs a data-driven file, and returns its first failure.
func failureOf(t *testing.T, file string) (failure testFailure) {
	path := filepath.Join(t.TempDir(), "bad.txt")
	if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
		t.Fatal(err)
	}
	defer func() {
		if cause := recover(); cause != nil {
			failure = cause.(testFailure)
		}
	}()
	inner := panickingTest{t}
	tests, shared := parseSections(inner, readTestLines(inner, path))
	for _, test := range tests {
		for _, variant := range test.variants {
			test.run(inner, shared, variant)
		}
	}
	return ""
}

type testFailure string

// panickingTest turns Fatalf into a panic, which a test can expect.
type panickingTest struct{ testing.TB }

func (panickingTest) Fatalf(format string, args ...any) {
	panic(testFailure(fmt.Sprintf(format, args...)))
}

// A pattern that matched everything would let every data-driven test pass.
func TestResultPatterns(t *testing.T) {
	for pattern, want := range map[string]bool{
		"OK, 12": true, "OK": false, "OK...": true, "...1": false, "...K...1...": true, "...1...K...": false, "OK, 1...12": false,
		"not OK": true, "not OK...": false, "OK || ...12": true, "OK || 12": false, "OK... && ...12": true, "OK... && 12": false,
	} {
		if got := matchesResult("OK, 12", pattern); got != want {
			t.Errorf("%q matches: %t", pattern, got)
		}
	}
}
