package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
)

// reshard makes operators migrate slots while clients use their keys, both key by key, with the
// command sequence of `redis-cli --cluster reshard`, and atomically.
var reshard = clusterScenario("reshard", "slots migrate atomically and key by key, under crashes and partitions, while clients use them",
	defaults{nodes: 6, clients: 5, duration: time.Minute},
	func(s *builder) {
		s.enableDataLog()
		s.config.FullCoverage = false
		s.slowSomeDisks()
		// without faults, clients must notice only a few redirects
		faultFree := random.Derive(s.options.Seed, "calm").Chance(300_000)
		if !faultFree {
			s.delayDatagrams()
		}
		s.config.Operators = 2
		s.config.Settle = 5 * time.Minute // time for the commands that queued up
		s.drawReshards(s.random, time.Second)
		s.drawMigrations(s.random, 5*time.Second)
		if faultFree {
			return
		}
		s.config.Hesitations = random.Derive(s.options.Seed, "hesitations").IntN(300_000)
		s.drawFaults(configurationFaults, sim.FaultTargets{
			Hosts: s.config.NodeNames(), From: time.Second, Until: s.options.Duration,
			Allow: func(f sim.Fault, _ []sim.Fault) bool { return s.config.Tolerates(f) },
		})
	}).requiring(marks.Asked, marks.ServedAsking, marks.SplitCommand, marks.KeysMoved, marks.MigrationCommitted)

// drawReshards makes every operator run key-by-key migrations throughout the run, with the given
// mean pause between them. The workload must already be drawn.
func (s *builder) drawReshards(source *random.Stream, pause time.Duration) {
	single, shared := s.workload.Slots()
	used := slices.Concat(single, shared)
	// Concentrate on a few slots, so that a migration starts while the previous one is still
	// finishing.
	if source.Chance(300_000) {
		single, shared, pause = single[:1], shared[:1], pause/2
	}
	// holders are the nodes that own or may own slots, and all are the initial members.
	var holders, all []int
	for i, node := range s.config.Nodes {
		if node.Share > 0 || s.config.AppendFsync != "" && !node.Empty && node.Follows == 0 {
			holders = append(holders, i+1)
		}
		if !node.Empty {
			all = append(all, i+1)
		}
	}
	for operator := 1; operator <= s.config.Operators; operator++ {
		for at := source.Exponential(pause); at < s.options.Duration; at += source.Exponential(pause) {
			slot, targets := single[source.IntN(len(single))], holders
			switch source.IntN(3) {
			case 0:
				slot = shared[source.IntN(len(shared))]
			case 1: // a slot without keys may go to a node that crashes
				if slot = slots.Slot(source.IntN(slots.Count)); !slices.Contains(used, slot) {
					targets = all
				}
			}
			s.moveSlot(source, at, operator, slot, targets[source.IntN(len(targets))], all)
		}
	}
}

// slowSomeDisks, in some runs, gives some nodes a slow disk, so that they apply changes of slot
// ownership later than others.
func (s *builder) slowSomeDisks() {
	source := random.Derive(s.options.Seed, "slowly")
	if !source.Chance(500_000) {
		return
	}
	for i := range s.config.Nodes {
		if source.Chance(400_000) {
			s.config.Nodes[i].DiskLatency = source.Duration(20*time.Millisecond, 200*time.Millisecond)
		}
	}
}

// moveSlot makes an operator migrate a slot to a node key by key, with random pauses and omitted
// steps.
func (s *builder) moveSlot(source *random.Stream, at time.Duration, operator int, slot slots.Slot, target int, members []int) {
	number, owner, importer := fmt.Sprint(slot), ownerName(slot), s.primaryName(target)
	if s.withOperators && source.Chance(600_000) { // a random node often owns the slot already
		importer = "other-" + number
	}
	to := "#" + importer
	s.commandTo(at, operator, importer, "CLUSTER", "SETSLOT", number, "IMPORTING", "#"+owner)
	s.commandTo(at, operator, owner, "CLUSTER", "SETSLOT", number, "MIGRATING", to)
	at += source.Exponential(s.scale(time.Second))
	for source.Chance(700_000) { // migrate all keys or only some
		words := []string{"MOVEKEYS", number, "@" + importer, fmt.Sprint(1 + source.IntN(20)), fmt.Sprint(1 + source.IntN(1000))}
		if source.Chance(300_000) {
			words = append(words, "ONCE")
		}
		s.commandTo(at, operator, owner, words...)
		at += source.Exponential(s.scale(100 * time.Millisecond))
	}
	// Unassign the slot in mid-migration. Only a node that has its keys may claim it again.
	if source.Chance(100_000) && !s.removesNodes() {
		s.commandTo(at, operator, owner, "CLUSTER", "DELSLOTS", number)
		for _, node := range members {
			s.command(at, operator, node, "CLUSTER", "ADDSLOTS", number)
		}
	}
	if source.Chance(700_000) {
		s.commandTo(at, operator, importer, "CLUSTER", "SETSLOT", number, "NODE", to)
		for _, node := range members {
			if node != target && s.config.Nodes[node-1].Follows == 0 {
				s.commandTo(at, operator, s.primaryName(node), "CLUSTER", "SETSLOT", number, "NODE", to)
			}
		}
	}
	if source.Chance(900_000) {
		s.commandTo(at, operator, importer, "CLUSTER", "SETSLOT", number, "STABLE")
		s.commandTo(at, operator, owner, "CLUSTER", "SETSLOT", number, "STABLE")
	}
}
