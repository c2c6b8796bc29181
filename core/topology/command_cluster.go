package topology

import "github.com/ember-cluster/ember/core/slots"

// TransferSlots completes a key-by-key migration (CLUSTER SETSLOT NODE): it gives the slots to the
// target and closes them. Each slot must be migrating from the source to the target, or already
// belong to the target. The source proposes it once it has no keys in the slots, which stays true
// for as long as they are migrating.
type TransferSlots struct {
	Source      ShardID
	SourceEpoch uint64
	Target      ShardID
	TargetEpoch uint64
	// Version is the configuration version at which the source checked for keys. A slot opened
	// later belongs to another migration.
	Version uint64
	Slots   slots.Set
}

// MarkMigrating opens slots for key-by-key migration from Source to Target (CLUSTER SETSLOT
// MIGRATING). The target imports them from then on; an earlier SETSLOT IMPORTING is only local
// state. Epoch is the source's epoch.
type MarkMigrating struct {
	Source, Target ShardID
	Epoch          uint64
	Slots          slots.Set
}

// CloseImports ends key-by-key migrations without changing the owner (CLUSTER SETSLOT STABLE). The
// target's primary proposes it once it has no keys in the slots and accepts no more. Slots that are
// not migrating to Target are ignored. Boot is that primary's boot number, because after a restart
// it may accept keys again.
type CloseImports struct {
	Target ShardID
	Epoch  uint64
	Boot   uint64
	// Version is the configuration version at which the target checked for keys. A slot opened
	// later belongs to another migration.
	Version uint64
	Slots   slots.Set
}

// SetSetting sets a cluster-wide setting. An empty value restores the default. Ember also uses it
// to ask the members about an upgrade, because every release decodes it.
type SetSetting struct{ Name, Value string }

// SetVoters sets the nodes that should be raft voters. Epoch is the VotersEpoch that the choice was
// based on.
type SetVoters struct {
	Epoch  uint64
	Voters []NodeID // sorted, unique, 1 to MaxVoters
}

// BumpEpoch gives a shard a new, highest epoch unless its epoch already is the single highest
// (CLUSTER BUMPEPOCH).
type BumpEpoch struct {
	Shard ShardID
	Epoch uint64
}

// SetEpoch sets the first epoch of a single-node cluster's shard (CLUSTER SET-CONFIG-EPOCH).
type SetEpoch struct {
	Shard    ShardID
	Epoch    uint64
	NewEpoch uint64
}

// Kind implements Command.
func (TransferSlots) Kind() CommandKind { return KindTransferSlots }
func (MarkMigrating) Kind() CommandKind { return KindMarkMigrating }
func (CloseImports) Kind() CommandKind  { return KindCloseImports }
func (SetSetting) Kind() CommandKind    { return KindSetSetting }
func (SetVoters) Kind() CommandKind     { return KindSetVoters }
func (BumpEpoch) Kind() CommandKind     { return KindBumpEpoch }
func (SetEpoch) Kind() CommandKind      { return KindSetEpoch }
