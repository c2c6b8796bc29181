package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/gossip"
	"github.com/ember-cluster/ember/sim"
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
		{"idle", "6 nodes, no clients, 10 minutes", true, idleBenchmark},
		{"busy", "6 nodes, 8 clients, no faults, 1 minute", true, busyBenchmark},
		{"swarm", "6 nodes, 8 clients, faults of 5 seeds, 1 minute each", true, swarmBenchmark(5)},
		{"gossip-128", "failure detection of 128 members, 5 minutes", false, gossipBenchmark(128, 5*time.Minute)},
		{"gossip-1000", "failure detection of 1000 members, 10 minutes", false, gossipBenchmark(1000, 10*time.Minute)},
	}
}

// gossipBenchmark runs only the failure detectors of a group. One member goes silent after a while,
// so that there is something to disseminate.
func gossipBenchmark(members int, duration time.Duration) func(unchecked bool) (uint64, time.Duration, error) {
	return func(bool) (uint64, time.Duration, error) {
		silent := cell{experiment: threshold, seed: 1, members: members, anomalous: 1, length: duration}
		t := newTrial(silent, newVariant(gossip.Lifeguard), observer{})
		t.world.Run(duration)
		if failure := t.world.Failure(); failure != nil {
			return 0, 0, failure
		}
		return t.world.Events(), t.world.Now(), nil
	}
}

func idleBenchmark(unchecked bool) (uint64, time.Duration, error) {
	s := newBuilder("idle", Options{Seed: 1}, shape{nodes: 6, clients: 0, duration: 10 * time.Minute})
	s.config.Unchecked = unchecked
	return measured(run("idle", s.config, s.plan))
}

func busyBenchmark(unchecked bool) (uint64, time.Duration, error) {
	s := newBuilder("busy", Options{Seed: 1}, shape{nodes: 6, clients: 8, duration: time.Minute})
	s.config.Unchecked = unchecked
	s.drawOperations()
	return measured(run("busy", s.config, s.plan))
}

func swarmBenchmark(seeds uint64) func(unchecked bool) (uint64, time.Duration, error) {
	return func(unchecked bool) (events uint64, virtual time.Duration, err error) {
		for seed := uint64(1); seed <= seeds; seed++ {
			s := newBuilder("swarm", Options{Seed: seed, Nodes: 6}, shape{duration: time.Minute})
			s.config.Unchecked = unchecked
			mixOf(mix{clients: 8})(s.firstEpisode())
			s.drawOperations()
			e, v, err := measured(run("swarm", s.config, s.plan))
			if err != nil {
				return 0, 0, err
			}
			events, virtual = events+e, virtual+v
		}
		return events, virtual, nil
	}
}

// measured returns the events and virtual time of a run, or an error if it failed.
func measured(o *Outcome, err error) (uint64, time.Duration, error) {
	switch {
	case err != nil:
		return 0, 0, err
	case o.Verdict != sim.OK:
		return 0, 0, fmt.Errorf("%s, seed %d: %s: %s", o.Scenario, o.Seed, o.Verdict, o.Detail)
	}
	return o.Events, o.VirtualTime, nil
}
