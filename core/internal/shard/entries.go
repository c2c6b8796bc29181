package shard

import (
	"github.com/ember-cluster/ember/core/internal/fragments"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// entryLog applies what the primary sends, and owns the records that tie the data log to the
// replication log: the entries that a replica has received, and the position up to which they are
// applied. A restarted node resumes replication from them.
type entryLog struct {
	// applied is the last applied position that was logged.
	applied datalog.AppliedPosition
	// unrecorded is the position of the last logged entry that was applied since, or zero. The
	// replication machine may forget that position before the end of the step records it.
	unrecorded datalog.AppliedPosition
	// alreadyLogged is set while the mutations being applied belong to a logged entry.
	alreadyLogged bool
	// applyingBytes is the size of the entry being applied if the keyspace may keep it, or else 0.
	applyingBytes int
	// recovered is what loading found, until the replication machine takes it.
	recovered datalog.RecoveredEntries
	// unsynced are the entries whose records are not persisted yet, under appendfsync always.
	unsynced []logPosition
	// tracked is the last position added to unsynced.
	tracked replication.Position
	// applying is set while a mutation from the primary is applied.
	applying bool
	// page and window are scratch space for the mutations of a full sync page and of an entry.
	page   []keyspace.Mutation
	window datalog.Window
	// fragments follows a full sync, or is nil before this boot's first.
	fragments *fragments.List

	*member
	host  Host
	data  *dataLog
	links *Links
	space *keyspace.Space
}

// logPosition pairs a data log record with the replication position that it contains.
type logPosition struct {
	record uint64
	at     replication.Position
}

// Keep implements replication.Node. It logs an entry now; a later record says when it was applied.
// During a full sync entries are applied at once, and logged as ordinary mutations.
func (h replicationHost) Keep(after replication.Position, e replication.Entry) {
	s := h.store
	if s.asserts() {
		s.assertKeep(after, e)
	}
	if s.script.onReplica {
		s.script.kept += uint64(len(e.Data))
	}
	if s.log.IsOpen() && !s.machine.Incomplete() {
		s.entries.write(after, e)
	}
}

func (l *entryLog) write(after replication.Position, e replication.Entry) {
	entry := datalog.Entry{Epoch: e.Epoch, Number: e.Number, After: after.Number, Data: e.Data}
	l.data.log.AddEntry(&entry, l.links.joined)
}

// Apply implements replication.Node.
func (h replicationHost) Apply(e replication.Entry) {
	s := h.store
	if s.script.onReplica {
		panic("core: a replica applies an entry while a script reads its data")
	}
	s.entries.applyEntry(e.Data)
	if s.log.IsOpen() && !s.machine.Incomplete() {
		s.entries.unrecorded = datalog.AppliedPosition{Shard: s.machine.Shard().ID, Epoch: e.Epoch, Number: e.Number}
	}
}

func (l *entryLog) applyEntry(mutations []byte) {
	l.alreadyLogged = !l.machine.Incomplete()
	if l.machine.MayKeep(len(mutations)) {
		l.applyingBytes = len(mutations)
	}
	apply := l.apply
	if l.machine.Incomplete() && l.fragments != nil { // the first page erases all else
		apply = func(mutation *keyspace.Mutation) {
			l.fragments.BeforeMutation(mutation)
			l.apply(mutation)
		}
	}
	if _, err := l.window.Apply(l.space, mutations, apply); err != nil {
		panic("core: the primary sent invalid mutations: " + err.Error())
	}
	l.alreadyLogged = false
	l.applyingBytes = 0
}

// applyPage applies a page of a full sync. It decodes all mutations first, so that the keyspace can
// size its tables.
func (l *entryLog) applyPage(page replication.Page) {
	for rest := page.Data; len(rest) > 0; {
		mutation, size, err := keyspace.DecodeMutation(rest)
		if err != nil {
			panic("core: the primary sent invalid mutations: " + err.Error())
		}
		l.page = append(l.page, mutation)
		rest = rest[size:]
	}
	for i := range l.page {
		l.space.ExpectRun(l.page, i)
		l.apply(&l.page[i])
	}
	if page.First {
		l.fragments = fragments.New(fragments.FullSync, l.space, l.apply)
	}
	if page.Last {
		l.fragments.Forget()
	} else if l.machine.Incomplete() {
		l.fragments.AfterPage(l.page)
	}
	clear(l.page)
	l.page = l.page[:0]
}

// apply applies a mutation that came from the primary.
func (l *entryLog) apply(mutation *keyspace.Mutation) {
	l.applying = true
	l.host.Apply(mutation)
	l.applying = false
}

// recordApplied logs the applied position, unless it follows from the records already logged.
func (l *entryLog) recordApplied() {
	if l.machine == nil || !l.data.log.IsOpen() || l.held {
		return
	}
	applied, logged := l.appliedPosition(), &l.applied
	appliedEntries := l.unrecorded.Epoch != 0 && applied == l.unrecorded
	if applied.Shard != l.unrecorded.Shard { // the data have left that history
		l.recordAppliedEntries()
	}
	l.unrecorded = datalog.AppliedPosition{}
	// A primary's position follows from its mutations, as long as it stays in one epoch.
	implied := applied.Next != 0 && applied.Next == logged.Next && applied.Shard == logged.Shard
	if applied != *logged && !implied {
		l.applied = applied
		position := l.data.log.Add(datalog.KindApplied, 0, applied.Append)
		// A restart that lacks this record finds the entries pending. A sync for it alone would make
		// the next entry wait for two.
		if appliedEntries {
			l.data.lazy = position
		}
	}
}

// recordAppliedEntries logs which entries were applied before the data lost their position. It must
// precede the record of that loss, at which a restart drops all entries that it has not applied.
// The log would then describe other keys than the node has.
func (l *entryLog) recordAppliedEntries() {
	if l.unrecorded.Epoch == 0 {
		return
	}
	l.applied = l.unrecorded
	l.unrecorded = datalog.AppliedPosition{}
	l.data.log.Add(datalog.KindApplied, 0, l.applied.Append)
}

func (l *entryLog) appliedPosition() datalog.AppliedPosition {
	if l.machine.Incomplete() {
		return datalog.AppliedPosition{}
	}
	own := l.ownShard()
	at := l.machine.Applied()
	if at.Epoch == 0 {
		return datalog.AppliedPosition{}
	}
	return datalog.AppliedPosition{Shard: own.ID, Epoch: at.Epoch, Number: at.Number, Next: l.machine.Epoch()}
}

// discard logs that the data have no position, because a full sync begins. The record is
// needed even if the last one said the same: entries may have been logged since, and a restart
// would apply them to the new data.
func (l *entryLog) discard() {
	l.applied = datalog.AppliedPosition{}
	if l.data.log.IsOpen() {
		l.data.log.Add(datalog.KindApplied, 0, l.applied.Append)
	}
}

// discardForeign discards the position that loading found if it is in another shard's log. A
// node that is alone in its shard changes its data without a replication machine. If it returned to
// that other shard, the position would claim data that it no longer has.
func (l *entryLog) discardForeign() {
	at := l.recovered.Place
	if at.Epoch == 0 || l.Status.Loading || !l.cluster.BootRegistered() {
		return
	}
	if own := l.ownShard(); own.ID != at.Shard {
		l.recovered = datalog.RecoveredEntries{}
		l.discard()
	}
}

// rewrite logs the applied position and the unapplied entries again, because older records
// are about to be released.
func (l *entryLog) rewrite() {
	l.applied = datalog.AppliedPosition{}
	if l.machine == nil {
		l.rewriteRecovered()
		return
	}
	l.recordApplied()
	if !l.machine.Incomplete() {
		l.machine.EachPending(l.write)
	}
}

// rewriteRecovered logs the position and the unapplied entries that loading found again. The log
// may have been turned off and on since, and replication applies those entries without logging
// them.
func (l *entryLog) rewriteRecovered() {
	recovered := &l.recovered
	if recovered.Place.Epoch == 0 {
		return
	}
	l.data.log.Add(datalog.KindApplied, 0, recovered.Place.Append)
	for i := range recovered.Tail {
		l.data.log.AddEntry(&recovered.Tail[i], nil)
	}
}

// restore sets the starting position and entries from the loaded log, if that log belongs to
// the node's current shard.
func (l *entryLog) restore(start *replication.Start) {
	own := l.ownShard()
	recovered := l.recovered
	l.recovered = datalog.RecoveredEntries{}
	incomplete := start.Void
	if recovered.Place.Epoch == 0 || recovered.Place.Shard != own.ID || incomplete {
		return
	}
	start.Applied = replication.Position{Epoch: recovered.Place.Epoch, Number: recovered.Place.Number}
	start.Base = start.Applied
	if last := len(recovered.Recent) - 1; last >= 0 && recovered.Recent[last].Number == recovered.Place.Number {
		start.Base = replication.Position{Number: recovered.Recent[0].After}
	} else {
		recovered.Recent = nil
	}
	for _, e := range append(recovered.Recent, recovered.Tail...) {
		start.Log = append(start.Log, replication.Entry{
			Position: replication.Position{Epoch: e.Epoch, Number: e.Number}, Data: e.Data,
		})
	}
}

// trackEnd remembers which record contains the last entry, under appendfsync always. While the log
// has a gap, no record makes an entry durable.
func (l *entryLog) trackEnd() {
	if end := l.machine.End(); end != l.tracked && l.data.syncsAlways() && !l.data.integrity.rewritesGap() {
		l.tracked = end
		l.unsynced = append(l.unsynced, logPosition{l.data.log.Last(), end})
		l.reportPersisted()
	}
}

// forgetUnsynced is called when the tracked positions no longer mean what they did.
func (l *entryLog) forgetUnsynced() {
	l.unsynced = nil
	l.tracked = replication.Position{}
}

// reportPersisted tells the replication machine which entries are durable.
func (l *entryLog) reportPersisted() {
	had := 0
	for had < len(l.unsynced) && l.unsynced[had].record <= l.data.log.LastPersisted() {
		had++
	}
	if had > 0 && l.machine != nil {
		l.machine.Persisted(l.at.Now, l.unsynced[had-1].at)
		l.unsynced = l.unsynced[had:]
	}
}

// ReplicatedBuffer returns the size of the buffer that holds the mutation being applied, if that
// buffer is never reused: a large entry of the replication log, or a page of a full sync that
// arrived in parts. Otherwise it returns 0.
func (s *Store) ReplicatedBuffer() int {
	switch {
	case !s.entries.applying:
		return 0
	case len(s.entries.page) > 0:
		return len(s.Links.joined)
	}
	return s.entries.applyingBytes
}

// AppliesWrite reports whether the mutation being applied to a slot is a write of the primary's
// clients or an expiry. It is not if it belongs to a full sync, or may belong to a migration.
func (s *Store) AppliesWrite(slot slots.Slot) bool {
	return s.entries.alreadyLogged && s.Reads.settled(slot)
}
