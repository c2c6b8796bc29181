// Package migration moves slots from one shard to another with all their keys, while clients go on using them:
//
//	source                                                          target
//	BeginMigration is in force ── pages of keys, and between them ──► staging: in the slots' own places, where no client looks
//	copying                       the effects that follow                │
//	following ◄────────────────── all pages are in my log ───────────────┤
//	frozen: commands on ───────── that was all, with this digest ───────►│
//	the slots wait      ◄──────── I have the same, and it is in my log ──┘ commands on the slots wait here too, for a moment
//	CommitMigration: the slots are the target's; who has waited is redirected
//
// At every instant at most one of the two executes commands on a slot, whatever gets lost and whoever crashes:
//
//   - The source alone proposes the commit, and executes no command on the slots from before that on until the configuration says what has come of the
//     attempt: committed, ended, or taken over by the next attempt. Time alone ends nothing.
//   - An attempt is committed only under the epochs and in the starts of both primaries in which it was made. So a source that has started again
//     goes on with the slots once the configuration knows of that start: from then on nothing old can be committed.
//   - The target serves the slots only by the configuration, which gives them to it only when it has said that it has all of them.
//
// Before the commit anything may fail. Another attempt begins then, up to maxAttempts, which keeps the staged keys that are still right and copies
// the others: see resume.go.
//
// Slots that move key by key (CLUSTER SETSLOT, MIGRATE) are described at keyed.
//
// A Machine is driven by the Steps of the node around it, which it reaches through Node.
package migration
