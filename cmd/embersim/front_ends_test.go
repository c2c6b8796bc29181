//go:build linux && (amd64 || arm64)

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim/program/simcommand"
	"github.com/ember-cluster/ember/sim/search"
)

// Each front end of the search has a canary in this directory. It passes every seed, unless the
// variable CANARY makes it fail or hang.
const canaries = "./testdata/canary/"

// A frontEnd runs its canary with the current environment.
type frontEnd struct {
	name string
	run  func(t *testing.T) (passed bool, output string)
}

func buildFrontEnds(t *testing.T) []frontEnd {
	longtest.StartsPrograms(t)
	bin := t.TempDir()
	build := func(command *exec.Cmd) {
		if output, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, output)
		}
	}
	build(exec.Command("go", "build", "-ldflags=-w", "-o", bin, canaries+"steps"))
	build(exec.Command("go", "test", "-vet=off", "-ldflags=-w", "-c", "-o", bin, canaries+"steps", canaries+"bubble", canaries+"service"))
	// By default SIM_BINARY keeps debug information, for which the patched library would be compiled once more.
	patch := exec.Command(filepath.Join(bin, "service.test"), "-test.run=^$")
	patch.Env = append(os.Environ(),
		"SIM_BINARY="+filepath.Join(bin, "patched.test"), "GOFLAGS=-gcflags=all=-dwarf=false "+os.Getenv("GOFLAGS"))
	build(patch)
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))

	program := func(name string, args ...string) func(*testing.T) (bool, string) {
		return func(t *testing.T) (bool, string) {
			command := exec.Command(name, args...)
			command.Dir, command.Env = t.TempDir(), append(os.Environ(), "TMPDIR="+t.TempDir())
			output, err := command.CombinedOutput()
			return err == nil, string(output)
		}
	}
	return []frontEnd{
		{"sweep", program("steps", "sweep")},
		{"simtest", program("steps.test")},
		{"goroutines", program("patched.test")},
		{"embertest", program("bubble.test")},
		{"test", func(*testing.T) (bool, string) {
			code, out, errors := execute("test", canaries+"plain")
			return code == 0, out + errors
		}},
	}
}

// An expectation is whether a canary passes, and a pattern for its output.
type expectation struct {
	passes  bool
	pattern string
}

func passes(pattern string) expectation { return expectation{true, pattern} }
func fails(pattern string) expectation  { return expectation{false, pattern} }

