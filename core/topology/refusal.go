package topology

import (
	"fmt"

	"github.com/ember-cluster/ember/core/slots"
)

// Reason says why a command was refused.
type Reason uint8

const (
	// SlotBusy: a slot to add has an owner.
	SlotBusy Reason = iota
	// SlotUnassigned: a slot to delete has no owner.
	SlotUnassigned
	// SlotNotOwned: a slot does not belong to the shard that the command names.
	SlotNotOwned
	// StaleEpoch: the shard's epoch is not the one that the command expects.
	StaleEpoch
	// StaleBoot: the node's boot number is not the one that the command expects.
	StaleBoot
	// UnknownShard: there is no shard with that ID.
	UnknownShard
	// UnknownNode: there is no node with that ID.
	UnknownNode
	// InvalidAddress: the address cannot be announced.
	InvalidAddress
	// SlotOwned: the target of a migration already owns the slot.
	SlotOwned
	// SlotMigrating: a slot is already being migrated.
	SlotMigrating
	// SlotClaimed: a joining node has keys in a slot that another node owns.
	SlotClaimed
	// JoinDecided: the join attempt already has the opposite outcome.
	JoinDecided
	// AlreadyMember: the node or the shard is already in the cluster.
	AlreadyMember
	// ClusterFull: the limit on nodes, settings, migrations or epochs has been reached.
	ClusterFull
	// NodeOwnsSlots: the node cannot leave its shard because it owns slots.
	NodeOwnsSlots
	// NodeServes: the node cannot be forgotten because it owns slots.
	NodeServes
	// NodeHasReplicas: the node cannot leave its shard because it has replicas.
	NodeHasReplicas
	// NodeVotes: the node is a raft voter.
	NodeVotes
	// LastNode: the cluster's last node cannot be forgotten.
	LastNode
	// NotMember: the node is not a member of the shard.
	NotMember
	// NotInSync: the node may lack acknowledged writes.
	NotInSync
	// IsPrimary: the command does not apply to a primary.
	IsPrimary
	// StaleVoters: the voters have changed since the command was made.
	StaleVoters
	// InvalidVoters: these nodes cannot be the voters.
	InvalidVoters
	// InvalidSetting: a setting's name or value is too long or has invalid bytes.
	InvalidSetting
	// NotAlone: an epoch can be set only in a single-node cluster.
	NotAlone
	// EpochSet: an epoch can be set only once.
	EpochSet
	// NestedBatch: a batch contains a batch.
	NestedBatch
	// SlotNotMigrating: a slot to transfer is not migrating to the target, or was opened after the
	// source checked for keys.
	SlotNotMigrating
	// NodeImports: slots are migrating to the node's shard.
	NodeImports
	// MigrationOver: the migration attempt has ended or was replaced by a later one.
	MigrationOver
	// StaleRevision: the in-sync set has changed since the command was made.
	StaleRevision
	// SlotReassigned: a slot to add has had an owner since the shards were asked for keys.
	SlotReassigned
	// NodeTooOld: a joining node does not support the cluster's format level.
	NodeTooOld
	// StaleVersion: the configuration has changed since the command was made.
	StaleVersion
	// Reasons is the number of reasons.
	Reasons
)

// Refusal is the error of a command that was not applied. The configuration is unchanged.
type Refusal struct {
	Reason Reason
	Slot   slots.Slot // for the reasons whose names begin with Slot
	Shard  ShardID    // StaleEpoch, UnknownShard, AlreadyMember, NotMember
	Node   NodeID     // for the reasons about a node; for SlotClaimed, the slot's owner
	// Expected is the command's value and Actual the configuration's. They are epochs (StaleEpoch,
	// StaleVoters), revisions (StaleRevision) or boot numbers (StaleBoot).
	Expected, Actual uint64
	Detail           string // InvalidAddress, InvalidVoters, InvalidSetting, ClusterFull
}

