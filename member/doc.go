// Package member gives your own service Ember's coordination: a list of members with their health,
// as hashicorp/memberlist does, and an owner for each of 16,384 hash slots, decided by raft. It can
// move your service's state with the slots. To keep several copies of that state, use
// [github.com/ember-cluster/ember/member/replicated] instead. The package is part of Ember's
// supported API.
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
// With [Options.State], those calls move the slots' state too, and your service brackets each
// request with [Member.Acquire]. At most one member then serves a slot, and a move loses no
// acknowledged write, whichever end crashes when.
//
// A change needs a majority of the voters, which are up to five members that the cluster chooses,
// across the zones of [Options.Zone].
// Reading a [View] needs no message, so a view can be out of date, and a member that is partitioned
// or paused may believe that it owns a slot that it has lost. Each new owner of a slot has a higher
// epoch than all earlier ones. Pass the Epoch of the [Owner] to the resource that the slot
// protects, and make the resource refuse epochs below the highest that it has seen for that slot.
//
// To answer reads from memory, set [Options.Lease] and ask [Member.Holds]. No two members hold a
// slot at once, as long as the rates of their clocks differ by at most 10%.
//
// All of this holds within one cluster. A directory that has been in a cluster never forms another.
// A member without one can, if it is its own only seed and no other member reaches it.
// [Options.Cluster] rules that out.
//
// Health is each member's own opinion, from SWIM with Lifeguard.
//
// # Changing a running cluster
//
// To add State to a running service, restart its members one by one. Each keeps the data of the
// slots that it owns. A member without State receives no move, and its Balance takes no slots from
// a member with State. Members of Ember 0.8.0 do not know that rule, so upgrade first.
//
// To change a weight, restart the member. One that restarts with weight 0 and with its State moves
// its slots away.
//
// Members that stop without Leave can be replaced too, if each new one runs for some seconds before
// the next old one stops. The cluster needs that time to replace the failed voter.
//
// Members may have different values of Lease. A new owner waits according to the longest lease that
// the cluster has ever had, so lowering the option does not shorten the wait.
//
// # Rare cases
//
// If one member cannot renew its lease for FailureTimeout while the others can, it counts as
// failed, although views show it as [Suspected].
//
// A member that is alone joins any other cluster that it meets, and loses its slots. With State it
// logs an error instead, and may stop, because the join would discard all its data. To make it
// join, start it with an empty Dir.
//
// Do not start a separate cluster at a seed's address, because the members take it for that seed
// and invite it back.
//
// If memberhttp.Handler has a Timeout below 5 seconds, each of the other members sends one request
// to a member that has stopped before it holds the rest back.
//
// Under Balance, a live member loses only the slots that exceed its share, and one that returns
// gets its former slots back first. A request that memberhttp forwards cannot loop, because each
// hop must lead to an owner with a higher epoch.
//
// While a move waits for a slow request, the member moves the other slots first. It fails the move
// of a slot whose request outlasts State.Timeout. A move does not affect the member's other slots.
//
// # Size
//
// The package adds about 10 MB to a program that imports only fmt, built for linux/amd64 with
// -ldflags='-s -w'.
package member
