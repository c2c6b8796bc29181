package cluster

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Invariant: a primary commits only what every in-sync replica has acknowledged to it, and holds
// the lease only as long as their answers allow. It removes no replica from the in-sync set, and
// sends none a full sync, without a reason. The numbers R1 to R9 are those of package replication.

// fromReplica is what a primary has received from a replica.
type fromReplica struct {
	// answered is set once any state message has arrived.
	answered bool
	// durable, applied and synced are the highest numbers that the replica has acknowledged.
	durable, applied, synced uint64
	// matched is the highest entry that it has received. storedAt is when it last stored one, or
	// had none to store.
	matched  uint64
	storedAt time.Duration
	// hasLog is set if it has reported a position that is not that of a dump.
	hasLog bool
	// declined is set once it has answered that it keeps no data log to sync.
	declined bool
	// last is the latest state message that the primary has certainly handled, at heardAt.
	last    tap.Message
	heardAt time.Duration
	// diverged is set if any answer has given a reason for a full sync.
	diverged bool
}

// primaryAccount is the monitor's account of the node as a primary.
type primaryAccount struct {
	// since is when the node entered its epoch.
	since time.Duration
	// inherited is the number of the empty entry that begins the node's term. The node must commit
	// it before it serves, which also commits all entries of earlier terms. (R6)
	inherited uint64
	// The node has committed the entries after shortFrom, up to shortTo, as the only in-sync member
	// although min-in-sync is higher. It must not acknowledge their writes to clients.
	shortFrom, shortTo uint64
	// stamp is the highest stamp that the node has sent.
	stamp time.Duration
	// leaseFloor is the highest stamp whose answer gives no lease. It rises when the node yields to
	// a successor, and when a jump of the wall clock shows that its host may have been suspended.
	leaseFloor time.Duration
	// wallAhead is the wall clock minus the monotonic clock at the last step.
	wallAhead time.Duration
	// backlog is the entry from which on the node has the whole log in memory. A replica that is
	// further behind needs a full sync.
	backlog uint64
	// fullSyncs is set once the node has begun a full sync in its epoch.
	fullSyncs bool
	// proposed is set once it has proposed a change of the current revision.
	proposed bool
	// joining has the members that the node may have proposed for the in-sync set at the current
	// revision. The mark of a proposal names no member, so at least one of these was proposed.
	joining []wire.NodeID
	// pages counts the pages sent in each full sync of its epoch.
	pages map[uint64]uint64
	// unannounced is the end of the log if that is committed and no replica has been told yet.
	// announceBy is when one must have been.
	unannounced replication.Position
	announceBy  time.Duration
	// changes is monitor.changes at the last step.
	changes int
	restart restartAccount
}

// ampleBytes is more than the entries of any simulated run. A limit of that size is never reached.
const ampleBytes = 16 << 20

func (m *monitor) receiveFromReplica(p *peer, message *tap.Message, handled bool) {
	if message.Kind == tap.Synced {
		p.synced = max(p.synced, message.Synced)
		p.declined = p.declined || message.Synced == 0
		return
	}
	p.answered = true
	p.stamp = max(p.stamp, message.Stamp)
	if message.Matched {
		if message.Durable > p.durable || p.matched <= p.durable {
			p.storedAt = m.d.host.Now()
		}
		p.matched = max(p.matched, message.Match)
		p.durable = max(p.durable, message.Durable)
		p.applied = max(p.applied, message.Applied.Number)
	}
	p.hasLog = p.hasLog || message.Applied.Epoch > 0
	if handled && message.Boot >= p.last.Boot {
		p.last = *message
		p.heardAt = m.d.host.Now()
	}
}

// beginEpoch is called when the node starts to write entries in an epoch.
func (m *monitor) beginEpoch() {
	now, h := &m.now, m.history
	h.Begin(now.epoch, now.repl.Origin())
	m.primary.pages = map[uint64]uint64{}
	m.primary.leaseFloor = 0
	listed, _ := now.shard.InSyncReplica(m.d.node.ID())
	if h.writer == nil || now.epoch > h.epoch {
		h.writer = m
		h.epoch = now.epoch
	}
	if m.trusted() && (listed.Boot != m.d.node.Boot() || (h.epoch == now.epoch && h.writer != m)) {
		m.fail("epoch", "writes entries of epoch %d in boot %d, but that epoch belongs to another boot",
			now.epoch, m.d.node.Boot())
	}
}

