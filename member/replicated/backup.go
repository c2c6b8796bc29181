package replicated

import "context"

// Backup copies the state of the member's shard into a new or empty directory, for [Restore]. The
// copy has every write that the shard has acknowledged before the call. Call it at each member for
// which View().SlotsOf is not empty. It waits for a failover, and leaves no backup after an error.
//
// Backup reads the member's data log, so requests do not wait for it. A volatile member has none, and
// exports one slot at a time within a read.
func (m *Member[T]) Backup(ctx context.Context, dir string) error { return m.engine.Backup(ctx, dir) }

// Salvage closes an in-sync member, and copies its state like [Member.Backup]. It needs no other
// member, so it saves a volatile state after the loss of most voters. The copy lacks the writes that the
// shard has acknowledged without this member, as when that was cut off. Salvage also saves
// the state of a replica that differs or is being repaired. [Restore] prefers any other copy to that one.
func (m *Member[T]) Salvage(ctx context.Context, dir string) error { return m.engine.Salvage(ctx, dir) }
