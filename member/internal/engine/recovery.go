package engine

import (
	"context"
	"errors"
	"fmt"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/storage"
)

// A member with Options.Durable gives its service the state of its data log while it boots. It learns
// only later whether it is still in that shard. The rules of package replication then decide, as in
// the store, which member serves and which must catch up.

// recentBytes bounds the applied entries that a restart keeps in memory. The logs of a shard's
// members end at different entries, and those let them go on without leaving the in-sync set.
const recentBytes = 4 << 20

var errRestoredJoins = errors.New(
	"this member has restored state, which a join would discard: start it before the others, and without seeds")

// recoverState loads the data log, if the directory has one and the options agree with it.
func (p *Process) recoverState(ctx context.Context) error {
	switch found, err := hasDataLog(p.host.Disk()); {
	case err != nil || !found:
		return err
	case p.replicator == nil || p.replicator.log == nil:
		return errors.New("the directory has a data log, so the member needs package replicated, without Volatile")
	}
	if err := p.disagreement(); err != nil {
		return err
	}
	err := p.replicator.recover(ctx)
	if _, isDamaged := errors.AsType[*storage.DamageError](err); isDamaged {
		return fmt.Errorf("%w; to fetch the state from the other members, move the files %s* out of the directory", err, dataLogName)
	} else if err != nil {
		return fmt.Errorf("cannot load the data log: %w", err)
	}
	switch r := p.replicator; {
	case r.isRestored() && len(p.seeds.all()) > 0:
		return errRestoredJoins
	case p.node.Boot() == 1 && !r.mover.labels.served.Empty() && !r.isRestored():
		return errors.New("the directory has a data log, but no member's identity: to form a cluster from it, call Restore")
	}
	return p.replicator.checkCluster(p.last.id)
}

func (r *replicator) recover(ctx context.Context) error {
	l, began := r.log, r.p.host.Now()
	if err := l.open(); err != nil || l.index.base.first == 0 {
		return err
	}
	r.discard()
	if err := r.applier.workOff(ctx); err != nil {
		return err
	}
	replay := newReplay(l.index.base, func(next record) error {
		if err := r.takeRecord(next); err != nil {
			return err
		}
		return r.applier.workOff(ctx)
	})
	replay.apply = func(entry *logRecord) error {
		l.recovered.addApplied(entry)
		return replay.takeEntry(entry.data)
	}
	if _, err := storage.ReadLog(r.p.host.Disk(), storage.LogOptions{Name: dataLogName, Recover: replay.reader(ctx)}); err != nil {
		return err
	}
	l.recovered.finish(&replay.history)
	r.p.logger.Info("the member has loaded its data log", "bytes", l.index.size-l.index.base.offset, "took", r.p.host.Now()-began)
	return nil
}

// recoveredEntries is the end of the shard's history that a replay has found.
type recoveredEntries struct {
	// base is the position before entries, applied that of the state, and end that after the last entry.
	base, applied, end replication.Position
	entries            []replication.Entry
	// size is that of the applied entries.
	size int
}

func (e *recoveredEntries) add(entry *logRecord) {
	if len(e.entries) == 0 {
		e.base = entry.after
	}
	e.entries = append(e.entries, replication.Entry{Position: entry.at, Data: entry.data})
}

// addApplied keeps up to recentBytes, and no entry that was not replicated.
func (e *recoveredEntries) addApplied(entry *logRecord) {
	e.add(entry)
	e.size += len(entry.data)
	for len(e.entries) > 0 && (e.size > recentBytes || entry.at.Epoch == 0) {
		e.size -= len(e.entries[0].Data)
		e.base, e.entries = e.entries[0].Position, e.entries[1:]
	}
}

func (e *recoveredEntries) finish(h *history) {
	e.applied, e.end = h.applied, h.applied
	for i := range h.pending {
		e.add(&h.pending[i])
		e.end = h.pending[i].at
	}
}

// isRestored reports whether the member has a state from Restore that no cluster has adopted. r may be nil.
func (r *replicator) isRestored() bool {
	return r != nil && r.log != nil && r.log.index.header.shard.IsZero() && !r.mover.labels.served.Empty()
}

// checkCluster returns an error if the member would discard the state of another cluster.
func (r *replicator) checkCluster(cluster wire.ClusterID) error {
	owner := r.log.index.header.cluster
	if owner == cluster || r.mover.labels.served.Empty() || r.isRestored() {
		return nil
	}
	return fmt.Errorf("the data log is from cluster %v, but the directory is not: to form a cluster from it, call Restore", owner)
}

// resume completes the start of the machine from the data log. The machine begins without a state if
// the member has been given another shard meanwhile.
func (r *replicator) resume(start *replication.Start) error {
	l, state := r.log, r.p.node.State()
	own, _ := state.ShardOf(start.Self)
	var err error
	switch {
	case l.file == nil:
		err = l.open()
	case r.isRestored():
		err = r.adopt(own)
	default:
		err = r.checkCluster(state.Cluster)
	}
	if l.index.header.shard == own.ID {
		r.shard = own // so that follow discards nothing
		r.mover.labels.cluster = state.Cluster
		start.Applied, start.Base, start.Log = l.recovered.applied, l.recovered.base, l.recovered.entries
		l.synced.end = l.recovered.end
	}
	l.recovered = recoveredEntries{}
	// Remove may appoint a replica. One without a state must then look for a member that has one.
	start.Void = own.Primary != start.Self && l.synced.end.Epoch == 0
	start.Since = l.index.header.since
	// It must go on looking after a restart, so an empty log does not count as intact.
	if isEmpty := l.synced.end.Epoch == 0 && r.mover.labels.served.Empty(); isEmpty {
		start.Since = start.Boot
	}
	start.SyncLog = func() bool { return l.unsynced() == 0 }
	start.HasOldCopy = func() bool { return r.isReceiving && l.index.hasOldCopy() }
	start.ReadLog = l.readAfter
	return err
}

// adopt makes a restored state that of the cluster that the member has formed. One record does that,
// so no crash leaves a part of the state behind.
func (r *replicator) adopt(own topology.Shard) error {
	if r.p.owned() != allSlots {
		return errRestoredJoins
	}
	r.shard = own
	homes, _ := copiesOf(r.p.node.State(), own.ID)
	labels := newLabelRecord(r.mover.labels.served, homes)
	r.log.append(logRecord{kind: headerKind, header: r.log.currentHeader(), data: labels.append(nil)})
	return r.takeRecord(labels)
}

// errNeedsOldCopy stops a member whose shard may have no better state than the old copy on its disk.
// The store restarts for that whenever the primary of a full sync fails. A member cannot restart by
// itself, so it stops only if the shard would otherwise go on without that copy.
var errNeedsOldCopy = errors.New("the shard needs the state that this member had before its unfinished full sync: start it again")
