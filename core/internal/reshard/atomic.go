package reshard

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core/internal/scripting"
	"github.com/ember-cluster/ember/core/migration"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/topology"
)

// This file implements the commands that list and cancel atomic migrations.

const errImportUndecided command.Error = "TRYAGAIN Slots are about to migrate to this node"

// BeforeFlush cancels the atomic migrations to this node before FLUSHALL. A client's FLUSHALL has
// waited for the keys that are being handed over, which a script's cannot. The script may have
// written, so it gets an error that no client retries.
func (r *Resharder) BeforeFlush() error {
	if r.scripts.Running != nil && !r.space.Standalone() {
		m := r.machine
		handsOver := !m.Frozen.Empty() || !m.HeldKeys.Empty() || !m.Copied.Empty()
		if handsOver || !m.CancelImports() {
			return scripting.ErrKeyElsewhere
		}
	}
	if !r.machine.CancelImports() {
		return errImportUndecided
	}
	r.dirty.Cluster = r.dirty.Cluster || !r.machine.Staged().Empty()
	return nil
}

// SlotMigrations describes the running and the recent migrations.
func (r *Resharder) SlotMigrations() []command.SlotMigration {
	jobs := r.machine.Jobs()
	all := make([]command.SlotMigration, len(jobs))
	for i, job := range jobs {
		all[i] = command.SlotMigration{
			Name: job.Name.String(), Import: job.Import, Slots: job.Slots, Source: job.Source, Target: job.Target,
			Created: job.Created, Updated: job.Updated, Acknowledged: job.Acknowledged, Ended: job.Ended,
			State: job.State, Message: cmp.Or(r.machine.Describe(job), job.Message), LastError: job.Message,
			Retries: job.Retries, Paused: job.Paused.Milliseconds(), Remaining: r.machine.Remaining(job),
		}
	}
	return all
}

// errMovedBefore answers a cancellation that came too late for one of the migrations.
const errMovedBefore command.Error = "ERR Some of the slots had already migrated"

// CancelSlotMigrations cancels the migrations from this node, and reports whether there are any.
// The reply waits for raft, because only the configuration can say whether a migration was aborted.
func (r *Resharder) CancelSlotMigrations() bool {
	ends := r.machine.Cancel(r.Clock())
	if len(ends) == 0 {
		return false
	}
	done := r.proposer.PromiseReply()
	r.abortMigrations(ends, func(ended int, err error) {
		if err == nil && ended < len(ends) {
			err = errMovedBefore
		}
		done(0, err)
	})
	return true
}

// CancelTasks is CancelSlotMigrations for CLUSTER MIGRATION CANCEL. It also cancels imports, only
// the named migration if name is not empty, and replies with the number that it has aborted.
func (r *Resharder) CancelTasks(name string) bool {
	ends := r.machine.CancelTasks(r.Clock(), name)
	if len(ends) == 0 {
		return false
	}
	cancelled := 0
	done := r.proposer.PromiseReplyAs(func(err error) []byte { return command.CountReply(cancelled, err) })
	r.abortMigrations(ends, func(ended int, err error) {
		cancelled = ended
		done(0, err)
	})
	return true
}

// abortMigrations proposes the given aborts and reports how many came before the commit.
func (r *Resharder) abortMigrations(ends []topology.Command, done func(ended int, err error)) {
	missing, before := (len(ends)+topology.MaxBatch-1)/topology.MaxBatch, r.cluster.State()
	var failure error
	finish := func(_ topology.Result, err error) {
		failure = cmp.Or(failure, err)
		missing--
		if missing > 0 {
			return
		}
		ended := 0
		for _, end := range ends {
			if record, _ := before.MigrationNamed(end.(topology.EndMigration).Name); !migration.Committed(r.cluster.State(), &record) {
				ended++
			}
		}
		done(ended, failure)
	}
	for batch := range slices.Chunk(ends, topology.MaxBatch) {
		r.proposer.ProposeUnless(nil, topology.Batch{Commands: batch}, finish)
	}
}
