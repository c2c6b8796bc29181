package member

import (
	"context"
	"iter"

	"github.com/ember-cluster/ember/member/internal/engine"
)

// A Member is a running member of a cluster. Its methods are safe for concurrent use.
//
// The methods that change the cluster return when this member's view shows the change. If the
// context ends first, or the error is [ErrUnknown], the change may still take effect.
type Member struct{ engine *engine.Member }

// Start starts a member, and returns once it has joined or formed a cluster. After a restart, that
// needs a majority of the voters. The context limits only that wait.
func Start(ctx context.Context, options Options) (*Member, error) {
	m, err := engine.Start(ctx, options.convert())
	if err != nil {
		return nil, err
	}
	return &Member{m}, nil
}

// View returns what the member knows now. It does not block.
func (m *Member) View() *View { return m.engine.View() }

// LastView returns the latest view in which the member was in a cluster. It differs from View after
// the member has left or been removed. Its owners may then be gone, but any member in it that still
// runs knows the current ones.
func (m *Member) LastView() *View { return m.engine.LastView() }

// Watch yields the current view and then each newer one, until the context ends or the member
// stops. A slow caller skips views, but always gets the latest.
func (m *Member) Watch(ctx context.Context) iter.Seq[*View] { return m.engine.Watch(ctx) }

// Holds reports whether this member owns a key's slot and has a lease on it, and returns its epoch.
// It needs no message and does not block. It always returns false without a lease.
//
// No two members hold a slot at the same instant, as long as no member's monotonic clock runs more
// than 10% faster than another's. If two calls return the same epoch, no other member has held the
// slot in between. So if your service calls Holds for every request, it may answer a read from what
// it has stored in memory under that epoch.
func (m *Member) Holds(key string) (epoch uint64, ok bool) { return m.engine.Holds(key) }

// Acquire admits a request for a key. Until the caller calls release, which it must do exactly
// once, the key's slot does not move. Any number of requests may hold a slot, so Acquire is no lock
// between them. It needs [Options.State], unless [Options.Weight] is 0.
//
// Acquire waits while the slot moves and while the member has no lease. If the context ends first,
// the error says what it has waited for. For another member's key, the error is a [*NotOwnerError].
// Otherwise Acquire needs no message, takes no lock and does not allocate.
//
// A request that holds a slot should not wait in a second Acquire, because a move of both slots then
// blocks it until [State.Timeout]. Give keys that belong together the same {tag}.
func (m *Member) Acquire(ctx context.Context, key string) (release func(), err error) {
	return m.engine.Acquire(ctx, key)
}

// AcquireSlot is Acquire for a slot. To visit the slots that the member owns, as for expiry or a scan,
// call it for each slot in View().SlotsOf. A slot that has moved since gives a [*NotOwnerError].
func (m *Member) AcquireSlot(ctx context.Context, slot int) (release func(), err error) {
	return m.engine.AcquireSlot(ctx, slot)
}

// Claim takes slots from the members that own them in the current view, without asking those. It
// returns [ErrConflict] if another change has moved one of the slots first, so of two members that
// claim from the same view, one wins.
//
// With [Options.State], the slots start empty, so Claim takes only those of failed members.
func (m *Member) Claim(ctx context.Context, ranges ...Range) error {
	return m.engine.Claim(ctx, ranges...)
}

// HandOver gives slots of this member to another, all at once. It returns [ErrConflict] if this
// member does not own them all.
//
// With [Options.State], it moves a few slots at a time. A slot that cannot move does not hold up
// the others, so after an error, some may have moved.
func (m *Member) HandOver(ctx context.Context, to ID, ranges ...Range) error {
	return m.engine.HandOver(ctx, to, ranges...)
}

// Remove removes a member that is gone for good. It must own no slots. If it is still running, it
// joins again.
func (m *Member) Remove(ctx context.Context, id ID) error { return m.engine.Remove(ctx, id) }

// Leave hands this member's slots over to the live member that has the fewest, removes it from the
// cluster, and closes it. After an error the member is still running. If it starts again with the
// same directory, it joins the cluster again.
//
// With [Options.State], it spreads the slots and their state over the live members. If some slots
// cannot move, it moves the others before it returns the error.
func (m *Member) Leave(ctx context.Context) error { return m.engine.Leave(ctx) }

// SetMetadata changes the member's metadata. The views show it once it is committed.
func (m *Member) SetMetadata(metadata string) error { return m.engine.SetMetadata(metadata) }

// Stats returns the member's statistics. It may wait for a write to the member's disk.
func (m *Member) Stats() Stats { return convertStats(m.engine.Stats()) }

// Done returns a channel that is closed when the member has stopped, by Close or because of an
// error that Close returns, such as a failed disk.
func (m *Member) Done() <-chan struct{} { return m.engine.Done() }

// Close stops the member, which keeps its place in the cluster and its slots. The others see it as
// failed until it starts again. Close returns the error that has stopped the member, if any.
//
// With [Options.State], it cancels the calls of the service and waits for them, up to their timeout.
func (m *Member) Close() error { return m.engine.Close() }
