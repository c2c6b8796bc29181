package replicated

import "context"

// Backup copies the state of the whole cluster into a new or empty directory, for [Restore]. Any member
// can call it, also a gateway. The copy has every write that was acknowledged before the call, and may have
// later ones. Backup waits for moves and failovers until its context ends, and leaves no backup after an error.
//
// The primaries export up to 64 slots at a time, whose writes wait meanwhile. Backup imports each
// export into a value that it discards, and fails if [State.Import] does. Only a check that knows your
// state finds an Export that omits something: pass one to [CheckBackup].
func (m *Member[T]) Backup(ctx context.Context, dir string) error { return m.engine.Backup(ctx, dir) }

// Salvage closes an in-sync member, and copies its shard's state for [Restore]. It needs no other
// member, so it saves a volatile state after the loss of most voters. The copy lacks the writes that the
// shard has acknowledged without this member, as when that was cut off. Salvage also saves
// the state of a replica that differs or is being repaired. [Restore] prefers any other copy to that one.
func (m *Member[T]) Salvage(ctx context.Context, dir string) error { return m.engine.Salvage(ctx, dir) }
