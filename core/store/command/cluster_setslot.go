package command

import (
	"fmt"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// clusterSetSlot implements CLUSTER SETSLOT. Resharding tools send, for each slot:
//
//	target:  IMPORTING source   the target declares its intent
//	source:  MIGRATING target   from now on, keys that the source lacks belong to the target
//	source:  GETKEYSINSLOT and MIGRATE, until the slot is empty
//	all:     NODE target        the first makes the target the owner; the rest change nothing
//
// STABLE ends the migration without a change of owner.
func clusterSetSlot(c *Context) {
	view := c.Server.View()
	own, _ := view.State.ShardOf(view.Self)
	if own.Primary != view.Self {
		c.fail(errSetSlotHere)
		return
	}
	slot, ok := parseSlot(c.Args[2])
	if !ok {
		c.fail(errBadSlot)
		return
	}
	// Valkey's TIMEOUT limits its wait for replicas. Raft commits the change here, so it is unused.
	if last := len(c.Args) - 1; last > 4 && isWord(c.Args[last-1], "timeout") {
		if _, ok := c.timeout(c.Args[last]); !ok {
			return
		}
		c.Args = c.Args[:last-1]
	}
	switch action := c.Args[3]; {
	case isWord(action, "migrating") && len(c.Args) == 5:
		c.markMigrating(own, slot)
	case isWord(action, "importing") && len(c.Args) == 5:
		c.markImporting(own, slot)
	case isWord(action, "stable") && len(c.Args) == 4:
		c.Server.Stabilize(c, slot)
	case isWord(action, "node") && len(c.Args) == 5:
		c.assign(own, slot)
	default:
		c.fail(errSetSlotAction)
	}
}

// otherShard returns the shard of the node that SETSLOT names. For an unknown node it writes an
// error with the prefix unknown.
func (c *Context) otherShard(unknown string) (topology.Shard, bool) {
	node, shard, ok := c.findNode(c.Args[4])
	switch {
	case !ok:
		c.fail(Error(unknown + cString(c.Args[4])))
	case shard.Primary != node.ID:
		c.fail(errSetSlotTarget)
		return topology.Shard{}, false
	}
	return shard, ok
}

const unknownPeer = "ERR I don't know about node "

func (c *Context) markMigrating(own topology.Shard, slot slots.Slot) {
	if owner, _ := c.Server.View().State.Owner(slot); owner.ID != own.ID {
		c.fail(&topology.Refusal{Reason: topology.SlotNotOwned, Slot: slot})
		return
	}
	if target, ok := c.otherShard(unknownPeer); ok {
		c.Propose(topology.MarkMigrating{Source: own.ID, Epoch: own.Epoch, Target: target.ID, Slots: oneSlotSet(slot)})
	}
}

func (c *Context) markImporting(own topology.Shard, slot slots.Slot) {
	if owner, _ := c.Server.View().State.Owner(slot); owner.ID == own.ID {
		c.fail(&topology.Refusal{Reason: topology.SlotOwned, Slot: slot})
		return
	}
	if source, ok := c.otherShard(unknownPeer); ok {
		c.Server.Import(slot, source.ID)
		c.ok()
	}
}

// assign gives the slot to the named node's shard. It is not an error if that shard already owns
// it.
func (c *Context) assign(own topology.Shard, slot slots.Slot) {
	target, ok := c.otherShard("ERR Unknown node ")
	if !ok {
		return
	}
	switch owner, assigned := c.Server.View().State.Owner(slot); {
	case !assigned:
		c.Propose(topology.AddSlots{Shard: target.ID, Epoch: target.Epoch, Slots: oneSlotSet(slot)})
	case owner.ID == target.ID && owner.ID == own.ID && c.allData().Count(slot) == 0:
		c.Server.Stabilize(c, slot) // as in Redis, this ends the migration of an empty slot
	case owner.ID == target.ID:
		c.ok()
	case owner.ID == own.ID && c.allData().Count(slot) > 0:
		c.fail(Error(fmt.Sprintf("ERR Can't assign hashslot %d to a different node while I still hold keys for this hash slot.", slot)))
	default:
		c.Server.Assign(c, slot, target.ID)
	}
}

func oneSlotSet(slot slots.Slot) (set slots.Set) {
	set.Add(slot)
	return set
}
