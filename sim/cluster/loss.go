package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
)

// This file decides when acknowledged writes may be lost, following docs/guarantees.md. A loss is
// allowed at the moment when a node resumes serving a shard, and lets keys go back to that node's
// data once. Other checks verify that those data are a prefix of the shard's history: "loaded data"
// for a restart, and "replica data" for a replica.
//
//	what happened                              which writes may be lost
//	a failover                                 those acknowledged under replication-ack async
//	every in-sync member lost its log's tail   those acknowledged before an fsync
//	a log was off, or a disk lost synced data  any that the best surviving member lacks
//	TAKEOVER                                   any that the promoted node lacks
//	a failed node's slots were reassigned      all in those slots (loss_unassigned.go)

// The reasons for a loss, as they appear in Audit.Lost.
const (
	lossAsync      = "failover under replication-ack async"
	lossUnsynced   = "every in-sync member lost unsynced writes"
	lossUnlogged   = "every in-sync member restarted, one without a data log"
	lossDamaged    = "a disk lost synced data"
	lossTakeover   = "CLUSTER FAILOVER TAKEOVER"
	lossReassigned = "the slots of a failed node were reassigned"
	lossViolation  = "a violation of the guarantees"
)

// allowedLoss is one occasion on which keys may go back to earlier versions.
type allowedLoss struct {
	reason string
	at     time.Duration
	shard  topology.ShardID
	// slots are the slots that the shard may have keys of, and open those that migrate key by key.
	slots, open slots.Set
	// staged are the slots whose surviving keys are from an unfinished migration, and may be
	// purged.
	staged slots.Set
	// stale are the slots whose label was lost, so that the surviving keys are of an earlier copy.
	stale slots.Set
	// async and unsynced say which of the shard's own writes may be lost. With total, any version
	// may be, even one that came from another shard.
	async, unsynced, total bool
	// replicated is set if the shard has had replicas. A write that its primary never synced may
	// then have been committed by a successor with a weaker policy, so longerLog alone sets the
	// limit.
	replicated bool
	// failedOver is when the shard's primary last changed, but at most allowedLosses.oldFormatAt.
	// Below format level 4 only the primary syncs the keys of a migration, so its successor may
	// lose those that came before with its unsynced records.
	failedOver time.Duration
	// partial has the keys that may survive as a part of a value, because a migration or a full
	// sync below format level 4 has copied them.
	partial map[string]bool
	// fragments has the keys that the node will delete because an unfinished full sync left them.
	fragments []string
	// slotsGivenUp is set if no key of the slots survives.
	slotsGivenUp bool
	// refusal, if not empty, says why the loss is not allowed after all.
	refusal string
}

// covers reports whether the loss may undo an event's mutations.
func (a *allowedLoss) covers(e *event) bool {
	return a.total || a.unsynced && e.at < a.failedOver || e.shard == a.shard && (a.async && e.to <= e.by.losses.asyncUntil || a.unsynced && (a.replicated || e.to <= e.by.ledger.committed))
}

// allowedLosses tracks what the shards may have lost. The slices are indexed by node.
type allowedLosses struct {
	// intactSince has the earliest boot since which the node has lost no record that it relied on.
	intactSince []uint64
	// unaware has the last boot that could not know of a loss, because both logs had failed.
	unaware []uint64
	// cause has the reason for a loss since the node was last in sync, if it went beyond unsynced
	// records.
	cause []string
	// rolledBack has the reason why the disk was replaced since the last boot, or "".
	rolledBack []string
	// takeover is set if the node has executed CLUSTER FAILOVER TAKEOVER and no epoch has come of
	// it yet.
	takeover []bool
	// lostEpoch has each shard's epoch up to which committed writes may be lost, even if a node
	// still reports them as committed.
	lostEpoch map[topology.ShardID]uint64
	// pending has the loss that each shard's next serving primary will reveal.
	pending map[topology.ShardID]*allowedLoss
	// lastServed has the boot that served each shard last.
	lastServed map[topology.ShardID]*driver
	// failedOver has the instant at which another node last began to serve each shard.
	failedOver map[topology.ShardID]time.Duration
	// oldFormatAt is when a node last applied a mutation below format level 4, or 0.
	oldFormatAt time.Duration
	// copiedInParts has the keys that a migration or a full sync has copied below format level 4.
	copiedInParts map[string]bool
	// async is set once a node has acknowledged writes without waiting for replicas.
	async bool
	// times has the instants of all allowed losses.
	times []time.Duration
	// totalIn has the shards that may have gone back to any earlier version.
	totalIn []topology.ShardID
	// undetected is set while a node runs on an older copy of its directory that its boot number
	// does not reveal, and is still listed as in sync from before.
	undetected []bool
}

