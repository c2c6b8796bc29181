package topology

import "github.com/ember-cluster/ember/core/slots"

// MaxBatch is the maximum number of commands in a Batch. From Format8 on, its guard does not count.
const MaxBatch = 32

// maxGuardedBatch is MaxBatch with the guard.
const maxGuardedBatch = MaxBatch + 1

// Batch applies commands in order as one log entry, so that no other command comes between them.
// Each has its own result, and a refusal does not stop the rest, unless the first is
// ExpectVersion. A nested Batch is refused.
type Batch struct{ Commands []Command }

// Join adds a node that was a single-node cluster, as the only member of its shard. The shard keeps
// its ID and gets a new epoch. The node gets the claimed slots that are vacant. A claim to any
// other slot is dropped if the node has no keys there; otherwise the join is refused. Repeating a
// Join with the same token changes nothing.
type Join struct {
	Token JoinToken
	// Node is the joining node. Its Shard field is ignored.
	Node  Node
	Shard ShardID
	// Epoch is the shard's epoch before the join.
	Epoch uint64
	// Claims are the slots that the node owned. WithKeys are those in which it has keys, and in
	// standalone mode also any others with keys.
	Claims, WithKeys slots.Set
}

// AbortJoin aborts a join attempt, unless the Join has already been applied.
type AbortJoin struct {
	Token JoinToken
	Node  NodeID
}

// Forget removes a node that has no slots, no replicas and no vote (CLUSTER FORGET). Forgetting it
// again changes nothing. Shard and Epoch are the node's shard and its epoch, so a late Forget does
// not remove a node that has since rejoined. A zero Shard, which earlier versions wrote, matches
// any shard.
type Forget struct {
	Node  NodeID
	Shard ShardID
	Epoch uint64
}

// Promote makes an in-sync member the primary of its shard, with a new epoch. Boot is the member's
// boot number, because a restart may have lost the writes that made it in sync.
type Promote struct {
	Shard ShardID
	Epoch uint64
	Node  NodeID
	Boot  uint64
}

// AddInSync records that a member had every acknowledged write of its shard during the given boot.
type AddInSync struct {
	Shard ShardID
	Epoch uint64
	Node  NodeID
	Boot  uint64
}

// RemoveInSync removes a replica from its shard's in-sync set, so that writes no longer wait for
// it.
type RemoveInSync struct {
	Shard ShardID
	Epoch uint64
	Node  NodeID
}

// AddMember makes a node a replica of a shard, initially not in sync (CLUSTER REPLICATE). The node
// must have no slots and no replicas. Its old shard, whose epoch is NodeEpoch, is removed if it
// becomes empty.
type AddMember struct {
	Shard     ShardID
	Epoch     uint64
	Node      NodeID
	NodeEpoch uint64
}

// Detach makes a replica the primary of a new shard without slots. Epoch is the old shard's epoch.
type Detach struct {
	Node     NodeID
	Epoch    uint64
	NewShard ShardID
}

// Kind implements Command.
func (Batch) Kind() CommandKind        { return KindBatch }
func (Join) Kind() CommandKind         { return KindJoin }
func (AbortJoin) Kind() CommandKind    { return KindAbortJoin }
func (Promote) Kind() CommandKind      { return KindPromote }
func (AddInSync) Kind() CommandKind    { return KindAddInSync }
func (RemoveInSync) Kind() CommandKind { return KindRemoveInSync }
func (AddMember) Kind() CommandKind    { return KindAddMember }
func (Detach) Kind() CommandKind       { return KindDetach }

// Kind implements Command.
func (c Forget) Kind() CommandKind {
	if c.Shard.IsZero() {
		return KindForget
	}
	return KindForgetMember
}
