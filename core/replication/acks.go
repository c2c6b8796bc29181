package replication

import (
	"slices"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/wire"
)

// WAIT counts the replicas that have applied a client's writes, which their usual acknowledgements
// report. WAITAOF counts those that have synced the writes, whatever their appendfsync policy. The
// primary asks for that separately, for as long as a client waits:
//
//	primary ── sync: up to a number ──► replica ── SyncWanted ──► its node, which syncs
//	        ◄─ synced: up to a number ─         ◄─ Synced ───────
//
// A migration makes the same request, but urgent: the replica does not wait for its periodic fsync,
// and answers even if it keeps no data log.

// Acks counts the replicas that have applied the mutations up to a number, so that reads there see
// them, and the replicas that are known to have them on disk.
func (m *Machine) Acks(number uint64) (have, synced int) {
	if m.primary == nil {
		return 0, 0
	}
	for _, f := range m.primary.others {
		if f.matched && f.fullSync == nil && !f.needsFullSync && f.match >= number {
			if f.applied >= number {
				have++
			}
			if f.synced >= number {
				synced++
			}
		}
	}
	return have, synced
}

// Lags reports whether an in-sync replica has yet to apply the mutations up to a number or, if disk
// is set, to sync them.
func (m *Machine) Lags(number uint64, disk bool) bool {
	return m.primary != nil && slices.ContainsFunc(m.primary.others, func(f *follower) bool {
		_, inSync := m.shard.InSyncReplica(f.id)
		return inSync && (!f.matched || f.match < number || disk && f.synced < number || !disk && f.applied < number)
	})
}

// Secured reports whether every replica that is in sync, or may be at any moment, has synced the
// mutations up to a number, or has them and keeps no data log.
func (m *Machine) Secured(number uint64) bool {
	return m.primary != nil && !slices.ContainsFunc(m.primary.others, func(f *follower) bool {
		_, counted := m.counted(f.id)
		return counted && (!f.matched || f.match < number || f.secured() < number)
	})
}

// secured returns the last entry that the member has synced, or has answered that it cannot.
func (f *follower) secured() uint64 { return max(f.synced, f.declined) }

// WantSynced makes the primary ask its replicas to sync the mutations up to a number. Zero stops
// asking.
func (m *Machine) WantSynced(number uint64) {
	if p := m.primary; p != nil {
		p.beaconWanted = p.beaconWanted || number > p.syncWanted
		p.syncWanted = number
	}
}

// WantSecured is WantSynced for a migration. The cluster must have format level 4. No replica
// joins the in-sync set before it has answered, or while more says that a later request will come.
func (m *Machine) WantSecured(number uint64, more bool) {
	if p := m.primary; p != nil {
		p.beaconWanted = p.beaconWanted || number > p.secureWanted
		p.secureWanted, p.secureMore = number, more
	}
}

// WantApplied sets whether a client waits for replicas to apply entries.
func (m *Machine) WantApplied(wanted bool) {
	if m.primary != nil {
		m.primary.applyWanted = wanted
	}
}

// announceCommit sends the commit point to the replicas that have entries to apply, so that reads
// there do not lag until the next beacon. It waits while entries are in flight, because their
// acknowledgement moves the commit point again within a round trip. It also waits briefly if it
// expects the next entry (batching.go).
func (m *Machine) announceCommit() {
	p := m.primary
	for _, f := range p.others {
		applicable := min(m.commitNotice(), f.match)
		switch {
		case !f.matched || f.fullSync != nil || f.silent() || p.yielded || applicable <= f.applied:
		case p.applyWanted && f.prompted < applicable:
			f.announced, f.prompted = m.commitNotice(), applicable
			m.send(f.id, &message{kind: messageBeacon, stamp: p.stamp, committed: m.commitNotice()})
		case f.announced >= applicable:
		case !f.batching.noticeDue(m.now) || f.sent != f.match:
			m.Marks.HitIf(f.sent == f.match, marks.NoticeDelayed)
			continue
		default:
			f.announced = m.commitNotice()
			m.send(f.id, &message{kind: messageBeacon, stamp: noAnswer, committed: m.commitNotice()})
		}
		f.batching.noticeAt = 0
	}
}

// askForSync accompanies each beacon, so that a lost request is repeated.
func (m *Machine) askForSync(f *follower) {
	switch p := m.primary; {
	case f.matched && f.secured() < p.secureWanted:
		m.send(f.id, &message{kind: messageSync, stamp: p.stamp, synced: max(p.secureWanted, p.syncWanted), urgent: true})
	case f.synced < p.syncWanted:
		m.send(f.id, &message{kind: messageSync, stamp: p.stamp, synced: p.syncWanted})
	}
}

// handleSynced records how far a replica has synced.
func (p *primaryState) handleSynced(from wire.NodeID, boot uint64, answer *message) {
	if f := p.follower(from); f != nil && p.owned && boot == f.boot && answer.syncID == f.syncID {
		if f.synced = max(f.synced, answer.synced); answer.synced == 0 {
			f.declined = max(f.declined, p.secureWanted)
		}
	}
}

// SyncWanted returns the end of a replica's matching log, if the primary has asked it to sync.
func (m *Machine) SyncWanted() (Position, bool) {
	r := &m.replica
	if m.primary != nil || m.incomplete || r.syncWanted == 0 || !r.matched || r.match < r.syncWanted {
		return Position{}, false
	}
	return m.log.at(r.match)
}

// AnswerUrgentSync reports, once for each urgent request, whether the replica must start an fsync
// now. A replica that keeps no data log answers with the number 0 instead.
func (m *Machine) AnswerUrgentSync(keepsLog bool) (sync bool) {
	r := &m.replica
	if !r.syncUrgent {
		return false
	}
	if _, ready := m.SyncWanted(); !ready {
		return false
	}
	if r.syncUrgent = false; !keepsLog {
		m.send(m.shard.Primary, &message{kind: messageSynced, stamp: r.stamp, syncID: r.syncID})
	}
	return keepsLog
}

// Synced tells the primary that the disk has synced up to a position that SyncWanted returned,
// unless the log no longer contains it.
func (m *Machine) Synced(p Position) {
	r := &m.replica
	if m.primary != nil || m.incomplete || !r.matched || p.Number > r.match || !m.log.has(p) {
		return
	}
	if r.syncWanted <= p.Number {
		r.syncWanted = 0
	}
	m.send(m.shard.Primary, &message{kind: messageSynced, stamp: r.stamp, syncID: r.syncID, synced: p.Number})
}
