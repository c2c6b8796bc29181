package main

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
	"github.com/ember-cluster/ember/sim/program"
)

const (
	port     = 1                // every host has its own address
	chaos    = 20 * time.Second // duration of the faults and the workload
	recovery = time.Minute      // time limit for all operations after healing
)

// scenario returns a scenario of replicas and clients under faults. If hasty is set, the clients
// have the bug.
func scenario(name, summary string, hasty bool) program.Scenario {
	return program.Scenario{
		Name: name, Summary: summary,
		Simulation: sim.Simulation{Run: run, Draw: func(seed uint64) sim.Script { return draw(seed, hasty, mix) }},
		Switched: func(seed uint64, switches []sim.FaultSwitch) (sim.Script, error) {
			switched, err := mix.Switched(switches...)
			return draw(seed, hasty, switched), err
		},
	}
}

// mix holds the faults that the register tolerates. It omits corruption because messages have no
// checksum.
var mix = sim.DefaultFaultMix().Without(sim.FaultCorrupt)

// draw generates the run of a seed.
func draw(seed uint64, hasty bool, mix sim.FaultMix) sim.Script {
	source := sim.NewRandom(seed, "story")
	var script sim.Script
	script.Settings = []sim.Setting{{Name: "register", Values: []sim.Value{{Key: "hasty", Text: fmt.Sprint(hasty)}}}}
	var hosts, clients []string
	for i := range 3 + 2*source.IntN(2) {
		hosts = append(hosts, fmt.Sprintf("replica-%d", i+1))
	}
	for i := range 2 + source.IntN(3) {
		clients = append(clients, fmt.Sprintf("client-%d", i+1))
	}
	hosts = append(hosts, clients...)
	for _, host := range hosts {
		script.Hosts = append(script.Hosts, sim.Setting{Name: host})
	}
	// Clients must not go down, because they do not persist their pending operations.
	script.Plan.Faults = mix.Draw(seed, sim.FaultTargets{
		Hosts: hosts, From: time.Second, Until: chaos,
		Allow: func(f sim.Fault, _ []sim.Fault) bool {
			return !f.Kind.Down() || !slices.ContainsFunc(f.Hosts, func(host string) bool { return slices.Contains(clients, host) })
		},
	})
	for _, host := range clients {
		for at, n := source.Exponential(time.Second), 1; at < chaos; at, n = at+source.Exponential(time.Second), n+1 {
			args := []string{"read"}
			if source.Chance(1_000_000 / 3) {
				args = []string{"write", fmt.Sprintf("%s/%d", host, n)}
			}
			script.Plan.Inputs = append(script.Plan.Inputs, sim.Input{At: at, Host: host, Args: args})
		}
	}
	return script
}

// addressOf derives a host's address from its name. A host then keeps its address, and its messages
// keep their fate, when the shrinker removes other hosts.
func addressOf(name string) netip.Addr {
	kind, number, _ := strings.Cut(name, "-")
	n, _ := strconv.Atoi(number)
	return netip.AddrFrom4([4]byte{10, 0, byte(len(kind)), byte(n)})
}

// run executes a sim.Script and checks the result.
func run(config sim.Config, script sim.Script) (*sim.World, error) {
	world := sim.New(config)
	h := &registerHistory{}
	var replicas []netip.AddrPort
	hasty := len(script.Settings) > 0 && slices.Contains(script.Settings[0].Values, sim.Value{Key: "hasty", Text: "true"})
	for _, setting := range script.Hosts {
		if strings.HasPrefix(setting.Name, "replica-") {
			host := world.AddHost(setting.Name, sim.ProgramFunc(func(host *sim.Host) sim.Process {
				return bootReplica(host, port)
			}), sim.HostOptions{Address: addressOf(setting.Name), RestartDelay: time.Second})
			replicas = append(replicas, netip.AddrPortFrom(host.Address(), port))
		}
	}
	for _, setting := range script.Hosts {
		if strings.HasPrefix(setting.Name, "client-") {
			world.AddHost(setting.Name, sim.ProgramFunc(func(host *sim.Host) sim.Process {
				return &client{host: host, bus: host.Listen(port), replicas: replicas, hasty: hasty, Client: h.Client(host)}
			}), sim.HostOptions{Address: addressOf(setting.Name)})
		}
	}
	if len(replicas) == 0 {
		return nil, errors.New("a register needs a replica")
	}
	if err := world.Load(script.Plan); err != nil {
		return nil, err
	}
	world.Run(chaos)
	world.Heal()
	if !world.RunUntil(chaos+recovery, func() bool { return h.Pending() == 0 }) && world.Failure() == nil {
		world.Fail(sim.Stalled, "progress", fmt.Sprintf("%d operations are not answered %v after the world healed", h.Pending(), recovery))
	}
	history.Check(world, h, atomic, checker.Options{})
	return world, nil
}
