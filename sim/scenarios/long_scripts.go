package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// longScripts runs scripts for so long that keys expire and nodes lose power between their time
// slices. Each script must still appear atomic to all other clients.
var longScripts = clusterScenario("long-scripts", "keys expire and nodes lose power during long scripts, which must stay atomic",
	defaults{nodes: 3, clients: 6, duration: 40 * time.Second},
	func(s *builder) {
		s.enableDataLog()
		s.config.Scripts, s.config.ScriptPause = 400_000, s.random.Duration(time.Millisecond, 100*time.Millisecond)
		s.workload.Weights = [cluster.FamilyCount]int{
			cluster.FamilyGet: 40, cluster.FamilySet: 30, cluster.FamilySetOptions: 30, cluster.FamilyExpiry: 20, cluster.FamilyCounter: 10, cluster.FamilyDelete: 5,
		}
		nodes := s.config.NodeNames()
		s.repeat(time.Second, func(at time.Duration) {
			kind := sim.FaultCrash
			if s.random.Chance(300_000) {
				kind = sim.FaultKill
			}
			s.fault(sim.Fault{At: at, Kind: kind, Hosts: s.pick(nodes, 1, 1), For: s.random.Duration(time.Millisecond, time.Second)})
		})
	}).requiring(marks.DataLoaded)
