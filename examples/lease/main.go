package main

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/program"
)

func main() {
	p := program.Program{Name: "lease", Version: "1", Scenarios: []program.Scenario{scenario}, Commands: &commands{}}
	p.Main()
}

var scenario = program.Scenario{
	Name: "lease", Summary: "clients compete for the lock under faults",
	Simulation: sim.Simulation{Run: run, Draw: func(seed uint64) sim.Script { return draw(seed, faults) }},
	Switched: func(seed uint64, switches []sim.FaultSwitch) (sim.Script, error) {
		mix, err := faults.Switched(switches...)
		return draw(seed, mix), err
	},
	Marks: []string{"locked", "refused"},
}

var (
	faults = append(sim.DefaultFaultMix().Without(sim.FaultCorrupt, sim.FaultDrift), sim.FaultClass{
		Kind: sim.FaultDrift, On: 500_000, Every: 10 * time.Second, Shortest: time.Second, Longest: 30 * time.Second, Least: -5000, Most: 5000,
	})
	clients = []string{"client-1", "client-2", "client-3"}
)

// draw generates the faults and the inputs for a seed.
func draw(seed uint64, mix sim.FaultMix) sim.Script {
	var script sim.Script
	script.Plan.Faults = mix.Draw(seed, sim.FaultTargets{
		Hosts: append([]string{"server"}, clients...), Until: time.Minute,
		Allow: sim.AtMostStopped(0, clients...),
	})
	source := sim.NewRandom(seed, "inputs")
	for at := time.Duration(0); at < time.Minute; at += source.Exponential(time.Second) {
		host := clients[source.IntN(len(clients))]
		script.Plan.Inputs = append(script.Plan.Inputs, sim.Input{At: at, Host: host, Args: []string{"lock"}})
	}
	return script
}

// run executes the plan and checks that two clients never hold the lock at the same time.
func run(config sim.Config, script sim.Script) (*sim.World, error) {
	world := sim.New(config)
	address := netip.AddrPortFrom(netip.MustParseAddr("10.0.0.1"), port)
	world.AddHost("server", sim.ProgramFunc(bootServer), sim.HostOptions{Address: address.Addr()})
	for _, name := range clients {
		world.AddHost(name, sim.ProgramFunc(func(h *sim.Host) sim.Process {
			return &client{host: h, bus: h.Listen(1), server: address}
		}), sim.HostOptions{})
	}
	world.OnEvent("one at a time", func() error {
		var holders []string
		for _, name := range clients {
			if c, up := world.Host(name).Process().(*client); up && c.hasLock() {
				holders = append(holders, name)
			}
		}
		if len(holders) > 1 {
			return fmt.Errorf("%v have the lock", holders)
		}
		return nil
	})
	if err := world.Load(script.Plan); err != nil {
		return nil, err
	}
	world.Run(time.Minute)
	return world, nil
}
