// Package migration moves slots and their keys from one shard to another while clients keep using
// them. It is an implementation package: its exported names keep working, but new programs should
// not use them.
//
// # Atomic migration
//
// CLUSTER MIGRATESLOTS moves whole slots at once (export.go for the source, import.go for the
// target):
//
//	source                                            target
//	BeginMigration is applied
//	copying ───── pages of keys, and mutations ─────► stages the keys, invisible to clients
//	following ◄── all pages are durable ─────────────
//	sealed: ───── end of stream, digest ────────────► compares the digest
//	slots frozen ◄ everything matches and is durable  commands on the slots wait briefly
//	CommitMigration: the target owns the slots, and waiting clients are redirected
//
// At most one of the two executes commands on a slot at any time, whichever messages are lost and
// whichever nodes crash:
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
// CLUSTER SETSLOT and MIGRATE move a slot one batch of keys at a time, as in Redis. The protocol is
// described in key_by_key.go. Its sender is in transfer.go and its receiver in arrival.go.
//
// In both kinds, the receiver builds a large key out of sight (staging.go), and no key expires
// while it is handed over (pin.go, withheld.go).
//
// A [Machine] is driven by the steps of its node, which it reaches through [Node].
package migration
