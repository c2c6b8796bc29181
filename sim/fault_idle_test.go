package sim_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

func TestIdleFaultsAreThoseThatStruckNothing(t *testing.T) {
	plan, err := sim.ParsePlan(`1s point hosts=a name=hurry amount=1000000ppm for=2s
		1s point hosts=a name=misspelt amount=1000000ppm for=2s
		2s input a x
		4s pause hosts=a for=2s
		5s input a x
		7s pause hosts=a for=1s
		8s partition hosts=a
		20s disk-full hosts=a`)
	if err != nil {
		t.Fatal(err)
	}
	world := sim.New(sim.Config{Seed: 1})
	world.AddHost("a", sim.ProgramFunc(func(h *sim.Host) sim.Process { return &hasty{host: h} }), sim.HostOptions{})
	if err := world.Load(plan); err != nil {
		t.Fatal(err)
	}
	world.Run(10 * time.Second)
	const want = "[1s point hosts=a name=misspelt amount=1000000ppm for=2s 7s pause hosts=a for=1s 8s partition hosts=a]"
	if got := fmt.Sprint(world.IdleFaults()); got != want {
		t.Errorf("the idle faults are %s, want %s", got, want)
	}
}
