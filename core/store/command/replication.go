package command

import (
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// Replicator is the part of a Server that deals with replication within its shard.
type Replicator interface {
	// FailOver starts promoting this replica, or for Resignation another one. It does not wait for
	// the result.
	FailOver(way Failover) error
	// Copies returns the replication status of this node's shard.
	Copies() ReplicationStatus
}

// Failover is a mode of CLUSTER FAILOVER.
type Failover uint8

const (
	// Coordinated failover is driven by the primary, which steps down.
	Coordinated Failover = iota
	// Forced failover does not need the primary's cooperation, but waits until it can no longer
	// serve.
	Forced
	// Takeover does not wait for nodes that have more data. It may lose acknowledged writes.
	Takeover
	// Resignation is a coordinated failover in which the primary chooses its successor.
	Resignation
	// Replacement failover succeeds only if the primary has failed. It is an automatic failover, on a
	// replica that may otherwise make none.
	Replacement
)

// ReplicationStatus is one node's view of replication in its shard.
type ReplicationStatus struct {
	// Offset is the number of changes that this node has.
	Offset uint64
	// On a replica, Linked is set if it is connected to its primary, and Whole if it needs no full
	// sync.
	Linked, Whole bool
	// Replicas are the replicas connected to a primary.
	Replicas []Replica
	// InSync is the number of replicas that have every acknowledged write.
	InSync int
}

// Replica is a primary's view of one replica.
type Replica struct {
	Node   topology.Node
	Offset uint64
	Online bool
	// Silence is the age of the latest message that the replica has answered.
	Silence time.Duration
}
