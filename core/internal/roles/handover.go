package roles

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// This file keeps clients from bouncing between the source and the target of a slot. The two learn
// at different times that the slot was opened or has changed owner. If each redirected to the
// other, a client would use up its redirects before the second one caught up.
//
//	source                                        target
//	has given the slot away: replies ASK, not ──► still imports, or owns: serves the command
//	MOVED, until the target has that version
//	has opened the slot: replies ASK ───────────► only intends to import: holds the command
//	                                              until it sees the open slot
//
// ASK is safe in both cases, because a slot's owner ignores ASKING.

type givenSlot struct {
	slot    slots.Slot
	version uint64
}

// updateGiven records which of the slots that were migrating now belong to another shard.
func (r *Roles) updateGiven(migrated slots.Set) {
	if len(r.since) == 0 && migrated.Empty() {
		return
	}
	own, _ := r.cluster.State().ShardOf(r.cluster.ID())
	stays := func(slot slots.Slot) bool {
		owner, assigned := r.cluster.State().Owner(slot)
		return assigned && owner.ID != own.ID
	}
	r.since = slices.DeleteFunc(r.since, func(g givenSlot) bool { return !stays(g.slot) })
	for slot, ok := migrated.Next(0); ok; slot, ok = migrated.Next(slot + 1) {
		if stays(slot) && !r.Given.Contains(slot) {
			at, _ := slices.BinarySearchFunc(r.since, slot, func(g givenSlot, slot slots.Slot) int { return int(g.slot) - int(slot) })
			r.since = slices.Insert(r.since, at, givenSlot{slot, r.cluster.State().Version})
		}
	}
	r.rebuildSet()
}

// OnPeerVersion ends the handover of the slots whose new owner has the configuration that says so.
func (r *Roles) OnPeerVersion(peer wire.NodeID, stamp topology.Stamp) {
	if len(r.since) == 0 {
		return
	}
	r.since = slices.DeleteFunc(r.since, func(g givenSlot) bool {
		owner, _ := r.cluster.State().PrimaryOf(g.slot)
		return owner.ID == peer && stamp.Version >= g.version
	})
	r.rebuildSet()
}

// rebuildSet recomputes Given from since.
func (r *Roles) rebuildSet() {
	r.Given = slots.Set{}
	for _, g := range r.since {
		r.Given.Add(g.slot)
	}
}

func (r *Roles) checkGiven() error {
	if r.Given.Len() != len(r.since) {
		return fmt.Errorf("core: %d slots are given away, %d are listed", r.Given.Len(), len(r.since))
	}
	if !r.Given.Intersect(r.Owned).Empty() {
		return fmt.Errorf("core: slots %v are given away and owned", r.Given.Intersect(r.Owned))
	}
	return nil
}
