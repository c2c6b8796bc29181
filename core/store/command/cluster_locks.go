package command

import (
	"github.com/ember-cluster/ember/core/internal/slotlock"
	"github.com/ember-cluster/ember/core/slots"
)

// changeSlotLocks implements CLUSTER LOCKSLOTSRANGE and UNLOCKSLOTSRANGE. A shard may lock slots
// that it does not own, so that they are locked from the moment when it gets them.
func (c *Context) changeSlotLocks(change func(locked, named slots.Set) slots.Set) {
	named, err := c.slotSet(parseSlotRanges, func(slots.Slot) error { return nil })
	view := c.Server.View()
	own, _ := view.State.ShardOf(view.Self)
	switch {
	case err != nil:
		c.fail(err)
		return
	case own.Primary != view.Self:
		c.fail(WritesReplica())
		return
	}
	before := slotlock.Locked(c.allData())
	if after := change(before, named); after != before {
		c.setSlotLocks(after)
	}
	c.ok()
}

func (c *Context) setSlotLocks(locked slots.Set) {
	c.Apply(slotlock.Set(locked))
	c.Server.SlotLocksChanged()
}
