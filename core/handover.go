package core

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// handover keeps clients from bouncing between the source and the target of a slot. The two learn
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
type handover struct {
	// given are the slots that this node has given away and whose new owner may not know it yet.
	given slots.Set
	// since lists the same slots in order, each with the version that moved it.
	since []givenSlot
	// configChanged is set if the configuration has changed since resumeAfterConfig last ran.
	configChanged bool

	cluster *membership.Node
	slots   *slotRoles
}

type givenSlot struct {
	slot    slots.Slot
	version uint64
}

// onConfig records which of the slots that were migrating now belong to another shard.
func (h *handover) onConfig(migrated slots.Set) {
	h.configChanged = true
	if len(h.since) == 0 && migrated.Empty() {
		return
	}
	own, _ := h.cluster.State().ShardOf(h.cluster.ID())
	stays := func(slot slots.Slot) bool {
		owner, assigned := h.cluster.State().Owner(slot)
		return assigned && owner.ID != own.ID
	}
	h.since = slices.DeleteFunc(h.since, func(g givenSlot) bool { return !stays(g.slot) })
	for slot, ok := migrated.Next(0); ok; slot, ok = migrated.Next(slot + 1) {
		if stays(slot) && !h.given.Contains(slot) {
			at, _ := slices.BinarySearchFunc(h.since, slot, func(g givenSlot, slot slots.Slot) int { return int(g.slot) - int(slot) })
			h.since = slices.Insert(h.since, at, givenSlot{slot, h.cluster.State().Version})
		}
	}
	h.rebuildSet()
}

// onPeerVersion ends the handover of the slots whose new owner has the configuration that says so.
func (h *handover) onPeerVersion(peer wire.NodeID, stamp topology.Stamp) {
	if len(h.since) == 0 {
		return
	}
	h.since = slices.DeleteFunc(h.since, func(g givenSlot) bool {
		owner, _ := h.cluster.State().PrimaryOf(g.slot)
		return owner.ID == peer && stamp.Version >= g.version
	})
	h.rebuildSet()
}

// rebuildSet recomputes given from since.
func (h *handover) rebuildSet() {
	h.given = slots.Set{}
	for _, g := range h.since {
		h.given.Add(g.slot)
	}
}

func (h *handover) check() error {
	if h.given.Len() != len(h.since) {
		return fmt.Errorf("core: %d slots are given away, %d are listed", h.given.Len(), len(h.since))
	}
	if !h.given.Intersect(h.slots.owned).Empty() {
		return fmt.Errorf("core: slots %v are given away and owned", h.given.Intersect(h.slots.owned))
	}
	return nil
}
