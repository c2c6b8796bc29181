//go:build !wasm

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/program/simcommand"
)

// childVariable makes the test binary act as embersim, so that diverge can execute it.
const childVariable = "EMBERSIM_TEST_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(childVariable) != "" {
		os.Exit(embersim().Execute(os.Args[1:], os.Stdout, os.Stderr, false))
	}
	os.Exit(m.Run())
}

func TestDivergeFindsNoDifferenceBetweenProcesses(t *testing.T) {
	longtest.StartsPrograms(t)
	t.Setenv(childVariable, "1")
	path := savedFailure(t) // diverge must also accept a failing run
	for _, args := range [][]string{{"diverge", "--seed", "3", "--duration", longtest.Pick("300ms", "2s")}, {"diverge", path}} {
		code, out, errors := execute(args...)
		if code != simcommand.ExitOK || !strings.HasPrefix(out, "the runs are the same, in ") {
			t.Errorf("%q: exit %d, %s\n%s", args, code, errors, out)
		}
	}
	if code, _, errors := execute("diverge", "--seed", "3", "--nodes", "5000"); code != simcommand.ExitUsage ||
		!strings.Contains(errors, "from 1 to 1000") {
		t.Errorf("invalid settings: exit %d, %s", code, errors)
	}
}

// tracesOf returns the traces of a saved run before and after an edit of its file.
func tracesOf(t *testing.T, old, edited string) (first, second string) {
	t.Helper()
	directory := t.TempDir()
	saved, changed := filepath.Join(directory, "a.sim"), filepath.Join(directory, "b.sim")
	execute("run", "--seed", "3", "--scenario", "steady", "--duration", "1s", "--save", saved)
	text, err := os.ReadFile(saved)
	if err != nil || !strings.Contains(string(text), old) {
		t.Fatalf("%v, or there is no %q in\n%s", err, old, text)
	}
	if err := os.WriteFile(changed, []byte(strings.Replace(string(text), old, edited, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	first, second = saved+".trace", changed+".trace"
	execute("replay", saved, "--trace", first, "--hashes")
	execute("replay", changed, "--trace", second, "--hashes")
	return first, second
}

func TestDivergeShowsFirstDifference(t *testing.T) {
	first, second := tracesOf(t, "seed 3", "seed 4")
	code, out, _ := execute("diverge", first, second)
	if code != simcommand.ExitNondeterministic || !strings.Contains(out, "the runs differ after ") || strings.Count(out, "\n") > 20 {
		t.Errorf("exit %d\n%s", code, out)
	}
	code, out, _ = execute("diverge", first, first)
	if code != simcommand.ExitOK || !strings.HasPrefix(out, "the runs are the same") {
		t.Errorf("exit %d\n%s", code, out)
	}
}

func TestDivergeNeedsTwoRuns(t *testing.T) {
	for _, args := range [][]string{{"diverge"}, {"diverge", "--seed", "1", "--scenario", "odd"}, {"diverge", "a", "b", "c"}} {
		if code, _, errors := execute(args...); code != simcommand.ExitUsage || errors == "" {
			t.Errorf("%q: exit %d, %s", args, code, errors)
		}
	}
}
