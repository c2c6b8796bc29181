package replication

import (
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// A client may want to know how many replicas have its writes, or have them on their disks whatever their policy (WAIT, WAITAOF). The first follows from what replicas
// answer anyway. For the second they are asked, as long as somebody waits:
//
//	primary ── sync: up to a number ──► replica ── SyncWanted ──► its node, which syncs
//	        ◄─ synced: up to a number ─         ◄─ Synced ───────

// Receipts counts the replicas that have applied the effects up to a number, so that reads there
// see them, and the replicas that are known to have them on disk.
func (m *Machine) Receipts(number uint64) (have, synced int) {
	if m.office == nil {
		return 0, 0
	}
	for _, f := range m.office.others {
		if f.agrees && f.out == nil && !f.lost && f.has >= number {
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

// Lags reports whether an in-sync replica has yet to apply the effects up to a number or, with
// disk, to sync them.
func (m *Machine) Lags(number uint64, disk bool) bool {
	return m.office != nil && slices.ContainsFunc(m.office.others, func(f *follower) bool {
		_, inSync := m.shard.CopyOf(f.id)
		return inSync && (!f.agrees || f.has < number || disk && f.synced < number || !disk && f.applied < number)
	})
}

// WantSynced has the replicas asked to say when their disks have the effects up to a number, 0 if nobody wants to know.
func (m *Machine) WantSynced(number uint64) {
	if o := m.office; o != nil {
		o.asked = o.asked || number > o.syncWanted
		o.syncWanted = number
	}
}

// WantApplied says whether a client waits for replicas to apply entries.
func (m *Machine) WantApplied(wanted bool) {
	if m.office != nil {
		m.office.applyWanted = wanted
	}
}

// announceCommit sends the commit point to the replicas that have entries to apply, so that reads
// there do not lag until the next beacon. It waits while entries are in flight, because their
// acknowledgement moves the commit point again within a round trip.
func (m *Machine) announceCommit() {
	o := m.office
	for _, f := range o.others {
		applicable := min(m.committed, f.has)
		switch {
		case !f.agrees || f.out != nil || f.silent() || o.yielded || applicable <= f.applied:
		case o.applyWanted && f.prompted < applicable:
			f.announced, f.prompted = m.committed, applicable
			m.send(f.id, &message{kind: messageBeacon, stamp: o.stamp, committed: m.committed})
		case f.announced < applicable && f.sent == f.has:
			f.announced = m.committed
			m.send(f.id, &message{kind: messageBeacon, stamp: noAnswer, committed: m.committed})
		}
	}
}

// askForSync goes with each beacon, so that it is repeated.
func (m *Machine) askForSync(f *follower) {
	if f.synced < m.office.syncWanted {
		m.send(f.id, &message{kind: messageSync, stamp: m.office.stamp, synced: m.office.syncWanted})
	}
}

// heardSynced takes what a replica says of its disk, which is at some start.
func (o *office) heardSynced(from wire.NodeID, boot uint64, answer *message) {
	if f := o.follower(from); f != nil && o.owned && boot == f.boot && answer.copy == f.copy {
		f.synced = max(f.synced, answer.synced)
	}
}

// SyncWanted returns the position up to which a replica has its primary's log, if the primary wants to know when that is on the disk.
func (m *Machine) SyncWanted() (Position, bool) {
	r := &m.replica
	if m.office != nil || m.void || r.syncWanted == 0 || !r.aligned || r.agreed < r.syncWanted {
		return Position{}, false
	}
	return m.log.at(r.agreed)
}

// Synced tells the primary that the disk has the log up to a position which SyncWanted has returned, unless that is void by now.
func (m *Machine) Synced(p Position) {
	r := &m.replica
	if m.office != nil || m.void || !r.aligned || p.Number > r.agreed || !m.log.has(p) {
		return
	}
	if r.syncWanted <= p.Number {
		r.syncWanted = 0
	}
	m.send(m.shard.Primary, &message{kind: messageSynced, stamp: r.stamp, copy: r.copy, synced: p.Number})
}
