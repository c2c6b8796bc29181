package simcommand

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/shrink"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/sim/view"
)

// fake is a protocol whose reports come from a function.
type fake struct{ run func(seed uint64) sim.Report }

// sized holds the settings of fake. It demands no marks unless the size is the default.
type sized struct {
	Nodes    int
	protocol fake
}

func (f fake) Settings() Settings { return &sized{protocol: f} }
func (f fake) Scenarios() []Scenario {
	scenario, _ := f.Settings().Resolve()
	return []Scenario{scenario}
}
func (f fake) Size(script *sim.Script) any { return len(script.Plan.Faults) }
func (f fake) outcome(r sim.Report) *Outcome {
	narrate := func() story.Run { return story.Run{Report: r, Notes: []story.Note{{Text: "once upon a time"}}} }
	return &Outcome{Report: &r, Object: &r, Line: &r, Narration: narrate, Counts: func() []Count { return nil },
		Meta: func() (view.Meta, error) { return view.Meta{}, nil }}
}

func (f fake) Replay(script sim.Script, _ Watch) (*Outcome, error) {
	return f.outcome(f.run(script.Seed)), nil
}

func (f fake) Shrink(script sim.Script, options shrink.Options) (shrink.Result, error) {
	options.Run = func(script sim.Script, _ uint64) (sim.Report, error) { return f.run(script.Seed), nil }
	return shrink.Shrink(script, options)
}

func (s *sized) Arguments() []string {
	return slices.Repeat([]string{"--nodes", fmt.Sprint(s.Nodes)}, min(s.Nodes, 1))
}

func (s *sized) Resolve() (Scenario, error) {
	if s.Nodes > 100 {
		return Scenario{}, errors.New("too many")
	}
	scenario := Scenario{
		Name: "odd", Reachable: []string{"rare", "rarer"}, Marks: []string{"rare", "rarer"},
		Draw: func(seed uint64) (sim.Script, error) {
			return sim.Script{Program: "fake", Version: "1", Scenario: "odd", Seed: seed, Hosts: []sim.Setting{{Name: "a"}}}, nil
		},
		Run: func(seed uint64, watch Watch) (*Outcome, error) {
			if watch.Trace != nil {
				fmt.Fprintln(watch.Trace, "an event")
			}
			o := s.protocol.outcome(s.protocol.run(seed))
			o.Marks = map[string]uint64{"rare": 1}
			return o, nil
		},
	}
	if s.Nodes == 0 {
		scenario.Demands = []string{"rare"}
	}
	return scenario, nil
}

// failing is a protocol whose odd seeds are violations and whose seed 4 stalls.
var failing = fake{func(seed uint64) sim.Report {
	r := sim.Report{Seed: seed, Verdict: sim.OK, Events: 10}
	switch {
	case seed%2 == 1:
		r.Verdict, r.Check, r.Detail = sim.Violation, "writes", "lost a write"
	case seed == 4:
		r.Verdict, r.Check, r.Detail = sim.Stalled, "progress", "nobody answers"
	}
	return r
}}

func execute(protocol Protocol, args ...string) (code int, out, errors string) {
	var stdout, stderr bytes.Buffer
	s := &Simulator{Name: "fake", Subject: "fake", Version: "1", Package: "example.com/fake/cmd/fake", Marked: "core", Host: "node", Protocol: protocol}
	code = s.Execute(args, &stdout, &stderr, false)
	return code, stdout.String(), stderr.String()
}

func TestSweepWarnsAboutEndlessRun(t *testing.T) {
	defer func(was time.Duration) { longRun = was }(longRun)
	longRun = time.Millisecond
	warnings, stderr := io.Pipe()
	var line string
	endless := fake{func(seed uint64) sim.Report {
		line, _ = bufio.NewReader(warnings).ReadString('\n')
		return sim.Report{Seed: seed, Verdict: sim.OK}
	}}
	s := &Simulator{Name: "fake", Protocol: endless}
	s.Execute([]string{"sweep", "--seeds", "7..7"}, io.Discard, stderr, false)
	if !strings.HasPrefix(line, "fake: seed 7 has been running for 1ms") {
		t.Errorf("got the warning %q", line)
	}
}

// A single repeated task of a Slurm array looks like an array of one, so the sweep prints a hint.
func TestSweepExplainsSingleShard(t *testing.T) {
	for name, value := range map[string]string{"SLURM_ARRAY_TASK_ID": "5", "SLURM_ARRAY_TASK_MIN": "5", "SLURM_ARRAY_TASK_COUNT": "1"} {
		t.Setenv(name, value)
	}
	_, out, errors := execute(failing, "sweep", "--seeds", "6..8")
	if !strings.Contains(errors, "to rerun one of several shards, set EMBERSIM_SHARDS") || !strings.Contains(out, "3 runs") {
		t.Errorf("%s\n%s", errors, out)
	}
}

