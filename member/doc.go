// Package member gives your own service Ember's coordination: a list of members with their health,
// as hashicorp/memberlist does, and an owner for each of 16,384 hash slots, decided by raft. It can
// move your service's state with the slots. To keep several copies of that state, use
// [github.com/ember-cluster/ember/member/replicated] instead. The package is part of Ember's supported API.
//
// [Start] runs a member on real sockets. [Boot] runs the same member inside your own process under
// package sim. Both wrap the membership code of Ember's nodes.
//
// # Guarantees
//
// Every slot has exactly one owner in each committed configuration. The cluster's first
// configuration gives all slots to one member. Slots move only when a member calls Claim, HandOver
// or Leave, or has set [Options.Balance].
//
// With [Options.State], those calls move the slots' state too, and your service brackets each request
// with [Member.Acquire]. At most one member then serves a slot, and a move loses no acknowledged
// write, whichever end crashes when.
//
// A change needs a majority of the voters, which are up to five members that the cluster chooses,
// across the zones of [Options.Zone].
// Reading a [View] needs no message, so a view can be out of date, and a member that is partitioned
// or paused may believe that it owns a slot that it has lost. Each new owner of a slot has a higher
// epoch than all earlier ones. Pass the Epoch of the [Owner] to the resource that the slot protects, and make
// the resource refuse epochs below the highest that it has seen for that slot.
//
// To answer reads from memory, set [Options.Lease] and ask [Member.Holds]. No two members hold a
// slot at once, as long as the rates of their clocks differ by at most 10%.
//
// All of this holds within one cluster. A directory that has been in a cluster never forms another.
// A member without one can, if it is its own only seed and no other member reaches it.
// [Options.Cluster] rules that out.
//
// Health is each member's own opinion, from SWIM with Lifeguard.
package member
