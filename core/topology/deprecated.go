package topology

import "github.com/ember-cluster/ember/core/slots"

// Mark is a slot that is being migrated key by key.
//
// Deprecated: Use OpenSlot.
//
//go:fix inline
type Mark = OpenSlot

// Marks returns the slots in key-by-key migration.
//
// Deprecated: Use OpenSlots.
//
//go:fix inline
func (s *State) Marks() []OpenSlot { return s.OpenSlots() }

// MarkOf returns a slot's key-by-key migration.
//
// Deprecated: Use OpenSlotOf.
//
//go:fix inline
func (s *State) MarkOf(slot slots.Slot) (OpenSlot, bool) { return s.OpenSlotOf(slot) }

// Copy is a member of a shard's in-sync set.
//
// Deprecated: Use InSyncReplica.
//
//go:fix inline
type Copy = InSyncReplica

// CopyOf returns a member's entry in the in-sync set.
//
// Deprecated: Use InSyncReplica.
//
//go:fix inline
func (shard *Shard) CopyOf(id NodeID) (InSyncReplica, bool) { return shard.InSyncReplica(id) }
