package simtest_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/watchdog"
	"github.com/ember-cluster/ember/sim/shrink"
	"github.com/ember-cluster/ember/sim/simtest"
)

// A lamp is switched on and off by its inputs.
type lamp struct {
	host     *sim.Host
	on       bool
	switched int
	flickers bool
}

func (l *lamp) NextDeadline() time.Duration { return sim.Never }

func (l *lamp) Handle(e sim.Event) {
	if e.Kind == sim.EventInput {
		l.on = e.Args[0] == "on"
		l.switched++
		l.host.Mark("switched")
	}
	for l.flickers && l.switched > 2 {
		l.host.After(time.Second, 0)
	}
}

// lamps returns a simulation with an optional bug: "overheats" fails after three inputs, "flickers"
// never returns from the third, and "wall-clock" reads the real clock. No run of "undecided" gets
// a verdict.
func lamps(bug string) sim.Simulation {
	return sim.Simulation{
		Draw: func(seed uint64) sim.Script {
			script := sim.Script{Program: "lamps", Version: "1", Scenario: "evening", Hosts: []sim.Setting{{Name: "lamp"}}}
			source := random.Derive(seed, "evening")
			for at := range source.IntN(6) {
				word := []string{"on", "off"}[source.IntN(2)]
				script.Plan.Inputs = append(script.Plan.Inputs, sim.Input{At: time.Duration(at+1) * time.Second, Host: "lamp", Args: []string{word}})
			}
			return script
		},
		Run: func(config sim.Config, script sim.Script) (*sim.World, error) {
			world := sim.New(config)
			world.AddHost("lamp", sim.ProgramFunc(func(h *sim.Host) sim.Process {
				if bug == "wall-clock" {
					h.After(time.Duration(time.Now().UnixNano()%1e9), 0)
				}
				l := &lamp{host: h, flickers: bug == "flickers"}
				h.OnEvent("heat", func() error {
					if bug == "overheats" && l.on && l.switched > 2 {
						return fmt.Errorf("switched %d times", l.switched)
					}
					return nil
				})
				return l
			}), sim.HostOptions{})
			if err := world.Load(script.Plan); err != nil {
				return nil, err
			}
			world.Run(10 * time.Second)
			if bug == "undecided" {
				world.Fail(sim.Unknown, "linearizability", "the step budget ran out")
			}
			return world, nil
		},
	}
}

// The other tests run TestLamps in a subprocess, where it may fail.
func TestLamps(t *testing.T) {
	options := simtest.Options{
		For: 100 * time.Millisecond, Directory: os.Getenv("LAMPS_DIRECTORY"), Marks: strings.Fields(os.Getenv("LAMPS_MARKS")),
	}
	if os.Getenv("LAMPS_ONE_SEED") != "" {
		options.Seeds.First, options.Seeds.Last = 3, 3
	}
	if ending := os.Getenv("LAMPS_END"); ending != "" {
		options.Shrink.Improved = func(sim.Script, *sim.Report) { endProcess(ending) }
	}
	if os.Getenv("LAMPS_SLOW_MACHINE") != "" {
		options.Shrink.Budget = 200 * time.Millisecond
		used := watchdog.FamilyCPU() + 2*options.Shrink.Budget
		options.Shrink.Progress = func(shrink.Progress) {
			for watchdog.FamilyCPU() < used {
			}
		}
	}
	simtest.Run(t, lamps(os.Getenv("LAMPS_BUG")), options)
}

// endProcess exits at once, or else sends the process a signal that usually ends it.
func endProcess(how string) {
	if how == "exit" {
		os.Exit(3)
	}
	self, _ := os.FindProcess(os.Getpid())
	self.Signal(syscall.SIGTERM)
}

// test runs TestLamps with a bug.
func test(t *testing.T, bug, directory string, environment ...string) (passed bool, output string) {
	t.Helper()
	longtest.StartsPrograms(t)
	command := exec.Command(os.Args[0], "-test.run=^TestLamps$", "-test.v")
	command.Env = append(append(os.Environ(), "LAMPS_BUG="+bug, "LAMPS_DIRECTORY="+directory), environment...)
	text, err := command.CombinedOutput()
	return err == nil, string(text)
}

