// Package replicated shards your service's state, replicates it and keeps it on disk, with the
// protocols of Ember's store. It is part of Ember's supported API.
//
// You write a type for the state of one hash slot, with the methods of [State]. Each member holds
// the values of its shard in memory. [Member.Write] changes one, and [Member.Read] looks at one.
//
// [Start] runs a member on real sockets. [Boot] runs the same member inside your own process under
// package sim. Views and most errors are those of package [github.com/ember-cluster/ember/member].
//
// # Guarantees
//
// No acknowledged write is lost and no read is stale while one in-sync member of each shard
// survives, also while slots move. An acknowledged write is on the disks of all in-sync members,
// and survives a power loss of all of them, unless you set [Options.Volatile].
//
// A failover needs a majority of the voters, which are up to five members that the cluster chooses.
// Reads assume that the rates of the members' clocks differ by at most 10%.
//
// # Loading existing data
//
// A primary without Load serves only the slots that are loaded. It logs the others and is not
// ready, and they wait until you restart the members with Load. To give up their data, pass a Load
// that does nothing.
//
// # Replicas
//
// A member that was away catches up from its primary's log. It needs a full sync only if a rewrite
// has removed what it missed, and then keeps its old copy until the new one is on disk. It gives
// that copy up only if three large full syncs in a row have failed.
//
// A replica whose state differs keeps each slot's value until the new one is imported, and its old
// data log until the new one is complete. After three repairs it makes one a minute, and stays in
// sync between them.
//
// After SetReplicas has lowered the number, a shard gives up a replica only while all its members
// are in sync. The members spread the primaries over the machines once these have been steady for 5
// seconds. That wait doubles for a machine that keeps failing.
//
// A member logs a call of Apply or of Read's function that takes over 0.2 seconds. A simulated
// member replaces a slot's value by an import of its export after each write, or less often if the
// export exceeds 16 KiB. The run fails if Export or Import returns an error, or if Apply gives
// another result for that value than for the original.
//
// A replica whose Import fails logs the cause, leaves the in-sync set, and tries again each second.
// An Export may write nothing for an empty state. That counts as an error while a map or slice in
// the value has an element that is not zero or empty, because the usual cause is a missing Flush.
//
// A member that restarts without Volatile in a cluster that is still volatile already writes its
// data log, but discards it at its next restart, because it may be out of date.
//
// # Backups
//
// The primaries export up to 64 slots or about 1 MiB at a time, and both ends hold only that batch
// in memory. A backup that a crash has interrupted makes Restore fail, with [ErrMissingSlots] or
// another error. To try Restore again, use a new directory.
//
// Restore fails if a shard's longest log is not the one that was written last, as when a backup is
// from a history that you have abandoned. Leave that one out, and the other shards' directories of
// that history too, which Restore cannot recognize. It tells the histories apart by the primaries'
// clocks, and not at all if Ember 0.8.0 wrote them.
//
// # Members of Ember 0.8.0
//
// Backup fails while a primary runs that release. SetReplicas fails while a member runs it, or has
// failed with it. Give a member that you take back to it the cluster's number of replicas. Such a
// member does not wait for slots that are not loaded yet, so add none during a load.
package replicated
