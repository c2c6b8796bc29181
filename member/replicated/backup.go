package replicated

import (
	"context"

	"github.com/ember-cluster/ember/member/internal/engine"
)

// ErrMissingSlots means that [Restore] has found no state for some slots.
var ErrMissingSlots = engine.ErrMissingSlots

// Backup copies the state of the member's shard into a new or empty directory, for [Restore]. The
// copy has every write that the shard has acknowledged before the call. Call it at each member for
// which View().SlotsOf is not empty. It waits for a failover, and leaves no backup after an error.
//
// Backup reads the member's data log, so requests do not wait for it. A volatile member has none, and
// exports one slot at a time within a read.
func (m *Member[T]) Backup(ctx context.Context, dir string) error { return m.engine.Backup(ctx, dir) }

// Salvage closes an in-sync member, and copies its state like [Member.Backup]. It needs no other
// member, so it saves a volatile state after the loss of most voters. The copy lacks the writes that the
// shard has acknowledged without this member, as when that was cut off.
func (m *Member[T]) Salvage(ctx context.Context, dir string) error { return m.engine.Salvage(ctx, dir) }

// Restore makes a new or empty directory the [Options.Dir] of a member that forms a new cluster, with
// the state of an earlier one. Each of from is the result of [Member.Backup] or [Member.Salvage], or the
// Dir of a stopped member that is not volatile.
// Restore only reads them, and takes each slot from the one that has it in
// the latest state.
//
// Start that member without Volatile and seeds, and then the others with empty directories. It
// holds the whole state in memory until they have formed further shards.
//
// If the error is [ErrMissingSlots], the directory has all other slots, and the missing ones would
// start empty. After any other error it has no state.
func Restore(ctx context.Context, dir string, from ...string) error {
	return engine.Restore(ctx, dir, from...)
}
