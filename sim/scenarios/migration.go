package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// Each scenario in this file makes one aspect of slot migration common that is rare in reshard and
// atomic.

// backAndForth migrates a few slots between two nodes continually, both atomically and key by key,
// so that leftovers of one migration meet the next.
var backAndForth = clusterScenario("reshard-back-and-forth", "a few slots migrate back and forth between two nodes, atomically and key by key",
	defaults{nodes: 3, clients: 5, duration: 30 * time.Second},
	func(s *builder) {
		s.enableDataLog()
		s.config.Operators = 1
		s.config.Settle = 5 * time.Minute
		_, shared := s.workload.Slots()
		members := []int{1, 2, 3}
		for at := s.random.Exponential(300 * time.Millisecond); at < s.options.Duration; at += s.random.Exponential(300 * time.Millisecond) {
			slot, target := shared[s.random.IntN(len(shared))], 1+s.random.IntN(2)
			s.moveEitherWay(at, slot, target, members)
		}
	}).requiring(marks.KeysMoved, marks.MigrationCommitted)

// ttlInFlight gives most keys a short TTL, so that many expire while their slot is migrating. Each
// must expire at its original deadline.
var ttlInFlight = clusterScenario("ttl-in-flight", "keys expire while their slots migrate, and must keep their deadlines",
	defaults{nodes: 4, clients: 6, duration: 30 * time.Second},
	func(s *builder) {
		s.enableDataLog()
		s.config.Operators = 2
		s.config.Settle = 5 * time.Minute
		s.workload.Weights[cluster.FamilyExpiry] = 100
		s.workload.Crowd, s.workload.Cache, s.workload.Weights[cluster.FamilyCrowd] = 300, true, 100
		s.drawReshards(s.random, 2*time.Second)
		s.drawMigrations(s.random, time.Second)
	}).requiring(marks.KeysMoved, marks.MigrationCommitted)

// reshardCancel makes one operator cancel the migrations that another has just started, in whatever
// phase they are.
var reshardCancel = clusterScenario("reshard-cancel", "slot migrations are cancelled shortly after they start, in every phase",
	defaults{nodes: 4, clients: 5, duration: 30 * time.Second},
	func(s *builder) {
		s.enableDataLog()
		s.config.Operators = 2
		s.config.Settle = 5 * time.Minute
		single, shared := s.workload.Slots()
		used := slices.Concat(single, shared)
		s.repeat(500*time.Millisecond, func(at time.Duration) {
			slot := used[s.random.IntN(len(used))]
			s.migrate(at, 1, slot, slot, slot, 1+s.random.IntN(4))
			s.commandTo(at+s.random.Exponential(10*time.Millisecond), 2, ownerName(slot), "CLUSTER", "CANCELSLOTMIGRATIONS")
		})
	}).requiring(marks.MigrationBegun, marks.MigrationCommitted)

// bigValue migrates slots while clients modify their values, whose sizes are near the thresholds at
// which nodes store and copy values differently.
var bigValue = clusterScenario("big-value", "slots with large values migrate while clients modify the values",
	defaults{nodes: 3, clients: 5, duration: 30 * time.Second},
	func(s *builder) {
		s.enableDataLog()
		s.config.Operators = 1
		s.config.Settle = 5 * time.Minute
		s.workload.Weights[cluster.FamilyLarge] = 200
		s.repeat(time.Second, func(at time.Duration) {
			slot, target := slots.Of(fmt.Appendf(nil, "l%d", s.random.IntN(3))), 1+s.random.IntN(3)
			s.moveEitherWay(at, slot, target, []int{1, 2, 3})
		})
	}).requiring(marks.KeysMoved, marks.MigrationCommitted)

// drainNode migrates all slots of a node to the others in batches, as when decommissioning it,
// while nodes crash and are partitioned.
var drainNode = clusterScenario("drain-node", "all slots of a node migrate to the others, under crashes and partitions",
	defaults{nodes: 4, clients: 5, duration: 20 * time.Second},
	func(s *builder) {
		s.enableDataLog()
		s.config.FullCoverage = false
		s.config.Operators = 1
		s.config.Settle = 5 * time.Minute
		nodes, pieces := len(s.config.Nodes), 16
		drained, share := s.random.IntN(nodes), slots.Count/nodes
		for piece := range pieces {
			first, last := drained*share+piece*share/pieces, drained*share+(piece+1)*share/pieces-1
			target := 1 + (drained+1+piece%(nodes-1))%nodes
			s.migrate(time.Second+time.Duration(piece)*500*time.Millisecond, 1, slots.Slot(first), slots.Slot(first), slots.Slot(last), target)
		}
		s.drawFaults(configurationFaults, sim.FaultTargets{
			Hosts: s.config.NodeNames(), From: time.Second, Until: s.options.Duration,
			Allow: func(f sim.Fault, _ []sim.Fault) bool { return s.config.Tolerates(f) },
		})
	}).requiring(marks.MigrationCommitted)

// moveEitherWay makes the first operator migrate a slot to a node, either key by key or atomically.
func (s *builder) moveEitherWay(at time.Duration, slot slots.Slot, target int, members []int) {
	if s.random.Chance(500_000) {
		s.moveSlot(s.random, at, 1, slot, target, members)
	} else {
		s.migrate(at, 1, slot, slot, slot, target)
	}
}

// migrate makes an operator send CLUSTER MIGRATESLOTS for a range of slots to the owner of the slot
// owned.
func (s *builder) migrate(at time.Duration, operator int, owned, first, last slots.Slot, target int) {
	s.commandTo(at, operator, ownerName(owned), "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", fmt.Sprint(first), fmt.Sprint(last), "NODE", "#"+s.primaryName(target))
}

// ownerName returns a placeholder for the node that owns slot at the time when the command is sent.
func ownerName(slot slots.Slot) string { return fmt.Sprintf("owner-%d", slot) }
