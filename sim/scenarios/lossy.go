package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
)

// lossy degrades links without cutting them. Packets between some hosts and the rest are lost,
// delayed, duplicated, reordered or corrupted for a while. In half of the runs the nodes share a
// secret, and their messages are replayed.
var lossy = clusterScenario("lossy", "links lose, delay, duplicate, reorder and corrupt packets",
	defaults{nodes: 6, clients: 8, duration: 60 * time.Second},
	func(s *builder) {
		s.config.Sealed = random.Derive(s.options.Seed, "secret").Chance(500_000)
		hosts := append(s.config.NodeNames(), s.config.ClientNames()...)
		s.repeat(3*time.Second, func(at time.Duration) {
			f := sim.Fault{At: at, For: s.random.Duration(time.Second, 15*time.Second), Hosts: s.pick(hosts, 1, len(hosts)/2)}
			switch s.random.IntN(5) {
			case 0:
				f.Kind, f.Amount = sim.FaultLoss, s.random.Between(1_000, 300_000)
			case 1:
				f.Kind, f.Amount = sim.FaultDelay, s.random.Between(int64(time.Millisecond), int64(400*time.Millisecond))
			case 2:
				f.Kind, f.Amount = sim.FaultDuplicate, s.random.Between(1_000, 300_000)
			case 3:
				f.Kind, f.Amount = sim.FaultReorder, s.random.Between(1_000, 300_000)
			case 4:
				f.Kind, f.Amount = sim.FaultCorrupt, s.random.Between(1_000, 100_000)
			}
			s.fault(f)
		})
	}).requiring(marks.DatagramDamaged, marks.IndirectProbe, marks.NackSent)
