package simtest_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/simtest"
)

// A stopwatch checks that its host's monotonic clock never goes back.
type stopwatch struct {
	host *sim.Host
	last time.Duration
}

func (s *stopwatch) NextDeadline() time.Duration { return s.last + time.Second }

func (s *stopwatch) Handle(sim.Event) {
	if now := s.host.Now(); now < s.last {
		s.host.World().Fail(sim.Violation, "clock", fmt.Sprint(now, " follows ", s.last))
	}
	s.last = s.host.Now()
}

// Draw turns a seed into faults, and Run performs them. A test passes both to simtest.Run.
func Example() {
	simulation := sim.Simulation{
		Draw: func(seed uint64) sim.Script {
			faults := sim.DefaultFaultMix().Draw(seed, sim.FaultTargets{Hosts: []string{"a"}, Until: time.Minute})
			return sim.Script{Plan: sim.Plan{Faults: faults}}
		},
		Run: func(config sim.Config, script sim.Script) (*sim.World, error) {
			world := sim.New(config)
			world.AddHost("a", sim.ProgramFunc(func(h *sim.Host) sim.Process { return &stopwatch{h, h.Now()} }), sim.HostOptions{})
			if err := world.Load(script.Plan); err != nil {
				return nil, err
			}
			world.Run(time.Minute)
			return world, nil
		},
	}
	_ = func(t *testing.T) { // func TestStopwatch(t *testing.T)
		simtest.Run(t, simulation, simtest.Options{Seeds: simtest.Seeds{First: 1, Last: 100}})
	}

	// That test does this for each seed.
	report, err := simulation.Attempt(simulation.Draw(1), 0)
	fmt.Println(report.Verdict, err)
	// Output: ok <nil>
}