// others appends to buffer the replicas whose acknowledgements the node needed in this step: those
// that were in sync both before and after it, and those that the next revision adds. The node
// proposed the latter, so it must count them even before it learns that they were added. (R2)
func (m *monitor) others(buffer []wire.NodeID) []wire.NodeID {
	for _, id := range m.now.shard.InSync {
		if id != m.d.node.ID() && (m.before.repl == nil || slices.Contains(m.before.shard.InSync, id)) {
			buffer = append(buffer, id)
		}
	}
	if newest := &m.history.newest; newest.Epoch == m.before.shard.Epoch && newest.Revision == m.now.shard.Revision+1 {
		for _, id := range newest.InSync {
			if !slices.Contains(m.now.shard.InSync, id) {
				buffer = append(buffer, id)
			}
		}
	}
	return buffer
}

// checkCommit checks an advance of the commit point. (R2)
func (m *monitor) checkCommit() {
	now, before, h := &m.now, &m.before, m.history
	if now.committed <= before.committed && now.term == before.term {
		return
	}
	at := now.repl.CommittedAt()
	if at.Epoch == 0 { // it may precede a new history, for which the node has dropped its log
		at, _ = h.At(now.epoch, now.committed)
	}
	if h.Committed(at) {
		return
	}
	h.Commit(at, now.shard.Epoch)
	if now.shard.Epoch >= h.lossEpoch && facts.Precedes(h.committed, at) {
		h.committed = at
	}
	others := m.others(nil)
	for _, id := range others {
		if acked := max(m.peer(id, now.shard.Epoch).durable, m.peer(id, before.shard.Epoch).durable); acked < at.Number {
			m.fail("commit point", "committed entry %v, but the in-sync replica %s has acknowledged only %d",
				at, m.nameOf(id), acked)
		}
	}
	acked := func(id wire.NodeID) bool { return m.peer(id, now.shard.Epoch).durable >= at.Number }
	if joining := m.primary.joining; len(joining) > 0 && !m.reconfigured() && !slices.ContainsFunc(joining, acked) {
		m.fail("commit point", "committed entry %v without %s, which it has proposed for the in-sync set",
			at, m.nameOf(joining[0]))
	}
	members, least := max(len(now.shard.InSync), len(before.shard.InSync)), max(int(m.settings.MinInSync), m.options.Minimum)
	switch a := &m.primary; {
	case now.epoch != before.epoch || a.changes != m.changes:
	case len(now.shard.InSync) == 1 && least > 1 && len(a.joining) == 0 && !m.ackedByAny(at):
		if a.shortTo != before.committed {
			a.shortFrom = before.committed
		}
		a.shortTo = now.committed
	case members > 1 && members < least && at.Number > a.inherited && !m.alone():
		m.fail("commit point", "committed entry %v with %d members in sync, but min-in-sync is %d", at, members, least)
	}
	if len(others) > 0 {
		m.checkStored("committed", at)
	}
}

// recordLastCommit records what a primary has committed in the step that deposed it, if all its
// in-sync replicas have acknowledged that.
func (m *monitor) recordLastCommit() {
	before, at := &m.before, m.now.repl.CommittedAt()
	lacks := func(id wire.NodeID) bool {
		return id != m.d.node.ID() && m.peer(id, before.shard.Epoch).durable < at.Number
	}
	if m.now.shard.ID == before.shard.ID && at.Epoch == before.epoch && at.Number > before.committed &&
		!slices.ContainsFunc(before.shard.InSync, lacks) {
		m.history.Commit(at, before.shard.Epoch)
	}
}

// checkPrimaryMessage checks a message to a replica.
func (m *monitor) checkPrimaryMessage(message *tap.Message) {
	a, now := &m.primary, &m.now
	a.stamp = max(a.stamp, message.Stamp)
	switch {
	case message.Committed > now.committed:
		m.fail("commit point", "announced the commit point %d, but has committed only %d",
			message.Committed, now.committed)
	case now.epoch == 0 && (message.Kind == tap.Entries || message.Kind == tap.Page):
		m.fail("epoch", "sent entries in epoch %d, which belongs to an earlier boot", message.Epoch)
	case message.Kind == tap.Page && message.Pages >= a.pages[message.SyncID]:
		a.pages[message.SyncID] = message.Pages + 1
		if !message.Parted && m.d.node.Withholds() && message.After == now.end {
			m.fail("full sync", "copied a page after entry %v, but its data include later writes of a suspended script",
				message.After)
		}
	case now.epoch > 0 && message.Kind == tap.Yield:
		a.leaseFloor = message.Stamp
		if now.committed < now.end.Number && !m.mayBeStalled() {
			m.fail("handover", "told its successor to take over with entries up to %v, of which only %d are committed",
				now.end, now.committed)
		}
	}
}

