// Package reshard moves slots between shards. Package migration transfers the keys and knows which
// node has each one. This package runs that machine on a node, and makes every decision that opens
// or closes a slot:
//
//	SETSLOT IMPORTING, MIGRATING ─► open ─► MIGRATE, for each key ─┬─► SETSLOT NODE: the target owns it
//	                                                               └─► SETSLOT STABLE: the source keeps it
//
// It routes no command and holds none back. The node does that, from package roles and the machine.
//
// The target of an atomic migration cannot evict the keys that are arriving, so drain, rebalance
// and self-repair move a full cache in several parts.
//
//	resharder.go         the machine's part of a step
//	setslot.go           CLUSTER SETSLOT, and which node handles it
//	assign.go            the source gives the slot away
//	abort.go             the target returns the keys
//	attempts.go          proposals whose outcome is unknown
//	migrate.go           MIGRATE to a member
//	migrate_external.go  MIGRATE to another server
//	atomic.go            listing and cancelling atomic migrations
//	take_slots.go        redis-cli --cluster fix
package reshard
