package cluster

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
	"github.com/ember-cluster/ember/sim/cluster/internal/ancestry"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Invariant: a member has every committed entry when it joins the in-sync set or becomes the
// primary. If no member is sure of that, the one with the longest log becomes the primary, after
// every member that may have more has answered (R7 to R9 of package replication).

// promiseAccounts is what the monitors of all nodes share.
type promiseAccounts struct {
	histories map[historyName]*shardHistory
	// acknowledged is indexed by node.
	acknowledged []acknowledgement
	// ready has the attempts at atomic migrations whose target has said that it has all keys.
	ready     []readyAttempt
	proposals proposalAccount
	// nextProgress is when checkProgress looks at the nodes again.
	nextProgress time.Duration
}

func newPromiseAccounts(nodes int) promiseAccounts {
	return promiseAccounts{histories: map[historyName]*shardHistory{}, acknowledged: make([]acknowledgement, nodes)}
}

type historyName struct {
	shard      topology.ShardID
	generation uint64
}

// shardHistory is the account of one shard's log.
type shardHistory struct {
	ancestry.Tree
	// newest is the shard in the newest committed configuration.
	newest topology.Shard
	// epoch is the highest epoch in which entries were written, and writer the boot that did.
	epoch  uint64
	writer *monitor
	// committed is the last position that must survive. Only the primaries of lossEpoch and later
	// advance it, because that epoch began with an accepted loss.
	committed replication.Position
	lossEpoch uint64
	// damaged is set once a member's disk may have lost synced records.
	damaged bool
	moves   []slotMove
}

// historyOf returns the account of a shard's log in a configuration's generation.
func (c *Cluster) historyOf(state *topology.State, shard topology.ShardID) *shardHistory {
	histories, name := c.promises.histories, historyName{shard, state.Generation}
	if histories[name] == nil {
		histories[name] = &shardHistory{}
		// The shard has lived through `embernode recover`. Its members keep their logs, but the
		// account of the new generation starts empty, so it cannot compare their positions.
		if histories[historyName{shard, state.Generation - 1}] != nil {
			c.distrust(shard, "embernode recover")
		}
	}
	return histories[name]
}

// restartAccount is the account of a primary that has restarted and needs a new epoch.
type restartAccount struct {
	// began is when replication began, and members were the shard's members then.
	began   time.Duration
	members []wire.NodeID
	// asked is set once a restarted primary may continue with its own log: each live member has
	// answered it, or it has waited for intactWait leases, or an operator has sent TAKEOVER.
	asked bool
	// chose is set while a choice of the longest log that this node proposed may still commit.
	// longest is a position that the winner's log must reach. If the node has made several choices,
	// it is the lowest of theirs, because any of them may commit.
	chose   bool
	longest replication.Position
}

const (
	// intactWait is how many leases a primary with an intact log waits for a live member.
	intactWait = 10
	// restoredGap is a gap between boot numbers that only a restored directory has.
	restoredGap = 100
)

// checkRestartedPrimary checks a primary that does not own its epoch after each step.
func (m *monitor) checkRestartedPrimary() {
	a, now, node := &m.primary.restart, &m.now, m.d.node
	unheard := func(id wire.NodeID) bool { return id != node.ID() && !m.peer(id, now.shard.Epoch).answered }
	awaited := func(id wire.NodeID) bool {
		return unheard(id) && node.Health(id) != topology.Failed && slices.Contains(now.shard.Members, id)
	}
	a.asked = a.asked || m.replica.forced || m.d.host.Now() >= a.began+intactWait*m.options.Lease ||
		!slices.ContainsFunc(a.members, awaited)
	before := &m.before
	if now.end.Epoch == 0 && before.end.Epoch > 0 && before.shard.ID == now.shard.ID && !m.replica.forced {
		m.fail("epoch", "changed its data in the epoch of an earlier boot, and so gave up its position %v in the shard's log",
			before.end)
	}
	if m.reconfigured() {
		// The shard has changed, and the member with the longest log may have left it, so longest
		// no longer binds the winner. An earlier choice can still commit until the epoch or the
		// revision changes.
		pending := a.chose && m.before.shard.Epoch == now.shard.Epoch && m.before.shard.Revision == now.shard.Revision
		a.chose = pending || m.hit(marks.LongestLogChosen)
		a.longest = replication.Position{}
		return
	}
	if !m.hit(marks.LongestLogChosen) {
		return
	}
	// longest is the longest log that the node has certainly heard of. sawLog is set if it may have
	// heard of any position that is not just that of a dump.
	var longest replication.Position
	sawLog := false
	if !now.incomplete {
		longest = m.d.orDump(now.end)
		sawLog = now.end.Epoch > 0
	}
	for _, id := range now.shard.Members {
		p := m.peer(id, now.shard.Epoch)
		if facts.Precedes(longest, p.last.End) {
			longest = p.last.End
		}
		sawLog = sawLog || p.hasLog
		if boot := facts.ListedBoot(&now.shard, id); p.last.Boot > 0 && boot > 0 && p.last.Since <= boot {
			m.fail("promotion", "chose the longest log, although the in-sync replica %s has lost nothing", m.nameOf(id))
		}
	}
	if !a.chose || facts.Precedes(longest, a.longest) {
		a.chose = true
		a.longest = longest
	}
	restored := node.Boot() >= facts.ListedBoot(&now.shard, node.ID())+restoredGap
	for _, id := range now.shard.Members {
		mustHear := slices.Contains(now.shard.InSync, id) || !sawLog || restored
		if !m.replica.forced && (awaited(id) || (unheard(id) && mustHear)) {
			m.fail("promotion", "chose the longest log without having heard %s, which may have a longer one",
				m.nameOf(id))
		}
	}
}