func TestFailureIsShrunkAndSaved(t *testing.T) {
	directory := filepath.Join(t.TempDir(), "kept")
	passed, output := test(t, "overheats", directory)
	if passed || !strings.Contains(output, "switched 3 times") {
		t.Fatalf("passed %t\n%s", passed, output)
	}
	files, err := filepath.Glob(filepath.Join(directory, "seed-*"))
	if err != nil || len(files) != 2 || strings.HasSuffix(files[1], "seed-0.sim") {
		t.Fatalf("%v, %v", files, err)
	}
	text, err := os.ReadFile(files[1])
	if err != nil {
		t.Fatal(err)
	}
	if script, err := sim.ParseScript(string(text)); err != nil || len(script.Plan.Inputs) != 3 {
		t.Errorf("saved script: %v\n%s", err, text)
	}
	if passed, output = test(t, "overheats", directory, "SIM_SEEDS=0"); passed || !strings.Contains(output, files[1]+": violation: heat") {
		t.Errorf("the saved script was not replayed: passed %t\n%s", passed, output)
	}
	if passed, output = test(t, "", directory); !passed || !strings.Contains(output, "runs passed") {
		t.Errorf("without the bug: passed %t\n%s", passed, output)
	}
}

func TestFailureOutlivesAProcessThatEndsWhileShrinking(t *testing.T) {
	directory := t.TempDir()
	_, output := test(t, "overheats", directory, "LAMPS_END=exit", "SIM_JOBS=1")
	if !regexp.MustCompile(`seed \d+ has failed with "violation: heat"; to repeat it: SIM_SEEDS=\d+ go test`).MatchString(output) {
		t.Errorf("the seed is not named:\n%s", output)
	}
	if _, output = test(t, "overheats", directory, "SIM_SEEDS=0"); !strings.Contains(output, ".sim: violation: heat") {
		t.Errorf("the run is not saved:\n%s", output)
	}
}

func TestShrinkingResumesOnRequest(t *testing.T) {
	const advice = "To shrink it further: SIM_SHRINK_FOR=10m go test"
	directory := t.TempDir()
	test(t, "overheats", directory, "LAMPS_END=exit", "SIM_JOBS=1")
	if _, output := test(t, "overheats", directory); !strings.Contains(output, advice) {
		t.Errorf("the replay of a draft has no advice:\n%s", output)
	}
	if passed, output := test(t, "overheats", directory, "SIM_SHRINK_FOR=10m"); passed || !strings.Contains(output, "is saved in") {
		t.Errorf("the draft is not shrunk: passed %t\n%s", passed, output)
	}
	if _, output := test(t, "overheats", directory); strings.Contains(output, advice) {
		t.Errorf("the draft is still there:\n%s", output)
	}
}

