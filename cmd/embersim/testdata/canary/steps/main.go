// Command steps is the canary of sim/program and simtest.
package main

import (
	"os"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/program"
)

func main() { program.Main("steps", "1", program.Scenario{Name: "canary", Simulation: canary}) }

var canary = sim.Simulation{
	Draw: func(uint64) (script sim.Script) {
		for i, word := range []string{"air", "gas", "air"} {
			at := time.Duration(i+1) * time.Second
			script.Plan.Inputs = append(script.Plan.Inputs, sim.Input{At: at, Host: "bird", Args: []string{word}})
		}
		return script
	},
	Run: func(config sim.Config, script sim.Script) (*sim.World, error) {
		world := sim.New(config)
		world.AddHost("bird", sim.ProgramFunc(func(*sim.Host) sim.Process { return bird{world} }), sim.HostOptions{})
		if err := world.Load(script.Plan); err != nil {
			return nil, err
		}
		world.Run(time.Minute)
		return world, nil
	},
}

type bird struct{ world *sim.World }

func (bird) NextDeadline() time.Duration { return sim.Never }

func (b bird) Handle(e sim.Event) {
	if e.Kind != sim.EventInput || e.Args[0] != "gas" {
		return
	}
	for os.Getenv("CANARY") == "hangs" {
	}
	if os.Getenv("CANARY") == "fails" {
		b.world.Fail(sim.Violation, "song", "the canary is silent")
	}
}
