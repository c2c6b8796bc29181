// Package health decides which member of a shard holds up its writes. Package replication gives it
// a sample of each member at each beat, and acts on its verdicts.
//
// Safety does not depend on any of this. The package changes only its own records, and a wrong
// verdict can only delay writes or a takeover, or begin a change of the in-sync set or a handover
// that was not needed.
//
// One rule decides who must go: of two members, one is at fault if its delay is more than a third
// of a lease, and more than twice the other's. The voters measure the delay of the network and the
// event loop ([Dispute]). That of a disk needs no witness, because the member reports it itself. A
// shard whose members are all slow thus stays as it is.
//
// The primary measures only whether writes suffer. A member stalls if one wait for it lasts more
// than a lease, and is slow if its waits take a fifth of the last ten leases. If it is also at
// fault:
//
//	                         stalls                          is slow
//	a [Replica]              leaves the in-sync set          leaves if a prompt one remains
//	the [Primary]            stands aside                    hands over if it has two replicas
//
// [Case.Verdict] combines all that is known of an in-sync replica into one answer: keep, slow or out.
//
// Only the first lease of a stall counts as a wait, so it takes a second one to make the replica
// slow. It is then on probation: it rejoins only when it is no longer slow, or the shard needs it.
//
// Those records begin again with each boot and epoch. [Failures] does not: a member that keeps failing
// stays out while another can replace it, and a primary that keeps restarting loses its role. An
// operator can also let a replica's [Lag] behind another count as a failure.
//
// A [Throttle] slows the writes for a replica that could otherwise never catch up.
//
// Each rule is there for a situation in sim/scenarios/record, whose file names it. Do not add one
// without.
package health
