package replication

import (
	"slices"
	"time"
)

// This file asserts what holds after Advance: the invariants of the fields, and that no work is
// left over for which the node would not call again.

func (m *Machine) assertAdvanced() {
	h := &m.log
	m.assert(!h.owns && h.pieces == nil, "the log may keep a caller's data only during a call")
	if last := len(h.large) - 1; last >= 0 {
		m.assert(h.large[0].number > h.base.Number && h.large[last].number <= h.last().Number,
			"the large entries, %d to %d, are in the log", h.large[0].number, h.large[last].number)
	}
	m.assert(!m.Incomplete() || m.committed == 0, "incomplete data have no commit point")
	switch {
	case m.shard.ID.IsZero(), m.data == dataReverting:
	case m.primary != nil:
		m.assertPrimary()
	default:
		m.assertReplica()
	}
}

func (m *Machine) assertReplica() {
	r, last := &m.replica, m.log.last().Number
	m.assert(m.now < r.beatAt && r.beatAt <= m.now+m.options.beat(), "a replica's next beat is at most a beat away")
	m.assert(r.match <= last && (r.matched || r.match == 0), "the matching entries are in the log")
	m.assert(m.overdueAfter <= last, "an overdue sync covers only entries of the log, not %d", m.overdueAfter)
	m.assert(r.ackedPages <= r.pages && (r.syncID > 0) == (r.pages > 0), "the %d acknowledged pages belong to a full sync", r.ackedPages)
	m.assert((m.data == dataLoading) == (m.Incomplete() && r.syncID > 0), "data are loading from the first page of a full sync to the last")
	m.assert(r.syncID == 0 || r.matched, "a full sync makes the log match")
	m.assert(r.stamp == 0 || r.yield != notYielded || m.promised >= m.announcedAt,
		"each beacon begins a grace period, which only a yield ends (R6)")
	if r.ack == ackDue {
		m.assert(!m.mayAnswer() || m.observed.Fitness == Stalled, "an answer that is due is sent in the same step")
	}
	if m.deferring || m.applied.Number == last {
		return
	}
	due := m.committed
	if m.Incomplete() {
		due = r.match
	}
	next := m.log.entries[m.log.indexAfter(m.applied.Number)].Number
	m.assert(next > due, "a replica has applied entry %d once it is committed, or part of a full sync", next)
}

func (m *Machine) assertPrimary() {
	p, last := m.primary, m.log.last()
	m.assert(m.now < p.beatAt && p.beatAt <= m.now+m.options.beat(), "a primary's next beat is at most a beat away")
	m.assert(p.stamp >= m.now && !p.beaconWanted && !p.reviewDue, "a requested beacon or review happens in the same step")
	m.assert(p.releaseAt == 0 || p.releaseAt > m.now, "a stopping replica is released on time")
	m.assert(!p.handsOver() || m.now < p.handover.giveUpAt, "a handover ends at its timeout")
	m.assert(m.ownsEpoch() || (len(p.adding) == 0 && !p.handsOver()), "only the epoch's own boot adds members or hands over")
	m.assert(!m.ownsEpoch() || (last.Epoch > 0 && max(p.tail, p.soleUntil) <= last.Number),
		"the log is replicated, and has the tail %d", p.tail)
	isReady := p.entitled() && m.now >= p.from && m.committed >= p.tail
	m.assert(m.Serves() == isReady, "a primary serves as soon as it waits for nothing, and no sooner (R6)")
	if m.Serves() {
		m.assert(m.now >= m.promised+m.options.Grace, "a primary serves only after the grace that it has promised (R6)")
		m.assert(m.committed >= m.stored(last.Number) || m.NeedsAcks(), "a sole member commits what it has stored")
	}
	m.assert(len(m.shard.InSync) == 1 || m.NeedsAcks(), "writes wait for the in-sync replicas (R2)")
	wakeAt, leased := m.NextDeadline(), m.Leased(m.now)
	m.assert(wakeAt <= p.beatAt || len(p.others) == 0, "the node wakes for the next beat")
	m.assert(wakeAt <= p.from || m.now >= p.from, "the node wakes when it may serve")
	for _, f := range p.others {
		m.assertFollower(f)
		lacksNotice := f.hasSameHistory() && max(f.applied, f.announced) < min(m.commitNotice(), f.match)
		m.assert(!lacksNotice || wakeAt <= m.now+nearby, "a replica that has committed entries soon learns that it may apply them")
		if leased && slices.Contains(m.shard.InSync, f.id) {
			m.assert(f.confirmed > p.leaseFloor && m.now < f.confirmed+m.options.Lease, "each in-sync replica has granted the lease")
		}
		if m.ownsEpoch() && !p.health.StandsAside() {
			m.assertServed(f, wakeAt)
		}
	}
}

