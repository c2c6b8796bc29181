package shard

import (
	"errors"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step/marks"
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

// resignIfUnfit makes a primary resign if it cannot accept or commit writes. rewriting says whether
// a rewrite may be about to free its disk.
func (f *Failovers) resignIfUnfit(fitness replication.Fitness, rewriting bool) {
	if f.Status.Primary && fitness == replication.Stalled {
		f.marks.HitIf(f.Resign("its disk has failed") == nil, marks.FailedDiskResigned)
	} else if f.Status.Primary && f.Status.ReserveReached && !rewriting {
		_ = f.Resign("its disk is nearly full") // it stays the primary if no replica has more room
	}
}

// SetClockAhead sets whether the node's wall clock is far ahead of those of most other nodes, or may be.
func (f *Failovers) SetClockAhead(ahead bool) { f.clockAhead = ahead }

// Resign makes a primary hand over to its best replica; see shardhost.Host.Resign.
func (f *Failovers) Resign(why string) error { return f.Duties.Resign(why) }

// Cede makes a primary hand over to a replica that is as good; see shardhost.Host.Cede.
func (f *Failovers) Cede(successor wire.NodeID, why string) error {
	err := f.Duties.Cede(successor, why)
	if !errors.Is(err, replication.ErrNotDecidable) {
		f.dirty.Cluster = true
	}
	return err
}

// SetLeaving sets whether the node is about to shut down.
func (f *Failovers) SetLeaving(leaving bool) { f.leaving = leaving }
