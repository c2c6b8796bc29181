package cluster

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Invariant: a replica acknowledges only entries that it has, as its primary has them. It applies
// only committed entries, keeps the grace period that its answers promise, and erases no data that
// its primary may lack. The numbers R1 to R9 are those of package replication.

// fromPrimary is what a replica has received from a primary.
type fromPrimary struct {
	// boot is the primary's latest boot that has sent a message.
	boot uint64
	// echoed is the highest stamp that the replica has answered.
	echoed time.Duration
	// yielded is set once the primary has yielded. The stamps up to released promise nothing.
	yielded  bool
	released time.Duration
	// pages counts the pages of the full sync syncID that have arrived without a gap.
	syncID, pages uint64
	// lastPage is the last page of a full sync, if it has arrived.
	lastPage tap.Message
	// busyAt is when the member last said that it is in a long step, if busy is set.
	busy   bool
	busyAt time.Duration
}

// replicaAccount is the monitor's account of the node as a replica.
type replicaAccount struct {
	// If promised is set, the node must neither take over nor serve until a grace period after
	// promisedAt, because another member may hold a lease until then. promisedAt is when
	// replication began, or when the last beacon that the node answered arrived.
	promised   bool
	promisedAt time.Duration
	// heardAt is when the last message of a primary arrived.
	heardAt time.Duration
	// quiet is how long the node has run without a message or a takeover.
	quiet time.Duration
	// proposedAt is monitor.ran when the node last proposed itself or had no such proposal.
	proposedAt time.Duration
	// erased is the end of the data log after the step in which a full sync erased the data, or 0.
	// era is the sum of monitor.changes and the log's gaps then. If that sum changes, the records
	// may have been renumbered, and erased is meaningless.
	erased uint64
	era    int
	// saved is set if the data were saved to a file after savedAt mutations.
	saved   bool
	savedAt uint64
	// keys is the number of keys at the last step, and flushed the number of keys that this step
	// has flushed without a command, outside the obsolete copies of slots.
	keys, flushed int
	// forced is set once an operator has sent CLUSTER FAILOVER TAKEOVER, and reset once an operator
	// has sent CLUSTER RESET.
	forced, reset bool
}

// beginReplication is called when the node creates its replication machine.
func (m *monitor) beginReplication() {
	boot := m.d.node.Boot()
	// A boot enters the in-sync set only after it has replicated. If the set already lists this
	// number or a higher one, an earlier run has used it.
	if m.before.repl == nil && boot > 1 && facts.ListedBoot(&m.now.shard, m.d.node.ID()) >= boot {
		m.fail("boot number", "replicates as boot %d, which an earlier run has used", boot)
	}
	m.checkRecovered()
	a, now := &m.replica, m.d.host.Now()
	// The primary's yield may arrive in the step in which replication starts.
	yielded := slices.ContainsFunc(m.received, func(message tap.Message) bool { return message.Kind == tap.Yield })
	a.promised = m.now.shard.Revision > 0 && !yielded
	a.promisedAt = now
	m.before = member{committed: m.now.committed}
	m.primary.backlog = m.now.applied.Number
	m.primary.restart = restartAccount{began: now, members: m.now.shard.Members}
}

func (m *monitor) receiveFromPrimary(p *peer, message *tap.Message) {
	a, now := &m.replica, m.d.host.Now()
	a.heardAt = now
	a.quiet = 0
	p.boot = max(p.boot, message.Boot)
	switch message.Kind {
	case tap.Sync:
	case tap.Yield:
		restarted := message.Epoch != m.now.shard.Epoch || message.Boot > facts.ListedBoot(&m.now.shard, message.Sender)
		if restarted || message.Stamp >= p.echoed {
			p.yielded = true
			p.released = max(p.stamp, message.Stamp)
			a.promised = false
		}
	default:
		if message.Stamp > p.stamp {
			p.stamp = message.Stamp
			p.stampAt = now
		}
		if message.Kind == tap.Page && message.Pages == 0 && message.SyncID > p.syncID {
			p.syncID = message.SyncID
			p.pages = 0
		}
		if message.Kind == tap.Page && message.SyncID == p.syncID && message.Pages == p.pages {
			p.pages++
		}
		if message.Last {
			p.lastPage = *message
		}
	}
}

