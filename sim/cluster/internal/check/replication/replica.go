package replication

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// Invariant: a replica acknowledges only entries that it has, as its primary has them. It applies
// only committed entries, keeps the grace period that its answers promise, and erases no data that
// its primary may lack.

// replica checks one boot as a replica.
type replica struct {
	*monitor.Monitor
	senders []*sender
	// If promised is set, the node must neither take over nor serve until a grace period after
	// promisedAt, because another member may hold a lease until then. promisedAt is when
	// the boot began, or when the last beacon that the node answered arrived.
	promised   bool
	promisedAt time.Duration
	// erased is the end of the data log after the step in which a full sync erased the data, or 0.
	// era is the sum of Monitor.Changes and the log's gaps then. If that sum changes, the records
	// may have been renumbered, and erased is meaningless.
	erased uint64
	era    int
	// saved is set if the data were saved to a file after savedAt mutations.
	saved   bool
	savedAt uint64
	// keys is the number of keys at the last step.
	keys int
	// ackLimit is the end of the log after the first step in which a message arrived although the
	// sync was overdue. It is zero otherwise.
	ackLimit replication.Position
}

// sender is what a node has received from a member in one epoch, apart from the answers in
// monitor.Peer.
type sender struct {
	id    wire.NodeID
	epoch uint64
	// stamp is the highest stamp received, and stampAt when it first arrived.
	stamp, stampAt time.Duration
	// boot is the primary's latest boot that has sent a message.
	boot uint64
	// echoed is the highest stamp that the replica has answered.
	echoed time.Duration
	// yielded is set once the primary has yielded. The stamps up to released promise nothing.
	yielded  bool
	released time.Duration
	// pages counts the pages of the full sync syncID that have arrived without a gap.
	syncID, pages uint64
	// lastPages has the number of the last page of each full sync, once that page has arrived. The
	// pages of an abandoned full sync can arrive after those of the next one.
	lastPages map[uint64]uint64
}

func (b *replica) from(id wire.NodeID, epoch uint64) *sender {
	for _, s := range slices.Backward(b.senders) {
		if s.epoch == epoch && s.id == id {
			return s
		}
	}
	b.senders = append(b.senders, &sender{id: id, epoch: epoch, lastPages: map[uint64]uint64{}})
	return b.senders[len(b.senders)-1]
}

// beginReplication is called when the node creates its replication machine.
func (b *replica) beginReplication() {
	boot := b.Boot()
	// A boot enters the in-sync set only after it has replicated. If the set already lists this
	// number or a higher one, an earlier run has used it.
	if b.Before.Repl == nil && boot > 1 && facts.ListedBoot(&b.Now.Shard, b.ID()) >= boot {
		b.Failf("boot number", "replicates as boot %d, which an earlier run has used", boot)
	}
	// The primary's yield may arrive in the step in which replication starts.
	yielded := slices.ContainsFunc(b.Received, func(message tap.Message) bool { return message.Kind == tap.Yield })
	b.promised = b.Now.Shard.Revision > 0 && !yielded
	if b.Before.Repl != nil {
		b.promisedAt = b.Clock
	}
}

// isBound reports whether the node's grace period is running.
func (b *replica) isBound() bool { return b.promised && b.Clock < b.promisedAt+b.Limits.Grace }

func (b *replica) beginStep(step *facts.Step) {
	if e, ok := step.Event.(*core.DiscardedSaved); ok {
		b.saved = !e.Failed
		b.savedAt = b.Writes.Last.Count
	}
}

func (b *replica) receiveFromPrimary(message *tap.Message) {
	p := b.from(message.Sender, message.Epoch)
	now := b.Clock
	p.boot = max(p.boot, message.Boot)
	switch message.Kind {
	case tap.Sync:
	case tap.Yield:
		restarted := message.Epoch != b.Now.Shard.Epoch || message.Boot > facts.ListedBoot(&b.Now.Shard, message.Sender)
		if restarted || message.Stamp >= p.echoed {
			p.yielded = true
			p.released = max(p.stamp, message.Stamp)
			b.promised = false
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
			p.lastPages[message.SyncID] = message.Pages
		}
	}
}

