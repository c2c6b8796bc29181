package cluster

import (
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// forfeits are what no cluster could have kept: the data of a shard of which every copy is gone
// that had all of them. A copy is gone when its node has started without records that it had
// written, as after a loss of power unless it syncs always. As long as one is left, nothing is
// excused.
type forfeits struct {
	// whole is, by index of the node, the earliest start from which on it has lost nothing.
	whole []uint64
	// ownerless are the slots that were taken from each shard and have no owner since: their keys
	// wait where they are.
	ownerless map[topology.ShardID]slots.Set
	// worthless is the epoch of each shard up to which nothing that was committed counts any more,
	// whoever still says so.
	worthless map[topology.ShardID]uint64
	// forfeited are the slots whose data are gone so, or were given up by an operator.
	forfeited slots.Set
}

func newForfeits(nodes int) forfeits {
	return forfeits{whole: make([]uint64, nodes), ownerless: map[topology.ShardID]slots.Set{}, worthless: map[topology.ShardID]uint64{}}
}

// followOwners notes which slots a decision has taken from their shards, or given to one. A slot
// that an operator has taken from its owner, and that another gets while a fault keeps the node
// apart that has its keys, is given without them: nobody could ask that node (see checkAdded).
func (c *Cluster) followOwners(before, after *topology.State) {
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
		c.allowed.forfeited = c.allowed.forfeited.Union(waiting.Subtract(without).Subtract(after.SlotsOf(shard.ID)).Intersect(c.keyed(after, shard.ID)))
		c.allowed.ownerless[shard.ID] = waiting.Union(before.SlotsOf(shard.ID)).Intersect(without)
	}
}

// keyed returns the slots of which nodes of a shard have keys.
func (c *Cluster) keyed(state *topology.State, shard topology.ShardID) (all slots.Set) {
	for i, d := range c.nodes {
		if own, _ := state.ShardOf(c.ids[i]); own.ID == shard && d != nil && d.node != nil {
			all = all.Union(d.node.Space().Occupied())
		}
	}
	return all
}

// survived notes what a node has lost between two starts.
func (c *Cluster) survived(before, d *driver) {
	if !c.replicated() || before == nil || before.node == nil || d.node == nil {
		return
	}
	lost := !keepsData(before.data.policy) || before.data.policy != FsyncAlways && d.data.asked < before.data.asked
	if !lost {
		return
	}
	c.allowed.whole[d.index] = d.node.Boot()
	state := c.newest()
	if own, _ := state.ShardOf(d.node.ID()); own.Revision == 0 && own.Primary == d.node.ID() {
		c.forfeit(state, own.ID)
	}
}

// decidedCopies notes that a shard goes on without any of the copies that had everything.
func (c *Cluster) decidedCopies(change topology.Command, before *topology.State) {
	changed, ok := change.(topology.Reconfigure)
	if !ok {
		return
	}
	shard, _ := before.Shard(changed.Shard)
	for _, id := range shard.InSync {
		copied, _ := shard.CopyOf(id)
		if i := slices.Index(c.ids, id); i < 0 || copied.Boot >= c.allowed.whole[i] {
			return
		}
	}
	c.forfeit(before, shard.ID)
}

// forfeit excuses what becomes of the keys that a shard has, or that are on their way to it or from
// it, or wait there for an owner of their slot.
func (c *Cluster) forfeit(state *topology.State, shard topology.ShardID) {
	delete(c.acknowledged, shard)
	given, _ := state.Shard(shard)
	c.allowed.worthless[shard] = given.Epoch
	c.allowed.forfeited = c.allowed.forfeited.Union(state.SlotsOf(shard)).Union(c.allowed.ownerless[shard])
	for _, mark := range state.Marks() {
		if mark.Source == shard || mark.Target == shard {
			c.allowed.forfeited.Add(mark.Slot)
		}
	}
	for _, move := range state.Migrations() {
		if move.Source == shard || move.Target == shard {
			c.allowed.forfeited = c.allowed.forfeited.Union(move.Slots)
		}
	}
}
