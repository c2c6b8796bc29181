// Command raft runs etcd's raft in the simulator, as a counter on three nodes.
//
//	go run . sweep --seeds 1..200                     the correct version
//	go run . sweep --seeds 1..200 --scenario hasty    a version that sends before it syncs
package main

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/history"
	"github.com/ember-cluster/ember/sim/program"
)

func main() {
	program.Main("raft", "1", scenario("counter", "three nodes count under faults", false), scenario("hasty", "the same with a bug: nodes send before they sync", true))
}

const chaos = 20 * time.Second

var (
	names = []string{"node-1", "node-2", "node-3"}
	// Without a failing disk, only a power failure inside Handle can show the bug.
	mix = sim.DefaultFaultMix().Without(sim.FaultDiskFull, sim.FaultDiskWriteError, sim.FaultDiskSyncError)
	// counter is the sequential specification.
	counter = checker.Model[int, string, int]{Step: func(count int, _ string) (int, int) { return count + 1, count + 1 }}
)

func scenario(name, summary string, hasty bool) program.Scenario {
	return program.Scenario{Name: name, Summary: summary, Simulation: sim.Simulation{
		Draw: draw,
		Run:  func(config sim.Config, script sim.Script) (*sim.World, error) { return run(config, script, hasty) },
	}}
}

func draw(seed uint64) (script sim.Script) {
	script.Plan.Faults = mix.Draw(seed, sim.FaultTargets{Hosts: names, Until: chaos})
	source := sim.NewRandom(seed, "inputs")
	for at := time.Duration(0); at < chaos; at += source.Exponential(200 * time.Millisecond) {
		script.Plan.Inputs = append(script.Plan.Inputs, sim.Input{At: at, Host: names[source.IntN(len(names))], Args: []string{"increment"}})
	}
	return script
}

func run(config sim.Config, script sim.Script, hasty bool) (*sim.World, error) {
	world := sim.New(config)
	var h history.History[string, int]
	var peers []netip.AddrPort
	waiting := map[string]map[string]*history.Operation[string, int]{}
	for i, name := range names {
		waiting[name] = map[string]*history.Operation[string, int]{}
		host := world.AddHost(name, sim.ProgramFunc(func(host *sim.Host) sim.Process {
			n := &node{Client: h.Client(host), host: host, peers: peers, hasty: hasty, waiting: waiting[name]}
			if err := n.start(uint64(i + 1)); err != nil {
				host.Crash(err.Error())
			}
			return n
		}), sim.HostOptions{RestartDelay: time.Second})
		peers = append(peers, netip.AddrPortFrom(host.Address(), 7000))
	}
	if err := world.Load(script.Plan); err != nil {
		return nil, err
	}
	world.Run(chaos)
	world.Heal()
	hasLeader := func(name string) bool {
		n, up := world.Host(name).Process().(*node)
		return up && n.raft != nil && n.raft.BasicStatus().Lead != 0
	}
	if !world.RunUntil(chaos+time.Minute, func() bool { return hasLeader(names[0]) && hasLeader(names[1]) && hasLeader(names[2]) }) {
		world.Fail(sim.Stalled, "election", fmt.Sprint("a node has no leader at ", world.Now()))
	}
	// By now each node has applied all that will ever commit. Saying so keeps the check fast,
	// because its search is exponential in the number of unknown outcomes.
	world.Run(world.Now() + 30*time.Second)
	for _, operations := range waiting {
		for _, operation := range operations {
			operation.Refuse()
		}
	}
	history.Check(world, &h, counter, checker.Options{})
	return world, nil
}