// checkAck checks a replica's state message. (R1, R4, R6, R7)
func (m *monitor) checkAck(ack *tap.Message) {
	now, h := &m.now, m.history
	p := m.peer(now.shard.Primary, ack.Epoch)
	if ack.Stamp > p.stamp {
		m.fail("epoch", "answered a beacon of %v, which its primary has not sent it in epoch %d", ack.Stamp, ack.Epoch)
	}
	if ack.Stamp > p.echoed {
		p.echoed = ack.Stamp
		if ack.Stamp == p.stamp && ack.Stamp > p.released {
			m.replica.promised = true
			m.replica.promisedAt = p.stampAt
		}
	}
	end := now.end
	if restarted := p.boot > facts.ListedBoot(&now.shard, now.shard.Primary); restarted && ack.End != end {
		end = m.d.orDump(end)
	}
	switch {
	case now.incomplete && ack.End != replication.Position{}, !now.incomplete && (ack.Applied != m.nextRead() || ack.End != end):
		m.fail("acknowledged entry", "reported %v applied of %v, but has %v of %v, incomplete: %t",
			ack.Applied, ack.End, now.applied, end, now.incomplete)
	case (now.repl.IntactSince(topology.InSyncReplica{Boot: ack.Since - 1}) && ack.Since > 0) ||
		!now.repl.IntactSince(topology.InSyncReplica{Boot: ack.Since}):
		m.fail("intact log", "told its primary that it has lost nothing since boot %d, which is not what it found at its start",
			ack.Since)
	}
	if !ack.Matched || !m.trusted() {
		return
	}
	if match, known := h.At(ack.Epoch, ack.Match); (known && !h.Contains(now.end, match)) || ack.Durable > ack.Match {
		m.fail("acknowledged entry", "acknowledged entry %v, and %d as stored, but its log ends at %v",
			match, ack.Durable, now.end)
	}
	for i := range m.received {
		page := &m.received[i]
		acknowledged := page.Kind == tap.Page && page.Epoch == ack.Epoch && page.SyncID == ack.SyncID &&
			page.Pages < ack.Pages
		if acknowledged && now.end.Number < page.After.Number {
			m.fail("acknowledged entry", "acknowledged a page that follows entry %v, but its log ends at %v",
				page.After, now.end)
		}
	}
	if now.incomplete {
		return
	}
	if last := &p.lastPage; last.Last && last.SyncID == ack.SyncID && ack.Pages <= last.Pages {
		return // the primary still waits for the full sync to reach the disk
	} else if last.Last && last.SyncID == ack.SyncID && !m.fullSyncOnDisk() {
		m.fail("stored entry", "acknowledged the last page of a full sync that is not on its disk")
	}
	if entry, known := h.At(ack.Epoch, ack.Durable); known {
		m.checkStored("acknowledged", entry)
	}
}

// fullSyncOnDisk reports whether a power loss would keep the node's last full sync.
func (m *monitor) fullSyncOnDisk() bool {
	a, log := &m.replica, m.disk.log
	if a.erased == 0 || !m.logOpen() || a.era != m.changes+log.Gaps {
		return true
	}
	return log.Synced.Record >= a.erased && !log.Synced.Boot.Void && !log.Synced.Gap
}

// checkSyncedAck checks a replica's answer for WAITAOF or a migration.
func (m *monitor) checkSyncedAck(ack *tap.Message) {
	if ack.Synced == 0 {
		if m.logOpen() {
			m.fail("stored entry", "declined to sync, although it keeps a data log")
		}
		return
	}
	entry, known := m.history.At(ack.Epoch, ack.Synced)
	if !m.logOpen() {
		m.fail("stored entry", "reported entry %v as synced, but keeps no data log", entry)
	} else if v := &m.disk.log.Synced; known && m.trusted() && (!m.onDisk(writeTime{}) || !m.history.Contains(v.End, entry)) {
		m.fail("stored entry", "reported entry %v as synced, but its synced log ends at %v, gap: %t",
			entry, v.End, v.Gap)
	}
}

// checkReplica checks what a node has done as a replica in a step.
func (m *monitor) checkReplica() {
	now, before := &m.now, &m.before
	erased := m.hit(marks.FullSyncErased)
	if erased {
		m.checkErased()
	}
	if erased || before.incomplete || m.hit(marks.HistoryBegun) {
		m.primary.backlog = now.end.Number
	}
	last := &m.d.cluster.promises.acknowledged[m.d.index]
	kept := last.by != nil && last.by.history == m.history && m.history.Contains(before.end, last.entry)
	startsOver := last.by == m && (erased || now.incomplete)
	truncated := (last.by == m || kept) && !m.history.Contains(now.end, last.entry)
	if startsOver || truncated {
		last.entry = replication.Position{} // a later primary has released it from that promise
	}
	if before.repl != nil && before.term == 0 {
		switch {
		case now.shard.ID != before.shard.ID:
			m.checkLeft()
		// A node may be promoted and deposed in one step, and applies its whole log in between.
		case now.term > 0 || m.hit(marks.Demoted) || erased:
		case !before.incomplete:
			m.checkLog()
		case now.end != before.end:
			m.checkSyncOrder()
		}
	}
	m.checkTakeover()
	m.replica.keys = m.d.node.Space().Len()
}

