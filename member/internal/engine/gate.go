package engine

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// A NotOwnerError is the error of Acquire, Write and Read for a key that belongs to another member.
type NotOwnerError struct {
	// Owner is the key's owner, as far as this member knows.
	Owner Owner
}

// Error implements error.
func (e *NotOwnerError) Error() string {
	return fmt.Sprintf("member: slot %d belongs to member %s at %v", e.Owner.Slot, e.Owner.ID, e.Owner.Address)
}

var errNoState = errors.New("member: Acquire needs Options.State")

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
	return m.acquire(ctx, slotOf(key))
}

// AcquireSlot is Acquire for a slot. To visit the slots that the member owns, as for expiry or a scan,
// call it for each slot in [View.SlotsOf]. A slot that has moved since gives a [*NotOwnerError].
func (m *Member) AcquireSlot(ctx context.Context, slot int) (release func(), err error) {
	if err := checkSlot(slot); err != nil {
		return nil, err
	}
	return m.acquire(ctx, slots.Slot(slot))
}

func checkSlot(slot int) error {
	if slot < 0 || slot >= Slots {
		return fmt.Errorf("member: %d is not a slot from 0 to %d", slot, Slots-1)
	}
	return nil
}

// refusalWithoutState returns the error of Acquire at a member that has no State. view may be nil.
func refusalWithoutState(view *View, weight int, slot slots.Slot) error {
	switch {
	case weight != 0:
		return errNoState
	case view == nil:
		return ErrNotRunning
	}
	if owner := view.ownerOf(slot); owner.ID != view.Self {
		return &NotOwnerError{owner}
	}
	return errNoState
}

func (m *Member) acquire(ctx context.Context, slot slots.Slot) (release func(), err error) {
	if m.gate == nil {
		return nil, refusalWithoutState(m.LastView(), m.process.weight, slot) // the weight never changes
	}
	for waited := false; ; waited = true {
		release, refused := m.gate.enter(slot)
		if refused == nil {
			return release, nil
		}
		if err := refused.finalError(slot); err != nil {
			return nil, err
		}
		if !waited {
			m.gate.waits.Add(1)
		}
		if !refused.open.Contains(slot) && !refused.moving.Contains(slot) {
			m.gate.await(slot)
		}
		began := time.Now()
		select {
		case <-refused.replaced:
		case <-ctx.Done():
			err = fmt.Errorf("%w: %w", refused.waitError(slot), ctx.Err())
		}
		m.gate.waitTime.Add(int64(time.Since(began)))
		if err != nil {
			return nil, err
		}
	}
}

// Acquire is [Member.Acquire], but does not wait. It returns an error that says what it would wait
// for, and you may call it again after the next event.
func (p *Process) Acquire(key string) (release func(), err error) { return p.acquire(slotOf(key)) }

// AcquireSlot is [Process.Acquire] for a slot.
func (p *Process) AcquireSlot(slot int) (release func(), err error) {
	if err := checkSlot(slot); err != nil {
		return nil, err
	}
	return p.acquire(slots.Slot(slot))
}

func (p *Process) acquire(slot slots.Slot) (release func(), err error) {
	if p.mover == nil {
		return nil, refusalWithoutState(p.lastView, p.weight, slot)
	}
	release, refused := p.mover.gate.enter(slot)
	if refused == nil {
		return release, nil
	}
	if err := refused.finalError(slot); err != nil {
		return nil, err
	}
	return nil, refused.waitError(slot)
}

// A gate admits requests, and counts those that are running. It is safe for concurrent use.
//
// A request raises its slot's count and then reads the rules. The mover closes a slot in the rules
// and then reads the count. So either the request sees that the slot is closed, or the mover sees
// the request.
type gate struct {
	// clock returns the host's monotonic time and its wall time.
	clock func() (now time.Duration, wall int64)
	rules atomic.Pointer[rules]
	// wake is called when the last request of a closed slot has ended, and when a slot is awaited.
	wake  func()
	slots [Slots]struct {
		requests atomic.Int32
		// release is made before the slot first opens, so that a request does not allocate.
		release func()
	}
	// prepared are the slots that have a release. It belongs to publish.
	prepared slots.Set
	// replicated is set with Options.Replicas. Write and Read then use the rules, and nothing enters.
	replicated bool

	// awaited are the slots for which a request has waited since they were last ready. The mover
	// starts them empty before the others.
	awaited      slots.Set
	awaitedMutex sync.Mutex

	waits, waitTime atomic.Int64
}

