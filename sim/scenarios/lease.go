package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// A primary serves reads on the strength of its lease, which depends on its clock. The scenarios in
// this file test clock drift, and pauses between reading the clock and replying.

// clockDrift sets clocks to the maximum allowed drift, while primaries that clients can still reach
// are partitioned from their successors.
var clockDrift = clusterScenario("clock-drift", "clocks drift up to the lease's bound, while primaries that clients can still reach are replaced",
	defaults{nodes: 6, clients: 6, duration: time.Minute},
	func(s *builder) {
		s.replicate(2)
		s.readHeavy()
		for i := range s.config.Nodes {
			s.config.Nodes[i].ClockDrift = []int64{-driftBound, 0, driftBound}[s.random.IntN(3)]
		}
		s.isolatePrimaries()
	})

// driftBound is the drift bound of replication.DefaultOptions, in parts per million.
const driftBound = 100_000

// pauseBetween pauses nodes for about a lease plus the grace period, at any moment between a
// request and its reply, while failovers happen.
var pauseBetween = clusterScenario("pause-between", "nodes pause briefly and often, even between a request and its reply, during failovers",
	defaults{nodes: 6, clients: 6, duration: time.Minute},
	func(s *builder) {
		s.replicate(2)
		s.readHeavy()
		s.isolatePrimaries()
		nodes := s.config.NodeNames()
		s.repeat(400*time.Millisecond, func(at time.Duration) {
			s.fault(sim.Fault{At: at, Kind: sim.FaultPause, Hosts: s.pick(nodes, 1, 1), For: s.random.Exponential(500 * time.Millisecond)})
		})
	})

// quorumReads makes clocks drift far beyond what leases tolerate. Reads must still be correct,
// because the replicas confirm each one.
var quorumReads = clusterScenario("quorum-reads", "clocks drift far beyond the lease's bound, and replicas confirm reads (read-consistency quorum)",
	defaults{nodes: 6, clients: 6, duration: time.Minute},
	func(s *builder) {
		s.replicate(2)
		s.readHeavy()
		// A long lease gives clients time to find the new primary while the old one still trusts
		// its lease.
		s.config.QuorumReads, s.config.Lease = true, 10*time.Second
		nodes, clients := s.config.NodeNames(), s.config.ClientNames()
		half := len(nodes) / 2
		for i, node := range nodes {
			f := sim.Fault{At: time.Second, Kind: sim.FaultDrift, Hosts: []string{node}, For: s.options.Duration, Amount: 400_000}
			if i < half { // the primaries
				f.Amount = -f.Amount
				s.fault(sim.Fault{
					At: 5*time.Second + time.Duration(i)*(s.options.Duration-5*time.Second)/time.Duration(half), Kind: sim.FaultPartition, Hosts: []string{node},
					Peers: append(without(nodes, []string{node}), clients[:len(clients)-s.workload.Readers]...), For: s.random.Duration(14*time.Second, 17*time.Second),
				})
			}
			s.fault(f)
		}
	})

// readHeavy makes clients read keys that others have just written. Half of the clients only read.
func (s *builder) readHeavy() {
	s.workload.Strings, s.workload.Counters, s.workload.Readers = 4, 2, len(s.config.Clients)/2
	s.workload.Weights[cluster.FamilyGet] *= 3
}

// isolatePrimaries partitions nodes from all other nodes, and often from the writing clients, which
// then find the new primary. Read-only clients still reach the old one.
func (s *builder) isolatePrimaries() {
	nodes, clients := s.config.NodeNames(), s.config.ClientNames()
	for at := s.random.Duration(6*time.Second, 9*time.Second); at < s.options.Duration; {
		node := s.pick(nodes, 1, 1)
		f := sim.Fault{At: at, Kind: sim.FaultPartition, Hosts: node, Peers: without(nodes, node), For: s.random.Duration(1500*time.Millisecond, 8*time.Second)}
		if s.random.Chance(700_000) {
			f.Peers = append(f.Peers, clients[:len(clients)-s.workload.Readers]...)
		}
		s.fault(f)
		at += f.For + s.random.Duration(4*time.Second, 7*time.Second)
	}
}
