package cluster

import (
	"maps"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// noteUnasked notes whom the node cannot ask for keys as it executes an operator's command that
// assigns slots without an owner. They may be back by the time that this is decided, and the new
// owner may never have missed them.
func (d *driver) noteUnasked(words [][]byte) {
	var wanted slots.Set
	switch {
	case len(words) > 2 && strings.HasPrefix(strings.ToUpper(string(words[1])), "ADDSLOTS"):
		wanted = slotsNamed(words)
	case len(words) > 3 && strings.EqualFold(string(words[1]), "SETSLOT") && strings.EqualFold(string(words[3]), "NODE"):
		wanted = slotsNamed(words[:3])
	default:
		return
	}
	wanted = withoutOwner(wanted, d.node.State())
	for i, id := range d.cluster.ids {
		if d.node.Health(id) == topology.Failed {
			d.cluster.data.unasked[i] = d.cluster.data.unasked[i].Union(wanted)
		}
	}
}

// withoutOwner returns those of some slots that have none in a configuration.
func withoutOwner(some slots.Set, state *topology.State) slots.Set {
	for _, shard := range state.Shards() {
		some = some.Subtract(state.SlotsOf(shard.ID))
	}
	return some
}

// keysOfSlots returns the node's keys in some slots, in order.
func (d *driver) keysOfSlots(some slots.Set) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(d.holds())), func(key string) bool { return !some.Contains(slots.Of([]byte(key))) })
}

// decidedWithout notes the keys that a decision makes void at members that were not asked. These
// may delete them before the new owner hears of it.
func (c *Cluster) decidedWithout(before, after *topology.State) {
	for i, d := range c.nodes {
		own, member := after.ShardOf(c.ids[i])
		if c.data.unasked[i].Empty() || d == nil || !member {
			continue
		}
		left := withoutOwner(c.data.unasked[i], after)
		if given := withoutOwner(c.data.unasked[i], before).Subtract(left).Subtract(after.SlotsOf(own.ID)); !given.Empty() {
			c.data.voided = append(c.data.voided, d.keysOfSlots(given)...)
		}
		c.data.unasked[i] = left
	}
}

// voidOthers tells the checker which keys go as the node gets slots that had no owner: those of
// members that have failed, which nobody could ask whether they hold some. Any other member that
// holds keys has to object, so those that are missing then are missed.
func (d *driver) voidOthers(before, state *topology.State) {
	if before.AssignedSlots() == slots.Count {
		return
	}
	c := d.cluster
	own, _ := state.ShardOf(d.node.ID())
	gained := withoutOwner(state.SlotsOf(own.ID), before)
	if gained.Empty() {
		return
	}
	void := c.data.voided
	c.data.voided = nil
	for i, other := range c.nodes {
		if other != nil && other != d && d.node.Health(c.ids[i]) == topology.Failed {
			void = append(void, other.keysOfSlots(gained)...)
		}
	}
	for _, key := range void {
		slot := slots.Of([]byte(key))
		if !gained.Contains(slot) {
			c.data.voided = append(c.data.voided, key)
			// else that was a copy, as of a slot on its way
		} else if _, here := d.node.Space().Peek(slot, []byte(key)); !here {
			c.history.own(c.World.Now(), []string{"DEL", key})
		}
	}
}
