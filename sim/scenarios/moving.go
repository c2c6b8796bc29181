package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// addressChanges is the class of faults that restart a node at another IP address: either a fresh
// one or one from a small pool that other nodes may have used.
var addressChanges = sim.FaultClass{
	Kind: sim.FaultMove, On: 250_000, Every: 10 * time.Second, Shortest: 10 * time.Millisecond, Longest: 3 * time.Second, Least: 0, Most: 6,
}

// moving restarts nodes at other IP addresses, as happens to containers: one or two at a time and,
// in some runs, all at once. In case no node can find another at a remembered address, operators
// finally introduce the first node to the rest. All nodes must then know all current addresses.
var moving = clusterScenario("moving", "nodes restart at other IP addresses, one by one and all at once, under other faults",
	defaults{nodes: 5, clients: 0, duration: 40 * time.Second},
	func(s *builder) {
		s.config.FullCoverage = false
		s.delayDatagrams()
		nodes := s.config.NodeNames()
		s.bumpEpochs(1, 4*time.Second)
		last := max(s.options.Duration-8*time.Second, s.options.Duration/2)
		s.repeat(4*time.Second, func(at time.Duration) {
			if at < last {
				f := sim.Fault{At: at, Kind: sim.FaultMove, Hosts: s.pick(nodes, 1, 2), Amount: s.random.Between(0, 6)}
				f.For = s.random.Duration(time.Millisecond, 2*time.Second)
				s.fault(f)
			}
		})
		if s.random.Chance(500_000) {
			s.fault(sim.Fault{
				At: s.random.Duration(0, last), Kind: sim.FaultMove, Hosts: nodes, Amount: s.random.Between(0, 6), For: time.Second,
			})
		}
		s.config.Operators = len(nodes)
		// Use a separate operator for each, because the first MEET may complete only after the
		// last.
		for i := 1; i < len(nodes); i++ {
			s.command(max(s.options.Duration-4*time.Second, last), i+1, 1, "CLUSTER", "MEET", fmt.Sprintf("@%s", nodes[i]), fmt.Sprint(cluster.ClientPort))
		}
		s.drawFaults(configurationFaults, sim.FaultTargets{Hosts: nodes, From: time.Second, Until: last})
	}).requiring(marks.MemberMoved, marks.MemberFound, marks.IdentityClaimed)