func newAllowedLosses(nodes int) allowedLosses {
	return allowedLosses{
		intactSince: make([]uint64, nodes), unaware: make([]uint64, nodes), cause: make([]string, nodes), rolledBack: make([]string, nodes), takeover: make([]bool, nodes), lostEpoch: map[topology.ShardID]uint64{},
		undetected: make([]bool, nodes), copiedInParts: map[string]bool{},
		pending: map[topology.ShardID]*allowedLoss{}, lastServed: map[topology.ShardID]*driver{},
		failedOver: map[topology.ShardID]time.Duration{},
	}
}

// bootLosses is what one boot contributes to allowedLosses.
type bootLosses struct {
	// relied is the last data log record that the node may have acknowledged without an fsync.
	relied uint64
	// asyncUntil is the ledger offset up to which replies did not wait for replicas.
	asyncUntil int
	// servedEpoch is the latest epoch in which the node has served as a primary, and servedFrom is
	// when it began to.
	servedEpoch uint64
	servedFrom  time.Duration
	// servedTerm is the node's term as primary in that epoch.
	servedTerm uint64
	// sawFailed has the members that the node considered failed while it chose the next primary.
	sawFailed []topology.NodeID
	// oldFullSync is set during a full sync that began below format level 4.
	oldFullSync bool
}

// recordOldFormat records what a mutation below format level 4 allows a later loss to do.
func (d *driver) recordOldFormat(mutation *keyspace.Mutation) {
	c, state, repl := d.cluster, d.node.State(), d.node.Replication()
	old := state.Format() < topology.Format4 && c.Config.HoldUpgrade > 0
	d.losses.oldFullSync = repl != nil && repl.Incomplete() && (old || d.losses.oldFullSync)
	copied := d.losses.oldFullSync
	if old {
		c.allowed.oldFormatAt = c.World.Now()
		_, isOpen := state.OpenSlotOf(mutation.Slot)
		staged := d.node.Space().Labels().At(mutation.Slot).State == keyspace.Staged
		copied = copied || isOpen || staged || d.node.Space().Hides(mutation.Slot)
	}
	if !copied {
		return
	}
	named := model.Named(mutation)
	c.allowed.copiedInParts[string(named.Key)] = true
	if named.Kind == keyspace.Rename || named.Kind == keyspace.Copy {
		c.allowed.copiedInParts[string(named.Value)] = true
	}
}

// mayHaveLost reports whether a loss of acknowledged writes was allowed between two times, in any
// shard, or is about to be.
func (c *Cluster) mayHaveLost(from, to time.Duration) bool {
	//unordered: any pending loss suffices
	for _, loss := range c.allowed.pending {
		if loss.at <= to {
			return true
		}
	}
	return slices.ContainsFunc(c.allowed.times, func(at time.Duration) bool { return from <= at && at <= to })
}

// allowLoss lets keys go back to the node's current data.
func (d *driver) allowLoss(loss allowedLoss) {
	c := d.cluster
	if loss.at = c.World.Now(); loss.refusal == "" {
		c.allowed.times = append(c.allowed.times, loss.at)
	}
	if loss.slots.Empty() {
		loss.setShard(d.newestState(), d.node.ID())
		loss.staged = d.node.Space().Hidden().Union(d.node.Undecided())
		loss.stale = staleCopies(d.node.Space().Labels(), d.newestState(), loss.shard)
	}
	if loss.total || loss.unsynced && loss.failedOver > 0 {
		loss.partial = maps.Clone(c.allowed.copiedInParts)
	}
	if loss.total {
		loss.fragments = d.fragments()
		c.allowed.totalIn = append(c.allowed.totalIn, loss.shard)
	}
	d.addEvent(eventLoss, c.history.instant(loss.at)).loss = &loss
}