// withoutLease returns an in-sync replica whose answers do not give the node a lease at present.
func (m *monitor) withoutLease(inSync []wire.NodeID, epoch uint64) (id wire.NodeID, found bool) {
	renewed, now := false, m.d.host.Now()
	for _, other := range inSync {
		if other == m.d.node.ID() {
			continue
		}
		stamp := m.peer(other, epoch).stamp
		id = other
		found = true
		if stamp == 0 || now >= stamp+m.options.Lease {
			return id, true
		}
		renewed = renewed || stamp > m.primary.leaseFloor
	}
	return id, found && !renewed
}

// noticedJump is a jump of the wall clock after which the node must drop its lease.
const noticedJump = 150 * time.Millisecond

// ackedByAny reports whether any other member has acknowledged an entry as stored.
func (m *monitor) ackedByAny(entry replication.Position) bool {
	return slices.ContainsFunc(m.peers, func(p *peer) bool {
		return p.epoch == m.now.shard.Epoch && p.durable >= entry.Number
	})
}

// checkPrimary checks a primary after each step.
func (m *monitor) checkPrimary() {
	a, now, before, clock := &m.primary, &m.now, &m.before, m.d.host.Now()
	if now.shard.Epoch != before.shard.Epoch || before.term == 0 {
		a.since = clock
		a.fullSyncs = false
	}
	if now.term != before.term {
		// succeeds is set if the node continues the log of an earlier primary. That includes a
		// replica that TAKEOVER promotes in a shard that has never had one in sync.
		succeeds := before.shard.Revision > 0 ||
			(before.repl != nil && before.term == 0 && before.shard.ID == now.shard.ID)
		a.inherited = 0
		a.shortTo = 0
		if succeeds && now.epoch > 0 {
			a.inherited = now.repl.Origin().Number + 1 // the empty entry that begins the epoch
		}
	}
	ahead := time.Duration(m.d.node.Wall())*time.Millisecond - clock
	if ahead-a.wallAhead > noticedJump && before.epoch > 0 && before.epoch == now.epoch {
		a.leaseFloor = max(a.leaseFloor, clock)
	}
	a.wallAhead = ahead
	a.changes = m.changes
	if now.shard.Revision == 0 {
		return
	}
	if now.epoch == 0 {
		m.checkRestartedPrimary()
	} else {
		m.checkFollowers()
	}
	if now.repl.Serves() {
		m.checkServes()
	}
}

// checkServes checks a primary that executes commands. (R6)
func (m *monitor) checkServes() {
	now, clock := &m.now, m.d.host.Now()
	switch {
	case now.epoch == 0 || now.incomplete:
		m.fail("epoch", "serves in epoch %d, which belongs to an earlier boot, or with incomplete data",
			now.shard.Epoch)
	case now.committed < m.primary.inherited:
		m.fail("promotion", "serves with the commit point %d, before the first entry of its term, %d",
			now.committed, m.primary.inherited)
	case m.replica.promised && clock < m.replica.promisedAt+m.options.Grace:
		m.fail("grace", "serves %v after it started or answered another primary, but the grace is %v",
			clock-m.replica.promisedAt, m.options.Grace)
	case m.d.node.HoldsLease(clock):
		var buffer [8]wire.NodeID
		if id, found := m.withoutLease(m.others(buffer[:0]), now.shard.Epoch); found {
			m.fail("lease", "holds the lease at %v, but the last beacon that %s answered was sent at %v and those up to %v do not count",
				clock, m.nameOf(id), m.peer(id, now.shard.Epoch).stamp, m.primary.leaseFloor)
		}
	}
}

// checkFollowers checks what a primary decides about its replicas in a step. (R5, R7)
func (m *monitor) checkFollowers() {
	a, now := &m.primary, &m.now
	for i := range m.received {
		if answer := &m.received[i]; answer.Kind == tap.State && m.showsDivergence(answer) {
			m.peer(answer.Sender, answer.Epoch).diverged = true
		}
	}
	if m.hit(marks.FullSyncBegun) {
		if !slices.ContainsFunc(now.shard.Members, m.mayNeedFullSync) && m.trusted() {
			m.fail("needless full sync", "began a full sync, but every replica is in sync or can catch up from its log")
		}
		a.fullSyncs = true
	}
	if m.hit(marks.InSyncRemovalProposed) && !slices.ContainsFunc(now.shard.InSync, m.mayRemove) && !m.reconfigured() &&
		m.trusted() {
		m.fail("needless removal", "proposed to remove a replica from the in-sync set, but all of them answer and keep up")
	}
	m.checkJoining()
	revised := now.shard.Revision != m.before.shard.Revision || now.epoch != m.before.epoch
	proposes := m.hit(marks.InSyncJoinProposed) || m.hit(marks.InSyncRemovalProposed) || m.hit(marks.QuorumChecked)
	a.proposed = proposes || (a.proposed && !revised)
	m.checkAnnounced()
}

