package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
)

// rumours makes some nodes lose most of their packets and pause, so that they are constantly
// suspected and refute it. It has no clients, because it tests only what nodes believe about each
// other, and why.
var rumours = clusterScenario("rumours", "nodes with heavy packet loss are constantly suspected and refute it",
	defaults{nodes: 8, clients: 0, duration: time.Minute},
	func(s *builder) {
		nodes := s.config.NodeNames()
		s.repeat(2*time.Second, func(at time.Duration) {
			s.fault(sim.Fault{
				At: at, Kind: sim.FaultLoss, Hosts: s.pick(nodes, 1, 3), Amount: s.random.Between(300_000, 900_000),
				For: s.random.Duration(time.Second, 15*time.Second),
			})
		})
		s.repeat(5*time.Second, func(at time.Duration) {
			s.fault(sim.Fault{At: at, Kind: sim.FaultPause, Hosts: s.pick(nodes, 1, 2), For: s.random.Duration(500*time.Millisecond, 8*time.Second)})
		})
	}).requiring(marks.SuspicionConfirmed, marks.SuspicionRefuted, marks.SuspicionExpired, marks.PauseForgiven)
