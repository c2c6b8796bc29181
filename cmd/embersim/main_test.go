package main

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/sim/program/simcommand"
	"github.com/ember-cluster/ember/sim/scenarios"
)

// execute runs a command line without a terminal.
func execute(args ...string) (code int, out, errors string) {
	var stdout, stderr bytes.Buffer
	code = embersim().Execute(args, &stdout, &stderr, false)
	return code, stdout.String(), stderr.String()
}

func TestRunPrintsResultAndReproduceLine(t *testing.T) {
	code, out, errors := execute("run", "--seed", "7", "--scenario", "steady", "--nodes", "3", "--duration", "2s")
	if code != simcommand.ExitOK || errors != "" {
		t.Fatalf("exit %d, stderr %q", code, errors)
	}
	for _, words := range []string{
		"3 primaries", "0 failovers", " 0 lost", "embersim view --seed 7 ", "faults      none", "porcupine: linearizable", "verdict     ok",
		"reproduce   go run ./cmd/embersim run --seed 7 --scenario steady --nodes 3 --duration 2s\n",
	} {
		if !strings.Contains(out, words) {
			t.Errorf("the output lacks %q:\n%s", words, out)
		}
	}
	if lines := strings.Count(out, "\n"); lines > 15 {
		t.Errorf("a pass takes %d lines:\n%s", lines, out)
	}
}

func TestAFailingRunBeginsWithItsStory(t *testing.T) {
	code, out, _ := execute("run", "--seed", "1", "--scenario", "async-failover")
	story, _, _ := strings.Cut(out, "\nverdict     violation\n")
	if code != simcommand.ExitViolation || !strings.Contains(story, "  partition hosts=") || strings.Count(out, "was lost from key") != 1 {
		t.Errorf("exit %d:\n%s", code, out)
	}
}

func TestOnlyVerboseListsTheChecks(t *testing.T) {
	args := []string{"run", "--seed", "7", "--scenario", "steady", "--duration", "1s"}
	if _, out, _ := execute(args...); !strings.HasPrefix(out, "verdict ") || line(out, "all judged") != "" {
		t.Errorf("the report must begin with the verdict, and list no checks:\n%s", out)
	}
	if _, out, _ := execute(append(args, "--verbose")...); line(out, "all judged") == "" {
		t.Errorf("--verbose lists no checks:\n%s", out)
	}
}

func TestTheReportExplainsALossBeforeItCountsIt(t *testing.T) {
	path := filepath.Join(t.TempDir(), "run.sim")
	_, strict, _ := execute("run", "--seed", "1", "--scenario", "async-failover", "--save", path, "--verbose")
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, bytes.Replace(text, []byte("lossless=true"), []byte("lossless=false"), 1), 0o644); err != nil {
		t.Fatal(err)
	}
	_, lenient, _ := execute("replay", path, "--verbose")
	for out, want := range map[string]string{
		strict:  "this run counts every lost write as a violation, although its settings or faults can lose some\nwrites ",
		lenient: "this run has replication-ack async, so a failover may lose the latest writes\nwrites ",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("the output lacks %q:\n%s", want, out)
		}
	}
}

func TestJSONIsCompleteAndDeterministic(t *testing.T) {
	type object map[string]any
	var runs [2]object
	for i := range runs {
		_, out, _ := execute("run", "--seed", "8", "--duration", "3s", "--json", "--check")
		if err := json.Unmarshal([]byte(out), &runs[i]); err != nil {
			t.Fatalf("%v in %q", err, out)
		}
	}
	for _, field := range []string{"seed", "scenario", "hash", "verdict", "virtual_ns", "wall_ns", "events", "operations", "redirects", "faults"} {
		if _, ok := runs[0][field]; !ok {
			t.Errorf("the object lacks %q", field)
		}
	}
	if runs[0]["hash"] != runs[1]["hash"] || runs[0]["verdict"] != "ok" || runs[0]["scenario"] != "swarm" {
		t.Errorf("got %v and %v", runs[0], runs[1])
	}
	for group, fields := range map[string][]string{"operations": {"ok", "failed", "unknown"}, "redirects": {"moved", "ask"}} {
		for _, field := range fields {
			if _, ok := runs[0][group].(map[string]any)[field]; !ok {
				t.Errorf("%s lacks %q", group, field)
			}
		}
	}
}

func TestRunPicksAndPrintsRandomSeed(t *testing.T) {
	_, out, _ := execute("run", "--scenario", "steady", "--duration", "1s")
	_, again, _ := execute("run", "--scenario", "steady", "--duration", "1s")
	if line(out, "reproduce") == "" || line(out, "reproduce") == line(again, "reproduce") {
		t.Errorf("seeds %q and %q", line(out, "reproduce"), line(again, "reproduce"))
	}
}

func line(out, name string) string {
	for l := range strings.Lines(out) {
		if strings.HasPrefix(l, name+" ") {
			return l
		}
	}
	return ""
}

