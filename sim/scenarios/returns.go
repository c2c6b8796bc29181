package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim/cluster"
)

// returns repeatedly makes nodes, most of them voters, be forgotten and rejoin, without faults.
// Every command must therefore complete promptly, unless datagrams are delayed. A node may get an
// epoch that no member has while it is alone, and other operators request changes on the very node
// that is about to be forgotten.
var returns = clusterScenario("returns", "voters are repeatedly forgotten and rejoin, without faults",
	defaults{nodes: 0, clients: 0, duration: 40 * time.Second},
	func(s *builder) {
		nodes := s.options.Nodes
		if nodes == 0 {
			nodes = 3 + s.random.IntN(4)
			if s.random.Chance(500_000) {
				nodes += 7 // large enough that nodes relay changes to each other
			}
		}
		s.config.Nodes = nil
		for range nodes {
			slowest := 10 * time.Millisecond
			if s.random.Chance(300_000) {
				slowest = 150 * time.Millisecond // it lags behind the others
			}
			s.config.Nodes = append(s.config.Nodes, cluster.NodeConfig{DiskLatency: s.random.Duration(50*time.Microsecond, slowest)})
		}
		s.config.Nodes[0].Share = 1
		s.config.FullCoverage = false
		s.config.Operators = 4
		s.delayDatagrams()
		s.repeat(time.Duration(2000+s.random.IntN(2000))*time.Millisecond, func(at time.Duration) {
			node := 2 + s.random.IntN(nodes-1)
			if s.random.Chance(500_000) {
				node = 2 // it rejoins only briefly, while others still address its old identity
			}
			s.command(at, 1, 1, "CLUSTER", "FORGET", fmt.Sprintf("#node-%d", node))
			if s.random.Chance(500_000) {
				s.command(at, 1, node, "CLUSTER", "RESET", "SOFT")
				s.command(at, 1, node, "CLUSTER", "SET-CONFIG-EPOCH", fmt.Sprint(1+s.random.IntN(200)))
			}
			s.meet(at, 1, node, 1)
		})
		for operator := 2; operator <= s.config.Operators; operator++ {
			s.repeat(400*time.Millisecond, func(at time.Duration) {
				s.command(at, operator, 2+s.random.IntN(nodes-1), "CLUSTER", "BUMPEPOCH")
			})
		}
	}).requiring(marks.BecameSolo, marks.VoterForgotten)

// delayDatagrams, in some runs, delays or duplicates datagrams by seconds, so that they arrive
// after the receiver has left the cluster or the sender has changed address.
func (s *builder) delayDatagrams() {
	source := random.Derive(s.options.Seed, "late")
	if source.Chance(500_000) {
		s.config.Network.Reorder, s.config.Network.Duplicate = source.IntN(30_000), source.IntN(600_000)
		s.config.Network.ReorderDelay = source.Duration(time.Second, 20*time.Second)
		s.config.Repeats = source.IntN(300_000)
	}
}
