package env

import (
	"github.com/ember-cluster/ember/core/membership"
	"github.com/ember-cluster/ember/core/store/replies"
)

// Counters are a node's statistics. They never decrease.
type Counters struct {
	// Connections counts accepted clients, and Commands executed commands, including failed ones.
	Connections, Commands uint64
	// Inputs counts reads from clients, and InputBytes their bytes.
	Inputs, InputBytes uint64
	replies.Counters
	// Changes counts mutations.
	Changes uint64
	// ProtocolErrors counts clients closed for bad framing; QueryBufferOverruns those closed for
	// too much unexecuted input.
	ProtocolErrors, QueryBufferOverruns uint64
	// OutputOverruns counts clients closed because they did not read what they were sent.
	OutputOverruns uint64
	// Redirects counts MOVED and ASK replies; Unserved counts CLUSTERDOWN replies.
	Redirects, Unserved uint64
	// EvictedClients counts clients closed because of maxmemory-clients.
	EvictedClients uint64
	// EvictedKeys counts keys evicted because of maxmemory.
	EvictedKeys uint64
	// ExpiredKeys and ExpiredFields count the keys and hash fields that active expiry deleted.
	ExpiredKeys, ExpiredFields uint64
	Bus                        membership.Counters
	Replication                ReplicationCounters
}

// ReplicationCounters count what a node has done as a member of a replicated shard.
type ReplicationCounters struct {
	// FullSyncs counts the full syncs that it began as the primary, and RefusedPartialSyncs those
	// of them that replaced a replica's data. PartialSyncs counts the replicas that needed none.
	FullSyncs, RefusedPartialSyncs, PartialSyncs uint64
	// Promotions counts its promotions, and InSyncRemovals the members that left the in-sync set
	// while it was the primary.
	Promotions, InSyncRemovals uint64
	// InputBytes and OutputBytes count the messages between it and the other members.
	InputBytes, OutputBytes uint64
}
