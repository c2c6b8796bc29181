package replication

import (
	"math"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/replication/internal/health"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// primaryState is the state of a primary in one epoch.
type primaryState struct {
	phase primaryPhase
	// from is the earliest time at which the node may serve. (R6)
	from time.Duration
	// tail is the last entry that the node inherited. It serves once that is committed. (R6)
	tail uint64
	// soleUntil is the last entry that the node made while commits waited for no replica. Clients
	// may have seen those entries although committed is lower, so a member needs them to join. (R7)
	soleUntil uint64
	// committedAt is when the commit point last advanced.
	committedAt time.Duration
	// origin is the position after which this epoch's entries begin.
	origin Position
	// others are the other members, sorted.
	others []*follower
	// adding lists the members proposed for the set in the current revision. Commits wait for them
	// until the next revision is applied. (R2)
	adding []topology.InSyncReplica
	// revised is the latest stamp sent before the current revision was applied.
	revised time.Duration
	// applyWanted is set while a client waits for replicas to apply entries.
	applyWanted bool
	// proposing is set while a proposal is pending.
	proposing bool
	// beatAt is when the next beacon is due.
	beatAt time.Duration
	// beaconWanted requests a beacon at the end of this step.
	beaconWanted bool
	// quorumSeen is set if a change of the set has committed since all in-sync replicas fell
	// silent. Only then may the primary remove them. (R5)
	quorumSeen bool
	// keepsReviewing makes every Advance review the set, and not only those of a beat. It is set when
	// news may allow the next proposal: a new revision, or a restarted primary's last awaited answer.
	keepsReviewing bool
	// reviewDue makes only the next Advance review the set, because a replica must leave.
	reviewDue bool
	// releaseAt is when a stopping replica may leave the in-sync set, or 0 if it may now.
	releaseAt time.Duration
	// stamp is the latest stamp sent. A requested beacon gets a higher one, even if the clock has
	// not advanced.
	stamp time.Duration
	// syncWanted is the entry that WAITAOF needs the replicas to sync, or 0.
	syncWanted uint64
	// urgentSyncWanted is the entry that a migration needs them to sync at once, or 0.
	urgentSyncWanted uint64
	// urgentBeyond is set if migrated keys lie beyond that entry.
	urgentBeyond bool
	// fullSyncs counts the full syncs begun.
	fullSyncs uint64
	// paused is set while writes wait because too many bytes are uncommitted.
	paused   bool
	handover handover
	// leaseFloor revokes the lease: answers to stamps up to it no longer extend it. It begins at
	// noAnswer, the stamp with which a replica answers before it has had a beacon.
	leaseFloor time.Duration
	// stranded counts the consecutive beats in which the primary has had an heir. See offer.go.
	stranded int
	health   health.Primary
	// blamed is set once the node has begun a handover because the voters find it slow.
	blamed bool
}

const (
	// steadyBeats is the number of beats for which a replica must keep up before it joins the set,
	// so that an intermittently slow replica does not flap.
	steadyBeats = 2
	// handoverBeats is the timeout of a handover.
	handoverBeats = 5 * beats
	// blamedLeases is the least time between two handovers of a node that the voters find slow, because
	// the same load may make each primary slow.
	blamedLeases = 120
)

// becomePrimary makes this node the primary of a new epoch. The argument is its shard in the
// previous configuration. What the node must wait for depends on who may have served before it.
func (m *Machine) becomePrimary(before *topology.Shard) {
	if m.shard.Revision == 0 && m.Incomplete() { // a node in a new shard of its own starts afresh
		m.setDataPhase(dataWhole)
	}
	m.apply(m.log.last().Number) // commands must see the whole log
	wasSoleMember := before.Revision == 0 && before.Primary == m.start.Self
	neverReplicated := m.shard.Revision == 0 || wasSoleMember
	if neverReplicated {
		m.committed = m.log.last().Number // no replica can lack any of it
	}
	getsFirstReplica := before.Revision == 0 && m.shard.Revision > 0
	switch {
	case m.Serves() && !getsFirstReplica:
		m.keepServing(before)
	case neverReplicated:
		m.leadFirstEpoch(before)
	default:
		m.inheritLog(before)
	}
	m.serveIfReady()
	m.updateFollowers()
	m.commit()
	m.limitUncommitted()
}

// keepServing begins the next epoch of a boot that is serving. No other member can have served in
// between, so the node waits for nothing, needs no empty entry, and keeps its term.
func (m *Machine) keepServing(before *topology.Shard) {
	p := m.resetPrimary()
	p.from = longAgo
	p.tail = m.committed
	if m.ownsEpoch() && !m.continuesHistory(before) {
		m.beginHistory()
	}
}

// leadFirstEpoch begins an epoch of a shard in which no other member has ever had data. The whole
// log is committed, so there is no tail to wait for, and a primary keeps its term.
func (m *Machine) leadFirstEpoch(before *topology.Shard) {
	wasPrimary := m.primary != nil
	if !wasPrimary {
		m.term++
	}
	p := m.resetPrimary()
	p.tail = m.committed
	if m.ownsEpoch() {
		m.appendFirstEntry(before)
		m.Marks.HitIf(wasPrimary, marks.EpochRenewed)
	}
}

// inheritLog begins a new term after a promotion or a restart. The node cannot know which entries
// were acknowledged, so it serves only once it has committed them all, together with the epoch's
// first entry. (R6)
func (m *Machine) inheritLog(before *topology.Shard) {
	wasPrimary := m.primary != nil
	m.term++
	m.shortenGrace(before)
	p := m.resetPrimary()
	if m.ownsEpoch() {
		m.appendFirstEntry(before)
		m.Marks.HitIf(!wasPrimary, marks.Promoted)
		m.Marks.HitIf(wasPrimary, marks.EpochRenewed)
	}
	p.tail = m.log.last().Number
}

// resetPrimary replaces the primary's state with that of a new epoch. It has no lease and no
// followers, and waits for the grace period that this node has last promised. (R6)
func (m *Machine) resetPrimary() *primaryState {
	m.stepDown()
	m.primary = &primaryState{
		phase: m.firstPhase(), origin: m.log.last(), from: m.promised + m.options.Grace, beatAt: m.now, leaseFloor: noAnswer,
		tail: math.MaxUint64, // so that it cannot serve before the caller has set the tail
	}
	return m.primary
}

// continuesHistory reports whether the log is replicated, and the node was in sync. It may since have
// lost the tail of its log, but a member that has applied any of that tail does not match the rest.
func (m *Machine) continuesHistory(before *topology.Shard) bool {
	_, wasInSync := before.InSyncReplica(m.start.Self)
	return wasInSync && m.log.last().Epoch > 0
}

// appendFirstEntry appends the empty entry with which an epoch begins.
func (m *Machine) appendFirstEntry(before *topology.Shard) {
	if !m.continuesHistory(before) {
		m.beginHistory()
		return
	}
	if m.coverage.sinceEpoch == 0 { // it may have lost its tail
		m.coverOwnLog()
	}
	m.beginEpoch()
}

// beginEpoch appends an empty entry, as a new raft leader does. A replica that accepts it has
// truncated the entries that this node lacks. Otherwise a later primary could revive them after
// this one had answered reads without them. (R6)
func (m *Machine) beginEpoch() {
	if !m.ownsEpoch() {
		m.panicf("an entry begins the epoch of another boot")
	}
	e := Entry{Position: Position{Epoch: m.shard.Epoch, Number: m.log.last().Number + 1}}
	m.node.Keep(m.log.last(), e)
	m.log.append(e)
	m.applied = e.Position
}

// beginHistory is beginEpoch for a primary that was not in sync, or whose last writes
// were not replicated. Its data are then not known to continue those of any other member. It drops
// the earlier entries, so that no member's position is in its log and each gets a full sync.
func (m *Machine) beginHistory() {
	m.Marks.Hit(marks.HistoryBegun)
	m.coverage = coverage{sinceEpoch: m.shard.Epoch, fork: m.log.last(), began: true}
	if end := m.ownEnd(); end != m.log.last() { // the offsets continue from those of a dump
		m.log.reset(Position{Number: end.Number})
	}
	m.beginEpoch()
	m.log.reset(m.applied)
}

// stepDown ends the node's role as primary. Its data still include its uncommitted writes. (R4)
func (m *Machine) stepDown() {
	if m.primary == nil {
		return
	}
	for _, f := range m.primary.others {
		f.stopFullSync()
	}
	if m.primary.blamed {
		m.trustedUntil = m.now + blamedLeases*m.options.Lease
	}
	m.primary = nil
}

// updateFollowers matches the followers to the shard's members.
func (m *Machine) updateFollowers() {
	p := m.primary
	var others []*follower
	for _, id := range m.shard.Members {
		if id == m.start.Self {
			continue
		}
		if f := p.follower(id); f != nil {
			others = append(others, f)
		} else {
			others = append(others, &follower{id: id, confirmed: longAgo})
			p.beatAt = m.now
		}
	}
	for _, f := range p.others {
		if !slices.Contains(m.shard.Members, f.id) {
			f.stopFullSync()
		}
	}
	p.others = others
}

func (p *primaryState) follower(id wire.NodeID) *follower {
	for _, f := range p.others {
		if f.id == id {
			return f
		}
	}
	return nil
}

// counted returns a member's in-sync entry if commits must wait for it, because it is in the set or
// may enter it at any moment.
func (m *Machine) counted(id wire.NodeID) (topology.InSyncReplica, bool) {
	if listed, ok := m.shard.InSyncReplica(id); ok {
		return listed, true
	}
	for _, listed := range m.primary.adding {
		if listed.Node == id {
			return listed, true
		}
	}
	return topology.InSyncReplica{}, false
}

// NeedsAcks reports whether an entry commits only after other members acknowledge it.
func (m *Machine) NeedsAcks() bool {
	return m.primary != nil && (!m.alone() || slices.ContainsFunc(m.primary.others,
		func(f *follower) bool { return f.awaited }))
}

// alone reports whether no other member can become the primary, so that neither a lease nor
// acknowledgements are needed.
func (m *Machine) alone() bool { return len(m.shard.InSync) == 1 && len(m.primary.adding) == 0 }

// Append adds an entry with the mutations of one step, which the primary has already applied. It
// copies data and returns the position after the entry. Replies that show these mutations must wait
// until that position is committed.
func (m *Machine) Append(now time.Duration, data []byte, mutations uint64) Position {
	if m.primary == nil || m.applied.Number != m.log.last().Number {
		m.panicf("only a primary that has applied its whole log can append")
	}
	m.Tick(now)
	p := Position{Number: m.log.last().Number + mutations}
	if m.ownsEpoch() {
		m.assert(now >= m.primary.from, "an entry with data shows that the grace period was over (R6)")
		p.Epoch = m.shard.Epoch
		before := m.log.end()
		m.log.append(Entry{p, data})
		m.chargeThrottles(m.log.end() - before)
	} else {
		m.log.reset(p)
	}
	m.applied = p
	if m.alone() {
		m.commit()
	}
	m.limitUncommitted()
	return p
}

// commit advances the commit point to the last entry that all counted members have stored. (R2)
//
// A sole member that serves does not wait for Written, as datalog.Log.Awaits does not, so a member
// that joins has every write that a client may have seen. It commits even below Options.Minimum,
// and the node then acknowledges no write. A larger set below that size commits only the inherited
// tail, so that the primary can serve reads while the writes wait for another member.
func (m *Machine) commit() {
	p := m.primary
	if m.now < p.from || !p.entitled() || (m.observed.AcksSuspended && m.NeedsAcks()) {
		return
	}
	to := m.stored(m.log.last().Number)
	needsAcks := m.NeedsAcks()
	if needsAcks || (m.observed.Fitness == Stalled && m.committed < p.tail) {
		to = min(to, m.written)
	}
	if needsAcks && len(m.shard.InSync) < m.options.Minimum {
		to = min(to, p.tail)
	}
	for _, f := range p.others {
		if f.durable > f.match {
			m.panicf("member %s has stored entries that it does not have", short(f.id))
		}
		listed, counts := m.counted(f.id)
		// R8: it has restarted, so wait until it is out of the set or its entry is renewed.
		if counts && (!f.matched || listed.Boot < f.since || listed.Boot != f.boot) {
			return
		}
		if counts || f.awaited {
			to = min(to, f.durable)
		}
	}
	// As in raft, inherited entries commit only together with the first entry of this epoch. Until
	// that is stored, another member's shorter log of a later epoch could win after a restart. (R6)
	if to > m.committed && to >= p.tail {
		if m.asserts() {
			m.assertCommit(to)
		}
		m.committed = to
		p.committedAt = m.now
		m.serveIfReady()
		m.limitUncommitted()
		m.trim()
	}
}

// commitNotice returns the commit point for a message. A sole member's may include entries that its
// log is about to reject, and a replica must not apply those.
//
// It is 0 until the inherited tail is committed. The previous primary may have committed more than
// this one knows, and a replica that has reached a notice takes itself to be up to date.
func (m *Machine) commitNotice() uint64 {
	if m.committed < m.primary.tail {
		return 0
	}
	return min(m.committed, m.written)
}

// Leased reports whether the primary holds its lease, so that no other member can have served until
// now. A read may be answered if this is true after it executed, or in the same step.
func (m *Machine) Leased(now time.Duration) bool {
	return m.Serves() && (m.alone() || now < m.confirmedAt(now)+m.options.Lease)
}

// confirmed returns a time up to which no other member has served, regardless of clock drift. A
// read executed before it may be answered without trusting the lease. Confirm makes it advance
// sooner.
func (m *Machine) confirmed() time.Duration { return m.confirmedAt(m.now) }

// confirmedAt is confirmed at a time that may be later than the clock.
func (m *Machine) confirmedAt(now time.Duration) time.Duration {
	p := m.primary
	if p == nil {
		return longAgo
	}
	confirmed := max(now, p.stamp)
	for _, f := range p.others {
		if f.confirmed < confirmed {
			if _, counts := m.counted(f.id); counts {
				confirmed = f.confirmed
			}
		}
	}
	if confirmed <= p.leaseFloor {
		return longAgo
	}
	return confirmed
}

// ExpireLease gives up the lease until the replicas answer again. The node calls it if the clock
// may have stopped, because another member may have served in the meantime.
func (m *Machine) ExpireLease(now time.Duration) {
	if m.primary != nil {
		m.primary.leaseFloor = max(now, m.primary.stamp)
		m.primary.beaconWanted = true
	}
}

// Confirm requests a beacon at the end of this step, like raft's ReadIndex. Reads executed until
// then may be answered once Confirms is true of the returned value.
func (m *Machine) Confirm() (read time.Duration) {
	if m.primary == nil {
		return 1
	}
	m.primary.beaconWanted = true
	return max(m.primary.stamp, 1)
}

// Confirms reports whether no other member had served at the time of a read, regardless of clock
// drift.
func (m *Machine) Confirms(read time.Duration) bool {
	counts := func(f *follower) bool { _, ok := m.counted(f.id); return ok }
	if m.primary != nil && !m.alone() && !slices.ContainsFunc(m.primary.others, counts) {
		return true // those proposed for the set have left the shard, so no answer will come
	}
	return m.primary != nil && (m.alone() || m.confirmed() > read)
}

// WritesPaused reports whether writes must wait: as backpressure from lagging replicas, during a
// handover, or while the primary stands aside.
func (m *Machine) WritesPaused() bool {
	p := m.primary
	if p == nil {
		return false
	}
	isThrottled := slices.ContainsFunc(p.others, func(f *follower) bool { return f.throttle.PausesWrites() })
	return p.paused || isThrottled || p.handsOver() || p.health.StandsAside()
}

// limitUncommitted is called when the log or the commit point has advanced. It pauses writes from twice
// Options.Lag until half of that is left.
func (m *Machine) limitUncommitted() {
	p, uncommitted := m.primary, m.log.since(m.committed)
	p.paused = uncommitted > 2*m.options.Lag || (p.paused && uncommitted > m.options.Lag)
}

// Enough reports whether the in-sync members that can store entries number at least wanted and at
// least Options.Minimum. Otherwise a write might never commit.
func (m *Machine) Enough(wanted int) bool {
	heard := len(m.shard.InSync)
	if p := m.primary; p != nil && max(wanted, m.options.Minimum) > 1 {
		for _, f := range p.others {
			if _, inSync := m.shard.InSyncReplica(f.id); inSync && (f.silent() || f.heard.fitness == Stalled) {
				heard--
			}
		}
	}
	return heard >= max(wanted, m.options.Minimum)
}

// advancePrimary is Advance for the primary.
func (m *Machine) advancePrimary() {
	p := m.primary
	if p.beaconWanted {
		p.stamp++
	}
	p.stamp = max(p.stamp, m.now, noAnswer+1)
	p.endReleaseDelay(m.now)
	for _, f := range p.others {
		m.timeLag(f)
	}
	if m.now >= p.beatAt {
		m.measurePause(m.now - p.beatAt)
		p.beatAt = m.now + m.options.beat()
		m.beat()
		m.sendBeacons()
		m.reviewInSync()
		m.offerRole()
	} else {
		if p.beaconWanted {
			m.sendBeacons()
		}
		if p.keepsReviewing || p.reviewDue {
			m.reviewInSync()
		}
	}
	p.reviewDue = false
	p.health.EndStep()
	if m.ownsEpoch() && !p.health.StandsAside() {
		for _, f := range p.others {
			m.replicateTo(f)
		}
	}
	m.commit()
	m.announceCommit()
	m.advanceHandOver()
}

// beat updates the health of each member, and acts on it.
func (m *Machine) beat() {
	m.Marks.HitIf(m.Serves() && !m.Leased(m.now), marks.LeaseLost)
	// This comes before await, which may make commits wait for a replica from now on.
	if !m.NeedsAcks() {
		m.primary.soleUntil = m.log.last().Number
	}
	for _, f := range m.primary.others {
		answered := f.health.BeginBeat(&m.primary.health)
		f.heard.expire(answered)
		f.batching.onBeat()
		f.link.onBeat()
	}
	for _, f := range m.primary.others {
		m.measureReplica(f)
		m.reviewThrottle(f)
		if m.keepsUp(f) {
			f.steady++
		} else {
			f.steady = 0
		}
		if f.steady > 0 && f.health.Missed() <= 1 {
			m.failuresOf(f.id).OnGoodBeat()
		}
		m.await(f)
	}
	m.measureSelf()
	m.resignIfSlow()
	if !m.allSilent() {
		m.primary.quorumSeen = false
		m.primary.keepsReviewing = false
	}
}

// overcome lets a primary that has stood aside go on at once, if that was its obstacle.
func (p *primaryState) overcome(gone health.Obstacle) {
	if p.health.Overcome(gone) {
		p.beaconWanted = true
	}
}

// onOwnSync records that the primary's disk has made progress.
func (p *primaryState) onOwnSync() {
	p.health.OnStored()
	p.overcome(health.HungDisk)
}

// allSilent reports whether the primary would remove replicas although it hears none that is or would
// be in sync.
func (m *Machine) allSilent() bool {
	if m.alone() || !m.ownsEpoch() {
		return false
	}
	for _, f := range m.primary.others {
		if _, counts := m.counted(f.id); counts && !f.silent() {
			return false
		}
	}
	next, joining := m.wanted()
	return len(joining) == 0 && !slices.Equal(next, m.inSyncSet())
}

// sendBeacons sends each member a beacon, or a query if the primary has restarted. A primary that
// wants a replica to take over sends nothing, because a beacon restarts the grace period.
func (m *Machine) sendBeacons() {
	p := m.primary
	if p.stamp <= noAnswer {
		m.panicf("a beacon without a stamp cannot renew the lease")
	}
	p.beaconWanted = false
	for _, f := range p.others {
		switch {
		case p.hasYielded(), p.health.StandsAside():
		case m.ownsEpoch():
			f.announced = m.commitNotice()
			m.send(f.id, &message{kind: messageBeacon, stamp: m.primary.stamp, committed: m.commitNotice()})
			m.askForSync(f)
		default:
			m.queryMember(f)
		}
	}
}

func (p *primaryState) deadline(m *Machine) time.Duration {
	deadline := p.beatAt
	if len(p.others) == 0 && p.entitled() {
		deadline = Never
	}
	for _, f := range p.others {
		deadline = min(deadline, m.followerDeadline(f))
	}
	if p.from > m.now {
		deadline = min(deadline, p.from)
	}
	if p.releaseAt > 0 {
		deadline = min(deadline, p.releaseAt)
	}
	return deadline
}