// nextRead returns the position of the data that a replica's next read will see. That read waits
// for a suspended script, after which the replica applies what has been committed meanwhile.
func (m *monitor) nextRead() replication.Position {
	if m.d.node.ScriptSuspended() && m.now.committed > m.now.applied.Number {
		return m.now.repl.CommittedAt()
	}
	return m.now.applied
}

// checkLog checks how a replica's log and data have changed outside a full sync. (R1, R4)
func (m *monitor) checkLog() {
	now, before, h := &m.now, &m.before, m.history
	sentEntries := func(message tap.Message) bool {
		return message.Kind == tap.Entries && message.Epoch >= before.shard.Epoch && message.Epoch <= now.shard.Epoch
	}
	switch {
	case now.end != before.end && !slices.ContainsFunc(m.received, sentEntries):
		m.fail("epoch", "changed the end of its log from %v to %v without entries from the primary of epoch %d",
			before.end, now.end, now.shard.Epoch)
	case now.committed > now.applied.Number && !m.d.node.ScriptSuspended():
		m.fail("applied entry", "has advanced its commit point to %d, but has applied only %v of %v",
			now.committed, now.applied, now.end)
	case !m.trusted():
	case now.applied != before.applied && !h.Committed(now.applied):
		m.fail("applied entry", "applied entry %v, which is not committed", now.applied)
	case now.committed > before.committed && !h.Committed(now.repl.CommittedAt()):
		m.fail("applied entry", "takes entry %v for committed, but it is not", now.repl.CommittedAt())
	case now.end != before.end && !h.Contains(now.end, before.applied):
		m.fail("applied entry", "has applied entry %v, but continues its log with %v", before.applied, now.end)
	}
}

// checkSyncOrder checks a replica that has taken entries during a full sync. It must have all pages
// that precede them, because a page fits only the data from which it was read.
func (m *monitor) checkSyncOrder() {
	p := m.peer(m.now.shard.Primary, m.now.shard.Epoch)
	if !m.reconfigured() && !slices.ContainsFunc(m.received, func(message tap.Message) bool {
		return message.Kind == tap.Entries && (message.SyncID != p.syncID || message.Pages <= p.pages)
	}) {
		m.fail("full sync", "took the entries up to %v, although it lacks page %d, which precedes them",
			m.now.end, p.pages)
	}
}

// checkErased checks a step in which a full sync has erased the node's data. (R7)
func (m *monitor) checkErased() {
	a, now, before, h := &m.replica, &m.now, &m.before, m.history
	a.erased = 0
	if m.logOpen() {
		a.erased = m.disk.log.Written.Record
		a.era = m.changes + m.disk.log.Gaps
	}
	if id := m.d.node.ID(); slices.Contains(now.shard.InSync, id) && slices.Contains(before.shard.InSync, id) {
		m.fail("erased data", "erased its data for a full sync while it is in the in-sync set")
	}
	hadKeys := !before.incomplete && before.shard.ID == now.shard.ID && a.keys > 0
	savedThem := a.saved && a.savedAt == m.writes.beforeStep
	if !hadKeys || savedThem || !m.trusted() {
		return
	}
	// The node must save its keys if its primary lacks committed entries of them. Commits of later
	// epochs do not count: the primary has then been deposed, and cannot know of them.
	committed := h.LastCommitted(before.applied, now.shard.Epoch)
	kept, known := h.At(now.shard.Epoch, committed.Number)
	if before.applied.Epoch == 0 || (known && committed.Epoch > 0 && kept != committed) {
		m.fail("erased data", "erased %d keys at position %v without saving them, although its primary lacks committed entries of them",
			a.keys, before.applied)
	}
}

// forgottenAfter is how long after its primary's last message a replica may assume that the primary
// still has the data.
const forgottenAfter = 5 * time.Second

// hasObsoleteCopy reports whether a replica that leaves its shard may delete a slot's keys even if
// its primary has long been silent. It may if the keys were staged by an unfinished migration. It
// also may if it stays in the cluster, and the configuration places the slot in another shard than
// the node's new one.
func (m *monitor) hasObsoleteCopy(slot slots.Slot) bool {
	node := m.d.node
	before, state := m.d.facts.Configured, node.State()
	own, _ := state.ShardOf(node.ID())
	home := state.Placement(slot).Home.Shard
	sameCluster := before != nil && before.Cluster == state.Cluster
	listedElsewhere := sameCluster && !home.IsZero() && home != own.ID
	return node.Space().Labels().At(slot).State == keyspace.Staged || listedElsewhere
}

