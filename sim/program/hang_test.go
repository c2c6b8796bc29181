//go:build unix || windows

package program_test

import (
	"bytes"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/program"
)

// A gate blocks at the input "enter" unless it has had "open", and fails the run at "break".
type gate struct {
	world  *sim.World
	isOpen bool
	block  func()
}

func (*gate) NextDeadline() time.Duration { return sim.Never }

func (g *gate) Handle(e sim.Event) {
	switch {
	case e.Args[0] == "open":
		g.isOpen = true
	case e.Args[0] == "enter" && !g.isOpen:
		g.block()
	case e.Args[0] == "break":
		g.world.Fail(sim.Violation, "hinge", "the gate is broken")
	}
}

// gates returns a simulator whose seed 1 fails, and has smaller runs that hang. Its seeds 2 and 10
// and all later ones hang, until the test ends.
func gates(t *testing.T) *program.Program {
	t.Setenv("SIM_BUDGET", "50ms")
	var blocked sync.WaitGroup
	t.Cleanup(blocked.Wait)
	block := func() {
		blocked.Add(1)
		defer blocked.Done()
		<-t.Context().Done()
	}
	draw := func(seed uint64) (script sim.Script) {
		words := []string{"open", "enter"}
		switch {
		case seed == 1:
			words = []string{"open", "enter", "break"}
		case seed == 2 || seed >= 10:
			words = []string{"wait", "enter"}
		}
		for i, word := range words {
			input := sim.Input{At: time.Duration(i+1) * time.Second, Host: "gate", Args: []string{word}}
			script.Plan.Inputs = append(script.Plan.Inputs, input)
		}
		return script
	}
	run := func(config sim.Config, script sim.Script) (*sim.World, error) {
		world := sim.New(config)
		world.AddHost("gate", sim.ProgramFunc(func(*sim.Host) sim.Process { return &gate{world: world, block: block} }), sim.HostOptions{})
		err := world.Load(script.Plan)
		world.Run(time.Minute)
		return world, err
	}
	scenario := program.Scenario{Name: "gates", Simulation: sim.Simulation{Draw: draw, Run: run}}
	return &program.Program{Name: "gates", Version: "1", Scenarios: []program.Scenario{scenario}}
}

func expectOutput(t *testing.T, p *program.Program, wantCode int, pattern string, args ...string) {
	t.Helper()
	var out bytes.Buffer
	if code := p.Execute(args, &out, &out); code != wantCode || !regexp.MustCompile("(?s)"+pattern).Match(out.Bytes()) {
		t.Errorf("%v: exit code %d, want %d and a match of %s\n%s", args, code, wantCode, pattern, &out)
	}
}

func TestSweepGoesOnAfterAnEndlessStep(t *testing.T) {
	p, directory := gates(t), t.TempDir()
	const hang = `the step at 2s, after event 2, has not returned.*gate\).Handle`
	expectOutput(t, p, 2, `seed 1: violation.*shrunk: .*seed 2: stalled.*`+hang+`.*saved: .*4 runs: 1 violation, 1 stalled, 2 ok`,
		"sweep", "--seeds", "1..4", "--jobs", "1", "--save", directory)

	saved := filepath.Join(directory, "gates", "seed-2.sim")
	expectOutput(t, p, 3, hang, "replay", saved, "--dump", "gate")
	expectOutput(t, p, 3, hang, "run", "--seed", "2", "--check")
	expectOutput(t, p, 1, `cannot be shrunk`, "shrink", saved, "-o", filepath.Join(directory, "small.sim"))
}

// A step that is given up keeps its locks, so the repetition of an earlier failure may hang too.
func TestSweepSavesAFailureThatHangsWhenRepeated(t *testing.T) {
	p := gates(t)
	simulation := &p.Scenarios[0].Simulation
	draw, run := simulation.Draw, simulation.Run
	var hasHung atomic.Bool
	simulation.Run = func(config sim.Config, script sim.Script) (*sim.World, error) {
		if script.Seed == 2 || hasHung.Load() {
			hasHung.Store(true)
			script.Plan = draw(2).Plan
		}
		return run(config, script)
	}
	expectOutput(t, p, 2, `seed 1: violation.*seed-1.sim.*seed 2: stalled`,
		"sweep", "--seeds", "1..2", "--jobs", "1", "--save", t.TempDir())
}

func TestSweepEndsAfterManyEndlessSteps(t *testing.T) {
	expectOutput(t, gates(t), 3, `has ended early.*gates: \d runs`, "sweep", "--seeds", "10..1000", "--jobs", "1")
}
