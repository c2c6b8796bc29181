// Package replicated shards your service's state, replicates it and keeps it on disk, with the protocols
// of Ember's store. It is part of Ember's supported API.
//
// You write a type for the state of one hash slot, with the methods of [State]. Each member holds the
// values of its shard in memory. [Member.Write] changes one, and [Member.Read] looks at one.
//
// [Start] runs a member on real sockets. [Boot] runs the same member inside your own process under
// package sim. Views and most errors are those of package [github.com/ember-cluster/ember/member].
//
// # Guarantees
//
// No acknowledged write is lost and no read is stale while one in-sync member of each shard survives,
// also while slots move. An acknowledged write is on the disks of all in-sync members, and survives a
// power loss of all of them, unless you set [Options.Volatile].
//
// A failover needs a majority of the voters, which are up to five members that the cluster chooses.
// Reads assume that the rates of the members' clocks differ by at most 10%.
package replicated