// countFlushed counts the keys that a mutation without a command is about to flush. Deletions of
// single keys do not count, because checkDeletion in package history checks that each is an expiry
// or an eviction.
func (m *monitor) countFlushed(mutation *keyspace.Mutation) {
	switch space, repl := m.d.node.Space(), m.d.node.Replication(); {
	case repl != nil && repl.Applied().Number < repl.End().Number: // an entry from its primary
	case mutation.Kind == keyspace.FlushAll:
		m.replica.flushed += space.Len()
	case mutation.Kind == keyspace.FlushSlot && !m.hasObsoleteCopy(mutation.Slot):
		m.replica.flushed += space.Count(mutation.Slot)
	}
}

// checkLeft checks a step in which a replica has left its shard.
func (m *monitor) checkLeft() {
	a := &m.replica
	alone := len(m.now.shard.Members) == 1
	if m.now.term == 0 && !m.now.shard.ID.IsZero() && !m.now.incomplete && !m.hit(marks.FullSyncErased) {
		m.fail("full sync", "has moved to another shard, but takes the data of its old one for complete")
	}
	unheard := m.d.host.Now() - a.heardAt
	deletedCopy := a.keys > 0 && a.flushed > 0 && m.d.node.Space().Len() == 0 && !m.before.incomplete
	if alone && deletedCopy && !a.reset && unheard > forgottenAfter {
		m.fail("erased data", "was forgotten and deleted %d keys, although it has not heard its primary for %v",
			a.flushed, unheard)
	}
}

// checkProposalEnds checks that a replica does not wait for a proposal that is superseded or has
// timed out, because it ignores its primary meanwhile. (R6)
func (m *monitor) checkProposalEnds() {
	a, now := &m.replica, &m.now
	asked := a.forced || m.handover.urged
	// The wait has no limit if an operator or the primary has asked for the takeover. Nor has it if
	// the node's boot number was used before, because the node then leaves its shard and stops.
	if !now.takesOver || now.repl.BootReused() || asked || m.peer(now.shard.Primary, now.shard.Epoch).yielded {
		a.proposedAt = m.ran
	} else if now.shard.Revision != m.before.shard.Revision || m.ran-a.proposedAt > 2*m.raft.ProposalTimeout {
		m.fail("failover", "still waits for its proposal to take over, which is %v old, at revision %d",
			m.ran-a.proposedAt, now.shard.Revision)
	}
}

// checkTakeover checks that a replica proposes itself neither too early nor too late. (R5, R8)
func (m *monitor) checkTakeover() {
	a, now, clock := &m.replica, &m.now, m.d.host.Now()
	beat := m.options.Lease / beatsPerLease
	a.quiet += m.lastStep
	listed, inSync := now.shard.InSyncReplica(m.d.node.ID())
	delay, automatic := m.settings.Takeover()
	eligible := now.term == 0 && inSync && !now.incomplete && now.repl.IntactSince(listed)
	if !m.hit(marks.TakeoverProposed) {
		m.checkProposalEnds()
		proposing := now.takesOver || m.before.takesOver
		mayPropose := eligible && automatic && m.d.node.BootDurable()
		if !mayPropose || proposing || m.reconfigured() {
			a.quiet = 0
		} else if a.quiet > 2*(m.options.Grace+time.Duration(delay+2)*beat) {
			m.fail("failover", "is in sync and has not heard its primary for %v, but does not take over", a.quiet)
		}
		return
	}
	a.quiet = 0
	a.proposedAt = m.ran
	switch p := m.peer(now.shard.Primary, now.shard.Epoch); {
	case now.term > 0: // it is the only voter
	case !eligible:
		m.fail("promotion", "proposed itself as the primary, although it is not in sync or may have lost entries")
	case p.yielded && !a.promised:
	case a.promised && clock < a.promisedAt+m.options.Grace:
		m.fail("grace", "proposed itself %v after it started or answered its primary, but the grace is %v",
			clock-a.promisedAt, m.options.Grace)
	case p.busy && clock < p.busyAt+m.options.Grace-beat && !p.yielded:
		m.fail("grace", "proposed itself %v after its primary said that it is in a long step", clock-p.busyAt)
	case !automatic && !p.yielded:
		m.fail("promotion", "proposed itself as the primary, although automatic failover is off")
	}
}