// staleCopies returns the slots of which a configuration lists a later copy at a shard than the one
// that the labels name.
func staleCopies(labels keyspace.Labels, state *topology.State, shard topology.ShardID) (stale slots.Set) {
	for placed, p := range state.Placements() {
		listed := p.Home
		if p.Incoming.Shard == shard {
			listed = p.Incoming
		}
		for r, label := range labels.In(placed) {
			if (listed.Shard == shard || listed.Shard.IsZero()) && label.Epoch.Before(listed.Epoch) {
				stale.AddRange(r)
			}
		}
	}
	return stale
}

// setShard limits the loss to the slots in which a node's shard may have keys that clients get.
func (a *allowedLoss) setShard(state *topology.State, node topology.NodeID) {
	own, _ := state.ShardOf(node)
	a.shard, a.slots = own.ID, withoutOwner(slots.All(), state).Union(state.SlotsOf(own.ID))
	for _, open := range state.OpenSlots() {
		if open.Source == own.ID || open.Target == own.ID {
			a.open.Add(open.Slot)
		}
	}
	a.slots = a.slots.Union(a.open)
	for _, migration := range state.Migrations() {
		if migration.Target == own.ID {
			a.slots = a.slots.Union(migration.Slots)
		}
	}
}

// newestState returns the latest committed configuration of the node's cluster.
func (d *driver) newestState() *topology.State {
	state := d.node.State()
	if committed := d.cluster.commitsOf(state).state; committed != nil && committed.Version > state.Version {
		return committed
	}
	return state
}

// recordRestart records whether a node lost records between two boots.
func (c *Cluster) recordRestart(before, d *driver) {
	if before != nil && before.node != nil && c.allowed.rolledBack[d.index] == "" {
		d.previous = before
	}
	switch {
	case before == nil || before.node == nil || d.node == nil || c.Config.Unchecked:
	case c.allowed.rolledBack[d.index] != "":
		// A copy of a directory may reuse the numbers of the boots whose records it lacks.
		c.allowed.intactSince[d.index] = before.node.Boot() + 1
		d.recordLoss(c.allowed.rolledBack[d.index])
		c.allowed.rolledBack[d.index] = ""
	case !keepsData(before.data.policy) || !keepsData(d.data.policy):
		d.recordLoss(lossUnlogged)
	case d.data.asked < before.data.persisted && c.diskDamaged(d.index):
		d.recordLoss(lossDamaged)
	case d.data.asked < before.losses.relied:
		d.recordLoss("")
		if before.data.failure != nil && !before.durable.memory.DataLog().Cut {
			c.allowed.unaware[d.index] = d.node.Boot()
		}
	}
}

// recordLoss records that the node has started without some of its writes. The cause is empty if it
// lost only unsynced records.
func (d *driver) recordLoss(cause string) {
	allowed := &d.cluster.allowed
	allowed.intactSince[d.index] = max(allowed.intactSince[d.index], d.node.Boot())
	if allowed.cause[d.index] == "" {
		allowed.cause[d.index] = cause
	}
}

// allowLossAlone is called when the node has loaded its data. If its shard has never had an in-sync
// replica, the data are all that survived. The argument says whether they lack a visible write.
func (d *driver) allowLossAlone(shorter bool) {
	c := d.cluster
	own, _ := d.newestState().ShardOf(d.node.ID())
	// A joining node takes its data into a shard that has had no replica.
	if own.Revision > 0 && !d.node.Joining() || own.Primary != d.node.ID() {
		return
	}
	// A lost record may hold only the expiry floor, which is not in the ledger.
	lostRecords := c.allowed.intactSince[d.index] == d.node.Boot()
	if cause := c.allowed.cause[d.index]; shorter || lostRecords || cause != "" {
		loss := allowedLoss{reason: lossUnsynced, unsynced: true}
		if cause != "" {
			loss.reason, loss.total = cause, true
		}
		d.allowLoss(loss)
		c.allowed.cause[d.index] = ""
	}
}

// recordTakeover records an operator's command if it gives up data.
func (d *driver) recordTakeover(words [][]byte) {
	if len(words) == 3 && strings.EqualFold(string(words[1]), "FAILOVER") && strings.EqualFold(string(words[2]), "TAKEOVER") {
		d.cluster.allowed.takeover[d.index] = true
	}
}