// Error returns the error line for the client, in Redis's wording where Redis has the error.
func (r *Refusal) Error() string {
	if text, ok := r.slotText(); ok {
		return text
	}
	if text, ok := r.nodeText(); ok {
		return text
	}
	switch r.Reason {
	case StaleEpoch:
		return fmt.Sprintf("ERR Shard %v is at epoch %d, the command was made for epoch %d",
			r.Shard, r.Actual, r.Expected)
	case StaleRevision:
		return fmt.Sprintf("ERR Shard %v is at revision %d, the command was made for revision %d",
			r.Shard, r.Actual, r.Expected)
	case StaleVersion:
		return fmt.Sprintf("ERR The configuration is at version %d, the command was made for version %d",
			r.Actual, r.Expected)
	case UnknownShard:
		return fmt.Sprintf("ERR Unknown shard %v", r.Shard)
	case ClusterFull:
		return "ERR The cluster has reached the maximum number of " + r.Detail
	case LastNode:
		return "ERR I tried hard but I can't forget myself..."
	case StaleVoters:
		return fmt.Sprintf("ERR The voters have changed %d times, the choice was made for %d", r.Actual, r.Expected)
	case InvalidVoters:
		return "ERR Invalid voters: " + r.Detail
	case InvalidSetting:
		return "ERR Invalid cluster-wide setting: " + r.Detail
	case NotAlone:
		return "ERR The user can assign a config epoch only when the node does not know any other node."
	case EpochSet:
		return "ERR Node config epoch is already non-zero"
	case MigrationOver:
		return "ERR The slot migration attempt has ended"
	case NestedBatch:
		return "ERR A batch of changes cannot contain another one"
	}
	panic(fmt.Sprintf("topology: refusal with reason %d", r.Reason))
}

func (r *Refusal) slotText() (string, bool) {
	switch r.Reason {
	case SlotBusy:
		return fmt.Sprintf("ERR Slot %d is already busy", r.Slot), true
	case SlotUnassigned:
		return fmt.Sprintf("ERR Slot %d is already unassigned", r.Slot), true
	case SlotNotOwned:
		return fmt.Sprintf("ERR I'm not the owner of hash slot %d", r.Slot), true
	case SlotOwned:
		return fmt.Sprintf("ERR I'm already the owner of hash slot %d", r.Slot), true
	case SlotMigrating:
		return fmt.Sprintf("ERR Slot %d is already migrating to another node", r.Slot), true
	case SlotNotMigrating:
		return fmt.Sprintf("ERR Slot %d is not migrating to that node", r.Slot), true
	case SlotReassigned:
		return fmt.Sprintf("ERR Slot %d was still served when the nodes were asked for its keys, or has been since: nothing was changed",
			r.Slot), true
	case SlotClaimed:
		return fmt.Sprintf("ERR Slot %d holds keys here and belongs to node %v there", r.Slot, r.Node), true
	}
	return "", false
}

func (r *Refusal) nodeText() (string, bool) {
	switch r.Reason {
	case StaleBoot:
		return fmt.Sprintf("ERR Node %v is at boot %d, the command was made for boot %d",
			r.Node, r.Actual, r.Expected), true
	case UnknownNode:
		return fmt.Sprintf("ERR Unknown node %v", r.Node), true
	case InvalidAddress:
		return fmt.Sprintf("ERR Invalid node address specified: %s", r.Detail), true
	case JoinDecided:
		return fmt.Sprintf("ERR The attempt of node %v to join has already been committed or aborted", r.Node), true
	case AlreadyMember:
		return fmt.Sprintf("ERR Node %v or its shard is already in this cluster", r.Node), true
	case NodeOwnsSlots:
		return "ERR To set a master the node must be empty and without assigned slots.", true
	case NodeServes:
		return fmt.Sprintf("ERR Node %v still owns slots", r.Node), true
	case NodeImports:
		return fmt.Sprintf("ERR Slots are migrating to node %v", r.Node), true
	case NodeHasReplicas:
		return fmt.Sprintf("ERR Node %v has replicas", r.Node), true
	case NodeTooOld:
		return fmt.Sprintf("ERR Node %v runs an earlier release than the cluster: upgrade it first", r.Node), true
	case NodeVotes:
		return fmt.Sprintf("ERR Node %v is a raft voter and must be replaced first", r.Node), true
	case NotMember:
		return fmt.Sprintf("ERR Node %v is not a member of shard %v", r.Node, r.Shard), true
	case NotInSync:
		return fmt.Sprintf("ERR Node %v is not in sync", r.Node), true
	case IsPrimary:
		return fmt.Sprintf("ERR Node %v is a primary", r.Node), true
	}
	return "", false
}
