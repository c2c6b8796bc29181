package replicated

import (
	"context"
	"time"

	"github.com/ember-cluster/ember/member"
	"github.com/ember-cluster/ember/member/internal/engine"
)

// MaxEntry is the size limit of an entry of [Member.Write], in bytes.
const MaxEntry = engine.MaxEntry

// ErrEntryTooLarge means that an entry has more than [MaxEntry] bytes. The write has had no effect.
var ErrEntryTooLarge = engine.ErrEntryTooLarge

// Write applies an entry to a key's slot with [State.Apply], and returns the result once every
// in-sync member of the shard has the entry.
//
// Write waits while the slot moves and while its shard fails over. If the error is [member.ErrUnknown],
// the entry may or may not take effect. After any other error it has had none: for another member's
// key that is a [*member.NotOwnerError], and if the context ends first, the error says what Write has
// waited for.
func (m *Member[T]) Write(ctx context.Context, key string, entry []byte) (result []byte, err error) {
	return m.engine.Write(ctx, key, entry)
}

// WriteSlot is Write for a slot. To visit the slots that the member owns, as for expiry, call it for
// each slot in View().SlotsOf. A slot that has moved since gives a [*member.NotOwnerError].
func (m *Member[T]) WriteSlot(ctx context.Context, slot int, entry []byte) (result []byte, err error) {
	return m.engine.WriteSlot(ctx, slot, entry)
}

// Read calls read with the state of a key's slot. If Read returns nil, that state has had every write
// that was acknowledged before the call, and none that a failover can undo. Read sends no message,
// but waits for the slot's writes that are in progress.
//
// The member does nothing else while read runs. So read must be brief, change nothing, copy what it
// needs, and not call the member. Read may call it several times, of which the last counts. The errors
// are those of [Member.Write], except for ErrUnknown.
func (m *Member[T]) Read(ctx context.Context, key string, read func(state *T)) error {
	return m.ReadSlot(ctx, member.SlotOf(key), read)
}

// ReadSlot is Read for a slot, as for a scan.
func (m *Member[T]) ReadSlot(ctx context.Context, slot int, read func(state *T)) error {
	return m.engine.ReadSlot(ctx, slot, func() { read(m.states[slot].get()) })
}

// ownerInterval is how often Wait checks that the member still serves the slot.
const ownerInterval = time.Second

// Wait is like [Member.Read], but reads again after each change of the slot until read returns true.
func (m *Member[T]) Wait(ctx context.Context, key string, read func(state *T) (done bool)) error {
	slot := member.SlotOf(key)
	cell := &m.states[slot]
	for {
		var done bool
		var changed <-chan struct{}
		err := m.engine.ReadSlot(ctx, slot, func() {
			done = read(cell.get())
			changed = cell.nextChange()
		})
		if err != nil || done {
			return err
		}
		select {
		case <-changed:
		case <-time.After(ownerInterval):
		case <-ctx.Done():
		}
	}
}

// CheckOwner returns nil if WriteSlot and ReadSlot would serve a slot here or wait for it, and otherwise their
// error: a [*member.NotOwnerError] or [member.ErrNotRunning]. It does not block, so a server can
// forward a request before it reads the body.
func (m *Member[T]) CheckOwner(slot int) error { return m.engine.CheckOwner(slot) }
