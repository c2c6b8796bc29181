package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// joinStorm makes many new nodes join a cluster at once, through any member, while clients keep
// working. CLUSTER MEET is sent to either side. In the end all nodes must be members.
var joinStorm = clusterScenario("join-storm", "many new nodes join at once through any member, while some nodes crash",
	defaults{nodes: 12, clients: 3, duration: 30 * time.Second},
	func(s *builder) {
		members := 3
		for i := members; i < len(s.config.Nodes); i++ {
			s.config.Nodes[i].Share, s.config.Nodes[i].Empty = 0, true
		}
		s.config.Operators = min(5, len(s.config.Nodes))
		for i := members; i < len(s.config.Nodes); i++ {
			member, at := 1+s.random.IntN(members), time.Second+s.random.Duration(0, 3*time.Second)
			receiver, peer := i+1, member
			if s.random.Chance(300_000) { // send MEET to the member instead of the new node
				receiver, peer = member, i+1
			}
			s.command(at, 1+i%s.config.Operators, receiver, "CLUSTER", "MEET", fmt.Sprintf("@node-%d", peer), fmt.Sprint(cluster.ClientPort))
		}
		s.drawFaults(configurationFaults, sim.FaultTargets{
			Hosts: s.config.NodeNames(), From: time.Second, Until: s.options.Duration,
			Allow: func(f sim.Fault, _ []sim.Fault) bool { return s.config.Tolerates(f) },
		})
	})

// configRace makes several operators request conflicting configuration changes: the same slots for
// different nodes, epoch bumps, and nodes that are forgotten and rejoin.
var configRace = clusterScenario("config-race", "conflicting configuration changes on several nodes: slots, epochs, FORGET and rejoin",
	defaults{nodes: 6, clients: 0, duration: 40 * time.Second},
	func(s *builder) {
		s.config.FullCoverage = false
		s.delayDatagrams()
		for i := range s.config.Nodes {
			s.config.Nodes[i].Share = 0
		}
		s.config.Nodes[0].Share = 1
		s.config.Operators = 4
		nodes := len(s.config.Nodes)
		for operator := 1; operator <= s.config.Operators; operator++ {
			s.repeat(time.Second, func(at time.Duration) {
				node, slot := 1+s.random.IntN(nodes), fmt.Sprint(s.random.IntN(8))
				switch s.random.IntN(6) {
				case 0, 1:
					s.command(at, operator, node, "CLUSTER", "DELSLOTS", slot)
				case 2, 3:
					s.command(at, operator, node, "CLUSTER", "ADDSLOTS", slot)
				case 4:
					s.command(at, operator, node, "CLUSTER", "BUMPEPOCH")
				case 5:
					s.command(at, operator, node, "CLUSTER", "SETSLOT", slot, "STABLE")
				}
			})
		}
		// Some of the forgotten nodes are voters. They rejoin as new nodes.
		s.repeat(6*time.Second, func(at time.Duration) {
			operator, node := 1+s.random.IntN(s.config.Operators), 2+s.random.IntN(nodes-1)
			s.command(at, operator, 1, "CLUSTER", "FORGET", fmt.Sprintf("#node-%d", node))
			s.command(at, operator, node, "CLUSTER", "MEET", "@node-1", fmt.Sprint(cluster.ClientPort))
		})
		s.drawFaults(configurationFaults, sim.FaultTargets{Hosts: s.config.NodeNames(), From: time.Second, Until: s.options.Duration})
	})

// leaderCrash repeatedly crashes voters, including the raft leader, while the configuration
// changes.
var leaderCrash = clusterScenario("leader-crash", "voters, including the raft leader, crash repeatedly while the configuration changes",
	defaults{nodes: 5, clients: 0, duration: time.Minute},
	func(s *builder) {
		s.bumpEpochs(2, 500*time.Millisecond)
		nodes := s.config.NodeNames()
		s.repeat(3*time.Second, func(at time.Duration) {
			kind := sim.FaultCrash
			if s.random.Chance(300_000) {
				kind = sim.FaultKill
			}
			s.fault(sim.Fault{At: at, Kind: kind, Hosts: s.pick(nodes, 1, 2), For: s.random.Duration(time.Millisecond, 6*time.Second)})
		})
	})

// quorumLoss takes a majority of the voters away for a while. Nothing can commit during that time,
// and nothing may be lost: pending changes complete when the voters return.
var quorumLoss = clusterScenario("quorum-loss", "a majority of the voters is unreachable for a while: nothing commits, and nothing is lost",
	defaults{nodes: 5, clients: 4, duration: time.Minute},
	func(s *builder) {
		s.config.FullCoverage = false
		s.bumpEpochs(2, time.Second)
		nodes := s.config.NodeNames()
		for at := 5 * time.Second; at < s.options.Duration; at += 20 * time.Second {
			s.fault(sim.Fault{At: at, Kind: sim.FaultPartition, Hosts: s.pick(nodes, 3, 3), For: 12 * time.Second})
			s.fault(sim.Fault{At: at + time.Second, Kind: sim.FaultPause, Hosts: s.pick(nodes, 1, 2), For: 5 * time.Second})
		}
	})

// voterReplace permanently loses one voter after another. Each either goes silent or keeps running
// with a disk that rejects writes. Other nodes must be promoted to voters, so that a quorum
// remains.
var voterReplace = clusterScenario("voter-replace", "voters are lost permanently, one after another, and other nodes replace them",
	defaults{nodes: 9, clients: 0, duration: 90 * time.Second},
	func(s *builder) {
		s.config.FullCoverage = false
		s.config.VoterReplacement = 5 * time.Second
		s.bumpEpochs(1, 2*time.Second)
		nodes := s.config.NodeNames()
		for i, name := range s.pick(nodes[1:], 4, 4) {
			for j := range s.config.Nodes {
				if nodes[j] == name {
					s.config.Nodes[j].Unhealed = true
				}
			}
			f := sim.Fault{At: time.Duration(5+20*i) * time.Second, Kind: sim.FaultPause, Hosts: []string{name}, For: time.Hour}
			if s.random.Chance(400_000) {
				f.Kind, f.Amount = sim.FaultDiskWriteError, random.Million
			}
			s.fault(f)
		}
	})

// bumpEpochs makes operators send CLUSTER BUMPEPOCH to random nodes throughout the run.
func (s *builder) bumpEpochs(operators int, pause time.Duration) {
	s.config.Operators = operators
	for operator := 1; operator <= operators; operator++ {
		s.repeat(pause, func(at time.Duration) {
			s.command(at, operator, 1+s.random.IntN(len(s.config.Nodes)), "CLUSTER", "BUMPEPOCH")
		})
	}
}
