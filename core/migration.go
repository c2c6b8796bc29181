package core

import (
	"github.com/ember-cluster/ember/core/redirect"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// This file connects Node to package reshard, which moves slots between shards.

// migrationHost adapts Node to reshard.Host.
type migrationHost struct{ node *Node }

// Apply implements reshard.Host.
func (h migrationHost) Apply(mutation *keyspace.Mutation) { h.node.Apply(mutation) }

// Room implements reshard.Host.
func (h migrationHost) Room() error {
	switch {
	case h.node.cluster.Resetting():
		return redirect.ClusterDown
	case h.node.store.Status.BelowMinInSync:
		return command.TooFewReplicas()
	case h.node.store.Status.ReserveReached:
		return errDiskReserve
	}
	if reason := h.node.store.Log().Failure(); reason != "" {
		return command.LogFailed(reason)
	}
	if !h.node.makeRoom() {
		return command.OutOfMemory()
	}
	return nil
}

// MakeRoom implements reshard.Host.
func (h migrationHost) MakeRoom() bool { return h.node.makeRoomForImport() }

// InSnapshot implements reshard.Host.
func (h migrationHost) InSnapshot(set slots.Set) bool { return h.node.exports.Needs(set) }

// Delete implements reshard.Host.
func (h migrationHost) Delete(mutation *keyspace.Mutation) {
	h.node.applyAs(command.EventDeleted, mutation)
}

// Changed implements reshard.Host.
func (h migrationHost) Changed() {
	h.node.updateObserved()
	h.node.space.Pin(h.node.expiry.pinned)
	h.node.blockedSlots.freezeDeadline()
	h.node.blockedSlots.changes++
}

// ImportStopped implements reshard.Host. The clients that are blocked on the slot's keys must go to
// the source, which may serve those keys before this node learns that the slot is closed.
func (h migrationHost) ImportStopped() { h.node.blocking.Recheck = h.node.blocking.Count > 0 }

// Imports reports whether this node accepts keys of a slot after ASKING.
func (n *Node) Imports(slot slots.Slot) bool { return n.reshard.Imports(slot) }

// Assigns reports whether a slot that migrates from this node may already belong to its target.
func (n *Node) Assigns(slot slots.Slot) bool { return n.reshard.Assigns(slot) }

// Undecided returns the slots of which this node has keys while it waits for the configuration to
// say whether it owns them.
func (n *Node) Undecided() slots.Set { return n.migration.Frozen.Union(n.migration.Staged()) }

// Sends reports whether a key is being transferred to another node, which owns it if it has
// arrived.
func (n *Node) Sends(slot slots.Slot, key []byte) bool {
	return n.migration.Waits(slot, key, true, false)
}

// Doubts reports whether commands on missing keys of a slot must wait, because the slot's target
// may be about to drop a copy.
func (n *Node) Doubts(slot slots.Slot) bool { return n.migration.Doubtful.Contains(slot) }

// ReturnsKeys reports whether this node is returning a slot's keys to their source, or has returned
// them, to abort the import.
func (n *Node) ReturnsKeys(slot slots.Slot) bool { return n.migration.Returns(slot) }

// MovesKeys reports whether the mutation being reported to the Observer belongs to a key transfer
// and not to a command.
func (n *Node) MovesKeys() bool { return n.migration.Applying }