// onInSyncChanged allows the loss of a shard's data if an operator forces a new primary, or if the
// shard is reconfigured when none of its in-sync members is intact.
func (c *Cluster) onInSyncChanged(change topology.Command, before *topology.State) {
	changed, ok := change.(topology.Reconfigure)
	if !ok {
		return
	}
	shard, _ := before.Shard(changed.Shard)
	loss := allowedLoss{reason: lossUnsynced, at: c.World.Now(), unsynced: true, replicated: true}
	intact, forced := false, false
	for _, id := range shard.Members {
		i := slices.Index(c.ids, id)
		replica, inSync := shard.InSyncReplica(id)
		switch {
		case i < 0: // its directory was wiped
			if inSync {
				loss.reason, loss.total = lossDamaged, true
			}
			continue
		case !inSync:
		case replica.Boot >= c.allowed.intactSince[i]:
			intact = true
		case c.allowed.cause[i] != "":
			loss.reason, loss.total = c.allowed.cause[i], true
		}
		if changed.Unclean && c.allowed.takeover[i] {
			forced, c.allowed.takeover[i] = true, false
		}
	}
	chosen := slices.Index(c.ids, changed.Primary)
	outdated := chosen >= 0 && c.allowed.undetected[chosen] && !changed.Unclean
	for _, joined := range changed.InSync {
		i := slices.Index(c.ids, joined.Node)
		// A restored copy may reuse a boot number. Once the set lists that boot for the first time,
		// the number stands for the running process, which has lost nothing since.
		if d := c.driverOf(joined.Node); i >= 0 && d != nil && d.node.Boot() == joined.Boot && listedBoot(&shard, joined.Node) != joined.Boot {
			c.allowed.intactSince[i] = min(c.allowed.intactSince[i], joined.Boot)
		}
		if i >= 0 && joined.Boot >= c.allowed.intactSince[i] {
			c.allowed.cause[i], c.allowed.undetected[i] = "", false
		}
	}
	switch {
	case outdated: // see checkRenewal
		loss.reason, loss.total = lossRestored, true
	case forced:
		loss.reason, loss.total = lossTakeover, true
	case intact:
		return
	case !changed.Unclean && changed.Primary != shard.Primary && c.isUnaware(&shard, changed.Primary):
		return // a node with peers in sync commits no record that its failed logs have rejected
	case !changed.Unclean && len(shard.InSync) == 1 && c.isUnaware(&shard, changed.Primary):
	default:
		loss.refusal = c.longerLog(&shard, changed.Primary)
	}
	if earlier := c.allowed.pending[shard.ID]; earlier != nil && earlier.total && !loss.total {
		loss.reason, loss.total = earlier.reason, true
	}
	delete(c.acknowledged, shard.ID)
	c.allowed.lostEpoch[shard.ID], c.allowed.pending[shard.ID] = shard.Epoch, &loss
}

// isUnaware reports whether a member has lost records and cannot know that, so that it does not
// look for a longer log.
func (c *Cluster) isUnaware(shard *topology.Shard, id topology.NodeID) bool {
	i := slices.Index(c.ids, id)
	return i >= 0 && c.allowed.unaware[i] > listedBoot(shard, id)
}

// longerLog describes a member whose log is longer than that of the chosen primary, or returns "".
// A member outside the in-sync set does not count if it was considered failed, unless the chosen
// one has no data at all, or no member has more than a dump.
func (c *Cluster) longerLog(shard *topology.Shard, chosen topology.NodeID) string {
	chooser, winner := c.latestBoot(shard.Primary), c.latestBoot(chosen)
	best, known := winner.logEnd()
	if chooser == nil || !known {
		return ""
	}
	awaitsAll := best.Epoch == 0 || c.hasOnlyDumps(shard)
	for _, id := range shard.Members {
		member := c.latestBoot(id)
		end, _ := member.logEnd()
		_, inSync := shard.InSyncReplica(id)
		if end.Epoch > 0 && precedes(best, end) && (inSync || awaitsAll || !slices.Contains(chooser.losses.sawFailed, id)) {
			return fmt.Sprintf("at %v %s became the primary with a log up to %v, but %s had one up to %v", c.World.Now(), winner.host.Name(), best, member.host.Name(), end)
		}
	}
	return ""
}

// precedes reports whether a log that ends at p is shorter than one that ends at q.
func precedes(p, q replication.Position) bool {
	return p.Epoch < q.Epoch || p.Epoch == q.Epoch && p.Number < q.Number
}

