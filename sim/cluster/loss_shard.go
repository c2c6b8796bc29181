package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// allowedLosses tracks the data that no cluster could have kept, because every in-sync member of a
// shard has lost writes. A member loses writes when it restarts without records that it had
// written, as after a power loss without appendfsync always. While one in-sync member is intact, no
// loss is allowed.
type allowedLosses struct {
	// intactSince has, for each node, the earliest boot since which it has lost nothing.
	intactSince []uint64
	// ownerless has the slots that were removed from each shard and are still unassigned. Their
	// keys stay in that shard.
	ownerless map[topology.ShardID]slots.Set
	// lostEpoch has each shard's epoch up to which committed writes may be lost, even if a node
	// still reports them as committed.
	lostEpoch map[topology.ShardID]uint64
	// slots has the slots whose data were lost in this way, or given up by an operator.
	slots slots.Set
}

func newAllowedLosses(nodes int) allowedLosses {
	return allowedLosses{intactSince: make([]uint64, nodes), ownerless: map[topology.ShardID]slots.Set{}, lostEpoch: map[topology.ShardID]uint64{}}
}

// trackOwners records the slots that a configuration change unassigns or assigns. If an unassigned
// slot goes to another shard while the node with its keys is unreachable, the keys are lost,
// because that node could not be asked (see checkAdded).
func (c *Cluster) trackOwners(before, after *topology.State) {
	if before.AssignedSlots() == slots.Count && after.AssignedSlots() == slots.Count {
		return
	}
	var without slots.Set
	without.AddRange(slots.Range{First: 0, Last: slots.Count - 1})
	for _, shard := range after.Shards() {
		without = without.Subtract(after.SlotsOf(shard.ID))
	}
	for _, shard := range before.Shards() {
		waiting := c.allowed.ownerless[shard.ID]
		c.allowed.slots = c.allowed.slots.Union(waiting.Subtract(without).Subtract(after.SlotsOf(shard.ID)).Intersect(c.slotsWithKeys(after, shard.ID)))
		c.allowed.ownerless[shard.ID] = waiting.Union(before.SlotsOf(shard.ID)).Intersect(without)
	}
}

// slotsWithKeys returns the slots in which some node of a shard has keys.
func (c *Cluster) slotsWithKeys(state *topology.State, shard topology.ShardID) (all slots.Set) {
	for i, d := range c.nodes {
		if own, _ := state.ShardOf(c.ids[i]); own.ID == shard && d != nil && d.node != nil {
			all = all.Union(d.node.Space().Occupied())
		}
	}
	return all
}

// recordRestart records whether a node lost writes between two boots.
func (c *Cluster) recordRestart(before, d *driver) {
	if !c.replicated() || before == nil || before.node == nil || d.node == nil {
		return
	}
	lost := !keepsData(before.data.policy) || before.data.policy != FsyncAlways && d.data.asked < before.data.asked
	if !lost {
		return
	}
	c.allowed.intactSince[d.index] = d.node.Boot()
	state := c.newest()
	if own, _ := state.ShardOf(d.node.ID()); own.Revision == 0 && own.Primary == d.node.ID() {
		c.allowShardLoss(state, own.ID)
	}
}

// onInSyncChanged allows the loss of a shard's data if it is reconfigured when none of its in-sync
// members is intact.
func (c *Cluster) onInSyncChanged(change topology.Command, before *topology.State) {
	changed, ok := change.(topology.Reconfigure)
	if !ok {
		return
	}
	shard, _ := before.Shard(changed.Shard)
	for _, id := range shard.InSync {
		replica, _ := shard.InSyncReplica(id)
		if i := slices.Index(c.ids, id); i < 0 || replica.Boot >= c.allowed.intactSince[i] {
			return
		}
	}
	c.allowShardLoss(before, shard.ID)
}

// allowShardLoss exempts a shard's slots from the checks, including those migrating to or from it
// and unassigned slots whose keys it holds.
func (c *Cluster) allowShardLoss(state *topology.State, shard topology.ShardID) {
	delete(c.acknowledged, shard)
	given, _ := state.Shard(shard)
	c.allowed.lostEpoch[shard] = given.Epoch
	c.allowed.slots = c.allowed.slots.Union(state.SlotsOf(shard)).Union(c.allowed.ownerless[shard])
	for _, open := range state.OpenSlots() {
		if open.Source == shard || open.Target == shard {
			c.allowed.slots.Add(open.Slot)
		}
	}
	for _, migration := range state.Migrations() {
		if migration.Source == shard || migration.Target == shard {
			c.allowed.slots = c.allowed.slots.Union(migration.Slots)
		}
	}
}
