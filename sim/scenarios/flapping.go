package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
)

// flapping makes nodes come and go faster than failure detection converges. Suspicions are
// constantly raised and refuted, and nodes restart with a new boot number while the news of their
// death is still spreading.
var flapping = clusterScenario("flapping", "nodes come and go: short partitions, pauses, crashes and restarts",
	defaults{nodes: 9, clients: 4, duration: 3 * time.Minute},
	func(s *builder) {
		crashable := s.crashable(len(s.config.Nodes) / 2)
		s.config.FullCoverage = s.random.Chance(500_000)
		s.config.Sealed = random.Derive(s.options.Seed, "secret").Chance(500_000)
		nodes := s.config.NodeNames()
		s.repeat(5*time.Second, func(at time.Duration) {
			f := sim.Fault{At: at, Hosts: s.pick(nodes, 1, 2)}
			switch s.random.IntN(3) {
			case 0:
				f.Kind, f.For = sim.FaultPartition, s.random.Duration(time.Second, 20*time.Second)
			case 1:
				f.Kind, f.For = sim.FaultPause, s.random.Duration(time.Second, 20*time.Second)
			case 2:
				f.Kind, f.For, f.Hosts = sim.FaultCrash, s.random.Duration(0, 40*time.Second), s.pick(crashable, 1, 2)
				f.For = max(f.For, time.Millisecond)
			}
			if len(f.Hosts) > 0 {
				s.fault(f)
			}
		})
	}).requiring(marks.RebootFromRecord, marks.SuspicionRefuted, marks.Refuted, marks.GossipToTheDead)