// expect runs the canary with some variables, and by default on the seeds 0 to 3.
func (f frontEnd) expect(t *testing.T, want expectation, variables ...string) (output string) {
	t.Helper()
	t.Setenv("CANARY", "")
	for _, control := range search.AllControls {
		t.Setenv(control.Variable, "")
	}
	for _, variable := range append([]string{"SIM_SEEDS=0..3"}, variables...) {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	passed, output := f.run(t)
	if passed != want.passes || !regexp.MustCompile("(?s)"+want.pattern).MatchString(output) {
		t.Errorf("%v: passed %t, want %t and a match of %s\n%s", variables, passed, want.passes, want.pattern, output)
	}
	return output
}

type byFrontEnd = map[string]expectation

// controlCases shows for each control that it works, or is refused by name. testShards covers
// SIM_SAVE.
var controlCases = []struct {
	variables string
	want      expectation
	except    byFrontEnd
}{
	{"SIM_SEEDS=0..5", passes(`\b6 runs`), nil},
	{"SIM_SEEDS=42", passes(`\b1 runs`), byFrontEnd{"test": passes(`\b2 runs`)}}, // with seed 0
	{"SIM_SEEDS=fresh SIM_FOR=50ms", passes(`seeds (from )?\d{4,}`), nil},
	{"SIM_SEEDS=many", fails(`SIM_SEEDS: "many"`), nil},
	{"SIM_SEEDS=0..999 SIM_FOR=1ns", passes(`\b[18] run`), nil},
	{"SIM_FOR=long", fails(`SIM_FOR: "long"`), nil},
	{"SIM_JOBS=3", passes(`\b4 runs`), byFrontEnd{"embertest": passes(`SIM_JOBS has no effect`)}},
	{"SIM_JOBS=all", fails(`SIM_JOBS: "all"`), nil},
	{"SIM_SHARD=1/2", passes(`\b2 runs`), nil},
	{"SIM_KEEP_GOING=1 CANARY=fails", fails(`4 of 4 (runs|seeds) fail`), nil},
	{"SIM_SHRINK_FOR=1ns CANARY=fails", fails(`Shrinking has stopped`), byFrontEnd{
		"sweep": fails(`SIM_SHRINK_FOR has no effect`), "embertest": fails(`SIM_SHRINK_FOR has no effect`),
	}},
	{"SIM_BUDGET=50ms CANARY=hangs", fails(`50ms of CPU time`), byFrontEnd{"embertest": passes(`SIM_BUDGET has no effect`)}},
	{"SIM_REPLAY=7", passes(`bird .*gas`), byFrontEnd{
		"sweep": passes(`SIM_REPLAY has no effect`), "embertest": passes(`seeds 7\.\.7`), "test": passes(`\b2 runs`),
	}},
	{"SIM_REPLAY=7 SIM_SAVE=unused", passes(`SIM_SAVE has no effect`), byFrontEnd{"sweep": passes(`SIM_REPLAY has no effect`)}},
	{"SIM_REPLAY=missing.sim", fails(`SIM_REPLAY: `), byFrontEnd{"sweep": passes(`SIM_REPLAY has no effect`)}},
}

func TestFrontEnds(t *testing.T) {
	longtest.Costly(t)
	for _, f := range buildFrontEnds(t) {
		t.Run(f.name+"/controls", f.testControls)
		t.Run(f.name+"/shards", f.testShards)
		t.Run(f.name+"/report", f.testReport)
	}
}

func (f frontEnd) testControls(t *testing.T) {
	for _, c := range controlCases {
		want, isException := c.except[f.name]
		if !isException {
			want = c.want
		}
		f.expect(t, want, strings.Fields(c.variables)...)
	}
}

func (f frontEnd) testShards(t *testing.T) {
	directory := t.TempDir()
	save := "SIM_SAVE=" + directory
	report := func(wantCode int, pattern string) []string {
		t.Helper()
		code, out, errors := execute("report", directory)
		match := regexp.MustCompile(pattern).FindStringSubmatch(out)
		if code != wantCode || match == nil {
			t.Fatalf("report exits with %d, want %d and a match of %s\n%s%s", code, wantCode, pattern, out, errors)
		}
		return match
	}
	f.expect(t, passes(``), save, "SIM_SHARD=2/2")
	report(simcommand.ExitUnknown, `no results from 1 of 2 shards, starting with 1/2`)
	f.expect(t, passes(``), save, "SIM_SHARD=1/2")
	report(simcommand.ExitOK, `anary: 4 runs: 4 ok`)

	f.expect(t, fails(``), save, "SIM_SHARD=1/2", "SIM_KEEP_GOING=1", "CANARY=fails")
	report(simcommand.ExitViolation, `2 of 4 runs fail`)
	if f.name == "embertest" { // it does not shrink
		return
	}
	saved := report(simcommand.ExitViolation, `shrunk: (.*)`)[1]
	if f.name != "sweep" {
		f.expect(t, fails(`the canary is silent`), "SIM_REPLAY="+saved, "CANARY=fails")
	} else if output, _ := exec.Command("steps", "replay", saved).Output(); !strings.Contains(string(output), "the canary is silent") {
		t.Errorf("the saved run does not fail:\n%s", output)
	}
}

// varying matches what depends on the machine, or on the lines of Ember's source.
var varying = regexp.MustCompile(`\([\d.]+s\)|\t[\d.]+s|in \S+ \(\d+ times real time\)|\w+\.go:\d+|page: .*`)

// testReport compares the report of a failure with a golden file.
func (f frontEnd) testReport(t *testing.T) {
	got := varying.ReplaceAllString(f.expect(t, fails(``), "SIM_SEEDS=3..3", "CANARY=fails"), "…")
	path := canaries + f.name + ".txt"
	if *rewrite {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if want, err := os.ReadFile(path); err != nil || got != string(want) {
		t.Errorf("the report differs from %s (%v; -rewrite updates it):\n%s", path, err, got)
	}
}
