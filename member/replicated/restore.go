package replicated

import (
	"context"

	"github.com/ember-cluster/ember/member/internal/engine"
)

// ErrMissingSlots means that [Restore] has found no state for some slots.
var ErrMissingSlots = engine.ErrMissingSlots

// Restore makes a new or empty directory the [Options.Dir] of a member that forms a new cluster, with
// the state of an earlier one. Each of from is the result of [Member.Backup] or [Member.Salvage], or the
// Dir of a stopped member that is not volatile.
// Restore only reads them, and takes each slot from the one that has it in
// the latest state. It fails if one has no data log, or if two have different histories of one shard.
//
// Start that member without Volatile and seeds, and then the others with empty directories. It
// holds the whole state in memory until they have formed further shards.
//
// If the error is [ErrMissingSlots], the directory has all other slots, and the missing ones would
// start empty. After any other error it has no state.
func Restore(ctx context.Context, dir string, from ...string) error {
	return engine.Restore(ctx, dir, from...)
}

// CheckBackup loads a backup into new values with [State.Import], as a restored member would. It fails if the
// backup is damaged, an import fails, or an entry in a backup of release 0.8.0 gives another result than it did. It
// returns [ErrMissingSlots] unless the backup has all slots.
// It then calls check, unless that is nil, for each slot that has a state. It needs the memory for that state.
func CheckBackup[T any, P State[T]](ctx context.Context, dir string, check func(slot int, state *T) error) error {
	s := &service[T, P]{states: &table[T]{}}
	if err := engine.CheckBackup(ctx, dir, s.functions()); err != nil || check == nil {
		return err
	}
	for slot := range s.states {
		if value := s.states[slot].value; value != nil {
			if err := check(slot, value); err != nil {
				return err
			}
		}
	}
	return nil
}
