package durability

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/mirror"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Invariant: after every step, a restart would recover the node's present data and its position in
// the shard's log from the records written so far. And a restart never claims to have lost nothing
// if it lacks an entry that the node has acknowledged.

// dataLog checks the data log of one boot.
type dataLog struct {
	*monitor.Monitor
	// lastToAcknowledge is the latest boot of the node that has acknowledged an entry, or nil. All
	// its boots share it.
	lastToAcknowledge **dataLog
	// written is Disk.Log.Written at the start of the step.
	written mirror.View
	// excused is the last entry from before the settings last changed or the log was reopened.
	// checkStored does not require entries up to it to be on disk, because the node may have
	// acknowledged them under a weaker appendfsync.
	excused uint64
	// uncompared is the weight of the mutations since checkRecoverable last compared the node's
	// data with the log's. See mutationWeight.
	uncompared int64
	// labels are the node's labels at that time.
	labels keyspace.Labels
	// loaded is the view from which the node started, and intact is set if the two logs proved then
	// that the previous boot had lost nothing.
	loaded  mirror.View
	intact  bool
	oldCopy oldCopy
	// found is what the node log said about the data log when the node started.
	found membership.DataLogID
}

// mutationWeight is what a mutation adds to uncompared besides the size of its value. The data are
// compared once uncompared reaches their own size, so the cost of comparing is proportional to the
// amount written.
const mutationWeight = 512

func watchDataLog(m *monitor.Monitor, lastToAcknowledge **dataLog) {
	b := &dataLog{Monitor: m, lastToAcknowledge: lastToAcknowledge, found: m.NodeLog.DataLog()}
	m.LogLoaded.Call(b.recordLoaded)
	m.LogResumes.Call(func() { b.excuseEntries(m.Now.Repl) })
	m.SettingsChange.Call(func() { b.excuseEntries(m.Replication()) })
	m.Applies.Subscribe(func(mutation *facts.Mutation) { b.uncompared += int64(len(mutation.Value)) + mutationWeight })
	m.ReplicationBegins.Call(b.checkRecovered)
	m.Updated.Call(b.forgetOtherShard)
	m.Stores.Subscribe(b.checkStored)
	m.Proposes.Subscribe(b.checkFirstInSyncSet)
	m.Effect.Subscribe(b.checkRelease)
	m.ToShard.Subscribe(b.checkOldCopyAnswer)
	m.Stepped.Subscribe(b.checkStep)
}

func (b *dataLog) checkStep(*facts.Step) {
	b.checkOldCopy()
	b.checkRecoverable()
	if !b.Loading() {
		b.checkSyncedRecords()
	}
}

func (b *dataLog) excuseEntries(repl facts.Replication) {
	if repl == nil {
		b.excused = b.loaded.End.Number // replication will start with the loaded entries
	} else {
		b.excused = repl.End().Number + 1 // including the mutations of this step
	}
}

// checkRelease checks an effect if it releases records of the data log.
func (b *dataLog) checkRelease(effect *core.Effect) {
	a := &b.Disk
	if effect.Kind != core.Release || effect.Log != core.DataLog || a.Log == nil || b.Driver.LogFailed(core.DataLog) {
		return
	}
	whole := a.Log.Written
	rest, err := a.Log.CheckRelease(effect.Position, b.Driver.DataFiles().Persisted)
	// A release must not change what a restart would find, if a restart needs that. It does if this
	// boot replicates and wrote the last boot record. It also does if an earlier boot logged a
	// position in this shard, and this boot is not registered yet. Any other position is outdated.
	own := b.Shard()
	sameShard := whole.Shard == own.ID
	ofThisBoot := b.Now.Repl != nil && whole.Boot.Boot == b.Boot() && (whole.Applied.Epoch == 0 || sameShard)
	ofEarlierBoot := whole.Applied.Epoch > 0 && sameShard && !b.BootRegistered() && a.Log.Whole == 0
	needed := ofThisBoot || ofEarlierBoot
	// The position may change if the node has none in its present shard, or if a full sync is
	// unfinished, because a restart would then ignore it.
	if (b.Now.Repl != nil && b.Now.Applied.Epoch == 0) || whole.Boot.Void {
		whole.Shard = rest.Shard
		whole.Applied = rest.Applied
		whole.End = rest.End
	}
	switch {
	case err != nil:
		b.Failf("recoverable", "released the data log before record %d, but %v", effect.Position, err)
	case (needed && rest != whole) || rest.Boot.Void != whole.Boot.Void:
		b.Failf("recoverable", "released the data log before record %d, after which a restart would find %+v instead of %+v",
			effect.Position, rest, whole)
	}
}