// checkJoining checks that a primary proposes only a member that has all entries which are or may
// be committed, and records which members that can be. (R7)
func (m *monitor) checkJoining() {
	a, now := &m.primary, &m.now
	if m.reconfigured() {
		a.joining = nil
	}
	if !m.hit(marks.InSyncJoinProposed) || m.reconfigured() {
		return
	}
	needed := max(m.before.committed, a.inherited)
	fit := slices.DeleteFunc(slices.Clone(now.shard.Members), func(id wire.NodeID) bool {
		return slices.Contains(now.shard.InSync, id) || m.peer(id, now.epoch).durable < needed
	})
	if len(fit) == 0 {
		m.fail("promotion", "proposed a member for the in-sync set, but none has acknowledged entry %d", needed)
	}
	if m.d.nodeLog.failure == nil { // otherwise the node could not propose it
		a.joining = append(a.joining, fit...)
	}
}

// showsDivergence reports whether a replica's answer is a reason for a full sync, or for its
// removal from the in-sync set.
func (m *monitor) showsDivergence(answer *tap.Message) bool {
	listed, inSync := m.now.shard.InSyncReplica(answer.Sender)
	switch at := answer.Applied; {
	case answer.SyncID != 0 && (!m.primary.fullSyncs || answer.Boot != listed.Boot):
		return true // it may have a part of a full sync that was meant for another boot
	case answer.Matched && answer.Boot == listed.Boot:
		return false
	case inSync && (answer.Since > listed.Boot || answer.End.Number < m.now.committed):
		return true
	default:
		return at.Epoch == 0 || at.Number < m.primary.backlog || m.options.Backlog < ampleBytes ||
			!m.history.Contains(m.now.end, at)
	}
}

func (m *monitor) mayNeedFullSync(id wire.NodeID) bool {
	return !slices.Contains(m.now.shard.InSync, id) &&
		(m.peer(id, m.now.epoch).diverged || m.primary.fullSyncs || m.options.Backlog < ampleBytes)
}

func (m *monitor) mayRemove(id wire.NodeID) bool {
	p := m.peer(id, m.now.epoch)
	heardAt := max(p.heardAt, m.primary.since)
	if p.busy && p.last.Boot == facts.ListedBoot(&m.now.shard, id) {
		heardAt = max(heardAt, p.busyAt)
	}
	// The primary removes a replica after five silent beats. The check accepts three, because the
	// primary counts beats and not time, and a change of the members cuts a beat short.
	silent := m.d.host.Now()-heardAt >= m.options.Lease*3/5
	mayLag := p.last.Match < m.now.end.Number && m.options.Lag < ampleBytes
	diskStalls := p.durable < p.matched && m.d.host.Now()-p.storedAt >= m.options.Lease*3/5
	tooSlow := silent || mayLag || diskStalls
	return id != m.d.node.ID() && (p.diverged || m.askedToLeave(p) || tooSlow)
}

// handsOver reports whether the node may be waiting for its successor to take over. It waits for
// five leases at most, and the sixth is slack.
func (m *monitor) handsOver() bool {
	return m.primary.leaseFloor > 0 && m.d.host.Now() < m.primary.leaseFloor+6*m.options.Lease
}

// maxNoticeDelay is how long a commit notice may wait for the next entry.
const maxNoticeDelay = 250 * time.Microsecond

// checkAnnounced checks that a primary announces in time that an acknowledgement has committed its
// whole log. Reads at the replicas would otherwise lag until the next beacon.
func (m *monitor) checkAnnounced() {
	a, now, clock := &m.primary, &m.now, m.d.host.Now()
	if now.committed > m.before.committed && now.committed == now.end.Number &&
		slices.ContainsFunc(m.received, func(answer tap.Message) bool {
			return answer.Kind == tap.State && answer.Match == now.committed && answer.Applied.Number < answer.Match &&
				slices.Contains(now.shard.InSync, answer.Sender)
		}) {
		a.unannounced = now.end
		a.announceBy = clock + maxNoticeDelay
	}
	restarted := func(answer tap.Message) bool { return answer.Kind == tap.State && !answer.Matched }
	announces := func(sent tap.Message) bool { return sent.Committed >= a.unannounced.Number }
	switch {
	case a.announceBy == 0:
	case m.reconfigured() || m.handsOver() || slices.ContainsFunc(m.received, restarted) ||
		slices.ContainsFunc(m.sent, announces):
		a.announceBy = 0
	case clock >= a.announceBy || m.d.node.NextDeadline() > a.announceBy:
		m.fail("commit notice", "committed entry %v and did not tell its replicas", a.unannounced)
	}
}
