package shard

import (
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
)

// oldCopy decides how long the data log keeps the data that a replica had before a full sync (see
// datalog.Rewrite.BeginFullSync). One of these ends that:
//
//	the full sync is complete      the old copy is released once the new one is synced
//	the node leaves the shard      the same; DiscardGuard has had its say
//	the disk cannot hold both      it is released now, while the primary is alive
//	the primary may be gone        the node restarts, and so loads it (replication's old_copy.go)
type oldCopy struct {
	// shard is the shard whose data it holds.
	shard topology.ShardID
	// restarting is set once the driver has been asked to restart the node.
	restarting bool
	// syncDue is set from the record that ends the old copy until its fsync is requested.
	syncDue bool

	store *Store
}

// kept reports whether a restart would load the old copy.
func (o *oldCopy) kept() bool { return o.store.Rewriter.machine.InFullSync() }

// loadable implements replication.Start.HasOldCopy.
func (o *oldCopy) loadable() bool { return o.kept() && o.store.options.Restart != nil }

// keep is called before a full sync changes anything. If the log has a complete copy of the data,
// it logs the beginning of the full sync, and reports true.
func (o *oldCopy) keep() bool {
	s := o.store
	hasData := s.space.Len() > 0 || len(s.space.Libraries()) > 0
	complete := s.integrity.contents != contentsIncomplete && s.log.IsOpen() && !s.integrity.rewritesGap()
	if !o.kept() && !(hasData && complete) {
		return false
	}
	s.marks.Hit(marks.OldCopyKept)
	o.shard = s.machine.Shard().ID
	s.Rewriter.began = s.at.Now
	s.Rewriter.provisional = false
	s.Rewriter.machine.BeginFullSync()
	s.integrity.oldCopyEnd = unknownEnd
	// The records before the full sync will be released.
	s.Copies.writeRecord()
	s.integrity.replicate(true)
	s.writeBootRecord(s.Status.Stopping, true)
	return true
}

// releaseIfReplaced is called after each boot record, which must say what the new data are worth
// before they replace the old copy.
func (o *oldCopy) releaseIfReplaced() {
	if s := o.store; o.kept() && (!s.machine.Incomplete() || s.machine.Shard().ID != o.shard) {
		o.release()
	}
}

func (o *oldCopy) release() {
	s := o.store
	s.entries.recordApplied()
	s.Rewriter.machine.EndFullSync()
	s.integrity.oldCopyEnd = s.log.Last()
	o.syncDue = true
	s.dirty.WakeNow = true // this step may have emitted its records already
}

// advance is called before the step's records are emitted.
func (o *oldCopy) advance() {
	o.releaseIfNoRoom()
	if o.syncDue {
		o.syncDue = false
		o.store.SyncNow()
	}
}

// releaseIfNoRoom gives the old copy up if the full sync would otherwise fill the disk.
func (o *oldCopy) releaseIfNoRoom() {
	s := o.store
	if !o.kept() || !s.Rewriter.reserve.inMargin(s.Rewriter.sizes()) {
		return
	}
	if _, needed := s.machine.NeedsOldCopy(); needed || !s.machine.Hears() {
		return
	}
	s.marks.Hit(marks.OldCopyDropped)
	s.at.Log(step.LogEvent{Event: step.OldCopyDropped})
	o.release()
}

// askLeases is a replica's turn to ask for a full sync; see replication.Machine.AskForFullSync.
const askLeases = 10

// replaceIfStuck makes a replica ask for a full sync if it has no room to rewrite its log. The full
// sync then releases that log, if need be before its end.
func (o *oldCopy) replaceIfStuck() {
	s := o.store
	r := &s.Rewriter.reserve
	if !r.reached || !r.needsNewLog(s.Rewriter.sizes()) {
		return
	}
	// Without the voters, the primary could not remove this replica, and writes would wait.
	works := !s.integrity.failed() && !s.Failovers.leaving && s.Failovers.HasQuorum()
	if !works {
		r.stuckSince = s.at.Now
	}
	if s.machine.AskForFullSync(s.at.Now-r.stuckSince, askLeases*s.options.Replication.Lease) {
		s.at.Log(step.LogEvent{Event: step.FullSyncRequested})
	}
}

// restartIfNeeded asks the driver for a restart once the replication machine needs the old copy. It
// waits while a log has failed, because the node might not start again, and it still has its vote.
func (o *oldCopy) restartIfNeeded() {
	s := o.store
	reason, needed := s.machine.NeedsOldCopy()
	if !needed || o.restarting {
		return
	}
	stops := s.Status.Stopping || s.Failovers.leaving
	if stops || s.integrity.failed() || s.cluster.LogFailure() != nil {
		return
	}
	o.restarting = true
	s.marks.Hit(marks.OldCopyNeeded)
	s.at.Log(step.LogEvent{Event: step.OldCopyNeeded, Details: []step.LogField{{Name: "reason", Value: reason}}})
	s.options.Restart()
}

// inMargin reports whether no more than the margin of the disk is free.
func (r *reserve) inMargin(log logSizes) bool {
	return r.active() && r.released == 0 && r.free(log) < r.margin
}
