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

// atomic runs atomic slot migrations (CLUSTER MIGRATESLOTS) back and forth while clients use the
// slots. Clients must notice nothing but redirects.
var atomic = clusterScenario("atomic", "atomic slot migrations run back and forth while clients use the slots",
	defaults{nodes: 4, clients: 6, duration: 30 * time.Second},
	func(s *builder) {
		s.enableDataLog()
		s.config.Operators, s.config.Heirs = 2, 100_000
		s.drawMigrations(s.random, time.Second)
	}).requiring(marks.MigrationBegun, marks.MigrationCommitted, marks.CommandStalled)

// atomicCrash is like atomic, with crashes and partitions in every phase of a migration.
var atomicCrash = clusterScenario("atomic-crash", "atomic slot migrations with crashes, partitions and pauses in every phase",
	defaults{nodes: 5, clients: 5, duration: 40 * time.Second},
	func(s *builder) {
		s.enableDataLog()
		s.config.FullCoverage = false
		s.config.Operators, s.config.Heirs = 2, 100_000
		s.drawMigrations(s.random, 500*time.Millisecond)
		s.drawFaults(configurationFaults, sim.FaultTargets{
			Hosts: s.config.NodeNames(), From: time.Second, Until: s.options.Duration,
			Allow: func(f sim.Fault, _ []sim.Fault) bool { return s.config.Tolerates(f) },
		})
		// A migration takes milliseconds, so random faults rarely hit one. Aim some at the target.
		for _, order := range s.plan.Inputs {
			if target, moves := strings.CutPrefix(order.Args[len(order.Args)-1], "#"); moves && s.random.Chance(100_000) {
				s.fault(sim.Fault{At: order.At + s.random.Duration(time.Millisecond, 8*time.Millisecond), Kind: sim.FaultKill, Hosts: []string{target}, For: 100 * time.Millisecond})
			}
		}
	}).requiring(marks.MigrationCommitted, marks.MigrationRestarted, marks.DataLoaded)

// drawMigrations makes every operator run atomic migrations throughout the run, with the given mean
// pause between them. The workload must already be drawn.
func (s *builder) drawMigrations(source *random.Stream, pause time.Duration) {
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
			if source.Chance(300_000) { // include neighbouring slots, which may have another owner
				first, last = slot-min(slot, slots.Slot(source.IntN(100))), min(slot+slots.Slot(source.IntN(100)), slots.Count-1)
			}
			s.migrate(at, operator, slot, first, last, members[source.IntN(len(members))])
			if source.Chance(100_000) {
				s.commandTo(at+source.Exponential(pause), operator, ownerName(slot), "CLUSTER", "CANCELSLOTMIGRATIONS")
			}
		}
	}
}
