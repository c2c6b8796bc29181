package scenarios

import (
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
	s.workload.Weights = replyCheckable
	s.restrictToReplyCheckable()
}

// replyCheckable holds the default weights of the command families that can be checked from client
// replies alone, without the nodes' internal records.
var replyCheckable = [cluster.FamilyCount]int{
	cluster.FamilyGet: 30, cluster.FamilySet: 20, cluster.FamilySetOptions: 5, cluster.FamilyDelete: 5, cluster.FamilyAppend: 5, cluster.FamilyCounter: 20,
	cluster.FamilyMulti: 10, cluster.FamilyBits: 5, cluster.FamilyTransaction: 10, cluster.FamilyWatch: 5, cluster.FamilyCollections: 20,
}

// restrictToReplyCheckable limits the workload to the families in replyCheckable.
func (s *builder) restrictToReplyCheckable() {
	s.config.MaxMemory, s.config.Eviction = 0, "" // only the nodes know which keys were evicted
	s.config.StepBudget = 5_000_000               // unknown outcomes stay unresolved
	for family, weight := range replyCheckable {
		if weight == 0 {
			s.workload.Weights[family] = 0
		}
	}
}

// drawReplicas makes some nodes replicas of others in some runs, and reports whether it did.
func (s *builder) drawReplicas() bool {
	source := random.Derive(s.options.Seed, "replicas")
	if !source.Chance(300_000) || len(s.config.Nodes) < 2 {
		return false
	}
	nodes := s.config.Nodes
	holders := []int{1}
	for i := 1; i < len(nodes); i++ {
		if nodes[i].Share > 0 && source.Chance(400_000) {
			holders = append(holders, i+1)
		} else {
			nodes[i].Share = 0
		}
	}
	replicated := false
	for i := 1; i < len(nodes); i++ {
		if nodes[i].Share == 0 && source.Chance(900_000) {
			nodes[i].Follows, replicated = holders[source.IntN(len(holders))], true
		}
	}
	return replicated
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
