package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/sim/program/simcommand"
)

func TestReplayMatchesSavedRun(t *testing.T) {
	path := filepath.Join(t.TempDir(), "run.sim")
	_, run, _ := execute("run", "--seed", "11", "--duration", "3s", "--save", path, "--verbose")
	code, replay, errors := execute("replay", path, "--check", "--verbose")
	if code != simcommand.ExitOK || errors != "" {
		t.Fatalf("exit %d, %s", code, errors)
	}
	for _, name := range []string{"seed", "setting", "faults", "operations", "redirects", "events", "verdict"} {
		if line(run, name) == "" || line(run, name) != line(replay, name) {
			t.Errorf("the run has %q, the replay %q", line(run, name), line(replay, name))
		}
	}
}

func TestFileOfALiveRun(t *testing.T) {
	t.Chdir(t.TempDir())
	execute("run", "--seed", "2", "--scenario", "steady", "--duration", "3s", "--save", "my run.sim")
	saved, err := os.ReadFile("my run.sim")
	if err != nil {
		t.Fatal(err)
	}
	for lines, want := range map[string]string{
		"live 100 1s pause hosts=node-1\nlive 900 lift 2s pause hosts=node-1": `(?s)1 × pause.*hash .*replay '\S*my run.sim'\n`,
		"live 100 1s pause hosts=node-99":                                     `(?s)verdict +unknown.*cannot be played`,
		"live soon 1s pause hosts=node-1":                                     `line \d+: "soon" is not the number of an event`,
		"live 9 1s kill hosts=node-1\nlive 8 1s kill hosts=node-2":            `comes before`,
		"live 9 lift 1s input client-1 PING":                                  `is not a fault`,
	} {
		if err := os.WriteFile("my run.sim", append(saved, lines...), 0o644); err != nil {
			t.Fatal(err)
		}
		if _, out, errors := execute("replay", "my run.sim"); !regexp.MustCompile(want).MatchString(out + errors) {
			t.Errorf("%q: want a match of %s\n%s%s", lines, want, out, errors)
		}
	}
}

func TestReplayUntilAndDump(t *testing.T) {
	path := filepath.Join(t.TempDir(), "run.sim")
	execute("run", "--seed", "11", "--duration", "3s", "--save", path)
	code, out, errors := execute("replay", path, "--until", "500", "--dump", "node-1")
	if code != simcommand.ExitOK || !strings.HasPrefix(out, "node-1 at ") || !strings.Contains(out, "stopped after event 500") {
		t.Errorf("exit %d, %s\n%s", code, errors, out)
	}
	if code, _, _ := execute("replay", path, "--dump", "node-99"); code != simcommand.ExitUsage {
		t.Errorf("unknown node: exit %d", code)
	}
}

func TestReplayRejectsIncompatibleFiles(t *testing.T) {
	path := filepath.Join(t.TempDir(), "run.sim")
	execute("run", "--seed", "11", "--duration", "1s", "--save", path)
	saved, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for edit, words := range map[string]string{
		"format 1→format 9":                  "unsupported format 9",
		"program ember→program x":            `the saved run is for program "x"`,
		"set gossip →set gossip colour=red ": `gossip has no value "colour"`,
	} {
		old, changed, _ := strings.Cut(edit, "→")
		if err := os.WriteFile(path, []byte(strings.Replace(string(saved), old, changed, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		if code, _, errors := execute("replay", path); code != simcommand.ExitUsage || !strings.Contains(errors, words) ||
			!strings.Contains(errors, path) {
			t.Errorf("%s: exit %d, %s", edit, code, errors)
		}
	}
	if err := os.WriteFile(path, []byte(strings.Replace(string(saved), "version ", "version 0.0.", 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, errors := execute("replay", path); code != simcommand.ExitOK || !strings.Contains(errors, "the run may differ") {
		t.Errorf("another version: exit %d, %s", code, errors)
	}
	if code, _, errors := execute("run", "--scenario", "detection", "--save", path); code != simcommand.ExitUsage ||
		!strings.Contains(errors, "many runs") {
		t.Errorf("a scenario of many runs: exit %d, %s", code, errors)
	}
}
