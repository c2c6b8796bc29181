package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// replicate arranges the nodes in shards with the given number of members, the first of which is
// the initial primary. Nodes are assigned round-robin: with 6 nodes in shards of 2, nodes 1 and 4
// form a shard. In some runs the nodes keep a data log.
func (s *builder) replicate(members int) {
	s.config.FullCoverage = false
	shards := max(len(s.config.Nodes)/members, 1)
	for i := shards; i < len(s.config.Nodes); i++ {
		s.config.Nodes[i].Share, s.config.Nodes[i].Follows = 0, 1+i%shards
	}
	if random.Derive(s.options.Seed, "replicated logs").Chance(600_000) {
		s.enableDataLog()
	}
	// Keep writes in flight to the replicas at all times, so that faults hit them.
	s.config.Network.Latency = s.random.Duration(200*time.Microsecond, 5*time.Millisecond)
	s.workload.Tags, s.workload.Burst = 8, 4
	for i := range s.config.Clients {
		s.config.Clients[i].Depth = 1 + s.random.IntN(4)
	}
}

// drawsReplicas reports whether a swarm run has replicas. Most have, as most clusters do.
func (s *builder) drawsReplicas() bool {
	share := 500_000
	switch {
	case s.focus == onReplication || s.focus == onRestarts:
		share = random.Million
	case s.focus != unfocused:
		share = 750_000
	case s.dense():
		share = 880_000
	}
	return random.Derive(s.options.Seed, "replicated").Chance(share)
}

// drawReplicas arranges the nodes in shards with replicas in most runs, and reports whether it did.
// The shards usually get their replicas in turn. Otherwise some have several and others none.
func (s *builder) drawReplicas() bool {
	nodes, source := s.config.Nodes, random.Derive(s.options.Seed, "replicas")
	if !s.drawsReplicas() || len(nodes) < 2 {
		return false
	}
	shards := len(nodes) / 2
	if s.focus == onReplication {
		shards = min(shards, 2)
	}
	if shards > 2 {
		shards = 2 + source.IntN(shards-1)
	}
	uneven := source.Chance(200_000)
	for i := range nodes {
		switch nodes[i].Share = 0; {
		case i < shards:
			nodes[i].Share = 1 + source.IntN(4)
		case i >= 2*shards && source.Chance(150_000): // a spare
		case uneven:
			nodes[i].Follows = 1 + source.IntN(shards)
		default:
			nodes[i].Follows = 1 + i%shards
		}
	}
	return true
}

// replicated reports whether some node starts as a replica.
func (s *builder) replicated() bool {
	return slices.ContainsFunc(s.config.Nodes, func(n cluster.NodeConfig) bool { return n.Follows > 0 })
}

// primaryName returns the operator's name for the primary of a node's shard.
func (s *builder) primaryName(node int) string {
	if s.replicated() {
		return fmt.Sprintf("primary-%d", node)
	}
	return fmt.Sprintf("node-%d", node)
}

// drawReplicationSettings draws what reads and writes wait for, and gives the members of a shard
// different fsync policies in some runs.
func (s *builder) drawReplicationSettings() {
	source := random.Derive(s.options.Seed, "replication settings")
	s.config.QuorumReads = source.Chance(200_000)
	s.config.Async = random.Derive(s.options.Seed, "async").Chance(s.risky(150_000))
	if source.Chance(s.risky(250_000)) {
		for i := range s.config.Nodes {
			s.config.Nodes[i].AppendFsync = oneOf(source, cluster.FsyncAlways, cluster.FsyncEverySecond, cluster.FsyncNever, cluster.FsyncOff)
			// clients can turn on only a log that the node began with
			if s.config.Nodes[i].AppendFsync == cluster.FsyncOff && s.workload.Weights[cluster.FamilySettings] > 0 {
				s.config.Nodes[i].AppendFsync = cluster.FsyncNever
			}
		}
	}
}

// members returns the names of a shard's nodes, as arranged by replicate.
func (s *builder) members(shard, members int) (names []string) {
	nodes := s.config.NodeNames()
	for i := shard; i < len(nodes); i += max(len(nodes)/members, 1) {
		names = append(names, nodes[i])
	}
	return names
}

// stop takes one node away for a while, by a crash, a kill, a pause or a partition.
func (s *builder) stop(at time.Duration, host string, shortest, longest time.Duration) sim.Fault {
	f := sim.Fault{
		At: at, Kind: []sim.FaultKind{sim.FaultCrash, sim.FaultKill, sim.FaultPause, sim.FaultPartition}[s.random.IntN(4)], Hosts: []string{host},
		For: s.random.Duration(shortest, longest),
	}
	s.fault(f)
	return f
}
