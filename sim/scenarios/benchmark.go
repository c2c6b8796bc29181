package scenarios

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/scenarios/internal/detection"
	"github.com/ember-cluster/ember/transport"
)

// Benchmark is a workload for measuring the speed of the simulator.
type Benchmark struct {
	Name string
	// Summary describes what is simulated.
	Summary string
	// Checked is set if the workload is a whole cluster, whose checks run during and after the run.
	Checked bool
	// Run simulates the workload once, skipping the checks if unchecked is set, and returns the
	// number of events and the virtual time. It returns an error if the run fails, because the
	// measurement would then be meaningless.
	Run func(unchecked bool) (events uint64, virtual time.Duration, err error)
}

// Benchmarks returns the workloads that `embersim bench` measures.
func Benchmarks() []Benchmark {
	return []Benchmark{
		{"bare", "10 hosts that only echo datagrams", false, bareBenchmark},
		{"idle", "6 nodes, no clients, 10 minutes", true, clusterBenchmark("idle", 0, 10*time.Minute, 1)},
		{"busy", "6 nodes, 8 clients, no faults, 1 minute", true, clusterBenchmark("busy", 8, time.Minute, 1)},
		{"swarm", "6 nodes, 8 clients, faults of 5 seeds, 1 minute each", true,
			clusterBenchmark("swarm", 0, time.Minute, 5, mixOf(mix{clients: 8}))},
		{"gossip-128", "failure detection of 128 members, 5 minutes", false, gossipBenchmark(128, 5*time.Minute)},
		{"gossip-1000", "failure detection of 1000 members, 10 minutes", false, gossipBenchmark(1000, 10*time.Minute)},
	}
}

// benchmarkFunc is the type of Benchmark.Run.
type benchmarkFunc = func(unchecked bool) (uint64, time.Duration, error)

// gossipBenchmark runs only the failure detectors of a group. One member goes silent after a while,
// so that there is something to disseminate.
func gossipBenchmark(members int, duration time.Duration) benchmarkFunc {
	return func(bool) (uint64, time.Duration, error) {
		return runWorld(detection.OneSilentMember(members, duration), duration)
	}
}

// clusterBenchmark runs six nodes with the given episodes, on each of the first seeds.
func clusterBenchmark(name string, clients int, duration time.Duration, seeds uint64, episodes ...episodeFunc) benchmarkFunc {
	r := clusterScenario(name, "", shape{nodes: 6, clients: clients, duration: duration}, episodes...)
	return func(unchecked bool) (events uint64, virtual time.Duration, err error) {
		for seed := uint64(1); seed <= seeds; seed++ {
			s := r.drawEpisodes(Options{Seed: seed, Watch: cluster.Watch{Unchecked: unchecked}})
			s.drawOperations()
			o, err := run(name, s.config, s.plan)
			if err != nil {
				return 0, 0, err
			}
			if o.Verdict != sim.OK {
				return 0, 0, fmt.Errorf("%s, seed %d: %s: %s", name, seed, o.Verdict, o.Detail)
			}
			events += o.Events
			virtual += o.VirtualTime
		}
		return events, virtual, nil
	}
}

// runWorld runs a world until the given time, and returns its events and virtual time.
func runWorld(world *sim.World, until time.Duration) (uint64, time.Duration, error) {
	world.Run(until)
	if failure := world.Failure(); failure != nil {
		return 0, 0, failure
	}
	return world.Events(), world.Now(), nil
}

// A player echoes every datagram. It does no other work, so a run measures only the framework.
type player struct{ bus transport.Bus }

// Handle implements sim.Process.
func (p player) Handle(e sim.Event) {
	if e.Kind == sim.EventDatagram {
		p.bus.SendDatagram(e.From, e.Data)
	}
}

// NextDeadline implements sim.Process.
func (player) NextDeadline() time.Duration { return sim.Never }

// bareBenchmark runs five pairs of players with twenty datagrams in flight per pair.
func bareBenchmark(bool) (uint64, time.Duration, error) {
	const pairs, balls, port = 5, 20, 1
	world := sim.New(sim.Config{Seed: 1})
	for pair := range pairs {
		name := string(rune('a' + pair))
		echo := sim.ProgramFunc(func(h *sim.Host) sim.Process { return player{h.Listen(port)} })
		other := world.AddHost(name+"1", echo, sim.HostOptions{})
		world.AddHost(name+"2", sim.ProgramFunc(func(h *sim.Host) sim.Process {
			p := player{h.Listen(port)}
			for range balls {
				p.bus.SendDatagram(netip.AddrPortFrom(other.Address(), port), make([]byte, 32))
			}
			return p
		}), sim.HostOptions{})
	}
	return runWorld(world, 5*time.Second)
}
