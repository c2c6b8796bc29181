package store

import (
	"errors"

	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/step"
)

// bootRecords owns the boot records in the data log. From the last one, a restarted member of a
// replicated shard learns whether it may have lost entries that it had acknowledged.
type bootRecords struct {
	// logged is the last record written.
	logged shard.BootRecord
	// found is the record that loading found.
	found shard.BootRecord
}

// recordBoot appends a boot record if it has changed. After a restart, that record shows whether
// acknowledged entries may have been lost.
func (s *Store) recordBoot() {
	if s.machine == nil || !s.log.IsOpen() || s.held {
		return // a record must not split a script's mutations; WriteDeferred calls again
	}
	record := shard.BootRecord{
		Boot: s.cluster.Boot(), Since: s.boot.logged.Since, System: s.options.System, Whole: true, Synced: s.settings.AppendFsync == settings.FsyncAlways,
		Ended: s.Status.Stopping, Void: s.machine.Incomplete(),
	}
	if record == s.boot.logged {
		return
	}
	weaker := s.boot.logged.Synced && !record.Synced
	s.boot.logged = record
	s.writeBoot()
	if weaker { // until that record is on disk, a restart would trust the log too much
		s.at.Emit(step.Effect{Kind: step.Sync, Log: step.DataLog})
		s.beginTailLoss(s.log.Last())
	}
}

// RecordShutdown records a clean shutdown, after which the data log has every entry.
func (s *Store) RecordShutdown() {
	next := s.Status
	next.Stopping = true
	s.setStatus(next)
	s.replicate()
	s.recordBoot()
}

// writeBoot appends the current boot record, for example at the start of a rewrite. Until
// replication starts there is none, but the log must go on saying that a full sync is unfinished.
func (s *Store) writeBoot() {
	switch {
	case s.machine != nil:
		s.log.Add(shard.KindBoot, 0, s.boot.logged.Append)
	case s.boot.found.Void:
		s.log.Add(shard.KindBoot, 0, (&shard.BootRecord{Void: true}).Append)
	}
}

// ErrBootReused stops a node whose boot number the cluster has already seen.
var ErrBootReused = errors.New("the directory is an older copy: this node has run since it was made")

// skippedBoots is more boots than a node can have had that the configuration does not show.
const skippedBoots = 1000

// stopForNewBoot logs a boot number that was never used, and stops the node.
func (s *Store) stopForNewBoot() {
	if s.cluster.SkipToBoot > 0 {
		return
	}
	known, _ := s.cluster.State().Node(s.cluster.ID())
	s.cluster.SkipToBoot = max(known.Boot, s.cluster.Boot()) + skippedBoots
	if s.cluster.LogFailure() == nil {
		s.cluster.WriteRecord()
	}
	s.at.Emit(step.Effect{Kind: step.Stop, Err: ErrBootReused})
}
