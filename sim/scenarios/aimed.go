package scenarios

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// drawAims draws faults and commands that take effect shortly after a node hits a mark of the data
// log, of migration or of replication. An aim at a mark that is never hit costs nothing, so a rare
// mark is followed by a fault far more often than a common one.
func (s *builder) drawAims() {
	source := random.Derive(s.options.Seed, "aims")
	if !source.Chance(850_000) && s.focus == unfocused || s.focus == onQuiet || s.restoresLonePrimary() || s.focus == onRestarts && source.Chance(600_000) {
		return
	}
	s.drawAimedCommands()
	operator := s.newOperator()
	after := func(mark marks.Mark, words ...string) {
		at := source.Duration(s.scale(2*time.Second), max(s.options.Duration*3/4, s.scale(2*time.Second)))
		delay := source.Exponential(oneOf(source, 0, time.Millisecond, 3*time.Millisecond, 10*time.Millisecond, 30*time.Millisecond))
		s.commandTo(at, operator, "after", append([]string{mark.String(), delay.Round(time.Millisecond / 10).String()}, words...)...)
	}
	for range 2 + source.IntN(20) {
		mark := oneOf(source, s.focus.marks()...)
		// ownership changes within a few milliseconds of these
		if s.focus == unfocused && source.Chance(100_000) {
			mark = oneOf(source, marks.MigrationFrozen, marks.MigrationCommitted, marks.KeysMoved)
		}
		if target, f := s.drawAimedFault(source); !s.switchedOff(f.Kind) {
			after(mark, append([]string{target}, faultWords(f)...)...)
		}
	}
	// A primary is lost while a replica has only a part of its full sync, or is catching up.
	for _, mark := range []marks.Mark{marks.OldCopyKept, marks.CatchUpBegun} {
		if _, f := s.drawAimedFault(source); s.config.Backlog > 0 && !s.switchedOff(f.Kind) && source.Chance(500_000) {
			after(mark, append([]string{"primary-marked"}, faultWords(f)...)...)
		}
	}
	if !s.replicated() || s.focus != unfocused && !s.focus.migrates() {
		return
	}
	single, shared := s.workload.Slots()
	for range source.IntN(4) { // a failover during a migration
		mark := oneOf(source, marks.MigrationBegun, marks.MigrationFrozen, marks.KeysMoved, marks.Asked)
		after(mark, append([]string{oneOf(source, "replica-marked", fmt.Sprintf("replica-%d", 1+source.IntN(2)))}, failoverCommand(source)...)...)
	}
	for range source.IntN(4) { // a migration during a failover
		mark, slot := oneOf(source, marks.Promoted, marks.HandoverBegun, marks.LeaseLost, marks.FullSyncBegun), oneOf(source, slices.Concat(single, shared, shared)...)
		target := oneOf(source, "primary-marked", fmt.Sprintf("other-%d", slot))
		after(mark, ownerName(slot), "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", fmt.Sprint(slot), fmt.Sprint(slot), "NODE", "#"+target)
	}
}

// drawAimedFlushes makes a client flush nodes while a slot changes its owner. It has no other work,
// which would wait for that slot and hold the flushes up.
func (s *builder) drawAimedFlushes() {
	source := random.Derive(s.options.Seed, "aimed flushes")
	if s.focus != onAtomic || !source.Chance(400_000) {
		return
	}
	s.config.Clients = append(s.config.Clients, cluster.ClientConfig{Depth: 4, Cache: cluster.CacheRight})
	s.idleClients++
	client := s.config.ClientNames()[len(s.config.Clients)-1]
	for range 6 {
		delay := source.Exponential(3 * time.Millisecond).Round(time.Millisecond / 10)
		flush := []string{"after", marks.MigrationFrozen.String(), delay.String(), "flush", fmt.Sprint("s", source.IntN(20))}
		if source.Chance(500_000) {
			flush = append(flush, "MULTI")
		}
		s.plan.Inputs = append(s.plan.Inputs, sim.Input{At: source.Duration(0, s.options.Duration/2), Host: client, Args: flush})
	}
}

// drawAimedFault draws a fault, and its target in relation to the node that hits the mark.
func (s *builder) drawAimedFault(source *random.Stream) (target string, f sim.Fault) {
	f.Kind = oneOf(source,
		sim.FaultCrash, sim.FaultCrash, sim.FaultCrash, sim.FaultCrash, sim.FaultKill, sim.FaultKill, sim.FaultPause, sim.FaultPartition, sim.FaultPartition,
		sim.FaultPartitionOneWay, sim.FaultClog, sim.FaultClog, sim.FaultClog, sim.FaultReset, sim.FaultDiskSyncError, sim.FaultDiskWriteError, sim.FaultDiskSlow)
	switch f.Kind {
	case sim.FaultDiskSyncError, sim.FaultDiskWriteError:
		f.Amount = random.Million
	case sim.FaultDiskSlow:
		f.Amount = source.Between(10, 100)
	}
	if !f.Kind.Instant() { // it ends before a failover, or after it
		f.For = s.scale(source.Duration(5*time.Millisecond, oneOf(source, 500*time.Millisecond, 5*time.Second))).Round(time.Microsecond)
	}
	return oneOf(source,
		"node-marked", "node-marked", "node-marked", "node-marked", "primary-marked", "replica-marked", "partner-marked", "partner-marked", "shard-marked", "leader"), f
}

// faultWords returns the operator's command that injects a fault.
func faultWords(f sim.Fault) []string {
	f.Hosts = []string{"any"}
	words := slices.DeleteFunc(strings.Fields(f.String()), func(word string) bool { return word == "hosts=any" })
	words[0] = "FAULT" // instead of the time
	return words
}

// switchedOff reports whether the user has switched a kind of fault off.
func (s *builder) switchedOff(kind sim.FaultKind) bool {
	return slices.ContainsFunc(s.options.Faults, func(choice sim.FaultSwitch) bool { return choice.Off && choice.Kind == kind })
}