// checkAck checks a replica's state message. (R1, R4, R6, R7)
func (b *replica) checkAck(ack *tap.Message) {
	now, h := &b.Now, b.History
	p := b.from(now.Shard.Primary, ack.Epoch)
	if ack.Stamp > p.stamp {
		b.Failf("epoch", "answered a beacon of %v, which its primary has not sent it in epoch %d", ack.Stamp, ack.Epoch)
	}
	if ack.Stamp > p.echoed {
		p.echoed = ack.Stamp
		if ack.Stamp == p.stamp && ack.Stamp > p.released {
			b.promised = true
			b.promisedAt = p.stampAt
		}
	}
	end := now.End
	restarted := p.boot > facts.ListedBoot(&now.Shard, now.Shard.Primary)
	if restarted && ack.End != end {
		end = b.OrDump(end)
	}
	switch {
	case now.Incomplete && ack.End != replication.Position{}, !now.Incomplete && (ack.Applied != b.nextRead() || ack.End != end):
		b.Failf("acknowledged entry", "reported %v applied of %v, but has %v of %v, incomplete: %t",
			ack.Applied, ack.End, now.Applied, end, now.Incomplete)
	case (now.Repl.Status().IntactSince(topology.InSyncReplica{Boot: ack.Since - 1}) && ack.Since > 0) ||
		!now.Repl.Status().IntactSince(topology.InSyncReplica{Boot: ack.Since}):
		b.Failf("intact log", "told its primary that it has lost nothing since boot %d, which is not what it found at its start",
			ack.Since)
	}
	if restarted && !ack.Matched {
		b.checkCompetingLog(ack)
	}
	if !ack.Matched || !b.Trusted() {
		return
	}
	b.checkUnsynced(ack)
	if match, known := h.At(ack.Epoch, ack.Match); (known && !h.Contains(now.End, match)) || ack.Durable > ack.Match {
		b.Failf("acknowledged entry", "acknowledged entry %v, and %d as stored, but its log ends at %v",
			match, ack.Durable, now.End)
	}
	for i := range b.Received {
		page := &b.Received[i]
		acknowledged := page.Kind == tap.Page && page.Epoch == ack.Epoch && page.SyncID == ack.SyncID &&
			page.Pages < ack.Pages
		if acknowledged && now.End.Number < page.After.Number {
			b.Failf("acknowledged entry", "acknowledged a page that follows entry %v, but its log ends at %v",
				page.After, now.End)
		}
	}
	if now.Incomplete {
		return
	}
	if last, arrived := p.lastPages[ack.SyncID]; arrived && ack.Pages <= last {
		return // the primary still waits for the full sync to reach the disk
	} else if arrived && !b.fullSyncOnDisk() {
		b.Failf("stored entry", "acknowledged the last page of a full sync that is not on its disk")
	}
	if entry, known := h.At(ack.Epoch, ack.Durable); known {
		b.Stores.Emit(monitor.StoredEntry{Verb: "acknowledged", Entry: entry})
	}
}

// checkCompetingLog checks a replica that tells its restarted primary that its whole log is synced.
// The primary may then make it the only in-sync member. (R9)
func (b *replica) checkCompetingLog(answer *tap.Message) {
	now := &b.Now
	listed, inSync := now.Shard.InSyncReplica(b.ID())
	competes := !now.Incomplete && now.End.Epoch > 0 && !(inSync && now.Repl.Status().IntactSince(listed))
	if !competes || answer.Durable < answer.Match || !b.LogOpen() || !b.Trusted() {
		return
	}
	if synced := &b.Disk.Log.Synced; synced.Gap || synced.Boot.Void || facts.Precedes(synced.End, now.End) {
		b.Failf("stored entry", "told its restarted primary that its log is synced up to %v, but a power loss would leave %v, gap: %t",
			now.End, synced.End, synced.Gap)
	}
}

