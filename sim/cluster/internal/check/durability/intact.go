package durability

import (
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/mirror"
)

// This file checks what a node has acknowledged against what a restart would claim.

// recordLoaded records the log from which the node starts.
func (b *dataLog) recordLoaded() {
	b.loaded = b.Disk.Log.Written
	b.written = b.loaded
	b.intact = b.KeepsData() && provesIntact(&b.loaded, b.found, b.Boot()-1)
}

// provesIntact reports whether a restart that finds the view v of the data log, and id in the node
// log, may conclude that the given boot has lost nothing. The last boot record must be that boot's,
// or only idle boots may have followed it. The log's tail must also have survived: the boot synced
// every write, or shut down cleanly.
func provesIntact(v *mirror.View, id membership.DataLogID, boot uint64) bool {
	current := v.Boot.Boot <= boot && boot <= v.Boot.Boot+id.IdleBoots
	if v.Gap || !current || !v.Boot.Whole {
		return false
	}
	keptTail := v.Boot.Synced || v.Boot.Ended
	return keptTail && !id.Cut && id.ID != [16]byte{}
}

// checkStored checks the disk when the node acknowledges an entry to its primary, or commits it as
// the primary of other in-sync members.
func (b *dataLog) checkStored(stored monitor.StoredEntry) {
	verb, entry := stored.Verb, stored.Entry
	a := &b.Disk
	*b.lastToAcknowledge = b
	if a.Log == nil || !b.Trusted() {
		return
	}
	synced, written := &a.Log.Synced, &b.written
	if a.Failed {
		written = synced
	}
	lacks := func(v *mirror.View) bool { return !v.Boot.Void && !b.History.Contains(v.End, entry) }
	// A gap in the synced log makes a restart ignore all later records. A gap that the node found
	// when it loaded the log does no harm, because the node runs on the data from before it.
	newGap := synced.Gap && *synced != b.loaded
	logFailed := a.Failed && b.LogOpen()
	switch {
	case b.SyncsAlways() && entry.Number > b.excused && (lacks(synced) || newGap):
		b.Failf("stored entry", "%s entry %v under appendfsync always, but its synced log ends at %v",
			verb, entry, synced.End)
	case logFailed && entry.Number > b.excused && lacks(&a.AcceptedView) && !a.AcceptedView.Gap:
		b.Failf("stored entry", "%s entry %v, but its failed data log ends at %v", verb, entry, a.AcceptedView.End)
	case lacks(synced) && provesIntact(synced, b.NodeLog.DataLog(), b.Boot()):
		b.Failf("stored entry", "%s entry %v, but after a power loss it would recover only %v and claim to have lost nothing",
			verb, entry, synced.End)
	case lacks(written) && provesIntact(written, b.NodeLog.DataLog(), b.Boot()):
		b.Failf("stored entry", "%s entry %v, but after a kill it would recover only %v and claim to have lost nothing",
			verb, entry, written.End)
	}
}

// checkFirstInSyncSet checks a primary that proposes its shard's first in-sync set under appendfsync
// always. If a power loss made it doubt its log, it would wait for replicas that never had data.
func (b *dataLog) checkFirstInSyncSet(command topology.Command) {
	change, ok := command.(topology.Reconfigure)
	if !ok || change.Revision > 0 || !b.IsPrimary() || b.Takeover {
		return
	}
	if change.Shard != b.Shard().ID { // the node passes on the proposal of one whose log has failed
		return
	}
	undisturbed := b.SyncsAlways() && b.LogWorks() && b.Disk.Reopenings == 0 && b.Changes == 0
	if undisturbed && !provesIntact(&b.Disk.Log.Synced, b.NodeLog.DataLog(), b.Boot()) {
		b.Failf("intact log",
			"proposed its shard's first in-sync set, but after a power loss its logs would not prove that it has lost nothing")
	}
}

// forgetOtherShard records that a node in another shard discards the position that it has loaded.
func (b *dataLog) forgetOtherShard() {
	if *b.lastToAcknowledge == b || b.loaded.Shard == (topology.ShardID{}) {
		return
	}
	if b.BootRegistered() && !b.Loading() && b.Shard().ID != b.loaded.Shard {
		b.loaded.Shard = topology.ShardID{}
	}
}

// checkRecovered checks the state with which the replication machine starts.
func (b *dataLog) checkRecovered() {
	now := &b.Now
	if b.Before.Repl != nil || !b.Trusted() || now.Repl.Status().BootReused {
		return // a hard reset has replaced the machine
	}
	if last := *b.lastToAcknowledge; last != nil && last.Disk.Failed && b.intact {
		// The previous boot's data log failed, and the boot ended before its node log recorded
		// that. This boot takes the log for intact, although any record may be missing.
		b.Distrust("a node stopped before it had recorded the failure of its data log")
		if !b.Trusted() {
			return
		}
	}
	// A boot whose logs fail may enter the in-sync set and leave no trace of that on its disk. The
	// next boot cannot tell its directory from an older copy (R8).
	listed, _ := now.Shard.InSyncReplica(b.ID())
	proven := b.intact && listed.Boot <= b.loaded.Boot.Boot
	switch intact := now.Repl.Status().IntactSince(topology.InSyncReplica{Boot: b.Boot() - 1}); {
	case intact != proven:
		b.Failf("intact log", "claims to have lost nothing: %t, but its logs say %t, with the boot record %+v",
			intact, proven, b.loaded.Boot)
	case now.Incomplete || b.Hit(marks.HistoryBegun):
	case b.loaded.Shard == now.Shard.ID && !b.loaded.Gap && b.Writes.Last.Count == 0 &&
		!b.History.Contains(now.End, b.loaded.End):
		b.Failf("intact log", "resumes replication at %v, but its data log reaches %v", now.End, b.loaded.End)
	}
}
