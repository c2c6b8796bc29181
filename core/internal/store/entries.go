package store

import (
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/shard"
	"github.com/ember-cluster/ember/core/slots"
)

// entryLog owns the records that tie the data log to the replication log: the entries that a
// replica has received, and the position up to which they are applied. A restarted node resumes
// replication from them.
type entryLog struct {
	// applied is the last applied position that was logged.
	applied shard.AppliedPosition
	// alreadyLogged is set while the mutations being applied belong to a logged entry.
	alreadyLogged bool
	// applyingBytes is the size of the entry being applied, or 0.
	applyingBytes int
	// recovered is what loading found, until the replication machine takes it.
	recovered shard.RecoveredEntries
	// unsynced are the entries whose records are not persisted yet, under appendfsync always.
	unsynced []logPosition
	// tracked is the last position added to unsynced.
	tracked replication.Position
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
	if s.script.onReplica {
		s.script.kept += uint64(len(e.Data))
	}
	if s.log.IsOpen() && !s.machine.Incomplete() {
		s.writeEntry(after, e)
	}
}

func (s *Store) writeEntry(after replication.Position, e replication.Entry) {
	entry := shard.Entry{Epoch: e.Epoch, Number: e.Number, After: after.Number, Data: e.Data}
	s.log.AddEntry(&entry, s.Links.joined)
}

// Apply implements replication.Node.
func (h replicationHost) Apply(e replication.Entry) {
	h.store.entries.alreadyLogged, h.store.entries.applyingBytes = !h.store.machine.Incomplete(), len(e.Data)
	h.store.applyEntry(e.Data)
	h.store.entries.alreadyLogged, h.store.entries.applyingBytes = false, 0
}

func (s *Store) applyEntry(effects []byte) {
	if _, err := s.entryWindow.Apply(s.space, effects, s.applyReplicated); err != nil {
		panic("core: the primary sent invalid mutations: " + err.Error())
	}
}

// recordApplied logs the applied position, unless it follows from the records already logged.
func (s *Store) recordApplied() {
	if s.machine == nil || !s.log.IsOpen() || s.held {
		return
	}
	if applied := s.appliedPosition(); applied != s.entries.applied && (applied.Next == 0 || applied.Next != s.entries.applied.Next || applied.Shard != s.entries.applied.Shard) {
		s.entries.applied = applied
		s.log.Add(shard.KindApplied, 0, applied.Append)
	}
}

func (s *Store) appliedPosition() shard.AppliedPosition {
	if s.machine.Incomplete() {
		return shard.AppliedPosition{}
	}
	own := s.ownShard()
	at := s.machine.Applied()
	if at.Epoch == 0 {
		return shard.AppliedPosition{}
	}
	return shard.AppliedPosition{Shard: own.ID, Epoch: at.Epoch, Number: at.Number, Next: s.machine.Epoch()}
}

// discardEntries logs that the data have no position, because a full sync begins. The record is
// needed even if the last one said the same: entries may have been logged since, and a restart
// would apply them to the new data.
func (s *Store) discardEntries() {
	if s.entries.applied = (shard.AppliedPosition{}); s.log.IsOpen() {
		s.log.Add(shard.KindApplied, 0, s.entries.applied.Append)
	}
}

// discardForeignEntries discards the position that loading found if it is in another shard's log. A
// node that is alone in its shard changes its data without a replication machine. If it returned to
// that other shard, the position would claim data that it no longer has.
func (s *Store) discardForeignEntries() {
	at := s.entries.recovered.Place
	if at.Epoch == 0 || s.Status.Loading || !s.cluster.BootRegistered() {
		return
	}
	if own := s.ownShard(); own.ID != at.Shard {
		s.entries.recovered = shard.RecoveredEntries{}
		s.discardEntries()
	}
}

// rewriteApplied logs the applied position and the unapplied entries again, because older records
// are about to be released.
func (s *Store) rewriteApplied() {
	s.entries.applied = shard.AppliedPosition{}
	if s.machine == nil {
		s.rewriteRecovered()
		return
	}
	s.recordApplied()
	if !s.machine.Incomplete() {
		s.machine.EachPending(s.writeEntry)
	}
}

// rewriteRecovered logs the position and the unapplied entries that loading found again. The log
// may have been turned off and on since, and replication applies those entries without logging
// them.
func (s *Store) rewriteRecovered() {
	recovered := &s.entries.recovered
	if recovered.Place.Epoch == 0 {
		return
	}
	s.log.Add(shard.KindApplied, 0, recovered.Place.Append)
	for i := range recovered.Tail {
		s.log.AddEntry(&recovered.Tail[i], nil)
	}
}

// restoreEntries sets the starting position and entries from the loaded log, if that log belongs to
// the node's current shard.
func (s *Store) restoreEntries(start *replication.Start) {
	own := s.ownShard()
	start.Dumped = s.Dumps.loadedIn(own.ID)
	recovered := s.entries.recovered
	s.entries.recovered = shard.RecoveredEntries{}
	if recovered.Place.Epoch == 0 || recovered.Place.Shard != own.ID || start.Void {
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
		start.Log = append(start.Log, replication.Entry{Position: replication.Position{Epoch: e.Epoch, Number: e.Number}, Data: e.Data})
	}
}

// trackEnd remembers which record contains the last entry, under appendfsync always. While the log
// has a gap, no record makes an entry durable.
func (s *Store) trackEnd() {
	if end := s.machine.End(); end != s.entries.tracked && s.syncsAlways() && !s.integrity.rewritesGap() {
		s.entries.tracked = end
		s.entries.unsynced = append(s.entries.unsynced, logPosition{s.log.Last(), end})
		s.reportPersisted()
	}
}

// reportPersisted tells the replication machine which entries are durable.
func (s *Store) reportPersisted() {
	had := 0
	for had < len(s.entries.unsynced) && s.entries.unsynced[had].record <= s.log.LastPersisted() {
		had++
	}
	if had > 0 && s.machine != nil {
		s.machine.Persisted(s.at.Now, s.entries.unsynced[had-1].at)
		s.entries.unsynced = s.entries.unsynced[had:]
	}
}

// ReplicatedBuffer returns the size of the buffer that holds the mutation being applied, if that
// belongs to an entry of the replication log, or to a page of a full sync that arrived in parts.
// Otherwise it returns 0.
func (s *Store) ReplicatedBuffer() int {
	switch {
	case !s.applyingEntry:
		return 0
	case len(s.page) > 0:
		return len(s.Links.joined)
	}
	return s.entries.applyingBytes
}

// AppliesWrite reports whether the mutation being applied to a slot is a write of the primary's
// clients or an expiry. It is not if it belongs to a full sync, or may belong to a migration.
func (s *Store) AppliesWrite(slot slots.Slot) bool {
	return s.entries.alreadyLogged && s.Reads.settled(slot)
}
