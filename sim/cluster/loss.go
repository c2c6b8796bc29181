package cluster

import (
	"cmp"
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
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/model"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// This file reports to package spec what each node has lost, and applies the losses that spec then
// allows. A loss takes effect when a node begins to serve the shard again: at that moment, and only
// then, each key may go back to the version that this node has. Other checks verify that the node's
// data are a prefix of the shard's history: "loaded data" after a restart, and "replica data" for a
// replica.

// allowedLoss is a loss that spec has allowed, and which may not have taken effect yet.
type allowedLoss struct {
	facts.Loss
	// oldFormat is set if keys may have migrated to the shard below format level 4.
	oldFormat bool
	// awaited excuses reads in the shard's slots from the change of the configuration until the new
	// primary serves. It is nil for a loss that takes effect at once.
	awaited *spec.Excuse
}

// allowedLosses tracks what the nodes and the shards may have lost.
type allowedLosses struct {
	nodes  []nodeLosses // by node index
	shards map[topology.ShardID]*shardLosses
	// oldFormatAt is when a node last applied a mutation below format level 4, or 0.
	oldFormatAt time.Duration
	// copiedInParts has the keys that a migration or a full sync has copied below format level 4.
	copiedInParts map[string]bool
}

type nodeLosses struct {
	// Member describes the node's disk, and its damage since it was last in sync.
	spec.Member
	// intactSince is the earliest boot since which the node has lost no record that it relied on.
	intactSince uint64
	// unaware is the last boot that started without some records and could not know it. The data
	// log of the boot before had failed, and that boot ended before its node log recorded that.
	unaware uint64
	// restored is set if the directory was replaced since the last boot.
	restored bool
	// undetected is set while the node runs on an older copy of its directory, if its boot number
	// does not reveal that and the in-sync set still lists the node from before the copy was
	// restored.
	undetected bool
	// takeover is set if the node has executed CLUSTER FAILOVER TAKEOVER and no epoch has come of
	// it yet.
	takeover bool
}

type shardLosses struct {
	// lostEpoch is the epoch up to which committed writes may be lost, even if a node still reports
	// them as committed.
	lostEpoch uint64
	// pending is the loss that the next serving primary will reveal, or nil.
	pending *allowedLoss
	// lastServed is the boot that last began to serve the shard. failedOver is when the shard last
	// went from one serving node to another.
	lastServed *driver
	failedOver time.Duration
	// async is set once a member has had replication-ack async.
	async bool
}

func newAllowedLosses(nodes int) allowedLosses {
	return allowedLosses{
		nodes: make([]nodeLosses, nodes), shards: map[topology.ShardID]*shardLosses{}, copiedInParts: map[string]bool{},
	}
}

func (a *allowedLosses) shard(id topology.ShardID) *shardLosses {
	if a.shards[id] == nil {
		a.shards[id] = &shardLosses{}
	}
	return a.shards[id]
}

// bootLosses is what one boot contributes to allowedLosses.
type bootLosses struct {
	// relied is the last data log record that the node may have acknowledged without an fsync.
	relied uint64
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
	// unsynced has the steps that have appended to the data log since its last sync, while the node
	// was in sync. written is the log's last record after the previous step.
	unsynced []logEnd
	written  uint64
	// everySecondSince is the time since which the node has been writing as an in-sync member under
	// appendfsync everysec, or 0.
	everySecondSince time.Duration
}

// logEnd says that a data log ended with record when a step at the time at appended to it.
type logEnd struct {
	record uint64
	at     time.Duration
}

// trackSyncs advances the node's SyncedUntil after each step. If the node was in sync at some time,
// its log then had every write that a reply had shown. Once the disk has synced the log up to where
// it ended at that time, no power loss can take those writes.
func (d *driver) trackSyncs() {
	m, l, now := d.monitor, &d.losses, d.cluster.World.Now()
	log := m.disk.log
	usable := m.logOpen() && !m.disk.failed && !d.data.loading && !m.now.incomplete
	if !usable || log.Written.Gap || log.Synced.Record < log.Whole {
		l.unsynced = nil
		l.written = 0
		l.everySecondSince = 0
		return
	}
	if d.data.policy != FsyncEverySecond {
		l.everySecondSince = 0
	}
	if l.written > 0 && l.written < log.Written.Record {
		if !d.isInSync() {
			l.everySecondSince = 0
		} else {
			l.unsynced = append(l.unsynced, logEnd{l.written, now})
			if d.data.policy == FsyncEverySecond {
				l.everySecondSince = cmp.Or(l.everySecondSince, now)
			}
		}
	}
	l.written = log.Written.Record
	for len(l.unsynced) > 0 && l.unsynced[0].record <= log.Synced.Record {
		d.cluster.allowed.nodes[d.index].SyncedUntil = l.unsynced[0].at
		l.unsynced = l.unsynced[1:]
	}
}

// isInSync reports whether the newest configuration has this boot in its shard's in-sync set.
func (d *driver) isInSync() bool {
	own, _ := d.facts.Newest().ShardOf(d.node.ID())
	if own.Revision == 0 {
		return own.Primary == d.node.ID()
	}
	return facts.ListedBoot(&own, d.node.ID()) == d.node.Boot()
}

// keptSyncInterval reports whether a boot that has ended may have lost only about its last second:
// it ran under appendfsync everysec on a fast disk, and no fault delayed its last syncs.
func (d *driver) keptSyncInterval() bool {
	const lastSyncs, fastDisk = 3 * time.Second, 50 * time.Millisecond
	c, since := d.cluster, d.losses.everySecondSince
	if since == 0 || d.facts.SteppedAt-since < time.Second || c.Config.Nodes[d.index].DiskLatency > fastDisk {
		return false
	}
	return !c.oracle.Excuses(spec.FsyncInterval, spec.Case{
		Node: d.host.Name(), From: d.facts.SteppedAt - lastSyncs, To: d.facts.SteppedAt,
	})
}

// recordOldFormat records the keys that a migration or a full sync copies below format level 4. At
// that level a key may be copied in parts, so a later loss may leave only a part of its value.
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

// allowLoss lets keys go back to the node's current data, if the specification has allowed that.
func (d *driver) allowLoss(loss *allowedLoss) {
	c, now := d.cluster, d.cluster.World.Now()
	if loss.Reason() == "" {
		return
	}
	if loss.Slots.Empty() {
		loss.setShard(d.facts.Newest(), d.node.ID())
		loss.Staged = d.node.Space().Hidden().Union(d.node.Undecided())
		loss.Stale = staleCopies(d.node.Space().Labels(), d.facts.Newest(), loss.Shard)
	}
	if loss.Total() || loss.oldFormat {
		loss.Partial = maps.Clone(c.allowed.copiedInParts)
	}
	if loss.Total() {
		loss.Fragments = d.facts.Fragments()
	}
	if loss.awaited != nil {
		loss.awaited.To = now
	}
	if loss.Refusal == "" {
		c.excuseLoss(loss, &loss.Slots, now)
	}
	d.facts.LossAllowed.Emit(&loss.Loss)
}

// excuseLoss grants the excuses that follow from a loss in some slots, from now until a time.
func (c *Cluster) excuseLoss(loss *allowedLoss, in *slots.Set, until time.Duration) *spec.Excuse {
	now := c.World.Now()
	if loss.Total() {
		c.oracle.Grant(&spec.Excuse{
			Ground: spec.LostAnything, Reason: loss.Reason(), Shard: loss.Shard, From: now, To: sim.Never,
		})
	}
	excuse := &spec.Excuse{Ground: spec.LostWrites, Reason: loss.Reason(), Slots: in, From: now, To: until}
	c.oracle.Grant(excuse)
	return excuse
}

// recovers asks spec what a recovery may lose, adds that to loss, and lets it take effect now.
func (d *driver) recovers(r spec.Recovery, loss *allowedLoss) {
	own, _ := d.facts.Newest().ShardOf(d.node.ID())
	r.Shard = own.ID
	d.cluster.oracle.Allow(&loss.Loss.Loss, r)
	d.allowLoss(loss)
}

// staleCopies returns the slots whose keys, going by their labels, belong to an older copy than the
// one that the configuration lists for the shard. The node may purge those keys.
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

// setShard limits the loss to the slots for which a node's shard may hold the current keys: its own
// slots, those without an owner, its open slots, and those that it is importing.
func (a *allowedLoss) setShard(state *topology.State, node topology.NodeID) {
	own, _ := state.ShardOf(node)
	a.Shard = own.ID
	a.Slots = withoutOwner(slots.All(), state).Union(state.SlotsOf(own.ID))
	for _, open := range state.OpenSlots() {
		if open.Source == own.ID || open.Target == own.ID {
			a.Open.Add(open.Slot)
		}
	}
	a.Slots = a.Slots.Union(a.Open)
	for _, migration := range state.Migrations() {
		if migration.Target == own.ID {
			a.Slots = a.Slots.Union(migration.Slots)
		}
	}
}

// recordRestart records whether a node lost records between two boots.
func (c *Cluster) recordRestart(before, d *driver) {
	if before == nil || before.node == nil {
		return
	}
	n := &c.allowed.nodes[d.index]
	if !n.restored {
		d.previous = before
	}
	switch {
	case d.node == nil || c.Config.Unchecked:
	case n.restored:
		// A copy of a directory may reuse the numbers of the boots whose records it lacks.
		n.intactSince = before.node.Boot() + 1
		n.restored = false
		d.recordLoss(spec.Restored)
	case !keepsData(before.data.policy) || !keepsData(d.data.policy):
		d.recordLoss(spec.LostMemory)
	case d.data.asked < before.data.persisted && c.diskDamaged(d.index):
		d.recordLoss(spec.LostDisk)
	case d.data.asked < before.losses.relied:
		d.recordLoss(spec.LostUnsynced)
		if before.keptSyncInterval() {
			n.StoppedAt = before.facts.SteppedAt
		}
		if before.data.failure != nil && !before.durable.memory.DataLog().Cut {
			n.unaware = d.node.Boot()
		}
	}
}

// recordLoss records that the node has started without some of its writes.
func (d *driver) recordLoss(damage spec.Damage) {
	n := &d.cluster.allowed.nodes[d.index]
	n.intactSince = max(n.intactSince, d.node.Boot())
	n.Damage = max(n.Damage, damage)
}

// damaged describes to spec a node that is known to have lost something. The damage is at least
// LostUnsynced.
func (n *nodeLosses) damaged() spec.Member {
	member := n.Member
	member.Damage = max(member.Damage, spec.LostUnsynced)
	return member
}

// allowLossAlone is called when the node has loaded its data. If its shard has never had an in-sync
// replica, no other node has more, so any loss takes effect now. shorter is set if the data lack a
// write that a client may have seen.
func (d *driver) allowLossAlone(shorter bool) {
	c := d.cluster
	own, _ := d.facts.Newest().ShardOf(d.node.ID())
	// A shard with replicas loses data only by a change of its configuration (onInSyncChanged). A
	// joining node is still alone, because its data go into a new shard.
	if (own.Revision > 0 && !d.node.Joining()) || own.Primary != d.node.ID() {
		return
	}
	// Even data that are not shorter may have lost something: the missing record may have held only
	// the expiry floor, which is not in the ledger.
	if n := &c.allowed.nodes[d.index]; shorter || n.intactSince == d.node.Boot() || n.Damage != spec.Intact {
		d.recovers(spec.Recovery{Members: []spec.Member{n.damaged()}}, &allowedLoss{})
		n.Damage = spec.Intact
		n.StoppedAt = 0
	}
}

// recordTakeover records an operator's command if it gives up data.
func (d *driver) recordTakeover(words []string) {
	if len(words) == 3 && strings.EqualFold(words[1], "FAILOVER") && strings.EqualFold(words[2], "TAKEOVER") {
		d.cluster.allowed.nodes[d.index].takeover = true
	}
}

// onInSyncChanged asks the specification what a shard may lose by a change of its primary or of its
// in-sync set.
func (c *Cluster) onInSyncChanged(change topology.Command, before *topology.State) {
	changed, ok := change.(topology.Reconfigure)
	if !ok {
		return
	}
	shard, _ := before.Shard(changed.Shard)
	r := c.describeRecovery(&changed, &shard)
	c.recordInSync(&changed, &shard)
	forced := r.Copy || r.Takeover
	unaware := !changed.Unclean && c.isUnaware(&shard, changed.Primary)
	if !forced && unaware && changed.Primary != shard.Primary {
		return // a node with peers in sync commits no record that its failed logs have rejected
	}
	s := c.allowed.shard(shard.ID)
	var allowed spec.Loss
	if s.pending != nil {
		allowed = s.pending.Loss.Loss
	}
	if !c.oracle.Allow(&allowed, r) {
		return
	}
	if s.pending != nil {
		s.pending.awaited.To = c.World.Now()
	}
	s.lostEpoch = shard.Epoch
	s.pending = &allowedLoss{Loss: facts.Loss{Loss: allowed, Shard: shard.ID}}
	if !forced && !(unaware && len(shard.InSync) == 1) {
		s.pending.Refusal = c.longerLog(&shard, changed.Primary)
	}
	s.pending.awaited = c.excuseLoss(s.pending, new(before.SlotsOf(shard.ID)), sim.Never)
	delete(c.acknowledged, shard.ID)
}

// describeRecovery returns what the members of a shard have lost when a change takes effect.
func (c *Cluster) describeRecovery(change *topology.Reconfigure, shard *topology.Shard) spec.Recovery {
	r := spec.Recovery{Shard: shard.ID}
	for _, id := range shard.Members {
		i := slices.Index(c.ids, id)
		switch listed, inSync := shard.InSyncReplica(id); {
		case !inSync:
		case i < 0: // its directory was wiped
			r.Members = append(r.Members, spec.Member{Damage: spec.LostDisk})
		case listed.Boot >= c.allowed.nodes[i].intactSince:
			r.Members = append(r.Members, spec.Member{})
		default:
			r.Members = append(r.Members, c.allowed.nodes[i].damaged())
		}
		if i < 0 {
			continue
		}
		n := &c.allowed.nodes[i]
		if change.Unclean && n.takeover {
			r.Takeover = true
			n.takeover = false
		}
		if id == change.Primary && !change.Unclean {
			r.Copy = n.undetected // see checkRenewal
		}
	}
	return r
}

// recordInSync forgets the damage of the members that a change lists as in sync.
func (c *Cluster) recordInSync(change *topology.Reconfigure, shard *topology.Shard) {
	for _, joined := range change.InSync {
		i := slices.Index(c.ids, joined.Node)
		if i < 0 {
			continue
		}
		n := &c.allowed.nodes[i]
		d := c.driverOf(joined.Node)
		// A restored copy may reuse a boot number. Once the set lists that boot for the first time,
		// the number stands for the running process, which has lost nothing since.
		if d != nil && d.node.Boot() == joined.Boot && facts.ListedBoot(shard, joined.Node) != joined.Boot {
			n.intactSince = min(n.intactSince, joined.Boot)
		}
		if joined.Boot >= n.intactSince {
			n.Damage = spec.Intact
			n.StoppedAt = 0
			n.undetected = false
		}
	}
}

// isUnaware reports whether a member has lost records since it was listed as in sync, and cannot
// know that. Such a member takes its log for intact, and does not look for a longer one.
func (c *Cluster) isUnaware(shard *topology.Shard, id topology.NodeID) bool {
	i := slices.Index(c.ids, id)
	return i >= 0 && c.allowed.nodes[i].unaware > facts.ListedBoot(shard, id)
}

// longerLog checks the choice of a primary after a loss (R9). It describes a member whose log is
// longer than the chosen one's, or returns "". The old primary, which chooses, need not wait for a
// member outside the in-sync set that it considers failed. It must wait for all members if the
// chosen one has no data, or if no member has more than a dump.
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
		competes := inSync || awaitsAll || !slices.Contains(chooser.losses.sawFailed, id)
		if end.Epoch > 0 && facts.Precedes(best, end) && competes {
			return fmt.Sprintf("at %v %s became the primary with a log up to %v, but %s had one up to %v",
				c.World.Now(), winner.host.Name(), best, member.host.Name(), end)
		}
	}
	return ""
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
		// A failed log keeps its records in memory. The node acknowledges those records if it is
		// the only in-sync member, or once its node log has recorded that the tail may be lost.
		// They stay in relied even if a replica later begins to join the set.
		alone := repl != nil && repl.PrimaryTerm() > 0 && !repl.NeedsAcks()
		if d.data.failure != nil && repl != nil && (alone || d.durable.memory.DataLog().Cut) {
			d.losses.relied = max(d.losses.relied, d.node.DataLog().Last())
		}
	}
	if d.facts.Settings.ReplicationAck != settings.AckInSync {
		self, _ := d.node.State().Node(d.node.ID())
		c.allowed.shard(self.Shard).async = true
	}
	switch {
	case repl == nil || repl.PrimaryTerm() == 0 || (repl.Epoch() == d.losses.servedEpoch && repl.Epoch() > 0):
	case repl.Epoch() == 0:
		own, _ := d.node.State().ShardOf(d.node.ID())
		for _, id := range own.Members {
			if d.node.Health(id) == topology.Failed && !slices.Contains(d.losses.sawFailed, id) {
				d.losses.sawFailed = append(d.losses.sawFailed, id)
			}
		}
	case repl.Serves():
		d.losses.servedEpoch = repl.Epoch()
		d.losses.servedFrom = c.World.Now()
		d.beginServing()
	}
}

