package scenarios

import (
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
)

// atomic has operators move slots with all their keys at once (CLUSTER MIGRATESLOTS), to and fro, while clients use them. No client may notice
// more than a redirect.
var atomic = clusterScenario("atomic", "operators move slots with their keys at once, to and fro, while clients use them",
	defaults{nodes: 4, clients: 6, duration: 30 * time.Second},
	func(s *story) {
		s.keepData()
		s.config.Operators, s.config.Heirs = 2, 100_000
		s.drawMigrations(s.random, time.Second)
	}).demanding(marks.MigrationBegun, marks.MigrationCommitted, marks.CommandStalled)

// atomicCrash is the same while nodes crash and are cut off in every phase of a move.
var atomicCrash = clusterScenario("atomic-crash", "the same while nodes crash, are cut off and pause, in every phase of a move",
	defaults{nodes: 5, clients: 5, duration: 40 * time.Second},
	func(s *story) {
		s.keepData()
		s.config.FullCoverage = false
		s.config.Operators, s.config.Heirs = 2, 100_000
		s.drawMigrations(s.random, 500*time.Millisecond)
		s.drawFaults(configurationFaults, sim.FaultTargets{
			Hosts: s.config.NodeNames(), From: time.Second, Until: s.options.Duration,
			Allow: func(f sim.Fault, _ []sim.Fault) bool { return s.config.Bears(f) },
		})
		for _, order := range s.plan.Inputs { // a move takes milliseconds, which faults seldom meet by chance
			if target, moves := strings.CutPrefix(order.Args[len(order.Args)-1], "#"); moves && s.random.Chance(100_000) {
				s.fault(sim.Fault{At: order.At + s.random.Duration(time.Millisecond, 8*time.Millisecond), Kind: sim.FaultKill, Hosts: []string{target}, For: 100 * time.Millisecond})
			}
		}
	}).demanding(marks.MigrationCommitted, marks.MigrationRestarted, marks.DataLoaded)

// drawMigrations has all operators move slots all the time, with a mean pause between two moves. The workload must be drawn.
func (s *story) drawMigrations(source *random.Stream, pause time.Duration) {
	single, shared := s.workload.Slots()
	used := slices.Concat(single, shared)
	var members []int
	for i, node := range s.config.Nodes {
		if !node.Empty {
			members = append(members, i+1)
		}
	}
	for operator := 1; operator <= s.config.Operators; operator++ {
		for at := source.Exponential(pause); at < s.options.Duration; at += source.Exponential(pause) {
			slot := used[source.IntN(len(used))]
			first, last := slot, slot
			if source.Chance(300_000) { // with its neighbours, unless they are somebody else's
				first, last = slot-min(slot, slots.Slot(source.IntN(100))), min(slot+slots.Slot(source.IntN(100)), slots.Count-1)
			}
			s.migrate(at, operator, slot, first, last, members[source.IntN(len(members))])
			if source.Chance(100_000) {
				s.orderTo(at+source.Exponential(pause), operator, ownerName(slot), "CLUSTER", "CANCELSLOTMIGRATIONS")
			}
		}
	}
}
