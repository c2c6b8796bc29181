// Package eviction enforces maxmemory. The keyspace chooses which key to evict; this package
// decides when. Eviction runs before each command, and removes expired keys first. The work per
// command is limited. The rest is done at the end of later steps, and until then the node exceeds
// its limit.
//
// The [Reclaimer] gives up memory that deleted keys and persisted records have left unused.
package eviction