func TestTraceIsWritten(t *testing.T) {
	path := filepath.Join(t.TempDir(), "trace")
	code, _, errors := execute("run", "--seed", "1", "--scenario", "steady", "--duration", "1s", "--trace", path, "--check")
	trace, err := os.ReadFile(path)
	if code != simcommand.ExitOK || err != nil || bytes.Count(trace, []byte("\n")) < 100 {
		t.Errorf("exit %d, %s, %v, trace of %d bytes", code, errors, err, len(trace))
	}
	if code, _, errors := execute("run", "--trace", filepath.Join(path, "x")); code != simcommand.ExitUsage ||
		strings.Count(errors, "\n") != 1 {
		t.Errorf("a trace that cannot be written: exit %d, %q", code, errors)
	}
}

func TestUsageErrors(t *testing.T) {
	for _, args := range [][]string{
		{}, {"nonsense"}, {"run", "--seed", "x"}, {"run", "--scenario", "none"}, {"run", "--nodes", "-1"}, {"run", "--nodes", "1001"},
		{"run", "--duration", "-1s"}, {"sweep"}, {"sweep", "--seeds", "5..1"}, {"sweep", "--seeds", "a"}, {"sweep", "--seeds", "1", "--scenario", "none"},
	} {
		code, out, errors := execute(args...)
		if code != simcommand.ExitUsage || !strings.HasPrefix(errors, "embersim: ") || out != "" {
			t.Errorf("%v: exit %d, stdout %q, stderr %q", args, code, out, errors)
		}
	}
}

func TestMistakesGetAdvice(t *testing.T) {
	for line, want := range map[string]string{
		"":                     "\n  demo ",
		"run --scenario swam":  `did you mean "swarm"?`,
		"run --faults crsh":    `did you mean "crash"?` + "\n",
		"run --scenario xyzzy": "embersim list",
		"run --faults xyzzy":   "the kinds are ",
		"run --faults crash":   `"crash" must end in =off`,
	} {
		if _, _, errors := execute(strings.Fields(line)...); !strings.Contains(errors, want) {
			t.Errorf("embersim %s prints %q, want %q in it", line, errors, want)
		}
	}
}

func TestHelpBeginsWithANewcomersCommands(t *testing.T) {
	code, out, _ := execute("--help")
	first, others, _ := strings.Cut(out, "\nSearch for failures:\n")
	if code != simcommand.ExitOK || !strings.Contains(first, "\n  demo ") || !strings.Contains(others, "  sweep ") {
		t.Errorf("exit %d:\n%s", code, out)
	}
}

func TestListGivesAPipeOneLineForEachScenario(t *testing.T) {
	code, out, _ := execute("list")
	lines, all := strings.Split(strings.TrimSuffix(out, "\n"), "\n"), scenarios.All()
	if code != simcommand.ExitOK || len(lines) != len(all) {
		t.Fatalf("exit %d, want %d lines:\n%s", code, len(all), out)
	}
	for i, scenario := range all {
		if !strings.HasPrefix(lines[i], scenario.Name+" ") {
			t.Errorf("line %d is %q, want %s", i+1, lines[i], scenario.Name)
		}
	}
}

func TestListGroupsEveryScenario(t *testing.T) {
	_, out, _ := execute("list", "--groups")
	if !strings.HasPrefix(out, "Start with these:\n") || strings.Count(out, ":\n") != 1+len(groupFrom) {
		t.Errorf("wrong headings:\n%s", out)
	}
	for _, scenario := range scenarios.All() {
		if n := strings.Count(out, "\n  "+scenario.Name+" "); n != 1 {
			t.Errorf("the list has %s %d times", scenario.Name, n)
		}
	}
}

func TestVersion(t *testing.T) {
	for _, word := range []string{"--version", "-v", "version"} {
		if code, out, errors := execute(word); code != simcommand.ExitOK || errors != "" ||
			!strings.HasPrefix(out, "embersim "+core.Version+" go") {
			t.Errorf("%s: exit %d, %q, stderr %q", word, code, out, errors)
		}
	}
}

func TestSweepPrintsTotals(t *testing.T) {
	code, out, _ := execute("sweep", "--seeds", "3..6", "--duration", "1s", "--jobs", "2")
	if code != simcommand.ExitOK || !strings.Contains(out, "swarm: 4 runs: 4 ok; ") {
		t.Errorf("exit %d, %q", code, out)
	}
}

func TestFaultsFlag(t *testing.T) {
	code, out, errors := execute("run", "--seed", "7", "--duration", "10s", "--faults", "delay=off,clog=on", "--faults", "reset=100ms")
	faults := line(out, "faults")
	if code != simcommand.ExitOK || strings.Contains(faults, "delay") || !strings.Contains(faults, "reset") {
		t.Errorf("exit %d, %s, %q", code, errors, faults)
	}
	if want := "--faults delay=off --faults clog=on --faults reset=100ms\n"; !strings.HasSuffix(line(out, "reproduce"), want) {
		t.Errorf("got %q", line(out, "reproduce"))
	}
	if _, out, _ := execute("run", "--seed", "7", "--scenario", "pause", "--duration", "20s", "--faults", "pause=off"); line(out, "faults") != "faults      none\n" {
		t.Errorf("got %q", line(out, "faults"))
	}
	for _, args := range [][]string{{"--faults", "rain=on"}, {"--faults", "wipe=on"}, {"--faults", "pause=on", "--scenario", "pause"}} {
		if code, _, errors := execute(append([]string{"run", "--seed", "1"}, args...)...); code != simcommand.ExitUsage || errors == "" {
			t.Errorf("%q: exit %d, %s", args, code, errors)
		}
	}
}
