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

var errRestoredJoins = errors.New(
	"this member has restored state, which a join would discard: start it before the others, and without seeds")

// recoverState loads the data log, if the directory has one and the options agree with it.
func (p *Process) recoverState(ctx context.Context) error {
	if parts, _ := backupParts(p.host.Disk()); len(parts) > 0 { // hasDataLog reports an error
		return errors.New("the directory has a backup: to form a cluster from it, call Restore")
	}
	switch found, err := hasDataLog(p.host.Disk()); {
	case err != nil || !found:
		return err
	case p.replicator == nil || p.replicator.log == nil:
		return errors.New("the directory has a data log, so the member needs package replicated, without Volatile: " +
			"durability cannot be turned off")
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
	case p.node.Boot() == 1 && !r.mover.servedSlots().Empty() && !r.isRestored():
		return errors.New("the directory has a data log, but no member's identity: to form a cluster from it, call Restore")
	}
	return p.replicator.checkCluster(p.last.id)
}

func (r *replicator) recover(ctx context.Context) error {
	if err := r.log.open(); err != nil || !r.log.hasSnapshot() {
		return err
	}
	r.discard()
	if err := r.applier.workOff(ctx); err != nil {
		return err
	}
	return r.log.load(ctx, func(next record) error {
		if err := r.takeRecord(next); err != nil {
			return err
		}
		if err := r.applier.workOff(ctx); err != nil {
			return err
		}
		if r.divergence.differs && !r.local.acceptsDivergence {
			return r.divergence.refusal()
		}
		return nil
	})
}

// isRestored reports whether the member has a state from Restore that no cluster has adopted. r may be nil.
func (r *replicator) isRestored() bool {
	return r != nil && r.log != nil && r.log.header().shard.IsZero() && !r.mover.servedSlots().Empty()
}

// checkCluster returns an error if the member would discard the state of another cluster.
func (r *replicator) checkCluster(cluster wire.ClusterID) error {
	owner := r.log.header().cluster
	if owner == cluster || r.mover.servedSlots().Empty() || r.isRestored() {
		return nil
	}
	return fmt.Errorf("the data log is from cluster %v, but the directory is not: to form a cluster from it, call Restore", owner)
}

// resume completes the start of the machine from the data log. The machine begins without a state if
// the member has been given another shard meanwhile.
func (r *replicator) resume(start *replication.Start) error {
	l, state := r.log, r.local.node.State()
	own, _ := state.ShardOf(start.Self)
	var err error
	switch {
	case !l.isOpen():
		err = l.open()
	case r.isRestored():
		err = r.adopt(own)
	default:
		err = r.checkCluster(state.Cluster)
	}
	if !r.isDurable() { // see mayBecomeDurable
		l.recovered = recoveredEntries{}
	} else if l.resume(start, own.ID) {
		r.shard = own // so that follow discards nothing
		r.mover.keepLabels()
	}
	// Remove may appoint a replica. One without a state must then look for a member that has one.
	start.Void = own.Primary != start.Self && l.syncedEnd().Epoch == 0
	start.Since = l.header().since
	// It must go on looking after a restart, so an empty log does not count as intact.
	if isEmpty := l.syncedEnd().Epoch == 0 && r.mover.servedSlots().Empty(); isEmpty || !r.isDurable() {
		start.Since = start.Boot
	}
	start.SyncLog = func() bool { return l.unsynced() == 0 }
	start.HasOldCopy = func() bool { return r.isReceiving && r.isDurable() && l.hasOldCopy() }
	start.ReadLog = l.readAfter
	return err
}

// adopt makes a restored state that of the cluster that the member has formed. One record does that,
// so no crash leaves a part of the state behind.
func (r *replicator) adopt(own topology.Shard) error {
	if r.local.owned() != allSlots {
		return errRestoredJoins
	}
	r.shard = own
	homes, _ := copiesOf(r.local.node.State(), own.ID)
	labels := newLabelRecord(r.mover.servedSlots(), homes)
	r.log.adopt(labels)
	return r.takeRecord(labels)
}

// errNeedsOldCopy stops a member whose shard may have no better state than the old copy on its disk.
// The store restarts for that whenever the primary of a full sync fails. A member cannot restart by
// itself, so it stops only if the shard would otherwise go on without that copy.
var errNeedsOldCopy = errors.New("the shard needs the state that this member had before its unfinished full sync: start it again")