// checkDecided checks a configuration change when the first node applies it.
func (c *Cluster) checkDecided(change topology.Command, before, after *topology.State) {
	for _, shard := range after.Shards() {
		was, _ := before.Shard(shard.ID)
		if shard.Revision == 0 || (shard.Revision == was.Revision && shard.Epoch == was.Epoch) {
			continue
		}
		h := c.historyOf(after, shard.ID)
		h.newest = shard
		reconfigure, ok := change.(topology.Reconfigure)
		promoted := facts.ListedBoot(&shard, shard.Primary) != facts.ListedBoot(&was, was.Primary) ||
			shard.Primary != was.Primary
		if promoted && ok && was.Revision > 0 {
			c.checkPromoted(&reconfigure, &was, h)
		}
		// After this promotion the shard may lack committed entries, so the account starts again.
		// That is so if the promotion is unclean or is not a Reconfigure, or if the in-sync set had
		// one member, which acknowledges writes that a failure of its data log may lose.
		if promoted && (!ok || reconfigure.Unclean || len(was.InSync) == 1) {
			h.committed = replication.Position{}
			h.lossEpoch = shard.Epoch
		}
		for _, id := range shard.InSync {
			m := c.monitorOf(id, facts.ListedBoot(&shard, id))
			joins := !slices.Contains(was.InSync, id) && id != shard.Primary
			switch {
			case m == nil || m.history != h || !m.trusted():
			case !joins && !(promoted && id == shard.Primary):
			case (m.now.incomplete && joins) || !h.Contains(m.now.end, h.committed):
				m.fail("promotion", "joined the in-sync set or became the primary in epoch %d, but its log ends at %v and lacks the committed entry %v", shard.Epoch, m.now.end, h.committed)
			case joins && !m.fullSyncOnDisk():
				m.fail("stored entry", "joined the in-sync set before its full sync was on its disk")
			}
		}
	}
	c.checkMigrationDecided(change, before)
}

// monitorOf returns the monitor of a boot of a replicating node, or nil if that boot has ended.
func (c *Cluster) monitorOf(id wire.NodeID, boot uint64) *monitor {
	if d := c.driverOf(id); d != nil && d.node.Boot() == boot && d.monitor.now.repl != nil {
		return d.monitor
	}
	return nil
}

// checkPromoted checks the grounds on which a change gives a shard a new primary, or a new boot of
// the same one.
func (c *Cluster) checkPromoted(change *topology.Reconfigure, was *topology.Shard, h *shardHistory) {
	at := slices.IndexFunc(change.InSync, func(listed topology.InSyncReplica) bool {
		return listed.Node == change.Primary
	})
	m := c.monitorOf(change.Primary, change.InSync[at].Boot)
	if m == nil || m.history != h {
		return
	}
	if !change.Unclean {
		if listed := facts.ListedBoot(was, change.Primary); change.Since > listed {
			m.fail("promotion", "continues as the primary as if nothing were lost, although it may have lost entries since boot %d",
				listed)
		} else if change.Primary == was.Primary && !m.primary.restart.asked {
			m.fail("promotion", "continues as the primary after a restart without having asked its replicas where their logs end")
		}
		return
	}
	old := c.driverOf(was.Primary)
	if old == nil || old.monitor.now.epoch > 0 || m.replica.forced {
		return
	}
	a := &old.monitor.primary.restart
	if a.chose && a.longest.Epoch > 0 && facts.Precedes(m.d.orDump(m.now.end), a.longest) {
		m.fail("promotion", "was chosen for the longest log, but its log ends at %v and another at %v",
			m.now.end, a.longest)
	}
}
