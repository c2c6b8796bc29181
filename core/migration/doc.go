// Package migration moves slots and their keys from one shard to another while clients keep using
// them. It is an implementation package and no API: its names can change in any release.
//
// A [Machine] is driven by the steps of its node, which it reaches through [Node]. Each end of a
// migration is a state machine, which panics on a transition that its table does not list. In the
// diagrams, a phase with * may follow itself. The transcripts in testdata show whole runs.
//
// # Atomic migration
//
// CLUSTER MIGRATESLOTS moves whole slots at once. The source has an export (export.go) and the
// target an import (import.go), until the configuration commits or ends the migration:
//
//	             ┌────────────┬───────────┬──────────┬───────────┐ the attempt fails
//	             ▼            │           │          │           │
//	export  restarting* ─► copying ─► following ─► sealed ─► committing
//	             │            │           │          │           │
//	             └────────────┴───────────┴──────────┴───────────┴─► ending* (cancelled or failed)
//
//	import  waiting ─► copying ─► following ─► sealed ─► ready      (starts over in each attempt)
//
//	source                                            target
//	copying ───── pages of keys, and mutations ─────► copying: stages the keys, invisible to clients
//	following ─── end of the pages, mutations ──────► following
//	          ◄── all pages are durable ─────────────
//	sealed ────── digest ───────────────────────────► sealed
//	committing ◄─ everything matches and is durable ─ ready
//
// A command on one of the slots gets neither ASK nor TRYAGAIN:
//
//	node    phase                the command
//	source  copying, following   is served, or waits while the target's backlog is too long
//	        sealed, committing   waits for the configuration
//	        restarting, ending   is served, unless the slots still wait from an earlier phase or boot
//	        after the commit     gets MOVED to the target
//	target  before ready         gets MOVED to the source
//	        ready                waits for the commit, and gets MOVED if that takes over a second
//	        after the commit     is served
//
// Any wait at the source ends with CLUSTERDOWN after a timeout. At most one of the two nodes
// executes commands on a slot at any time, whichever messages are lost and whichever nodes crash:
//
//   - Only the source proposes the commit. It freezes the slots before that, until the
//     configuration shows that the attempt was committed, ended, or replaced by the next one. A
//     timeout never unfreezes them.
//   - An attempt can commit only under the epochs and boots of both primaries that made it. So a
//     restarted source serves the slots again once the configuration records its new boot, which
//     fences off the old attempt.
//   - The target serves the slots only when the configuration assigns them to it, which happens
//     only after it has confirmed that it has all their keys.
//
// Any failure before the commit starts another attempt, up to maxAttempts. It keeps the staged keys
// that are still current and copies the rest (resume.go).
//
// # Key-by-key migration
//
// CLUSTER SETSLOT and MIGRATE move a slot one batch of keys at a time, as in Redis (key_by_key.go).
// The sender of a batch has a transfer (transfer.go) and its receiver an arrival (arrival.go).
// MIGRATE sends keys to the target, SETSLOT STABLE makes the target return all of its keys, and a
// purge deletes the target's stale copies.
//
//	             ┌──────────┬─────────┐ starts over
//	             ▼          │         │
//	transfer  probing* ─► sending ─► sent ─┬─► deleted (MIGRATE)
//	                                       └─► returned (SETSLOT STABLE)
//
//	arrival   receiving ─► syncing ◄─► taken
//	             └────────────┴─► broken*
//
//	sender                                      receiver
//	probing ────────── no keys ───────────────► answers
//	sending ────────── pages of keys ─────────► receiving
//	sent ───────────── end of the pages ──────► syncing
//	deleted, returned ◄ the keys are durable ── taken
//
// A purge ends when it is taken, and a MIGRATE when its deletion is durable. A refusal ends any
// transfer but a purge. An arrival ends if its sender restarts or fails over. Both end when the
// slot is closed.
//
// The target replies MOVED to a command without ASKING. Otherwise a command on one key gets:
//
//	the key is                           at the source   at the target, after ASKING
//	at the source                        served          MOVED
//	migrating: probing, sending or sent  waits           MOVED, but waits in receiving
//	migrating: deleted                   waits           waits
//	at the target, or nowhere            ASK             served
//	returning: before receiving          ASK             MOVED
//	returning: from receiving on         waits           MOVED
//
// The target first asks the source about the key, and the command waits for that (key_lookup.go).
// A command on several keys gets TRYAGAIN, unless one node serves them all or the source, having
// none, replies ASK. A command on a missing key waits at the source until the deletions in its slot
// are durable, and at either node while it takes part in a purge or a return. All writes at the
// source wait for a purge.
//
// Each end has one record of the open slot (open_slot.go). A source that has restarted or failed
// over does not know which keys the target has, so its record begins with a purge of all of them:
//
//	           ┌── this boot has begun the shard's epoch ──┐
//	           │                                           ▼
//	source  waiting ─► fencing ── an epoch has changed ─► purging ── taken ─► serving
//	           │                                                                 ▲
//	           └──── the node has seen the slot being opened, or has no keys ────┘
//
// It is waiting until the keys are loaded and no script runs. Reads wait too in fencing (fence.go),
// and in purging if the target may claim keys (adoption.go).
//
// In both kinds, the receiver builds a large key out of sight (staging.go), and no key expires
// while it is handed over (pin.go, withheld.go).
package migration