// checkUnsynced checks that a replica acknowledges no entry that has arrived since its sync became
// overdue.
func (b *replica) checkUnsynced(ack *tap.Message) {
	limited := b.ackLimit.Epoch > 0 && b.mustLimitAcks()
	if limited && !b.Excuses(spec.UnsyncedWrites) && ack.Durable > b.ackLimit.Number {
		b.Failf("unsynced writes", "acknowledged entry %d, although a record had been unsynced for %v when its log ended at %v",
			ack.Durable, spec.MaxUnsyncedAge, b.ackLimit)
	}
}

// mustLimitAcks reports whether the node is a replica whose sync is overdue, and has followed one
// log throughout the step.
func (b *replica) mustLimitAcks() bool {
	inFullSync := b.Now.Incomplete || b.Before.Incomplete || b.Hit(marks.FullSyncErased)
	return b.SyncOverdue() && b.Now.Term == 0 && !inFullSync && !b.ShardChanged()
}

// recordAckLimit is called after each step.
func (b *replica) recordAckLimit() {
	if !b.mustLimitAcks() {
		b.ackLimit = replication.Position{}
	} else if b.ackLimit.Epoch == 0 && len(b.Received) > 0 {
		b.ackLimit = b.Now.End
	}
}

// fullSyncOnDisk reports whether a power loss would keep the node's last full sync.
func (b *replica) fullSyncOnDisk() bool {
	log := b.Disk.Log
	if b.erased == 0 || !b.LogOpen() || b.era != b.Changes+log.Gaps {
		return true
	}
	return log.Synced.Record >= b.erased && !log.Synced.Boot.Void && !log.Synced.Gap
}

// checkSyncedAck checks a replica's answer for WAITAOF or a migration.
func (b *replica) checkSyncedAck(ack *tap.Message) {
	if ack.Synced == 0 {
		if b.LogOpen() {
			b.Failf("stored entry", "declined to sync, although it keeps a data log")
		}
		return
	}
	entry, known := b.History.At(ack.Epoch, ack.Synced)
	if !b.LogOpen() {
		b.Failf("stored entry", "reported entry %v as synced, but keeps no data log", entry)
	} else if v := &b.Disk.Log.Synced; known && b.Trusted() && (!b.OnDisk(monitor.WriteTime{}) || !b.History.Contains(v.End, entry)) {
		b.Failf("stored entry", "reported entry %v as synced, but its synced log ends at %v, gap: %t",
			entry, v.End, v.Gap)
	}
}

// checkReplica checks what a node has done as a replica in a step.
func (b *replica) checkReplica() {
	now, before := &b.Now, &b.Before
	erased := b.Hit(marks.FullSyncErased)
	if erased {
		b.checkErased()
	}
	if before.Repl != nil && before.Term == 0 {
		switch {
		case now.Shard.ID != before.Shard.ID:
			b.checkLeft()
		// A node may be promoted and deposed in one step, and applies its whole log in between.
		case now.Term > 0 || b.Hit(marks.Demoted) || erased:
		case !before.Incomplete:
			b.checkLog()
		case now.End != before.End:
			b.checkSyncOrder()
		}
	}
	if b.Hit(marks.TakeoverProposed) {
		b.checkTakeover()
	}
	b.recordAckLimit()
	b.keys = b.Space().Len()
}

// nextRead returns the position of the data that a replica's next read will see. That read waits
// for a suspended script, after which the replica applies what has been committed meanwhile.
func (b *replica) nextRead() replication.Position {
	if b.ScriptSuspended() && b.Now.Committed > b.Now.Applied.Number {
		return b.Now.Repl.Status().CommittedAt
	}
	return b.Now.Applied
}

