package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
)

// pause freezes hosts for a while, as a garbage collector, a debugger or a hypervisor would. Their
// messages queue up, and they resume with clocks that have jumped far ahead.
var pause = clusterScenario("pause", "nodes and clients freeze for a while and then resume",
	defaults{nodes: 6, clients: 8, duration: 2 * time.Minute},
	func(s *builder) {
		nodes, clients := s.config.NodeNames(), s.config.ClientNames()
		s.repeat(4*time.Second, func(at time.Duration) {
			f := sim.Fault{At: at, Kind: sim.FaultPause, Hosts: s.pick(nodes, 1, 2), For: s.random.Duration(10*time.Millisecond, 2*time.Second)}
			if s.random.Chance(200_000) {
				f.For = s.random.Duration(2*time.Second, 40*time.Second)
			}
			if s.random.Chance(200_000) {
				f.Hosts = s.pick(clients, 1, 2)
			}
			s.fault(f)
		})
	}).requiring(marks.PauseForgiven, marks.SuspicionStarted)