func (m *Machine) assertFollower(f *follower) {
	m.assert(!f.getsEntries() || (m.ownsEpoch() && f.boot > 0), "only a member that has answered the epoch's own boot is probed")
	m.assert(f.durable <= f.match && f.match <= f.sent, "a member has stored (%d) what it has (%d), and has what was sent (%d)",
		f.durable, f.match, f.sent)
	m.assert(!f.matched || f.sent <= m.log.last().Number, "a member that has matched was sent nothing after the log's end, not %d", f.sent)
	if _, counts := m.counted(f.id); counts {
		m.assert(f.phase != followerSyncing, "a full sync erases no member that may be in sync (R7)")
		m.assert(f.phase != followerCatchingUp, "a member that may be in sync does not catch up from the data log")
	}
	m.assert(f.announced <= m.committed, "the announced commit point %d is committed", f.announced)
	m.assert(f.parted == nil || f.getsEntries(), "parts go only to a probed member")
	m.assert(f.heard.age <= beats || f.heard.fitness == Fit, "a member's fitness is forgotten after a lease")
	m.assert(f.heard.answers <= beats, "its rank is forgotten after a lease of answers")
	if f.awaited {
		m.assert(f.matched && !f.heard.leaves(), "commits wait only for a member that has matched and stays (R7)")
	}
	readsDataLog := f.phase == followerSearching || f.phase == followerCatchingUp
	m.assert((f.catchUp != nil) == readsDataLog && (f.fullSync != nil) == (f.phase == followerSyncing),
		"a member has the state of its phase")
	if c := f.fullSync; c != nil {
		made := c.first + uint64(len(c.pages))
		m.assert(!f.awaited, "a member in a full sync delays no commit")
		m.assert(f.syncID > 0 && f.syncID <= m.primary.fullSyncs, "full sync %d is one of this epoch", f.syncID)
		m.assert(c.first <= f.pages && f.pages <= made,
			"pages are made (%d), sent (%d) and acknowledged (%d) in order", made, f.pages, c.first)
		m.assert(len(c.pages) <= maxPages && c.owed <= m.options.Window, "the unacknowledged and the owed pages are bounded")
		m.assert((c.cursor != nil) == (made > 0 && !c.done), "the cursor is open from the first page to the last")
		m.assert(!c.done || len(c.pages) > 0, "a full sync ends when its last page is acknowledged")
	}
}

// assertServed asserts that a member waits for nothing that the primary could have sent.
func (m *Machine) assertServed(f *follower, wakeAt time.Duration) {
	if f.silent() {
		m.assert(f.fullSync == nil && f.parted == nil, "nothing is kept for a silent member")
		return
	}
	if f.awaitsFullSync() {
		_, counts := m.counted(f.id)
		m.assert(counts, "a full sync begins as soon as the member has left the set")
	}
	if !f.getsEntries() {
		return
	}
	m.assert(f.resend.stamp <= m.primary.stamp, "the answer to the next beacon shows a loss")
	if due := f.resend.notBefore; f.hasLoss() {
		m.assert(m.now < due && due <= m.now+m.options.beat(), "what is lost is sent again within a beat")
		m.assert(wakeAt <= due, "the node wakes to send it again")
	}
	idle := f.sent == f.match && f.parted == nil && f.fullSync == nil
	m.assert(!idle || f.sent == m.logFor(f).last().Number, "entries after %d wait only for an acknowledgement", f.sent)
}
