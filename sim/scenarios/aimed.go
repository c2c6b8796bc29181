package scenarios

import (
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
)

// marks returns the marks at which faults are aimed.
func (f focus) marks() []marks.Mark {
	switch f {
	case onKeyByKey:
		return marksBetween(marks.KeysMoved, marks.KeyElsewhere,
			marks.KeysMoved, marks.KeysArrived, marks.KeysArrived, marks.KeysArrived, marks.Asked, marks.ServedAsking, marks.Promoted,
			marks.CopiedInParts, marks.CopiedInParts, marks.KeyPublished)
	case onAtomic:
		return marksBetween(marks.MigrationBegun, marks.CommandStalled, marks.MigrationFrozen, marks.MigrationResumed, marks.Promoted,
			marks.CopiedInParts, marks.CopiedInParts)
	case onReplication, onRestarts:
		return marksBetween(marks.TakeoverProposed, marks.LongestLogChosen,
			marks.InSyncJoinProposed, marks.InSyncJoinProposed, marks.Promoted, marks.CatchUpEnded, marks.OldCopyLoaded)
	case onDataLog:
		return marksBetween(marks.DataLoaded, marks.DataRewritten,
			marks.FullSyncErased, marks.FullSyncLoaded, marks.TailTruncated, marks.Promoted, marks.CopiedInParts, marks.RewriteResumed)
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

// aimFaults draws faults that take effect shortly after a node hits a mark of the data
// log, of migration or of replication. An aim at a mark that is never hit costs nothing, so a rare
// mark is followed by a fault far more often than a common one.
func (m *mix) aimFaults(e *episode) {
	after := func(choices ...marks.Mark) *episode {
		first := e.scale(2 * time.Second)
		at := e.between(first, max(e.options.Duration*3/4, first))
		delay := e.source.Exponential(oneOf(e.source, 0, time.Millisecond, 3*time.Millisecond, 10*time.Millisecond, 30*time.Millisecond))
		return e.when(at).after(oneOf(e.source, choices...), delay.Round(time.Millisecond/10))
	}
	for range 2 + e.source.IntN(20) {
		choices := m.focus.marks()
		if m.focus == unfocused && e.source.Chance(100_000) {
			// Ownership changes within a few milliseconds of these.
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
}

// aimEvents draws second events throughout the run.
func (m *mix) aimEvents(e *episode) {
	interfere(e, m.focus.marks(), e.options.Duration*3/4, 2+e.source.IntN(5), m.side != inside)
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