// checkLog checks how a replica's log and data have changed outside a full sync. (R1, R4)
func (b *replica) checkLog() {
	now, before, h := &b.Now, &b.Before, b.History
	sentEntries := func(message tap.Message) bool {
		return message.Kind == tap.Entries && message.Epoch >= before.Shard.Epoch && message.Epoch <= now.Shard.Epoch
	}
	switch {
	case now.End != before.End && !slices.ContainsFunc(b.Received, sentEntries):
		b.Failf("epoch", "changed the end of its log from %v to %v without entries from the primary of epoch %d",
			before.End, now.End, now.Shard.Epoch)
	case now.Committed > now.Applied.Number && !b.ScriptSuspended():
		b.Failf("applied entry", "has advanced its commit point to %d, but has applied only %v of %v",
			now.Committed, now.Applied, now.End)
	case !b.Trusted():
	case now.Applied != before.Applied && !h.Committed(now.Applied):
		b.Failf("applied entry", "applied entry %v, which is not committed", now.Applied)
	case now.Committed > before.Committed && !h.Committed(now.Repl.Status().CommittedAt):
		b.Failf("applied entry", "takes entry %v for committed, but it is not", now.Repl.Status().CommittedAt)
	case now.End != before.End && !h.Contains(now.End, before.Applied):
		b.Failf("applied entry", "has applied entry %v, but continues its log with %v", before.Applied, now.End)
	}
}

// checkSyncOrder checks a replica that has taken entries during a full sync. It must have all pages
// that precede them, because a page fits only the data from which it was read.
func (b *replica) checkSyncOrder() {
	p := b.from(b.Now.Shard.Primary, b.Now.Shard.Epoch)
	if !b.ShardChanged() && !slices.ContainsFunc(b.Received, func(message tap.Message) bool {
		return message.Kind == tap.Entries && (message.SyncID != p.syncID || message.Pages <= p.pages)
	}) {
		b.Failf("full sync", "took the entries up to %v, although it lacks page %d, which precedes them",
			b.Now.End, p.pages)
	}
}

// checkErased checks a step in which a full sync has erased the node's data. (R7)
func (b *replica) checkErased() {
	now, before, h := &b.Now, &b.Before, b.History
	b.erased = 0
	if b.LogOpen() {
		b.erased = b.Disk.Log.Written.Record
		b.era = b.Changes + b.Disk.Log.Gaps
	}
	if id := b.ID(); slices.Contains(now.Shard.InSync, id) && slices.Contains(before.Shard.InSync, id) {
		b.Failf("erased data", "erased its data for a full sync while it is in the in-sync set")
	}
	hadKeys := !before.Incomplete && before.Shard.ID == now.Shard.ID && b.keys > 0
	savedThem := b.saved && b.savedAt == b.Writes.BeforeStep
	if !hadKeys || savedThem || !b.Trusted() {
		return
	}
	// The node must save its keys if its primary lacks committed entries of them. Commits of later
	// epochs do not count: the primary has then been deposed, and cannot know of them.
	committed := h.LastCommitted(before.Applied, now.Shard.Epoch)
	kept, known := h.At(now.Shard.Epoch, committed.Number)
	if before.Applied.Epoch == 0 || (known && committed.Epoch > 0 && kept != committed) {
		b.Failf("erased data", "erased %d keys at position %v without saving them, although its primary lacks committed entries of them",
			b.keys, before.Applied)
	}
}

// checkLeft checks a step in which a replica has left its shard.
func (b *replica) checkLeft() {
	if b.Now.Term == 0 && !b.Now.Shard.ID.IsZero() && !b.Now.Incomplete && !b.Hit(marks.FullSyncErased) {
		b.Failf("full sync", "has moved to another shard, but takes the data of its old one for complete")
	}
}

// checkTakeover checks a replica that has proposed itself as the primary in this step. (R5, R8)
func (b *replica) checkTakeover() {
	now, clock := &b.Now, b.Clock
	listed, inSync := now.Shard.InSyncReplica(b.ID())
	eligible := inSync && !now.Incomplete && now.Repl.Status().IntactSince(listed)
	switch p := b.from(now.Shard.Primary, now.Shard.Epoch); {
	case now.Term > 0: // it is the only voter
	case !eligible:
		b.Failf("promotion", "proposed itself as the primary, although it is not in sync or may have lost entries")
	case p.yielded && !b.promised:
	case b.isBound():
		b.Failf("grace", "proposed itself %v after it started or answered its primary, but the grace is %v",
			clock-b.promisedAt, b.Limits.Grace)
	case !b.MayTakeOver() && !p.yielded && !b.Replaces:
		b.Failf("promotion", "proposed itself as the primary, although automatic failover is off")
	}
}
