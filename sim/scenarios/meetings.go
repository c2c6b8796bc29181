package scenarios

import (
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// meetings sends new nodes CLUSTER MEET commands that conflict. Three nodes are told to join each
// other in a ring at the same time. A fourth claims slots that one of them also has, and must drop
// its claim. One or more others claim all slots and hold a key, so each may be rejected until it
// has been flushed. In the end all must form one cluster, in which each claimed slot belongs to a
// node that claimed it.
var meetings = clusterScenario("meetings", "new nodes MEET each other in a ring and claim the same slots, with and without keys",
	defaults{nodes: 8, clients: 0, duration: 30 * time.Second},
	func(s *builder) {
		keepers := 1 + random.Derive(s.options.Seed, "keepers").IntN(4)
		s.options.Nodes = ring + 1 + keepers
		s.emptyNodes(s.options.Nodes)
		s.config.Operators = ring
		s.config.FullCoverage = s.random.Chance(500_000)
		s.delayDatagrams()
		if s.config.Repeats > 0 { // replay messages of one attempt during the next
			s.config.Repeats = 500_000
		}
		begin := time.Second + s.random.Duration(0, time.Second)
		for i := range ring {
			at := begin + s.random.Duration(0, 5*time.Millisecond)
			s.addSlots(at, i+1, i+1, i*slots.Count/ring, (i+1)*slots.Count/ring-1)
			s.meet(at, i+1, i+1, 1+(i+1)%ring)
		}
		// The remaining joins wait for the earlier commands, because joining before two ring nodes
		// have met could create a second cluster.
		rival, then := ring+1, begin+10*time.Millisecond
		s.addSlots(then, 1, rival, 100, 200)
		s.meet(then, 1, rival, 1)
		for keeper := ring + 2; keeper <= s.options.Nodes; keeper++ {
			operator := 1 + keeper%ring
			s.addSlots(then, operator, keeper, 0, slots.Count-1)
			s.command(then, operator, keeper, "SET", "claimed", "with a key")
			s.meet(then, operator, keeper, operator)
			s.command(then, operator, keeper, "FLUSHALL")
			s.meet(then, operator, keeper, operator)
		}
		s.drawFaults(configurationFaults, sim.FaultTargets{
			Hosts: s.config.NodeNames(), From: 0, Until: s.options.Duration,
		})
	}).requiring(marks.RingBroken, marks.HostBusy, marks.JoinAborted)

// ring is the number of nodes in the ring. With more, two pairs could form separate clusters, which
// never merge.
const ring = 3

// addSlots makes an operator assign a range of slots to a node.
func (s *builder) addSlots(at time.Duration, operator, node, first, last int) {
	s.command(at, operator, node, "CLUSTER", "ADDSLOTSRANGE", fmt.Sprint(first), fmt.Sprint(last))
}

// meet makes an operator send CLUSTER MEET to node, with the address of other.
func (s *builder) meet(at time.Duration, operator, node, other int) {
	s.command(at, operator, node, "CLUSTER", "MEET", fmt.Sprintf("@node-%d", other), fmt.Sprint(cluster.ClientPort))
}
