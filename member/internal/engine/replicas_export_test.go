package engine

import (
	"slices"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
)

// Configuration returns the member's configuration, and Self its entry there with this boot.
func (p *Process) Configuration() *topology.State { return p.node.State() }
func (p *Process) Self() topology.InSyncReplica {
	return topology.InSyncReplica{Node: p.node.ID(), Boot: p.node.Boot()}
}

// SetFrame sets the size of the messages of replication.
func (p *Process) SetFrame(bytes int) { p.timing.Frame = bytes }

// SetQueueLimit lowers the limits of the applier's queue and of the cursors'.
func (p *Process) SetQueueLimit(bytes int) {
	p.replicator.congestedBytes, p.replicator.fullBytes = bytes/4, bytes
}

// QueuedWrites counts the writes in those queues.
func (p *Process) QueuedWrites() (count int) {
	for _, c := range p.replicator.applier.queue {
		if c.kind == writeRecord {
			count++
		}
	}
	for _, c := range p.replicator.cursors {
		for _, r := range c.queue {
			if r.kind == writeRecord {
				count++
			}
		}
	}
	return count
}

// EnableAssertions turns on those of the replication machine, once there is one.
func (p *Process) EnableAssertions() {
	if r := p.replicator; r != nil && r.machine != nil && r.machine.Marks == nil {
		r.machine.Marks = &marks.Set{}
	}
}

// StepAside takes a step of what Member.Close does first, and reports whether more are needed.
func (p *Process) StepAside() (needed bool) {
	p.step(func() { needed = p.replicator.prepareToStop() })
	return needed
}

// Close does the rest of what Member.Close does.
func (p *Process) Close() {
	p.close()
	p.replicator.applyRest()
}

// ExpectDivergence keeps a difference of Apply's results from failing the run.
func (p *Process) ExpectDivergence() { p.replicator.divergence.isExpected = true }

// Diverge makes a replica believe that its state differs. Without a data log it may still take over,
// because it may be left with the only copy.
func (p *Process) Diverge() {
	if p.replicator.term != 0 {
		return
	}
	p.acceptsDivergence = p.replicator.log == nil
	p.ExpectDivergence()
	p.step(func() { p.replicator.onDiverged(0) })
	p.replicator.divergence.isExpected = false
}

// Diverge is Process.Diverge for a real member.
func (m *Member) Diverge() { _ = m.do((*Process).Diverge) }

// Differs reports whether the member knows that its state differs.
func (p *Process) Differs() bool { return p.replicator.divergence.differs }

// HasPendingEntries reports whether the member has entries that it has not applied.
func (p *Process) HasPendingEntries() bool {
	return p.replicator.machine.Applied() != p.replicator.machine.End()
}

// StopPlanning keeps a member from changing the shards as raft's leader.
func (p *Process) StopPlanning() { p.placer.proposing = true }

// DescribeReplication is for the message of a test that fails.
func (p *Process) DescribeReplication() string {
	if p.replicator.machine == nil {
		return "no machine"
	}
	return p.replicator.machine.String()
}

// SyncPhases are the phases of a full sync at its two ends. The last is that of a move's target
// that waits for its replicas.
var SyncPhases = []string{"exporting", "captured", "loading", "importing", "replicating"}

// InSyncPhase reports whether the member is in one of SyncPhases.
func (p *Process) InSyncPhase(phase string) bool {
	switch r := p.replicator; phase {
	case "exporting":
		return slices.ContainsFunc(r.cursors, func(c *cursor) bool { return c.task != nil })
	case "captured":
		return slices.ContainsFunc(r.cursors, func(c *cursor) bool { return len(c.queue) > 0 })
	case "loading":
		return !r.awaited.Empty()
	case "importing":
		return slices.ContainsFunc(r.applier.queue, func(c change) bool { return c.kind == importRecord })
	}
	return slices.ContainsFunc(p.mover.incoming, func(in *incoming) bool { return in.replicating && in.phase == ready })
}

// PlantedReplicationBugs break a member with Replicas when they are called after each event.
var PlantedReplicationBugs = map[string]func(p *Process){
	"a write does not wait for the replicas": func(p *Process) {
		for i := range p.replicator.waiters {
			p.replicator.waiters[i].until = 0
		}
	},
	"a read shows a write that is not committed": func(p *Process) { clear(p.replicator.lastChange[:]) },
	"a move commits before the target's replicas have the slots": func(p *Process) {
		for _, in := range p.mover.incoming {
			if in.replicating && in.phase == ready {
				in.phase = imported
				p.mover.touch()
			}
		}
	},
	"the source of a move serves while its commit is pending": PlantedMoveBugs["the source serves while its commit is pending"],
	"a full sync omits the writes that follow an export": func(p *Process) {
		for _, c := range p.replicator.cursors {
			c.queue = slices.DeleteFunc(c.queue, func(r record) bool { return r.kind == writeRecord })
		}
	},
	"a full sync applies those writes twice": func(p *Process) { p.replicator.awaited = noSlots },
}
