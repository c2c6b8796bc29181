package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
)

// failover takes one node after the other away: by a crash, by a pause that is longer than a replica waits, or by cutting it off. Another one of its shard
// serves then, with every write that a client was told of.
var failover = clusterScenario("failover", "nodes crash, stop for a while or are cut off, one at a time, and their replicas take over without loss",
	defaults{nodes: 6, clients: 5, duration: time.Minute},
	func(s *story) {
		s.replicate(2)
		nodes := s.config.NodeNames()
		for at := s.random.Duration(6*time.Second, 9*time.Second); at < s.options.Duration; {
			f := sim.Fault{
				At: at, Kind: []sim.FaultKind{sim.FaultCrash, sim.FaultPause, sim.FaultPartition}[s.random.IntN(3)], Hosts: s.some(nodes, 1, 1),
				For: s.random.Duration(100*time.Millisecond, 8*time.Second),
			}
			if s.random.Chance(400_000) { // it is back before anybody goes on without it
				f.Kind, f.For = sim.FaultCrash, s.random.Duration(10*time.Millisecond, 900*time.Millisecond)
			}
			s.fault(f)
			at += f.For + s.random.Duration(5*time.Second, 9*time.Second) // its copy is complete again by then
		}
	})

// partitionPrimary cuts the links between a primary, its replica and those who decide on the configuration, one or several at a time, while clients reach
// all of them: whoever is not sure to be the primary must not answer.
var partitionPrimary = clusterScenario("partition-primary", "a primary, its replica and the voters are cut off from each other in every way, and clients reach them all",
	defaults{nodes: 6, clients: 5, duration: time.Minute},
	func(s *story) {
		s.replicate(2)
		nodes := s.config.NodeNames()
		half := len(nodes) / 2
		for at := s.random.Duration(6*time.Second, 9*time.Second); at < s.options.Duration; {
			shard := s.random.IntN(half)
			one, other := nodes[shard], nodes[half+shard]
			if s.random.Chance(500_000) { // who is the primary by now is not known
				one, other = other, one
			}
			f := sim.Fault{At: at, Kind: sim.FaultPartition, Hosts: []string{one}, For: s.random.Duration(100*time.Millisecond, 12*time.Second)}
			if s.random.Chance(300_000) {
				f.Kind = sim.FaultPartitionOneWay
			}
			voters := without(nodes, []string{one, other})
			f.Peers = [][]string{{other}, voters, without(nodes, f.Hosts)}[s.random.IntN(3)]
			if f.Kind == sim.FaultPartitionOneWay && s.random.Chance(500_000) {
				f.Hosts, f.Peers = f.Peers, f.Hosts
			}
			s.fault(f)
			at += f.For + s.random.Duration(5*time.Second, 9*time.Second)
		}
	}).demanding(marks.LeaseLapsed)
