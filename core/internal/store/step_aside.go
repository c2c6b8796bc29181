package store

import (
	"errors"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/wire"
)

// This file takes a node out of its shard's way when it shuts down or its disk fails:
//
//	primary ─hands over─► in-sync replica ─asks to leave─► replica that no write waits for
//
// A replica with a failed disk asks to leave only if it cannot store entries. If only its node log
// has failed, it usually can.

// fitness rates the node by its disk and by whether it is shutting down.
func (f *Failovers) fitness() replication.Fitness {
	nodeLogFailed := f.cluster.LogFailure() != nil
	switch {
	case !storesEntries(&f.data.log, f.machine), nodeLogFailed && !f.data.canAck():
		return replication.Stalled
	case f.leaving:
		return replication.Stopping
	case nodeLogFailed, f.Status.ReserveReached, f.data.watch.overdue:
		return replication.Impaired
	}
	return replication.Fit
}

// reportFitness passes the node's fitness to the machine, and makes a primary resign if it cannot
// accept or commit writes. rewriting says whether a rewrite may be about to free its disk.
func (f *Failovers) reportFitness(rewriting bool) {
	fitness := f.fitness()
	f.machine.SetFitness(fitness)
	if f.Status.Primary && fitness == replication.Stalled {
		f.marks.HitIf(f.Resign("its disk has failed") == nil, marks.FailedDiskResigned)
	} else if f.Status.Primary && f.Status.ReserveReached && !rewriting {
		_ = f.Resign("its disk is nearly full") // it stays the primary if no replica has more room
	}
}

// SetClockAhead sets whether the node's wall clock is far ahead of those of most other nodes, or may be.
func (f *Failovers) SetClockAhead(ahead bool) { f.clockAhead = ahead }

// Resign makes a primary hand over to its best replica; see replication.Machine.Resign. It does not
// begin without a majority of the voters, because the primary would give up its lease in vain.
func (f *Failovers) Resign(why string) error {
	if f.machine == nil || !f.HasQuorum() {
		return replication.ErrNotDecidable
	}
	return f.machine.Resign(f.at.Now, why)
}

// Cede makes a primary hand over to a replica that is as good; see replication.Machine.Cede.
func (f *Failovers) Cede(successor wire.NodeID, why string) error {
	if f.machine == nil || !f.HasQuorum() {
		return replication.ErrNotDecidable
	}
	f.dirty.Cluster = true
	return f.machine.Cede(f.at.Now, successor, why)
}

// SetLeaving sets whether the node is about to shut down.
func (f *Failovers) SetLeaving(leaving bool) { f.leaving = leaving }

// StepAside takes a leaving node's next step. It reports whether the node should wait, because its
// shard still depends on it and that can change.
func (f *Failovers) StepAside() bool {
	if f.machine == nil || !f.cluster.BootDurable() || !f.HasQuorum() {
		return false
	}
	if f.machine.PrimaryTerm() == 0 {
		return f.machine.AwaitsRemoval() || f.machine.TakesOver()
	}
	err := f.Resign("it is shutting down")
	return err == nil || errors.Is(err, replication.ErrNotInSync)
}
