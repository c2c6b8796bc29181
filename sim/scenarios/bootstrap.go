package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// bootstrap forms a cluster from empty nodes with the commands of `redis-cli --cluster create`, in
// the same order: slots for each node, an epoch for each, and then CLUSTER MEET from every other
// node to the first. In some runs, other operators concurrently introduce the first node and
// another one, in either direction. Nodes crash, pause and are partitioned. In the end they must
// form one cluster in which each node owns the slots that it was given.
var bootstrap = clusterScenario("bootstrap", "empty nodes form a cluster as with redis-cli --cluster create, with crashes and concurrent MEETs",
	defaults{nodes: 0, clients: 0, duration: 30 * time.Second},
	func(s *builder) {
		nodes := s.options.Nodes
		if nodes == 0 {
			nodes = 3 + s.random.IntN(5)
		}
		s.emptyNodes(nodes)
		s.config.Operators = 1 + s.random.IntN(3)
		s.create(time.Duration(s.random.IntN(3000)) * time.Millisecond)
		for operator := 2; operator <= s.config.Operators; operator++ {
			s.repeat(4*time.Second, func(at time.Duration) {
				// Always involve node 1. Other pairs could form two multi-node clusters, which
				// never merge.
				a, b := 1, 2+s.random.IntN(nodes-1)
				if s.random.Chance(500_000) {
					a, b = b, a
				}
				s.command(at, operator, a, "CLUSTER", "MEET", fmt.Sprintf("@node-%d", b), fmt.Sprint(cluster.ClientPort))
			})
		}
		s.drawFaults(configurationFaults, sim.FaultTargets{
			Hosts: s.config.NodeNames(), From: 0, Until: s.options.Duration,
		})
	})

// configurationFaults are the faults that configuration changes must tolerate.
var configurationFaults = sim.FaultMix{
	{Kind: sim.FaultCrash, On: 500_000, Every: 5 * time.Second, Shortest: time.Millisecond, Longest: 5 * time.Second},
	{Kind: sim.FaultKill, On: 500_000, Every: 5 * time.Second, Shortest: time.Millisecond, Longest: time.Second},
	{Kind: sim.FaultPause, On: 300_000, Every: 8 * time.Second, Shortest: 100 * time.Millisecond, Longest: 8 * time.Second},
	{Kind: sim.FaultPartition, On: 300_000, Every: 8 * time.Second, Shortest: 100 * time.Millisecond, Longest: 8 * time.Second},
	{Kind: sim.FaultPartitionOneWay, On: 200_000, Every: 8 * time.Second, Shortest: 100 * time.Millisecond, Longest: 8 * time.Second},
	{Kind: sim.FaultDiskSlow, On: 300_000, Every: 5 * time.Second, Shortest: time.Second, Longest: 5 * time.Second, Least: 2, Most: 200},
}

// emptyNodes replaces the nodes with count new ones that are not in any cluster.
func (s *builder) emptyNodes(count int) {
	s.config.Nodes = nil
	for range count {
		s.config.Nodes = append(s.config.Nodes, cluster.NodeConfig{
			Empty: true, DiskLatency: s.random.Duration(50*time.Microsecond, 5*time.Millisecond),
		})
	}
}

// command makes an operator send a command to the node with the given number.
func (s *builder) command(at time.Duration, operator, node int, words ...string) {
	s.commandTo(at, operator, fmt.Sprintf("node-%d", node), words...)
}

// commandTo makes an operator send a command to a host, which is a node's name or an ownerName.
func (s *builder) commandTo(at time.Duration, operator int, host string, words ...string) {
	s.plan.Inputs = append(s.plan.Inputs, sim.Input{At: at, Host: fmt.Sprintf("operator-%d", operator), Args: append([]string{host}, words...)})
}

// create makes the first operator send the commands of `redis-cli --cluster create` for all nodes.
func (s *builder) create(at time.Duration) {
	nodes := len(s.config.Nodes)
	for i := range nodes {
		s.command(at, 1, i+1, "CLUSTER", "ADDSLOTSRANGE", fmt.Sprint(i*slots.Count/nodes), fmt.Sprint((i+1)*slots.Count/nodes-1))
	}
	for i := range nodes {
		s.command(at, 1, i+1, "CLUSTER", "SET-CONFIG-EPOCH", fmt.Sprint(i+1))
	}
	for i := 1; i < nodes; i++ {
		s.command(at, 1, i+1, "CLUSTER", "MEET", "@node-1", fmt.Sprint(cluster.ClientPort))
	}
}
