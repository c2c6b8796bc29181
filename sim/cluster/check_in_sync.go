package cluster

import (
	"fmt"

	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
)

// Invariant: every in-sync member has all committed entries, and no entry that the serving primary
// lacks. This makes a failover safe, because any in-sync member can become the primary at any
// moment:
//
//	primary   … 98  99  100  101  102    100 is committed, so every in-sync member has it
//	replica   … 98  99  100  101
//	replica   … 98  99  100  101'        an old primary's entry: must go before the new one serves
//
// Clients would notice a violation only if that member took over and they then read the affected
// key.

// checkInSync checks a node after its step, and all nodes if the step advanced the commit position.
// It uses the newest committed configuration, even if the nodes do not know it yet.
func (c *Cluster) checkInSync(d *driver) error {
	repl := d.node.Replication()
	if repl == nil || repl.PrimaryTerm() == 0 {
		return c.checkInSyncNode(d)
	}
	own, _ := d.node.State().ShardOf(d.node.ID())
	at := repl.CommittedAt()
	// A shard that was never replicated has no positions. Its primary may still have one from the
	// shard that it has left.
	if own.Revision == 0 || at.Epoch <= c.allowed.shard(own.ID).lostEpoch ||
		at.Number <= c.acknowledged[own.ID].Number {
		return c.checkInSyncNode(d)
	}
	// A sole member's commit point may pass entries that its failed log has rejected. No client
	// gets a reply for those, so they do not count as acknowledged.
	if d.data.failure != nil && len(own.InSync) == 1 {
		return c.checkInSyncNode(d)
	}
	c.acknowledged[own.ID] = at
	for _, other := range c.nodes {
		if other == nil || other.node == nil || !other.host.Up() {
			continue
		}
		if err := c.checkInSyncNode(other); err != nil {
			return err
		}
	}
	return nil
}

// checkInSyncNode checks a node that is in the in-sync set and claims to have lost nothing since it
// was added.
func (c *Cluster) checkInSyncNode(d *driver) error {
	repl, state := d.node.Replication(), d.node.State()
	if repl == nil || d.data.loading || repl.BootReused() || c.allowed.nodes[d.index].undetected {
		return nil
	}
	if committed := c.facts.LastCommitted(state); committed != nil && committed.Version > state.Version {
		state = committed
	}
	shard, _ := state.ShardOf(d.node.ID())
	replica, inSync := shard.InSyncReplica(d.node.ID())
	// A sole in-sync member that has lost writes is exempt. It remains the primary, because no
	// other node has more, and loss.go decides whether that loss is allowed.
	if !inSync || !repl.IntactSince(replica) ||
		(len(shard.InSync) == 1 && replica.Boot < c.allowed.nodes[d.index].intactSince) {
		return nil
	}
	// A restored copy that reuses a boot number learns of its loss only from another member.
	if d.node.Boot() < c.allowed.nodes[d.index].intactSince {
		return nil
	}
	// A member that was chosen as the primary for its dump has an empty log until it applies that
	// configuration. Until then, the position of the dump counts.
	if dumped := d.orDump(repl.End()); dumped != repl.End() && !facts.Precedes(dumped, c.acknowledged[shard.ID]) {
		return nil
	}
	if acknowledged := c.acknowledged[shard.ID]; !repl.Passed(acknowledged) {
		return fmt.Errorf("%s is in sync in epoch %d, but its log ends at %v and lacks the committed entry %v",
			d.host.Name(), shard.Epoch, repl.End(), acknowledged)
	}
	if primary := c.driverOf(shard.Primary); primary != nil && primary != d &&
		primary.facts.HasLease() && !primary.node.Replication().Passed(repl.End()) {
		return fmt.Errorf("%s is in sync in epoch %d and has entry %v, which the serving primary %s lacks",
			d.host.Name(), shard.Epoch, repl.End(), primary.host.Name())
	}
	return nil
}
