package shard

import (
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/step/marks"
)

// This file asserts that the parts of the store agree with each other, with the data log and with
// the replication machine.

// asserts reports whether assertions run; see package marks.
func (s *Store) asserts() bool { return s.marks != nil }

func (s *Store) assert(holds bool, invariant string, values ...uint64) {
	if !holds && s.asserts() {
		marks.FailAssertion(&s.log, invariant, values)
	}
}

// assertStepEnded asserts what holds between two steps.
func (s *Store) assertStepEnded() {
	e := &s.entries
	s.assert(!e.applying && !e.alreadyLogged && e.applyingBytes == 0, "an entry is applied within one step")
	s.assert(len(e.page) == 0 && s.Links.joined == nil, "a page or a joined message is handled within one step")
	s.assert(s.held || (!s.script.termDeferred && !s.Copies.recordDeferred), "only a suspended script defers an epoch or a record")
	s.assert(s.Status == s.currentStatus(), "the status is current")
	s.assert(s.Status.Loading || s.Copies.compared.state == s.cluster.State(), "the labels are compared with each configuration")
	s.assert(s.cluster.DataLog == s.link.saved, "the next node record has what the store has saved")
	s.assert(s.integrity.loading() || s.link.saved.Cut == s.integrity.flag(), "the node log has the flag for the state %d",
		uint64(s.integrity.state))
	s.assert(!s.watch.overdue || len(s.watch.spans) > 0, "a sync is overdue only while a record waits for it")
	if s.log.IsOpen() {
		s.assertOpenLog()
		s.assertRewrite()
	} else {
		s.assert(!s.Rewriter.machine.Running() && !s.Rewriter.holdsWrites, "a closed log is not rewritten")
		s.assert(len(s.watch.spans) == 0 && len(e.unsynced) == 0 && s.Acks.syncing.record == 0,
			"nothing waits for the sync of a closed log")
	}
	if s.machine != nil {
		s.assertReplication()
	}
}

func (s *Store) assertOpenLog() {
	i, persisted := &s.integrity, s.log.LastPersisted()
	s.assert(i.failed() || s.synced <= persisted, "the synced record %d is persisted", s.synced)
	s.assert(i.state != logStalled || s.syncsAlways(), "a failed log counts as intact only under appendfsync always")
	s.assert(i.state != logGap || s.synced < i.gapEnd, "a gap is closed as soon as its rewrite is synced")
	s.assert(s.link.saved.Position <= s.synced, "the node log names only a synced record, not %d after %d", s.link.saved.Position, s.synced)
	if !s.held && i.claims {
		s.assert(i.logged == i.bootRecord(s.syncsAlways(), s.stopping),
			"the last boot record, at %d, says what the log is worth", i.loggedAt)
	}
	if spans := s.watch.spans; len(spans) > 0 {
		s.assert(!i.failed() && spans[0].last > persisted, "the watched record %d still waits for a working disk", spans[0].last)
	}
	if unsynced := s.entries.unsynced; len(unsynced) > 0 {
		s.assert(s.syncsAlways() && unsynced[0].record > persisted, "replication knows as soon as record %d is synced", unsynced[0].record)
	}
	if last := len(s.index.points) - 1; last >= 0 {
		s.assert(s.index.points[last].record <= s.log.Last(), "a catch-up begins within the log, not at %d", s.index.points[last].record)
	}
	for k := range s.at.Effects {
		if effect := &s.at.Effects[k]; effect.Kind == step.Release && effect.Log == step.DataLog {
			s.assert(effect.Position <= min(persisted, s.Copies.recordAt),
				"a release before %d keeps a persisted rewrite, and the ownership at %d",
				effect.Position, s.Copies.recordAt)
		}
	}
}

func (s *Store) assertRewrite() {
	i, rewrite := &s.integrity, s.Rewriter.machine
	s.assert(!i.rewritesGap() || rewrite.Gap(), "a rewrite is closing the log's gap")
	s.assert(!s.log.Repairing() || i.rewritesGap(), "a repair ends with the rewrite that closes the gap")
	s.assert(!rewrite.Running() || !s.Rewriter.provisional || s.held, "a rewrite lacks its preamble only while a script is suspended")
	s.assert(rewrite.Running() || rewrite.Owed() == 0, "only a running rewrite owes pages")
	s.assert(rewrite.InFullSync() == (i.oldCopyEnd == unknownEnd), "the end of the old copy is unknown exactly while it is kept")
	s.assert(!rewrite.InFullSync() || i.contents == contentsIncomplete, "the old copy is kept only until the new one is complete")
	size, base := rewrite.Size()
	s.assert(base >= 0 && size >= base, "the log (%d bytes) contains its last rewrite (%d)", uint64(size), uint64(base))
}

func (s *Store) assertReplication() {
	m, i := s.machine, &s.integrity
	s.assert(!i.idle() && s.link.saved.IdleBoots == 0, "a boot that replicates does not count as idle (R8)")
	s.assert(s.role != Serving || m.Serves(), "the node serves only while replication lets it")
	if !s.script.termDeferred && !m.Status().BootReused && s.cluster.BootRegistered() {
		own, followed := s.ownShard(), m.Shard()
		isCurrent := followed.ID == own.ID && followed.Epoch == own.Epoch && followed.Revision == own.Revision
		s.assert(isCurrent, "replication follows epoch %d, revision %d of the node's shard", own.Epoch, own.Revision)
	}
	if !s.cluster.BootDurable() {
		return
	}
	for k := range s.Acks.waits {
		s.assert(s.Acks.waits[k].numbered || s.log.HasUnsent(), "a client in WAIT has an entry to wait for by the end of its step")
	}
	s.assert((i.contents == contentsIncomplete) == m.Incomplete(), "the store knows whether the data are complete")
	// The empty entry that begins an epoch is no write.
	if committed := m.Committed(); s.log.NeedsAcks() && m.Serves() && m.End().Number > committed+1 {
		s.assert(s.log.Written() > 0, "replies wait for the writes after entry %d (R3)", committed)
	}
	if logged, at := &s.entries.applied, m.Applied(); s.log.IsOpen() && !s.held {
		switch {
		case m.Incomplete() || at.Epoch == 0:
			s.assert(logged.Epoch == 0, "the log claims no position, such as %d, for data that have none", logged.Number)
		case m.Epoch() > 0:
			s.assert(logged.Next == m.Epoch(), "a restart counts the primary's writes in epoch %d, not %d", m.Epoch(), logged.Next)
		default:
			isAt := logged.Epoch == at.Epoch && logged.Number == at.Number
			s.assert(isAt && logged.Next == 0, "a restart applies the entries up to %d, not %d", at.Number, logged.Number)
		}
	}
}

// assertKeep asserts that an entry may be logged.
func (s *Store) assertKeep(after replication.Position, e replication.Entry) {
	s.assert(after.Number < e.Number, "entry %d follows entry %d", e.Number, after.Number)
	s.assert(!s.held && !s.log.HasUnsent(), "entry %d follows no write that is in no entry", e.Number)
}

// assertLoad asserts that a page of a full sync may change the data.
func (s *Store) assertLoad(p replication.Page) {
	own := s.ownShard()
	_, inSync := own.InSyncReplica(s.cluster.ID())
	s.assert(s.Status.Replica() && s.machine.Incomplete(), "pages are loaded only into a replica whose data count as incomplete")
	s.assert(!p.First || !inSync, "a full sync erases no in-sync member (R7)")
	s.assert(s.machine.Applied() == p.After, "a page after entry %d meets the data that it was read from", p.After.Number)
}