// latestBoot returns the latest boot of a node, even if it is down, or nil.
func (c *Cluster) latestBoot(id topology.NodeID) *driver {
	if i := slices.Index(c.ids, id); i >= 0 && c.nodes[i] != nil && c.nodes[i].node != nil {
		return c.nodes[i]
	}
	return nil
}

// logEnd returns the end of the node's log, which is zero during a full sync. It returns false if
// the node is down or has not recovered its log yet.
func (d *driver) logEnd() (end replication.Position, known bool) {
	if d == nil || d.node.Replication() == nil || !d.host.Up() {
		return end, false
	}
	if repl := d.node.Replication(); !repl.Incomplete() {
		end = d.orDump(repl.End())
	}
	return end, true
}

// trackLosses is called before each command and after each step. It records what the node relies
// on, and allows a shard's pending loss when the node begins to serve it.
func (d *driver) trackLosses() {
	c, repl := d.cluster, d.node.Replication()
	if d.data.policy != FsyncAlways {
		if d.data.failure == nil || d.losses.relied < d.data.asked {
			d.losses.relied = d.data.asked
		}
		// A failed log keeps its records in memory. The node counts on them if it is the only
		// in-sync member, or once its node log says that they may be lost. A replica that begins to
		// join later does not undo that.
		if d.data.failure != nil && repl != nil && (repl.PrimaryTerm() > 0 && !repl.NeedsAcks() || d.durable.memory.DataLog().Cut) {
			d.losses.relied = max(d.losses.relied, d.node.DataLog().Last())
		}
	}
	if d.settings.ReplicationAck != settings.AckInSync {
		c.allowed.async, d.losses.asyncUntil = true, len(d.ledger.bytes)
	}
	switch {
	case repl == nil || repl.PrimaryTerm() == 0 || repl.Epoch() == d.losses.servedEpoch && repl.Epoch() > 0:
	case repl.Epoch() == 0:
		own, _ := d.node.State().ShardOf(d.node.ID())
		for _, id := range own.Members {
			if d.node.Health(id) == topology.Failed && !slices.Contains(d.losses.sawFailed, id) {
				d.losses.sawFailed = append(d.losses.sawFailed, id)
			}
		}
	case repl.Serves():
		d.losses.servedEpoch, d.losses.servedFrom = repl.Epoch(), c.World.Now()
		d.beginServing()
	}
}

// beginServing allows the loss, if any, that the node's new epoch reveals.
func (d *driver) beginServing() {
	allowed := &d.cluster.allowed
	own, _ := d.node.State().ShardOf(d.node.ID())
	last := allowed.lastServed[own.ID]
	allowed.lastServed[own.ID] = d
	if last != nil && last.index != d.index {
		allowed.failedOver[own.ID] = d.cluster.World.Now()
	}
	// Another member may have been the primary in between, without ever serving.
	term := d.node.Replication().PrimaryTerm()
	interrupted := last != d || term != d.losses.servedTerm
	d.losses.servedTerm = term
	async := allowed.async && interrupted && (last != nil || own.Revision > 1 || d.node.Boot() > 1)
	switch pending := allowed.pending[own.ID]; {
	case pending != nil && own.Epoch > allowed.lostEpoch[own.ID]:
		delete(allowed.pending, own.ID)
		pending.async, pending.failedOver = async, min(allowed.failedOver[own.ID], allowed.oldFormatAt)
		d.allowLoss(*pending)
	case async:
		d.allowLoss(allowedLoss{reason: lossAsync, async: true})
	}
}

// diskMark is the state of a node's data log at some moment, such as that of a backup. The zero
// value stands for an empty directory.
type diskMark struct{ ledger *ledger }

// markDisk returns the current state of a node's data log.
func (c *Cluster) markDisk(index int) diskMark { return diskMark{c.data.ledgers[index]} }

// rollBackDisk records that an operator has replaced the data log of a stopped node by one that it
// had earlier. The node must load exactly what that log holds. If no other in-sync member is
// intact, the shard may go back to the best log that remains, and the loss is counted under the
// reason.
func (c *Cluster) rollBackDisk(index int, to diskMark, reason string) {
	c.data.ledgers[index], c.data.synced[index], c.allowed.rolledBack[index] = to.ledger, 0, reason
	if d := c.nodes[index]; d != nil {
		d.data.powerLosses = -1 // see recordKilled
	}
}