func TestLongErrorsAreShortened(t *testing.T) {
	path := filepath.Join(t.TempDir(), "long.sim")
	if err := os.WriteFile(path, []byte("format 1\n"+strings.Repeat("é", 1e6)), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range [][]string{{"replay", path}, {"run", "--seed", strings.Repeat("7", 1e5)}} {
		if code, _, errors := execute(failing, line...); code != ExitUsage || len(errors) > 3000 || !strings.Contains(errors, "bytes …]") {
			t.Errorf("%s: exit %d, %d bytes: %.3000s", line[0], code, len(errors), errors)
		}
	}
}

func TestSweepGroupsFailuresByCheck(t *testing.T) {
	code, out, _ := execute(failing, "sweep", "--seeds", "2..5", "--jobs", "2", "--nodes", "4")
	want := `seed 3: violation
  lost a write
  go run example.com/fake/cmd/fake run --seed 3 --nodes 4
seed 4: stalled
  nobody answers
  go run example.com/fake/cmd/fake run --seed 4 --nodes 4
3 of 4 runs fail:
     2  violation: writes, first in the seeds [3 5]
     1  stalled: progress, first in the seeds [4]
odd: 4 runs: 2 violation, 1 stalled, 1 ok; 40 events,`
	if !strings.HasPrefix(out, want) || code != ExitViolation {
		t.Errorf("exit %d, got\n%s", code, out)
	}
	if _, out, _ := execute(failing, "sweep", "--seeds", "2..5", "--failures"); !strings.Contains(out, "run --seed 5\n") {
		t.Errorf("--failures omits a run:\n%s", out)
	}
}

func TestSweepPrintsAFailureBeforeTheNextRun(t *testing.T) {
	var stderr bytes.Buffer
	var printed string
	watching := fake{func(seed uint64) sim.Report {
		if seed == 4 {
			printed = stderr.String()
		}
		return failing.run(seed)
	}}
	s := &Simulator{Name: "fake", Package: "example.com/fake", Protocol: watching}
	s.Execute([]string{"sweep", "--seeds", "3..99", "--jobs", "1"}, new(bytes.Buffer), &stderr, false)
	const want = `fake: seed 3 has failed with "violation: writes"; to repeat it: go run example.com/fake run --seed 3`
	if printed != want+"\n" {
		t.Errorf("before the next run, the sweep has printed %q", printed)
	}
	if lines := strings.Count(stderr.String(), "has failed"); lines != 11 { // ten of one check, and one of the other
		t.Errorf("the sweep has printed:\n%s", &stderr)
	}
}

func TestSweepRejectsAnEmptyControl(t *testing.T) {
	if code, _, errors := execute(failing, "sweep", "--seeds", "2..2", "--shard", ""); code != ExitUsage {
		t.Errorf("exit %d: %s", code, errors)
	}
}

func TestReportFailsWithoutAnyRun(t *testing.T) {
	path := filepath.Join(t.TempDir(), "results")
	const results = `{"sweep":{"scenario":"TestA","reproduce":"test SEED"}}` + "\n" + `{"sweep_wall_ns":1}`
	if err := os.WriteFile(path, []byte(results), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, out, _ := execute(failing, "report", path); code != ExitUnknown || !strings.Contains(out, "TestA: no seed") {
		t.Errorf("exit %d, got\n%s", code, out)
	}
}

// A sweep fails if it misses a demanded mark, even if all its runs pass.
func TestSweepFailsOnMissedMark(t *testing.T) {
	fine := fake{func(seed uint64) sim.Report { return sim.Report{Seed: seed, Verdict: sim.OK} }}
	for _, test := range []struct {
		flags string
		exit  int
	}{
		{"", ExitOK}, {"--require-marks", ExitUnknown}, {"--nodes 3", ExitOK},
	} {
		code, out, _ := execute(fine, append([]string{"sweep", "--seeds", "1..3"}, strings.Fields(test.flags)...)...)
		if printed := strings.Contains(out, "FAILED, these marks have to be hit: rarer\n"); code != test.exit || printed != (test.exit != ExitOK) {
			t.Errorf("%q: exit %d, got\n%s", test.flags, code, out)
		}
	}
}

// Simulations trade memory for speed. Other commands must keep Go's defaults.
func TestOnlySimulationsTuneGC(t *testing.T) {
	t.Setenv("GOGC", "") // as if it were not set
	before := debug.SetGCPercent(100)
	defer debug.SetGCPercent(before)
	for command, want := range map[string]int{"list": 100, "run --seed 2": 400} {
		debug.SetGCPercent(100)
		if code, _, errors := execute(failing, strings.Fields(command)...); code != ExitOK {
			t.Fatal(errors)
		}
		if got := debug.SetGCPercent(100); got != want {
			t.Errorf("%s: garbage is collected at %d%%, want %d%%", command, got, want)
		}
	}
}

func TestEveryVerdictHasItsExitCode(t *testing.T) {
	want := map[sim.Verdict]int{
		sim.OK: 0, sim.Violation: 2, sim.Stalled: 3, sim.Crashed: 4, sim.Nondeterministic: 5, sim.Unknown: 6,
	}
	for _, verdict := range severity {
		if code, ok := exitCodes[verdict]; !ok || code != want[verdict] {
			t.Errorf("%s: exit code %d, want %d", verdict, code, want[verdict])
		}
	}
	if len(severity) != len(want) {
		t.Errorf("%d verdicts are ordered by severity, there are %d", len(severity), len(want))
	}
}

// lamp is a process that does nothing.
type lamp struct{}

func (lamp) Handle(sim.Event)            {}
func (lamp) NextDeadline() time.Duration { return sim.Never }

func TestCheckReportsFirstDifferentEvent(t *testing.T) {
	runs := 0
	session := &Session{Out: &bytes.Buffer{}, Err: &bytes.Buffer{}}
	outcome, err := (&runOptions{Check: true}).execute(session, "odd", 0, func(watch Watch) (*Outcome, error) {
		runs++ // each run gets a different input
		world := sim.New(sim.Config{Journal: watch.Journal})
		world.AddHost("lamp", sim.ProgramFunc(func(*sim.Host) sim.Process { return lamp{} }), sim.HostOptions{})
		if err := world.Load(sim.Plan{Inputs: []sim.Input{{At: time.Second, Host: "lamp", Args: []string{fmt.Sprint(runs)}}}}); err != nil {
			return nil, err
		}
		world.Run(time.Minute)
		report := world.Report("odd")
		return &Outcome{Report: &report}, nil
	})
	if err != nil || outcome.Verdict != sim.Nondeterministic || !strings.Contains(outcome.Detail, "event ") {
		t.Errorf("got %v, %v", outcome, err)
	}
}

// endless is a protocol whose shrinking never finishes.
type endless struct{ fake }

func (endless) Shrink(script sim.Script, options shrink.Options) (shrink.Result, error) {
	for !options.Stop() {
		runtime.Gosched()
	}
	return shrink.Result{Script: script, Runs: 1}, nil
}

func TestInterruptedShrinkSavesSmallestRun(t *testing.T) {
	output := filepath.Join(t.TempDir(), "small.sim")
	var out bytes.Buffer
	s := &Session{Out: &out, Err: &out, simulator: &Simulator{Protocol: endless{failing}}}
	interrupts := make(chan os.Signal, 1)
	interrupts <- os.Interrupt
	if err := (&shrinkCommand{Output: output}).shrink(s, sim.Script{Seed: 3}, interrupts); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "stopped early") {
		t.Errorf("got %s", out.String())
	}
	if text, err := os.ReadFile(output); err != nil || !strings.Contains(string(text), "once upon a time") {
		t.Errorf("the saved run: %v\n%.200s", err, text)
	}
}

func TestTraceToADashGoesToStandardOutput(t *testing.T) {
	t.Chdir(t.TempDir())
	code, out, errors := execute(failing, "run", "--seed", "2", "--trace", "-")
	if code != ExitOK || !strings.HasPrefix(out, "an event\nverdict") {
		t.Errorf("exit code %d, output %q, errors %q; want the trace and then the outcome", code, out, errors)
	}
	code, out, errors = execute(failing, "run", "--seed", "2", "--trace", "-", "--json")
	if code != ExitUsage || out != "" || !strings.Contains(errors, "both need standard output") {
		t.Errorf("with --json: exit code %d, output %q, errors %q; want a refusal", code, out, errors)
	}
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("the runs have left the files %v (%v)", files, err)
	}
}

func TestUndecidedRunIsNotOfferedForShrinking(t *testing.T) {
	for verdict, want := range map[sim.Verdict]bool{sim.Unknown: false, sim.Violation: true} {
		protocol := fake{func(seed uint64) sim.Report { return sim.Report{Seed: seed, Verdict: verdict} }}
		if _, out, _ := execute(protocol, "run", "--seed", "1"); strings.Contains(out, " shrink ") != want {
			t.Errorf("the verdict %s gets\n%s", verdict, out)
		}
	}
}
