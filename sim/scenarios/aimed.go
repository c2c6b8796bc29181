package scenarios

import (
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
)

// marks returns the marks at which faults are aimed.
func (f focus) marks() []marks.Mark {
	switch f {
	case onKeyByKey:
		return marksBetween(marks.KeysMoved, marks.KeyElsewhere,
			marks.KeysMoved, marks.KeysArrived, marks.KeysArrived, marks.KeysArrived, marks.Asked, marks.ServedAsking, marks.Promoted)
	case onAtomic:
		return marksBetween(marks.MigrationBegun, marks.CommandStalled, marks.MigrationFrozen, marks.MigrationResumed, marks.Promoted)
	case onReplication, onRestarts:
		return marksBetween(marks.TakeoverProposed, marks.LongestLogChosen,
			marks.InSyncJoinProposed, marks.InSyncJoinProposed, marks.Promoted)
	case onDataLog:
		return marksBetween(marks.DataLoaded, marks.DataRewritten,
			marks.FullSyncErased, marks.FullSyncLoaded, marks.TailTruncated, marks.Promoted)
	}
	return marksBetween(marks.DataLoaded, marks.Count-1)
}

// marksBetween returns the marks from first to last, and some others.
func marksBetween(first, last marks.Mark, others ...marks.Mark) (all []marks.Mark) {
	for mark := first; mark <= last; mark++ {
		all = append(all, mark)
	}
	return append(all, others...)
}

// soonAfter aims an episode at a random moment shortly after a mark.
func soonAfter(e *episode, mark marks.Mark) *episode {
	mean := oneOf(e.source, 0, time.Millisecond, 3*time.Millisecond, 10*time.Millisecond, 30*time.Millisecond)
	return e.after(mark, e.source.Exponential(mean).Round(time.Millisecond/10))
}

// aimFaults draws faults and commands that take effect shortly after a node hits a mark of the data
// log, of migration or of replication. An aim at a mark that is never hit costs nothing, so a rare
// mark is followed by a fault far more often than a common one.
func (m *mix) aimFaults(e *episode) {
	after := func(choices ...marks.Mark) *episode {
		first := e.scale(2 * time.Second)
		return soonAfter(e.when(e.between(first, max(e.options.Duration*3/4, first))), oneOf(e.source, choices...))
	}
	for range 2 + e.source.IntN(20) {
		choices := m.focus.marks()
		if m.focus == unfocused && e.source.Chance(100_000) { // ownership changes within milliseconds
			choices = []marks.Mark{marks.MigrationFrozen, marks.MigrationCommitted, marks.KeysMoved}
		}
		after(choices...).strike(drawAimedFault(e))
	}
	// A primary is lost while a replica has only a part of its full sync, or is catching up.
	for _, mark := range []marks.Mark{marks.OldCopyKept, marks.CatchUpBegun} {
		if _, f := drawAimedFault(e); e.config.Backlog > 0 && e.source.Chance(500_000) {
			after(mark).strike("primary-marked", f)
		}
	}
	if !e.replicated() || m.focus != unfocused && !m.focus.migrates() {
		return
	}
	for range e.source.IntN(4) { // a failover during a migration
		replica := oneOf(e.source, "replica-marked", fmt.Sprint("replica-", 1+e.source.IntN(2)))
		after(marks.MigrationBegun, marks.MigrationFrozen, marks.KeysMoved, marks.Asked).send(replica, failoverCommand(e.source)...)
	}
	for range e.source.IntN(4) { // a migration during a failover
		slot, _ := e.slot()
		target := oneOf(e.source, "primary-marked", "other-"+slot)
		after(marks.Promoted, marks.HandoverBegun, marks.LeaseLost, marks.FullSyncBegun).migrate(slot, target)
	}
}

// aimCommands draws commands that reach a node a few milliseconds after it hits a mark. Each
// changes what the work that has just begun relies on.
func (m *mix) aimCommands(e *episode) {
	commands := [][]string{{"BGREWRITEAOF"}, {"CLUSTER", "CANCELSLOTMIGRATIONS"}}
	if e.keepsLog() {
		commands = append(commands, []string{"CONFIG", "SET", "appendonly", "no"}, []string{"CONFIG", "SET", "appendonly", "no"},
			[]string{"CONFIG", "SET", "appendfsync", cluster.FsyncNever}, []string{"CONFIG", "SET", "appendfsync", cluster.FsyncAlways})
	}
	if e.replicated() {
		commands = append(commands, []string{"CLUSTER", "FAILOVER"}, []string{"CLUSTER", "FAILOVER", "FORCE"})
	}
	if _, shared := e.workload.Slots(); m.focus == onKeyByKey {
		stable := []string{"CLUSTER", "SETSLOT", fmt.Sprint(shared[0]), "STABLE"}
		commands = append(commands, stable, stable, stable)
	}
	for range 2 + e.source.IntN(10) {
		e, words := e.anyTime(75), oneOf(e.source, commands...)
		node := oneOf(e.source, "node-marked", "node-marked", "partner-marked")
		if slices.Contains(words, "FAILOVER") {
			node = "replica-marked"
		}
		delay := e.source.Exponential(2 * time.Millisecond).Round(time.Millisecond / 10)
		e.after(oneOf(e.source, m.focus.marks()...), delay).send(node, words...)
		if slices.Contains(words, "appendonly") { // on again, at whichever node it was
			e.at += e.between(0, 500*time.Millisecond)
			for _, name := range e.config.NodeNames() {
				e.configure(name, "appendonly", "yes")
			}
		}
	}
}

// aimFlushes makes a client flush nodes while a slot changes its owner. It has no other work, which
// would wait for that slot and hold the flushes up.
func aimFlushes(e *episode) {
	e.config.Clients = append(e.config.Clients, cluster.ClientConfig{Depth: 4, Cache: cluster.CacheRight})
	e.idleClients++
	client := e.config.ClientNames()[len(e.config.Clients)-1]
	for range 6 {
		delay := e.source.Exponential(3 * time.Millisecond).Round(time.Millisecond / 10)
		flush := []string{"flush", fmt.Sprint("s", e.source.IntN(20))}
		if e.source.Chance(500_000) {
			flush = append(flush, "MULTI")
		}
		e.anyTime(50).after(marks.MigrationFrozen, delay).ask(client, flush...)
	}
}

// drawAimedFault draws a fault, and its target in relation to the node that hits the mark.
func drawAimedFault(e *episode) (target string, f sim.Fault) {
	f.Kind = oneOf(e.source,
		sim.FaultCrash, sim.FaultCrash, sim.FaultCrash, sim.FaultCrash, sim.FaultKill, sim.FaultKill, sim.FaultPause,
		sim.FaultPartition, sim.FaultPartition, sim.FaultPartitionOneWay, sim.FaultClog, sim.FaultClog, sim.FaultClog, sim.FaultReset,
		sim.FaultDiskSyncError, sim.FaultDiskWriteError, sim.FaultDiskSlow)
	switch f.Kind {
	case sim.FaultDiskSyncError, sim.FaultDiskWriteError:
		f.Amount = random.Million
	case sim.FaultDiskSlow:
		f.Amount = e.source.Between(10, 100)
	}
	if !f.Kind.Instant() { // it ends before a failover, or after it
		f.For = e.scale(e.between(5*time.Millisecond, oneOf(e.source, 500*time.Millisecond, 5*time.Second)))
	}
	return oneOf(e.source, "node-marked", "node-marked", "node-marked", "node-marked", "primary-marked", "replica-marked",
		"partner-marked", "partner-marked", "shard-marked", "leader"), f
}