func TestAFailureKeepsTheRegressionTestOfItsSeed(t *testing.T) {
	directory := t.TempDir()
	savedRuns := func() []string {
		paths, _ := filepath.Glob(filepath.Join(directory, "*.sim"))
		return paths
	}
	test(t, "overheats", directory)
	regression := savedRuns()[0]
	passing := lamps("").Draw(1)
	passing.Plan.Inputs = nil
	if err := os.WriteFile(regression, []byte(passing.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the second sweep finds the same failure, and replaces its file
		_, output := test(t, "overheats", directory, "SIM_KEEP_GOING=1", "SIM_SEEDS=1..30")
		if text, _ := os.ReadFile(regression); string(text) != passing.String() || len(savedRuns()) != 2 {
			t.Fatalf("the directory has %v, and %s has:\n%s\n%s", savedRuns(), regression, text, output)
		}
	}
}

func TestABudgetDoesNotDependOnTheMachine(t *testing.T) {
	_, output := test(t, "overheats", t.TempDir(), "LAMPS_SLOW_MACHINE=1")
	if !strings.Contains(output, "is saved in") || strings.Contains(output, "Shrinking has stopped") {
		t.Error(output)
	}
}

func TestInterruptEndsShrinkingWithAReport(t *testing.T) {
	passed, output := test(t, "overheats", t.TempDir(), "LAMPS_END=interrupt")
	if want := `(?s)switched \d times.*is saved in`; passed || !regexp.MustCompile(want).MatchString(output) {
		t.Errorf("passed %t\n%s", passed, output)
	}
}

func TestUndecidedRunFailsTheTestButIsNotSaved(t *testing.T) {
	directory := t.TempDir()
	passed, output := test(t, "undecided", directory, "SIM_SEEDS=1..3")
	saved, _ := filepath.Glob(filepath.Join(directory, "*"))
	if passed || len(saved) > 0 || !strings.Contains(output, "seed 1 is undecided: unknown: linearizability") {
		t.Errorf("passed %t, and saved %q\n%s", passed, saved, output)
	}
}

func TestEndlessStepIsReportedAndSaved(t *testing.T) {
	directory := t.TempDir()
	for _, want := range []string{`(?s)seed \d+ fails: stalled: endless step.*lamp\).Handle.*is saved in`, `\.sim: stalled: endless step`} {
		passed, output := test(t, "flickers", directory, "SIM_BUDGET=50ms", "SIM_SEEDS=1..9")
		if passed || !regexp.MustCompile(want).MatchString(output) {
			t.Errorf("passed %t, want a match of %s\n%s", passed, want, output)
		}
	}
}

func TestSweepForATimeGoesBeyondTheSeeds(t *testing.T) {
	if passed, output := test(t, "overheats", t.TempDir(), "LAMPS_ONE_SEED=1"); !passed {
		t.Fatalf("the first seed fails\n%s", output)
	}
	if passed, output := test(t, "overheats", t.TempDir(), "LAMPS_ONE_SEED=1", "SIM_FOR=1h"); passed {
		t.Errorf("the sweep has not reached a seed that fails\n%s", output)
	}
}

func TestMissedMarkFailsTheTest(t *testing.T) {
	if passed, output := test(t, "", t.TempDir(), "LAMPS_MARKS=switched burnt"); passed || !strings.Contains(output, "no run hit these marks: burnt.") {
		t.Errorf("passed %t\n%s", passed, output)
	}
}

func TestNondeterminismFailsTheTest(t *testing.T) {
	if passed, output := test(t, "wall-clock", t.TempDir()); passed || !strings.Contains(output, "is not deterministic") {
		t.Errorf("passed %t\n%s", passed, output)
	}
}

func TestEnvironmentOverridesOptions(t *testing.T) {
	for setting, want := range map[string]string{
		"SIM_SHRINK_FOR=0": `SIM_SHRINK_FOR: "0" is not a duration such as 10m`,
		"SIM_SEEDS=5..9":   "5 runs passed",
		"SIM_SEEDS=9..5":   `SIM_SEEDS: "9..5" is not a range of seeds`,
		"SIM_FOR=a while":  `SIM_FOR: "a while" is not a duration such as 10m`,
	} {
		if passed, output := test(t, "", t.TempDir(), setting); passed == strings.Contains(want, "is not") || !strings.Contains(output, want) {
			t.Errorf("%s: passed %t\n%s", setting, passed, output)
		}
	}
}

func TestFreshSeedsDifferAndArePrinted(t *testing.T) {
	printed := map[string]bool{}
	for range 3 {
		passed, output := test(t, "", t.TempDir(), "SIM_SEEDS=fresh", "LAMPS_ONE_SEED=1")
		seeds := regexp.MustCompile(`1 runs passed in \S+ seeds (\d+003)\.\.(\d+),`).FindStringSubmatch(output)
		if !passed || seeds == nil || seeds[1] != seeds[2] {
			t.Fatalf("passed %t\n%s", passed, output)
		}
		printed[seeds[1]] = true
	}
	if len(printed) == 1 {
		t.Errorf("each sweep had the seeds %v", printed)
	}
}

// Go test caches a result only if it finds this log.
func TestFreshSeedsAreNotCachedAndNeedNoVerboseFlag(t *testing.T) {
	longtest.StartsPrograms(t)
	log := filepath.Join(t.TempDir(), "log")
	command := exec.Command(os.Args[0], "-test.run=^TestLamps$", "-test.testlogfile="+log)
	command.Env = append(os.Environ(), "SIM_SEEDS=fresh")
	if output, err := command.CombinedOutput(); err != nil || !strings.Contains(string(output), "runs passed") {
		t.Errorf("%v\n%s", err, output)
	}
	if _, err := os.Stat(log); err == nil {
		t.Error("the log is still there")
	}
}