// beginServing allows the loss, if any, that the node's new epoch reveals.
func (d *driver) beginServing() {
	c := d.cluster
	own, _ := d.node.State().ShardOf(d.node.ID())
	s := c.allowed.shard(own.ID)
	last := s.lastServed
	s.lastServed = d
	if last != nil && last.index != d.index {
		s.failedOver = c.World.Now()
	}
	// The same boot may serve twice in a row and still have lost writes: it is deposed, its
	// successor never serves, and it is promoted again. Its term as the primary then differs.
	term := d.node.Replication().PrimaryTerm()
	interrupted := last != d || term != d.losses.servedTerm
	d.losses.servedTerm = term
	servedBefore := last != nil || own.Revision > 1 || d.node.Boot() > 1
	r, loss := spec.Recovery{Async: s.async && interrupted && servedBefore}, &allowedLoss{}
	if s.pending != nil && own.Epoch > s.lostEpoch {
		loss = s.pending
		s.pending = nil
		r.OldFormatUntil = min(s.failedOver, c.allowed.oldFormatAt)
		loss.oldFormat = r.OldFormatUntil > 0
	}
	d.recovers(r, loss)
}

// diskMark is the state of a node's data log at some moment, such as that of a backup. The zero
// value stands for an empty directory.
type diskMark struct{ ledger *ledger }

// markDisk returns the current state of a node's data log.
func (c *Cluster) markDisk(index int) diskMark { return diskMark{c.data.ledgers[index]} }

// rollBackDisk records that an operator has replaced the data log of a stopped node by one that it
// had earlier. The node must load exactly what that log holds. If no other in-sync member is
// intact, the shard may go back to the best log that remains.
func (c *Cluster) rollBackDisk(index int, to diskMark) {
	c.data.ledgers[index] = to.ledger
	c.data.synced[index] = 0
	c.allowed.nodes[index].restored = true
	if d := c.nodes[index]; d != nil {
		d.data.powerLosses = -1 // see recordKilled
	}
}