// rules say which requests a gate admits. They never change, and like a lease they stay correct
// however old they get, as long as the member begins no move.
type rules struct {
	// view is the member's last view of a cluster, so that it names owners even after it has left.
	// It is nil at first.
	view  *View
	lease *lease
	// open are the slots that the member serves while its lease lasts.
	open slots.Set
	// moving are the slots that the member has stopped serving for a move, or is about to get by one.
	moving slots.Set
	// gaining are the slots that an earlier owner may still hold.
	gaining slots.Set
	// leaseObstacle says why renewals of the lease may fail.
	leaseObstacle string
	stopped       bool
	// replaced is closed when there are newer rules.
	replaced chan struct{}
}

func newGate(clock func() (time.Duration, int64), wake func()) *gate {
	g := &gate{clock: clock, wake: wake}
	g.rules.Store(&rules{replaced: make(chan struct{})})
	return g
}

// publish replaces the rules, unless they are the same.
func (g *gate) publish(next *rules) {
	old := g.rules.Load()
	if next.replaced = old.replaced; *next == *old {
		return
	}
	var unprepared slots.Set
	if !g.replicated {
		unprepared = next.open.Subtract(g.prepared)
	}
	for slot, ok := unprepared.Next(0); ok; slot, ok = unprepared.Next(slot + 1) {
		g.slots[slot].release = g.releaseOf(slot)
	}
	g.prepared = g.prepared.Union(unprepared)
	fresh := *next
	fresh.replaced = make(chan struct{})
	g.rules.Store(&fresh)
	close(old.replaced)
}

// enter admits a request, or returns the rules that refuse it.
func (g *gate) enter(slot slots.Slot) (release func(), refused *rules) {
	for {
		r := g.rules.Load()
		if !r.open.Contains(slot) || !r.lease.validAt(g.clock()) {
			return nil, r
		}
		g.slots[slot].requests.Add(1)
		if g.rules.Load() == r {
			return g.slots[slot].release, nil
		}
		g.leave(slot)
	}
}

func (g *gate) releaseOf(slot slots.Slot) func() { return func() { g.leave(slot) } }

func (g *gate) leave(slot slots.Slot) {
	switch running := g.slots[slot].requests.Add(-1); {
	case running < 0:
		panic("member: a request was released twice")
	case running == 0 && !g.rules.Load().open.Contains(slot):
		g.wake()
	}
}

// await records that a request waits for a slot that may have to start empty.
func (g *gate) await(slot slots.Slot) {
	g.awaitedMutex.Lock()
	known := g.awaited.Contains(slot)
	g.awaited.Add(slot)
	g.awaitedMutex.Unlock()
	if !known {
		g.wake()
	}
}

// awaitedAmong returns those of some slots for which a request has waited, and forgets the others.
func (g *gate) awaitedAmong(set slots.Set) slots.Set {
	g.awaitedMutex.Lock()
	defer g.awaitedMutex.Unlock()
	g.awaited = g.awaited.Intersect(set)
	return g.awaited
}

// inUse returns those of some slots that have a running request.
func (g *gate) inUse(set slots.Set) (used slots.Set) {
	for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
		if g.slots[slot].requests.Load() > 0 {
			used.Add(slot)
		}
	}
	return used
}

// holds implements Holds for a member with State.
func (g *gate) holds(key string) (epoch uint64, ok bool) {
	r := g.rules.Load()
	// The rules are read again, because a whole move may have passed before the clock was read.
	if slot := slotOf(key); !r.open.Contains(slot) || !r.lease.validAt(g.clock()) || !g.rules.Load().open.Contains(slot) {
		return 0, false
	}
	return r.lease.shard.Epoch, true
}

// finalError returns the error for a refused request, or nil if the request should wait.
func (r *rules) finalError(slot slots.Slot) error {
	if r.view != nil && !r.moving.Contains(slot) {
		if owner := r.view.ownerOf(slot); owner.ID != r.view.Self {
			return &NotOwnerError{owner}
		}
	}
	if r.stopped {
		return ErrNotRunning
	}
	return nil
}

// waitError says what a refused request waits for.
func (r *rules) waitError(slot slots.Slot) error {
	cause := "the service to drop it and start it empty"
	switch {
	case r.lease == nil:
		cause = "the member to join its cluster"
	case r.moving.Contains(slot):
		cause = "its move to end"
	case r.open.Contains(slot):
		cause = "the member to renew its lease: " + r.leaseObstacle
	case r.gaining.Contains(slot):
		cause = "the lease of its last holder to end"
	}
	return &waitError{slot, cause}
}
