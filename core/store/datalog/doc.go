// Package datalog implements the data log, the write-ahead log of a shard's keys. It plays the role
// of Redis's append-only file. It is an implementation package and no API: its names can change in
// any release.
//
// A command changes the data through mutations, which are deterministic: applied to the same data,
// a mutation has the same result on every node. The mutations of one step of the node form one
// record of the [Log], so a step survives a crash entirely or not at all:
//
//	mutations ──Write──► open record ──Seal──► buffered ──Next──► driver ──► disk
//	                                              └──── until Persisted ◄─────┘
//
// # Commit point
//
// A record is committed when the disk has accepted it, or synced it under appendfsync always, and
// every in-sync replica has acknowledged the same of its own disk (only if [Log.NeedsAcks]). A
// reply must not show a write that a crash or a failover could still undo, so it waits for the last
// write of each key that it shows, even if another client made that write. [Log.LastWrite] returns
// that position, and [Log.Awaits] is the predicate.
//
// # Disk failure
//
// The Log buffers every record until it is persisted. When a failed disk recovers, the Log hands
// out the missing records again at their old positions, so a failure loses no record.
//
// # Rewrite
//
// A [Rewrite] compacts the log: it copies all keys into the log while clients keep writing, after
// which the older records can be released. Its documentation says when that happens.
//
// # Recovery
//
// [Replay] rebuilds the data from the records when the node starts.
//
// # Where to look
//
//	What bounds the size of the log?                      pace.go
//	What is left of a replica's keys during a full sync?  full_sync.go
package datalog
