package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// asyncFailover demonstrates a failure, so All does not list it. Primaries acknowledge writes
// before their replicas have them, as Redis does, but the checks still demand that none is lost.
var asyncFailover = clusterScenario("async-failover", "failover under asynchronous replication, as in Redis: acknowledged writes are lost",
	defaults{nodes: 3, clients: 2, duration: 10 * time.Second},
	func(s *builder) {
		s.config.Async, s.config.Lossless = true, true
		for i := 1; i < len(s.config.Nodes); i++ {
			s.config.Nodes[i].Share, s.config.Nodes[i].Follows = 0, 1
		}
		s.workload.Weights = [cluster.FamilyCount]int{cluster.FamilyGet: 1, cluster.FamilySet: 1}
		nodes := s.config.NodeNames()
		s.repeat(2*time.Second, func(at time.Duration) {
			cut := s.pick(nodes, 1, 1)
			s.fault(sim.Fault{At: at, Kind: sim.FaultPartition, Hosts: cut, Peers: without(nodes, cut), For: s.random.Duration(time.Second, 4*time.Second)})
		})
	})
