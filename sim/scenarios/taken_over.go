package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
)

// takenOver makes an operator reassign the slots of a failed node, as `redis-cli --cluster fix`
// does. When the old owner returns with its outdated configuration, it must never serve them,
// although clients still send it requests.
var takenOver = clusterScenario("taken-over", "a failed node's slots are reassigned to another node, and then it returns",
	defaults{nodes: 4, clients: 5, duration: time.Minute},
	func(s *builder) {
		s.enableDataLog()
		s.config.FullCoverage = false
		s.config.Operators = 1
		s.config.Settle = 5 * time.Minute
		nodes := len(s.config.Nodes)
		single, shared := s.workload.Slots()
		used := slices.Concat(single, shared)
		for at := time.Second; at < s.options.Duration; at += 30 * time.Second {
			owner, down := s.random.IntN(nodes), 20*time.Second+s.random.Duration(0, 5*time.Second)
			s.fault(sim.Fault{At: at, For: down, Kind: sim.FaultKill, Hosts: s.config.NodeNames()[owner : owner+1]})
			successor := fmt.Sprintf("node-%d", 1+(owner+1+s.random.IntN(nodes-1))%nodes)
			taken := at + 15*time.Second + s.random.Duration(0, 5*time.Second)
			for _, slot := range used {
				if int(slot)*nodes/slots.Count == owner && s.random.Chance(500_000) {
					s.commandTo(taken, 1, successor, "CLUSTER", "DELSLOTS", fmt.Sprint(slot))
					s.commandTo(taken, 1, successor, "CLUSTER", "ADDSLOTS", fmt.Sprint(slot))
				}
			}
		}
	}).requiring(marks.StartAwaited)
