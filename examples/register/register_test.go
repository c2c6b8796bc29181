package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/simtest"
)

func TestTheRegisterIsAtomic(t *testing.T) {
	simtest.Run(t, register().Scenarios[0].Simulation, simtest.Options{For: time.Second, Scenario: "register"})
}

// execute runs a command line and checks its exit code.
func execute(t *testing.T, code int, line ...string) string {
	t.Helper()
	var out, errors strings.Builder
	if got := register().Execute(line, &out, &errors); got != code {
		t.Fatalf("%q: exit %d, %s\n%s", line, got, &errors, &out)
	}
	return out.String()
}

func TestBugIsFoundShrunkAndShown(t *testing.T) {
	directory := t.TempDir()
	saved, page := filepath.Join(directory, "small.sim"), filepath.Join(directory, "small.html")
	out := execute(t, 2, "sweep", "--scenario", "hasty", "--seeds", "1..200", "--stop-on-failure")
	seed, _, found := strings.Cut(strings.TrimPrefix(out, "seed "), ": violation\n")
	if !found || !strings.Contains(out, "\n  go run . run --seed "+seed+" --scenario hasty\n") {
		t.Fatalf("the sweep prints\n%s", out)
	}
	if out = execute(t, 0, "shrink", "--seed", seed, "--scenario", "hasty", "-o", saved); !strings.Contains(out, "violation: linearizability") {
		t.Errorf("the timeline is\n%s", out)
	}
	text, err := os.ReadFile(saved)
	if err != nil {
		t.Fatal(err)
	}
	if small, err := sim.ParseScript(string(text)); err != nil || len(small.Plan.Faults) > 10 || len(small.Plan.Inputs) > 20 {
		t.Errorf("%v, %d faults and %d operations remain:\n%s", err, len(small.Plan.Faults), len(small.Plan.Inputs), text)
	}
	execute(t, 2, "replay", saved, "--check")
	execute(t, 2, "view", saved, "-o", page)
	if text, err = os.ReadFile(page); err != nil || !strings.Contains(string(text), "<title>hasty, seed "+seed) {
		t.Errorf("%v, the page has %d bytes", err, len(text))
	}
}

func TestFaultsAreSwitched(t *testing.T) {
	out := execute(t, 0, "run", "--seed", "3", "--faults", "crash=1s,loss=off")
	if !strings.Contains(out, " × crash") || strings.Contains(out, " × loss") || !strings.Contains(out, "run --seed 3 --faults crash=1s --faults loss=off\n") {
		t.Error(out)
	}
}

// The saved run fails if the bug is switched on. TestTheRegisterIsAtomic replays it without the
// bug.
func TestSavedRunFailsWithTheBug(t *testing.T) {
	text, err := os.ReadFile("testdata/TestTheRegisterIsAtomic/hasty.sim")
	if err != nil {
		t.Fatal(err)
	}
	saved := filepath.Join(t.TempDir(), "hasty.sim")
	if err := os.WriteFile(saved, []byte(strings.Replace(string(text), "hasty=false", "hasty=true", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	if out := execute(t, 2, "replay", saved); !strings.Contains(out, "no sequential order of the operations") {
		t.Error(out)
	}
}

func TestParseRejectsForeignBytes(t *testing.T) {
	m := message{"keep", 3, version{7, "client-1", "a value"}}
	if got := parse(m.bytes()); got != m {
		t.Errorf("got %+v", got)
	}
	for _, text := range []string{"", "keep", "keep x 1 \"a\" \"b\"", "keep 1 2"} {
		if got := parse([]byte(text)); got != (message{}) {
			t.Errorf("%q was parsed as %+v", text, got)
		}
	}
}

func TestTheProtocolIsShort(t *testing.T) {
	source, err := os.ReadFile("protocol.go")
	if err != nil {
		t.Fatal(err)
	}
	if lines := slices.Collect(strings.Lines(string(source))); len(lines) >= 200 {
		t.Errorf("the protocol has %d lines", len(lines))
	}
}
