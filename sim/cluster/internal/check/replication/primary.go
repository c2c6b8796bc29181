package replication

import (
	"slices"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// Invariant: a primary commits only what every in-sync replica has acknowledged to it, and holds
// the lease only as long as their answers allow.

// primary checks one boot as a primary.
type primary struct {
	*monitor.Monitor
	replica *replica
	restart restart
	// inherited is the number of the empty entry that begins the node's term. The node must commit
	// it before it serves, which also commits all entries of earlier terms. (R6)
	inherited uint64
	// tail is the end of the log before the node first served in its term. No client's write of the
	// term is in it, so it may commit below min-in-sync.
	tail uint64
	// proposedJoin is set if the node has proposed a member for the in-sync set at the current
	// revision. Package proposals checks that it commits nothing without that member.
	proposedJoin bool
	// waitedIn is the latest epoch in which the node, in any boot, was the primary beyond its grace period.
	waitedIn uint64
	// checkedChanges is Monitor.Changes at the last step.
	checkedChanges int
}

// beginReplication is called when the node creates its replication machine.
func (b *primary) beginReplication() {
	b.restart = restart{Monitor: b.Monitor, began: b.Clock, members: b.Now.Shard.Members}
}

// checkEpoch checks a node that starts to write entries in an epoch.
func (b *primary) checkEpoch() {
	now, h := &b.Now, b.History
	listed, _ := now.Shard.InSyncReplica(b.ID())
	if b.Trusted() && (listed.Boot != b.Boot() || (h.Epoch == now.Epoch && h.Writer != b.Monitor)) {
		b.Failf("epoch", "writes entries of epoch %d in boot %d, but that epoch belongs to another boot",
			now.Epoch, b.Boot())
	}
}

// others appends to buffer the replicas whose acknowledgements the node needed in this step: those
// that were in sync both before and after it, and those that the next revision adds. The node
// proposed the latter, so it must count them even before it learns that they were added. (R2)
func (b *primary) others(buffer []wire.NodeID) []wire.NodeID {
	for _, id := range b.Now.Shard.InSync {
		if id != b.ID() && (b.Before.Repl == nil || slices.Contains(b.Before.Shard.InSync, id)) {
			buffer = append(buffer, id)
		}
	}
	if newest := &b.History.Newest; newest.Epoch == b.Before.Shard.Epoch && newest.Revision == b.Now.Shard.Revision+1 {
		for _, id := range newest.InSync {
			if !slices.Contains(b.Now.Shard.InSync, id) {
				buffer = append(buffer, id)
			}
		}
	}
	return buffer
}

// checkCommit checks an advance of the commit point. (R2)
func (b *primary) checkCommit(at replication.Position) {
	now, before := &b.Now, &b.Before
	others := b.others(nil)
	for _, id := range others {
		if acked := max(b.Peer(id, now.Shard.Epoch).Durable, b.Peer(id, before.Shard.Epoch).Durable); acked < at.Number {
			b.Failf("commit point", "committed entry %v, but the in-sync replica %s has acknowledged only %d",
				at, b.Run.NameOf(id), acked)
		}
	}
	// Until the primary's own entry commits, a shorter log of a later epoch can win a restart. (R6)
	if now.Term == before.Term && at.Number < b.inherited && b.Trusted() {
		b.Failf("commit point", "committed the inherited entry %v without an entry of its own epoch %d", at, now.Epoch)
	}
	members, least := max(len(now.Shard.InSync), len(before.Shard.InSync)), max(b.MinInSync(), b.Limits.Minimum)
	switch {
	case now.Epoch != before.Epoch || b.checkedChanges != b.Changes:
	case len(now.Shard.InSync) == 1 && least > 1 && !b.proposedJoin && !b.ackedByAny(at):
		b.CommitsAlone.Emit(struct{}{})
	case members > 1 && members < least && at.Number > b.tail && !b.Alone():
		b.Failf("commit point", "committed entry %v with %d members in sync, but min-in-sync is %d", at, members, least)
	}
	if len(others) > 0 {
		b.Stores.Emit(monitor.StoredEntry{Verb: "committed", Entry: at})
	}
}

// frameSlack allows for the headers of a message, which Config.Scale does not make smaller.
const frameSlack = wire.Overhead + 128

func (b *primary) checkFrameSize(effect *core.Effect) {
	if effect.Kind != core.SendStream || wire.KindOf(effect.Bytes) != wire.KindReplication {
		return
	}
	if limit := b.Run.Scale.Of(wire.MaxFrame) + frameSlack; len(effect.Bytes) > limit {
		b.Failf("message size", "sent a replica %d bytes in one message, but the bus takes only %d", len(effect.Bytes), limit)
	}
}

// checkPrimaryMessage checks a message to a replica.
func (b *primary) checkPrimaryMessage(message *tap.Message) {
	now := &b.Now
	switch {
	case message.Committed > now.Committed:
		b.Failf("commit point", "announced the commit point %d, but has committed only %d",
			message.Committed, now.Committed)
	case now.Epoch == 0 && (message.Kind == tap.Entries || message.Kind == tap.Page):
		b.Failf("epoch", "sent entries in epoch %d, which belongs to an earlier boot", message.Epoch)
	case now.Epoch > 0 && message.Kind == tap.Yield:
		if now.Committed < now.End.Number && !b.mayBeStalled() {
			b.Failf("handover", "told its successor to take over with entries up to %v, of which only %d are committed",
				now.End, now.Committed)
		}
	}
}

// mayBeStalled reports whether a failed log can keep the node from storing entries.
func (b *primary) mayBeStalled() bool {
	return b.Driver.LogFailed(core.NodeLog) || b.Driver.LogFailed(core.DataLog) || b.DataLog().Repairing()
}

// ackedByAny reports whether any other member has acknowledged an entry as stored.
func (b *primary) ackedByAny(entry replication.Position) bool {
	return slices.ContainsFunc(b.Peers, func(p *monitor.Peer) bool {
		return p.Epoch == b.Now.Shard.Epoch && p.Durable >= entry.Number
	})
}

// checkPrimary checks a primary after each step.
func (b *primary) checkPrimary() {
	now, before := &b.Now, &b.Before
	if now.Term != before.Term {
		// succeeds is set if the node continues the log of an earlier primary. That includes a
		// replica that TAKEOVER promotes in a shard that has never had one in sync.
		succeeds := before.Shard.Revision > 0 ||
			(before.Repl != nil && before.Term == 0 && before.Shard.ID == now.Shard.ID)
		b.inherited = 0
		if succeeds && now.Epoch > 0 {
			b.inherited = now.Repl.Status().Origin.Number + 1 // the empty entry that begins the epoch
		}
		b.tail = b.inherited
		if !now.Repl.Serves() {
			b.tail = max(b.inherited, now.End.Number)
		}
	}
	b.checkedChanges = b.Changes
	if now.Shard.Revision == 0 {
		return
	}
	if now.Epoch == 0 {
		b.restart.checkRestartedPrimary()
	} else {
		b.recordJoining()
	}
	if b.succeedsItself() {
		b.replica.promised = false
	}
	if now.Repl.Serves() {
		b.checkServes()
	}
	b.recordWait()
}

// succeedsItself reports whether a restarted primary has begun an epoch right after one in which it had
// waited out its grace period. It has then promised nothing that its restart could have made it forget.
func (b *primary) succeedsItself() bool {
	before := &b.Before
	renews := before.Term > 0 && before.Epoch == 0 && b.Now.Epoch > 0 && b.Now.Shard.Revision == before.Shard.Revision+1
	return renews && before.Shard.Epoch == b.waitedIn
}

func (b *primary) recordWait() {
	if b.Now.Epoch > 0 && !b.replica.isBound() {
		b.waitedIn = b.Now.Epoch
	}
}

// checkServes checks a primary that executes commands. (R6)
func (b *primary) checkServes() {
	now, clock := &b.Now, b.Clock
	switch {
	case now.Epoch == 0 || now.Incomplete:
		b.Failf("epoch", "serves in epoch %d, which belongs to an earlier boot, or with incomplete data",
			now.Shard.Epoch)
	case now.Committed < b.inherited:
		b.Failf("promotion", "serves with the commit point %d, before the first entry of its term, %d",
			now.Committed, b.inherited)
	case b.replica.isBound():
		b.Failf("grace", "serves %v after it started or answered another primary, but the grace is %v",
			clock-b.replica.promisedAt, b.Limits.Grace)
	case b.HoldsLease(clock):
		var buffer [8]wire.NodeID
		if id, found := b.WithoutLease(b.others(buffer[:0]), now.Shard.Epoch); found {
			b.Failf("lease", "holds the lease at %v, but the last beacon that %s answered was sent at %v and those up to %v do not count",
				clock, b.Run.NameOf(id), b.Peer(id, now.Shard.Epoch).Stamp, b.Lease.Floor)
		}
	}
}

// recordJoining records whether the primary has proposed a member for the in-sync set.
func (b *primary) recordJoining() {
	if b.ShardChanged() {
		b.proposedJoin = false
	} else if b.Hit(marks.InSyncJoinProposed) && !b.Driver.LogFailed(core.NodeLog) { // or it cannot propose
		b.proposedJoin = true
	}
}
