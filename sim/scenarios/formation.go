package scenarios

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// formation starts new nodes that are configured with seed peers, in any order, as a service
// manager would. Some start late, and some crash and restart. One node has no seed peers and takes
// all slots at startup, as with cluster-init. The seed peers of the others, given by address or by
// name, lead to that node directly or transitively. In the end all must form one cluster.
var formation = clusterScenario("formation", "new nodes start in any order and find each other through seed peers, under faults",
	defaults{nodes: 0, clients: 0, duration: 30 * time.Second},
	func(s *builder) {
		nodes := s.options.Nodes
		if nodes == 0 {
			nodes = 3 + s.random.IntN(6)
		}
		s.emptyNodes(nodes)
		s.drawSeeds()
		var founder string
		var starts []time.Duration // start times of the other nodes
		for i, name := range s.config.NodeNames() {
			late := s.random.Duration(0, 15*time.Second)
			if s.random.Chance(500_000) {
				s.fault(sim.Fault{Kind: sim.FaultCrash, Hosts: []string{name}, For: late})
			} else {
				late = 0
			}
			if len(s.config.Nodes[i].Seeds) > 0 {
				starts = append(starts, late)
			} else {
				founder, s.config.Operators = name, 1
				s.addSlots(late+s.random.Duration(0, 200*time.Millisecond), 1, i+1, 0, slots.Count-1)
			}
		}
		faults := configurationFaults
		if slices.ContainsFunc(s.config.Nodes, func(n cluster.NodeConfig) bool { return n.SeedNames }) {
			frequent := addressChanges // names still resolve after a move
			frequent.On, frequent.Every = 700_000, 5*time.Second
			faults = append(slices.Clone(faults), frequent)
			s.moveWhileOthersJoin(founder, starts)
		}
		s.drawFaults(faults, sim.FaultTargets{Hosts: s.config.NodeNames(), From: 0, Until: s.options.Duration})
	}).requiring(marks.ClusterLeft)

// drawSeeds gives seed peers to all nodes but one: either the same list for all, or individual
// lists that lead to that node.
func (s *builder) drawSeeds() {
	nodes := s.config.Nodes
	order := make([]int, len(nodes))
	for i := range order {
		order[i] = i + 1
	}
	s.random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	alike, names := s.random.Chance(500_000), s.random.Chance(300_000)
	for i, number := range order[1:] {
		node, via := &nodes[number-1], order[s.random.IntN(i+1)]
		node.SeedNames = names
		for other := 1; other <= len(nodes); other++ {
			if alike || other == via || other != number && s.random.Chance(200_000) {
				node.Seeds = append(node.Seeds, other)
			}
		}
	}
}

// moveWhileOthersJoin, in some runs, changes a node's address at about the times when others join
// through it, and gives it a slow disk.
func (s *builder) moveWhileOthersJoin(host string, starts []time.Duration) {
	source := random.Derive(s.options.Seed, "moving host")
	if !source.Chance(500_000) {
		return
	}
	s.config.Nodes[slices.Index(s.config.NodeNames(), host)].DiskLatency = source.Duration(50*time.Millisecond, 500*time.Millisecond)
	for _, start := range starts {
		f := sim.Fault{At: start + source.Duration(0, 2*time.Second), Kind: sim.FaultMove, Hosts: []string{host}, For: source.Duration(time.Millisecond, time.Second)}
		if f.At < s.options.Duration {
			s.fault(f)
		}
	}
}
