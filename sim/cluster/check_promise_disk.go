package cluster

import (
	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/mirror"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: after every step, a restart would recover the node's present data and its position in
// the shard's log from the records written so far. And a restart never claims to have lost nothing
// if it lacks an entry that the node has acknowledged.

// diskAccount is the monitor's account of the data log.
type diskAccount struct {
	// log is nil if the node has no data log.
	log *mirror.Log
	// failed is set from a failure of the log until it is reopened.
	failed bool
	// accepted counts the mutations whose records the log has accepted, and acceptedView is what it
	// holds without the rejected ones.
	accepted     uint64
	acceptedView mirror.View
	// lastMutations is the last record in which the node has appended mutations.
	lastMutations uint64
	// persisted is the last record that the driver has reported as written or synced.
	persisted uint64
	// written is log.Written at the start of the step.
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
	// abandoned is set from the moment a replica moves to another shard until a full sync erases
	// its data. The log need not match those data.
	abandoned bool
	// loaded is the view from which the node started, and intact is set if the two logs proved then
	// that the previous boot had lost nothing.
	loaded mirror.View
	intact bool
	// afterLoading is the last record of the step in which loading ended.
	afterLoading uint64
	// found is what the node log said about the data log when the node started.
	found membership.DataLogID
	// countsIdle is set if the boot began at format level 4 or later. From that level on, the node
	// log counts the boots that never began to replicate (DataLogID.IdleBoots).
	countsIdle bool
	// loadedGaps counts the gaps in the loaded records.
	loadedGaps int
	// opened is the record after which the log was last opened, and reopenings counts how often
	// that has happened since loading.
	opened     uint64
	reopenings int
}

// mutationWeight is what a mutation adds to uncompared besides the size of its value. The data are
// compared once uncompared reaches their own size, so the cost of comparing is proportional to the
// amount written.
const mutationWeight = 512

func (a *diskAccount) excuseEntries(repl *replication.Machine) {
	if repl == nil {
		a.excused = a.loaded.End.Number // replication will start with the loaded entries
	} else {
		a.excused = repl.End().Number + 1 // including the mutations of this step
	}
}

// logOpen reports whether the node logs its mutations.
func (m *monitor) logOpen() bool { return m.disk.log != nil && m.d.node.DataLog().IsOpen() }

// syncsAlways reports whether the node must sync a write before it acknowledges it.
func (m *monitor) syncsAlways() bool { return m.logOpen() && m.d.data.policy == FsyncAlways }

// recordAccepted updates, before each step, how much the data log has accepted. If no append has
// failed, that is every record so far. An append that fails after the last record with mutations,
// such as the start of a rewrite, does not affect those mutations.
func (m *monitor) recordAccepted() {
	a := &m.disk
	switch {
	case a.log == nil || a.failed:
	case !m.d.data.rejected:
		a.accepted = m.writes.last.count
		a.acceptedView = a.log.Written
	case a.lastMutations <= m.d.data.log.Last():
		a.accepted = m.writes.last.count
	}
}

// diskEvent records what the driver is about to tell the node about its data log.
func (m *monitor) diskEvent(event core.Event) {
	a := &m.disk
	if _, ok := event.(*core.Start); ok {
		a.found = m.d.durable.memory.DataLog()
		a.countsIdle = m.d.node.State().Format() >= topology.Format4
	}
	if records, ok := event.(*core.DataRecords); ok && m.d.data.log != nil {
		m.load(records)
	}
	if reopened, ok := event.(*core.LogReopened); ok && reopened.Log == core.DataLog && a.log == nil {
		a.log = mirror.New(reopened.Position + 1) // the log was off from the start
	}
	if a.log == nil {
		return
	}
	switch e := event.(type) {
	case *core.Persisted:
		if e.Log != core.DataLog {
			return
		}
		a.persisted = max(a.persisted, e.Position)
		if !e.Written {
			a.log.Sync(e.Position)
		}
	case *core.LogFailed:
		a.failed = a.failed || e.Log == core.DataLog
	case *core.LogReopened:
		if e.Log != core.DataLog {
			return
		}
		a.failed = false
		a.persisted = e.Position
		a.opened = e.Position
		a.reopenings++
		if e.Position < m.d.node.DataLog().LastPersisted() || !m.logOpen() {
			a.excuseEntries(m.now.repl)
			m.clients.unsynced = m.writes.last.count
		}
		if a.log.Reopen(e.Position) != nil {
			a.log = mirror.New(e.Position + 1) // the disk is damaged, so the node rewrites the log
		}
	}
}

// load mirrors the records that the node loads.
func (m *monitor) load(e *core.DataRecords) {
	a := &m.disk
	if a.log == nil && len(e.Records) == 0 {
		a.log = mirror.New(e.Last + 1)
	} else if a.log == nil {
		a.log = mirror.New(e.First)
	}
	for _, record := range e.Records {
		if a.log.Append(record) != nil {
			return // the node refuses it too
		}
	}
	if e.End {
		a.log.Sync(e.Last)
		a.persisted = e.Last
		a.loaded = a.log.Written
		a.written = a.log.Written
		a.opened = e.Last
		a.loadedGaps = a.log.Gaps
		keptPageCache := a.loaded.Boot.System == uint64(m.d.data.powerLosses)+1
		a.intact = keepsData(m.d.data.policy) && provesIntact(&a.loaded, a.found, m.d.node.Boot()-1, keptPageCache)
		m.checkStillIntact()
	}
}

// checkStillIntact checks that a node does not distrust its log without need. The order of events
// is: a boot starts with an intact log, logs its boot record, and ends before it begins to
// replicate. That boot has acknowledged nothing, so the next one must find the log intact too,
// unless a power loss may have taken records, a log failed, or the settings changed.
func (m *monitor) checkStillIntact() {
	a, before := &m.disk, m.d.previous
	if a.intact || before == nil || !keepsData(m.d.data.policy) || m.d.excuses(spec.SyncedData) {
		return
	}
	if a.found.ID == [16]byte{} {
		return // RECOVER has written a node record that names no data log
	}
	was := &before.monitor.disk
	idle := was.intact && was.countsIdle && before.node.Replication() == nil && before.node.Boot()+1 == m.d.node.Boot()
	undisturbed := before.monitor.changes == 0 && was.reopenings == 0 && before.data.failure == nil &&
		before.nodeLog.failure == nil
	keptAll := before.data.policy == FsyncAlways || before.data.powerLosses == m.d.data.powerLosses
	if idle && undisturbed && keptAll && a.loaded.Record >= was.afterLoading {
		m.fail("intact log", "distrusts its boot record %+v, but its last boot was intact and acknowledged nothing",
			a.loaded.Boot)
	}
}

// diskEffect mirrors an Append or checks a Release.
func (m *monitor) diskEffect(effect *core.Effect) {
	a := &m.disk
	if effect.Kind == core.Append && shard.Kind(effect.Bytes[0]) == shard.KindMutations {
		a.lastMutations = effect.Position
	}
	if a.log == nil || m.d.data.failure != nil {
		return
	}
	if effect.Kind == core.Append {
		if err := a.log.Append(effect.Bytes); err != nil {
			m.fail("recoverable", "wrote a data log that a restart would refuse: %v", err)
		}
		return
	}
	whole := a.log.Written
	rest, err := a.log.CheckRelease(effect.Position, a.persisted)
	// A release must not change what a restart would find, if a restart needs that. It does if this
	// boot replicates and wrote the last boot record. It also does if an earlier boot logged a
	// position in this shard, and this boot is not registered yet. Any other position is outdated.
	own, _ := m.d.node.State().ShardOf(m.d.node.ID())
	sameShard := whole.Shard == own.ID
	ofThisBoot := m.now.repl != nil && whole.Boot.Boot == m.d.node.Boot() && (whole.Applied.Epoch == 0 || sameShard)
	ofEarlierBoot := whole.Applied.Epoch > 0 && sameShard && !m.d.node.BootRegistered() && a.log.Whole == 0
	needed := ofThisBoot || ofEarlierBoot
	// The position may change if the node has none in its present shard, or if a full sync is
	// unfinished, because a restart would then ignore it.
	if (m.now.repl != nil && m.now.applied.Epoch == 0) || whole.Boot.Void {
		whole.Shard = rest.Shard
		whole.Applied = rest.Applied
		whole.End = rest.End
	}
	switch {
	case err != nil:
		m.fail("recoverable", "released the data log before record %d, but %v", effect.Position, err)
	case (needed && rest != whole) || rest.Boot.Void != whole.Boot.Void:
		m.fail("recoverable", "released the data log before record %d, after which a restart would find %+v instead of %+v",
			effect.Position, rest, whole)
	}
}

// checkRecoverable compares the node with what a restart would recover, once the step's records are
// written.
func (m *monitor) checkRecoverable() {
	a, node := &m.disk, m.d.node
	if a.log == nil {
		return
	}
	// A replica that moves to another shard does not log the last entries that it has applied.
	a.abandoned = m.now.incomplete && !m.hit(marks.FullSyncErased) && (a.abandoned || m.reconfigured())
	if a.afterLoading == 0 && !node.Loading() {
		a.afterLoading = node.DataLog().Last()
	}
	v := &a.log.Written
	a.written = *v
	works := m.logOpen() && !a.failed && m.d.data.failure == nil
	held := node.ScriptSuspended() && !m.d.facts.IsReplica()
	if !works || held || node.DataLog().Last() != v.Record {
		return
	}
	if v.Gap {
		if !node.Outdated() {
			m.fail("recoverable", "runs no rewrite to close the gap in its data log, so a restart would ignore all records since")
		}
		return
	}
	data, logged := node.Space(), a.log.Data()
	due := (a.uncompared > 0 && a.uncompared >= data.Bytes()) || !a.labels.Same(data.Labels())
	differs := data.Len() != logged.Len() || data.Floor() != logged.Floor() ||
		len(data.Libraries()) != len(logged.Libraries())
	if !a.abandoned && (due || differs) {
		a.uncompared = 0
		a.labels = data.Labels()
		if !mirror.Equal(data, logged) {
			m.fail("recoverable", "has %d keys, but its data log up to record %d gives %d keys or other contents",
				data.Len(), v.Record, logged.Len())
		}
	}
	switch now := &m.now; {
	case now.repl == nil || now.repl.BootReused():
	case now.incomplete != v.Boot.Void:
		m.fail("recoverable", "has incomplete data: %t, but its data log up to record %d says %t",
			now.incomplete, v.Record, v.Boot.Void)
	case !now.incomplete && now.applied.Epoch > 0 && (v.Applied != now.applied || v.End != now.end):
		m.fail("recoverable", "has applied %v of %v, but a restart would recover %v of %v from record %d",
			now.applied, now.end, v.Applied, v.End, v.Record)
	}
}

// claimsIntact reports whether the boot after the given one would conclude from a view, and from
// the synced node log, that it has every entry that the node has acknowledged.
func (m *monitor) claimsIntact(v *mirror.View, boot uint64, keptPageCache bool) bool {
	return provesIntact(v, m.d.durable.memory.DataLog(), boot, keptPageCache)
}

// provesIntact reports whether a restart that finds the view v of the data log, and id in the node
// log, may conclude that the given boot has lost nothing. The last boot record must be that boot's,
// or only idle boots may have followed it. The log's tail must also have survived: the boot synced
// every write, or shut down cleanly, or the page cache outlived it.
func provesIntact(v *mirror.View, id membership.DataLogID, boot uint64, keptPageCache bool) bool {
	current := v.Boot.Boot <= boot && boot <= v.Boot.Boot+id.IdleBoots
	if v.Gap || !current || !v.Boot.Whole {
		return false
	}
	keptTail := v.Boot.Synced || v.Boot.Ended || keptPageCache
	return keptTail && !id.Cut && id.ID != [16]byte{}
}

// checkStored checks the disk when the node acknowledges an entry to its primary, or commits it as
// the primary of other in-sync members.
func (m *monitor) checkStored(verb string, entry replication.Position) {
	a, c := &m.disk, m.d.cluster
	c.promises.acknowledged[m.d.index] = acknowledgement{m, m.now.shard.ID, entry}
	if a.log == nil || !m.trusted() {
		return
	}
	synced, written := &a.log.Synced, &a.written
	if a.failed {
		written = synced
	}
	lacks := func(v *mirror.View) bool { return !v.Boot.Void && !m.history.Contains(v.End, entry) }
	// A gap in the synced log makes a restart ignore all later records. A gap that the node found
	// when it loaded the log does no harm, because the node runs on the data from before it.
	newGap := synced.Gap && *synced != a.loaded
	logFailed := a.failed && m.logOpen()
	switch {
	case m.syncsAlways() && entry.Number > a.excused && (lacks(synced) || newGap):
		m.fail("stored entry", "%s entry %v under appendfsync always, but its synced log ends at %v",
			verb, entry, synced.End)
	case logFailed && entry.Number > a.excused && lacks(&a.acceptedView) && !a.acceptedView.Gap:
		m.fail("stored entry", "%s entry %v, but its failed data log ends at %v", verb, entry, a.acceptedView.End)
	case lacks(synced) && m.claimsIntact(synced, m.d.node.Boot(), false):
		m.fail("stored entry", "%s entry %v, but after a power loss it would recover only %v and claim to have lost nothing",
			verb, entry, synced.End)
	case lacks(written) && m.claimsIntact(written, m.d.node.Boot(), true):
		m.fail("stored entry", "%s entry %v, but after a kill it would recover only %v and claim to have lost nothing",
			verb, entry, written.End)
	}
}

// acknowledgement is the last entry that a node has acknowledged, and the boot that did.
type acknowledgement struct {
	by    *monitor
	shard topology.ShardID
	entry replication.Position
}

// releaseAcknowledgement ends the promise of an earlier boot once the node has left that shard, or
// its primary has begun a full sync. In both cases it is no longer in the in-sync set. A node in
// another shard also discards the position that it has loaded.
func (m *monitor) releaseAcknowledgement() {
	last, node := &m.d.cluster.promises.acknowledged[m.d.index], m.d.node
	if last.by == m || !node.BootRegistered() {
		return
	}
	self, _ := node.State().Node(node.ID())
	if self.Shard != last.shard || m.hit(marks.FullSyncErased) {
		last.entry = replication.Position{}
	}
	if !node.Loading() && self.Shard != m.disk.loaded.Shard {
		m.disk.loaded.Shard = topology.ShardID{}
	}
}

// checkRecovered checks the state with which the replication machine starts.
func (m *monitor) checkRecovered() {
	a, now, c := &m.disk, &m.now, m.d.cluster
	if m.before.repl != nil || !m.trusted() || now.repl.BootReused() {
		return // a hard reset has replaced the machine
	}
	last := c.promises.acknowledged[m.d.index]
	if last.by != nil && last.by.disk.failed && a.intact {
		// The previous boot's data log failed, and the boot ended before its node log recorded
		// that. This boot takes the log for intact, although any record may be missing.
		m.distrust("a node stopped before it had recorded the failure of its data log")
		if !m.trusted() {
			return
		}
	}
	switch intact := now.repl.IntactSince(topology.InSyncReplica{Boot: m.d.node.Boot() - 1}); {
	case intact != a.intact:
		m.fail("intact log", "claims to have lost nothing: %t, but its logs say %t, with the boot record %+v",
			intact, a.intact, a.loaded.Boot)
	case now.incomplete || m.hit(marks.HistoryBegun):
	case last.by != nil && last.by.history == m.history && now.repl.IntactSince(topology.InSyncReplica{Boot: last.by.d.node.Boot()}) && !m.history.Contains(now.end, last.entry):
		m.fail("intact log", "claims to have lost nothing, but has acknowledged entry %v and its log ends at %v",
			last.entry, now.end)
	case a.loaded.Shard == now.shard.ID && !a.loaded.Gap && m.writes.last.count == 0 &&
		!m.history.Contains(now.end, a.loaded.End):
		m.fail("intact log", "resumes replication at %v, but its data log reaches %v", now.end, a.loaded.End)
	}
}

// onDisk reports whether a power loss would keep a mutation and all before it. That is trivially so
// for a node that keeps no data log.
func (m *monitor) onDisk(w writeTime) bool {
	if !m.logOpen() {
		return true
	}
	log := m.disk.log
	return log.Synced.Record >= log.Whole && (w.gaps != log.Gaps || log.Synced.Record >= w.record)
}