// checkRecoverable compares the node with what a restart would recover, once the step's records are
// written.
func (b *dataLog) checkRecoverable() {
	a := &b.Disk
	if a.Log == nil {
		return
	}
	v := &a.Log.Written
	b.written = *v
	if !b.LogIsWritten() {
		return
	}
	if v.Gap && !a.Log.InFullSync() {
		if !b.Outdated() {
			b.Failf("recoverable", "runs no rewrite to close the gap in its data log, so a restart would ignore all records since")
		}
		return
	}
	if b.ScriptSuspended() && !b.IsReplica() {
		return // the node holds the script's records back
	}
	data, logged := b.Space(), a.Log.Data()
	due := (b.uncompared > 0 && b.uncompared >= data.Bytes()) || !b.labels.Same(data.Labels())
	differs := data.Len() != logged.Len() || data.Floor() != logged.Floor() ||
		len(data.Libraries()) != len(logged.Libraries())
	if (due || differs) && b.LogHasData() {
		b.uncompared = 0
		b.labels = data.Labels()
		if !mirror.Equal(data, logged) {
			b.Failf("recoverable", "has %d keys, but its data log up to record %d gives %d keys or other contents",
				data.Len(), v.Record, logged.Len())
		}
	}
	switch now := &b.Now; {
	case now.Repl == nil || now.Repl.Status().BootReused:
	case v.Gap:
		if !now.Incomplete {
			b.Failf("recoverable", "has complete data, but a restart would recover those from before its full sync")
		}
	case now.Incomplete != v.Boot.Void:
		b.Failf("recoverable", "has incomplete data: %t, but its data log up to record %d says %t",
			now.Incomplete, v.Record, v.Boot.Void)
	case !now.Incomplete && now.Applied.Epoch > 0 && (v.Applied != now.Applied || v.End != now.End):
		b.Failf("recoverable", "has applied %v of %v, but a restart would recover %v of %v from record %d",
			now.Applied, now.End, v.Applied, v.End, v.Record)
	}
}

// checkSyncedRecords compares what the node believes of its data log with the disk.
func (b *dataLog) checkSyncedRecords() {
	if !b.LogOpen() {
		return
	}
	log := b.Disk.Log
	if synced := b.Synced(); synced != log.Synced.Record {
		b.Failf("synced records", "takes its data log for synced up to record %d, but the disk has synced %d",
			synced, log.Synced.Record)
	}
	committed := b.DataLog().Committed()
	if b.SyncsAlways() && committed > b.Disk.Opened && !log.Ends(committed) {
		b.Failf("synced records", "takes record %d for committed, but a restart would discard it without the rest of its step",
			committed)
	}
}

// Invariant: a full sync leaves a replica's complete data in its log until the new ones are
// complete, unless the disk cannot hold both. The replica does not deny that old copy to a
// restarted primary, which would then choose a shorter log.

// oldCopy is the state of that check at the end of the last step.
type oldCopy struct {
	// logged is set if the node had keys, and its log a complete copy of them.
	logged bool
	// owed is set if a full sync has erased those keys from memory since.
	owed bool
}

func (b *dataLog) checkOldCopy() {
	a, now, c := &b.Disk, &b.Now, &b.oldCopy
	if !b.LogWorks() || b.Outdated() || now.Repl == nil || now.Shard.ID != b.Before.Shard.ID {
		*c = oldCopy{}
		return
	}
	erased := c.logged && b.Hit(marks.FullSyncErased)
	noRoom := b.Hit(marks.OldCopyDropped)
	c.owed = (c.owed || erased) && now.Incomplete && !noRoom
	c.logged = !now.Incomplete && !a.Log.Written.Gap && b.Space().Len() > 0
	if c.owed && !a.Log.InFullSync() {
		b.Failf("recoverable", "has only a part of a full sync, and a restart would not recover its earlier keys")
	}
}

// checkOldCopyAnswer checks a message that a replica sends to its primary.
func (b *dataLog) checkOldCopyAnswer(answer *tap.Message) {
	hasOldCopy := b.oldCopy.owed && b.Now.Incomplete && b.LogWorks() && b.Disk.Log.InFullSync()
	if answer.Kind != tap.State || !hasOldCopy {
		return
	}
	shard := &b.Now.Shard
	asksForLog := func(message tap.Message) bool {
		restarted := message.Sender == shard.Primary && message.Boot > facts.ListedBoot(shard, shard.Primary)
		return message.Kind == tap.Yield && message.Epoch == shard.Epoch && restarted
	}
	if slices.ContainsFunc(b.Received, asksForLog) {
		b.Failf("old copy", "answered its restarted primary that it has no data, but a restart would load its earlier keys")
	}
}
