package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
)

// failover takes one node at a time away, by a crash, a pause or a partition. If the outage is long
// enough, another member of its shard must take over with every acknowledged write.
var failover = clusterScenario("failover", "nodes crash, pause or are partitioned, one at a time, and replicas take over without data loss",
	defaults{nodes: 6, clients: 5, duration: time.Minute},
	func(s *builder) {
		s.replicate(2)
		nodes := s.config.NodeNames()
		for at := s.random.Duration(6*time.Second, 9*time.Second); at < s.options.Duration; {
			f := sim.Fault{
				At: at, Kind: []sim.FaultKind{sim.FaultCrash, sim.FaultPause, sim.FaultPartition}[s.random.IntN(3)], Hosts: s.pick(nodes, 1, 1),
				For: s.random.Duration(100*time.Millisecond, 8*time.Second),
			}
			if s.random.Chance(400_000) { // it restarts before it can be replaced
				f.Kind, f.For = sim.FaultCrash, s.random.Duration(10*time.Millisecond, 900*time.Millisecond)
			}
			s.fault(f)
			// leave time for it to get back in sync
			at += f.For + s.random.Duration(5*time.Second, 9*time.Second)
		}
	})

// partitionPrimary cuts the links between a primary, its replica and the voters, in various
// combinations, while clients can reach all of them. A node that is not certain to be the primary
// must not serve.
var partitionPrimary = clusterScenario("partition-primary", "a primary, its replica and the voters are partitioned in every way, while clients reach them all",
	defaults{nodes: 6, clients: 5, duration: time.Minute},
	func(s *builder) {
		s.replicate(2)
		nodes := s.config.NodeNames()
		half := len(nodes) / 2
		for at := s.random.Duration(6*time.Second, 9*time.Second); at < s.options.Duration; {
			shard := s.random.IntN(half)
			one, other := nodes[shard], nodes[half+shard]
			if s.random.Chance(500_000) { // either may be the primary by now
				one, other = other, one
			}
			f := sim.Fault{At: at, Kind: sim.FaultPartition, Hosts: []string{one}, For: s.random.Duration(100*time.Millisecond, 12*time.Second)}
			if s.random.Chance(300_000) {
				f.Kind = sim.FaultPartitionOneWay
			}
			voters := without(nodes, []string{one, other})
			f.Peers = [][]string{{other}, voters, without(nodes, f.Hosts)}[s.random.IntN(3)]
			if isolates := len(f.Peers) == len(nodes)-1; isolates && s.random.Chance(700_000) {
				// This is longer than the node timeout.
				f.For = s.random.Duration(8*time.Second, 12*time.Second)
			}
			if f.Kind == sim.FaultPartitionOneWay && s.random.Chance(500_000) {
				f.Hosts, f.Peers = f.Peers, f.Hosts
			}
			s.fault(f)
			at += f.For + s.random.Duration(5*time.Second, 9*time.Second)
		}
	}).requiring(marks.LeaseLapsed)
