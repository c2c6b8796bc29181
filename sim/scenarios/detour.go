package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/sim"
)

// detour cuts the link between two nodes, one pair at a time. Indirect probes still get through, so
// no node may be suspected.
var detour = clusterScenario("detour", "the link between two nodes is cut, but indirect probes work: no node may be suspected",
	defaults{nodes: 5, clients: 4, duration: 2 * time.Minute},
	func(s *builder) {
		nodes := s.config.NodeNames()
		for at := s.random.Exponential(2 * time.Second); at < s.options.Duration; at += s.random.Exponential(2 * time.Second) {
			f := sim.Fault{At: at, Kind: sim.FaultPartition, For: s.random.Duration(time.Second, 20*time.Second)}
			if pair := s.pick(nodes, 2, 2); len(pair) == 2 {
				f.Hosts, f.Peers = pair[:1], pair[1:]
				s.fault(f)
			}
			at += f.For
		}
	}).requiring(marks.IndirectAck)
