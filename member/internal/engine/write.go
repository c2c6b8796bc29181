package engine

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// MaxEntry is the size limit of an entry of [Member.Write], in bytes.
const MaxEntry = 512 << 10

// ErrEntryTooLarge means that an entry has more than [MaxEntry] bytes. The write has had no effect.
var ErrEntryTooLarge = errors.New("member: the entry is too large")

var errNoReplicas = errors.New("member: Write, Read and WaitInSync need Options.Replicas; without it, call Acquire")

// Write applies an entry to a key's slot with [State.Apply], and returns the result once every
// in-sync member of the shard has the entry. It needs [Options.Replicas].
//
// Write waits while the slot moves and while its shard fails over. If the error is [ErrUnknown],
// the entry may or may not take effect. After any other error it has had none: for another member's
// key that is a [*NotOwnerError], and if the context ends first, the error says what Write has
// waited for.
func (m *Member) Write(ctx context.Context, key string, entry []byte) (result []byte, err error) {
	return m.WriteSlot(ctx, SlotOf(key), entry)
}

// WriteSlot is Write for a slot. To visit the slots that the member owns, as for expiry, call it for
// each slot in [View.SlotsOf]. A slot that has moved since gives a [*NotOwnerError].
func (m *Member) WriteSlot(ctx context.Context, slot int, entry []byte) (result []byte, err error) {
	type reply struct {
		result []byte
		err    error
	}
	replies := make(chan reply, 1)
	done := func(result []byte, err error) { replies <- reply{result, err} }
	begin := func(p *Process) error { return p.appendWrite(slots.Slot(slot), entry, done) }
	if err := m.admit(ctx, slot, m.writing, begin); err != nil {
		return nil, err
	}
	defer m.writing.release()
	select {
	case r := <-replies:
		return r.result, r.err
	case <-ctx.Done():
		// It does not wrap the context's error, which stands for a call without effect.
		return nil, fmt.Errorf("%w: the replicas have not answered in time: %s", ErrUnknown, ctx.Err().Error())
	case <-m.runner.Done():
		return nil, fmt.Errorf("%w: the member has stopped", ErrUnknown)
	}
}

// Read calls read, which may look at the state of a key's slot. If Read returns nil, that state has
// had every write that was acknowledged before the call, and none that a failover can undo. It
// needs [Options.Replicas]. It sends no message, but waits for the slot's writes that are in
// progress.
//
// The member does nothing else while read runs, so read needs no lock. It must be brief, change
// nothing, copy what it needs, and not call the member. Read may call it several times, of which
// the last counts. The errors are those of [Member.Write], except for ErrUnknown.
func (m *Member) Read(ctx context.Context, key string, read func()) error {
	return m.ReadSlot(ctx, SlotOf(key), read)
}

// ReadSlot is Read for a slot, as for a scan.
func (m *Member) ReadSlot(ctx context.Context, slot int, read func()) error {
	replies := make(chan error, 1)
	done := func(err error) { replies <- err }
	for {
		if err := m.admit(ctx, slot, nil, func(p *Process) error { return p.ReadSlot(slot, read, done) }); err != nil {
			return err
		}
		select {
		case err := <-replies:
			if err == nil {
				return nil
			}
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", &waitError{slots.Slot(slot), "the replicas to acknowledge its last write"}, ctx.Err())
		case <-m.runner.Done():
		}
	}
}

// admit calls begin until that need not wait any more. If it returns nil, the caller holds a place of
// limit. It holds none while it waits for the slot, so one slot cannot hold up the others.
func (m *Member) admit(ctx context.Context, slot int, limit semaphore, begin func(*Process) error) error {
	if err := cmp.Or(checkSlot(slot), ctx.Err()); err != nil {
		return err
	}
	for attempt := 0; ; attempt++ {
		if !limit.acquire(ctx) {
			return fmt.Errorf("%w: %w", &waitError{slots.Slot(slot), "the replicas to acknowledge earlier writes"}, ctx.Err())
		}
		changed, err := m.attempt(ctx, slots.Slot(slot), limit, begin)
		if changed == nil {
			return err
		}
		if attempt == 0 {
			m.gate.waits.Add(1)
		}
		began := time.Now()
		select {
		case <-changed:
		case <-m.runner.Done():
		case <-ctx.Done():
		}
		m.gate.waitTime.Add(int64(time.Since(began)))
		if ctx.Err() != nil {
			return fmt.Errorf("%w: %w", err, ctx.Err())
		}
	}
}

// attempt calls begin in the caller's turn, and releases its place of limit unless that succeeds. If the
// request should wait, changed is closed when it should try again.
func (m *Member) attempt(
	ctx context.Context, slot slots.Slot, limit semaphore, begin func(*Process) error,
) (changed <-chan struct{}, err error) {
	m.queued.Add(1)
	m.turnstile.Lock()
	m.queued.Add(-1)
	defer m.turnstile.Unlock()
	admitted := false
	defer func() { // begin may panic
		if !admitted {
			limit.release()
		}
	}()
	if m.do(func(p *Process) {
		// Earlier callers rely on this step even if begin panics. It must follow nextChange, because it
		// may end what the request waits for.
		defer m.sendWrites(p)
		if err = ctx.Err(); err == nil {
			err = begin(p)
		}
		if _, waits := errors.AsType[*waitError](err); waits {
			changed = p.replicator.nextChange()
		}
	}) != nil {
		err = m.process.refusal(slot) // it no longer changes
	}
	admitted = err == nil
	return changed, err
}

// sendWrites ends a caller's turn. The last of the callers that have queued makes one step for the writes of all,
// because a message to each replica costs more than the rest of a write.
func (m *Member) sendWrites(p *Process) {
	if isDue := p.replicator != nil && p.replicator.dirty; !isDue && m.deferredUntil.IsZero() {
		return
	}
	if m.queued.Load() > 0 {
		now := time.Now()
		if m.deferredUntil.IsZero() {
			m.deferredUntil = now.Add(maxDeferral)
		}
		if now.Before(m.deferredUntil) {
			p.deferStep()
			return
		}
	}
	m.deferredUntil = time.Time{}
	p.step(func() {})
}

// deferStep leaves the writes so far to the next step, and sets no timer for that.
func (p *Process) deferStep() {
	p.endCalls()
	p.replicator.dirty = false
}

// maxDeferral is how long a write waits for others while callers go on queueing.
const maxDeferral = 200 * time.Microsecond

// maxWriting bounds the writes that wait for the replicas. One acknowledgement could otherwise wake so
// many goroutines that the member's own would not run for a lease.
const maxWriting = 1024

// A semaphore has a place for each element of its capacity. A nil one has no limit.
type semaphore chan struct{}

// acquire takes a place, unless the context ends first.
func (s semaphore) acquire(ctx context.Context) bool {
	if s == nil {
		return true
	}
	select {
	case s <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func (s semaphore) release() {
	if s != nil {
		<-s
	}
}

// Write is [Member.Write], but does not wait for the slot. It returns an error that says what it
// would wait for, and you may call it again after the next event. If it returns nil, it calls done
// once, unless the host goes down first.
func (p *Process) Write(key string, entry []byte, done func(result []byte, err error)) error {
	return p.write(slotOf(key), entry, done)
}

// WriteSlot is [Process.Write] for a slot.
func (p *Process) WriteSlot(slot int, entry []byte, done func(result []byte, err error)) error {
	if err := checkSlot(slot); err != nil {
		return err
	}
	return p.write(slots.Slot(slot), entry, done)
}

func (p *Process) write(slot slots.Slot, entry []byte, done func(result []byte, err error)) error {
	if err := p.appendWrite(slot, entry, done); err != nil {
		return err
	}
	p.step(func() {})
	return nil
}

// appendWrite applies an entry and appends it to the log. The next step sends it.
func (p *Process) appendWrite(slot slots.Slot, entry []byte, done func(result []byte, err error)) error {
	if len(entry) > MaxEntry {
		return fmt.Errorf("%w: it has %d bytes, and the limit is %d", ErrEntryTooLarge, len(entry), MaxEntry)
	}
	r := p.replicator
	if err := p.admission(slot); err != nil {
		return err
	}
	switch {
	case !r.machine.Enough(1):
		return &waitError{slot, "a second member of its shard to be in sync"}
	case r.machine.WritesPaused():
		return &waitError{slot, "a handover to end, or a replica to catch up"}
	case r.runner.busy.Contains(slot):
		return &waitError{slot, "Export"}
	}
	result := p.applyOrStop(slot, bytes.Clone(entry))
	r.writes++
	r.append(record{kind: writeRecord, slot: slot, data: entry, checksum: checksumOf(result)})
	r.await(waiter{until: r.lastChange[slot], acknowledges: true, done: func(err error) {
		if err != nil {
			result = nil
		}
		p.outcomes = append(p.outcomes, func() { done(result, err) })
	}})
	return nil
}

// applyOrStop stops the member if Apply panics. A server may recover from that panic, and the state
// would then have a part of a write that the replicas lack.
func (p *Process) applyOrStop(slot slots.Slot, entry []byte) (result []byte) {
	returned := false
	defer func() {
		if !returned {
			p.fatal = fmt.Errorf("Apply has panicked in slot %d", slot)
			p.replicator.dirty = true
			p.step(func() {})
		}
	}()
	p.callService(serviceCall{"Apply", slot}, func() { result = p.mover.service.Apply(int(slot), entry) })
	returned = true
	return result
}

// Read is [Member.Read], but does not wait for the slot, like [Process.Write]. If it returns nil,
// it has called read, and calls done once. What read has seen counts only if done gets nil.
func (p *Process) Read(key string, read func(), done func(error)) error {
	return p.read(slotOf(key), read, done)
}

// ReadSlot is [Process.Read] for a slot.
func (p *Process) ReadSlot(slot int, read func(), done func(error)) error {
	if err := checkSlot(slot); err != nil {
		return err
	}
	return p.read(slots.Slot(slot), read, done)
}

func (p *Process) read(slot slots.Slot, read func(), done func(error)) error {
	r := p.replicator
	if err := p.admission(slot); err != nil {
		return err
	}
	p.callService(serviceCall{"the function of Read", slot}, read)
	p.endCalls()
	if !r.isLeased() { // the process may have been paused
		return &waitError{slot, awaitsLease}
	}
	if r.lastChange[slot] <= r.committed() {
		done(nil)
		return nil
	}
	r.addWaiter(waiter{until: r.lastChange[slot], done: func(err error) {
		p.outcomes = append(p.outcomes, func() { done(err) })
	}})
	return nil
}

// A waitError says what a request for a slot waits for.
type waitError struct {
	slot  slots.Slot
	cause string
}

func (e *waitError) Error() string {
	return fmt.Sprintf("member: slot %d waits for %s", e.slot, e.cause)
}

const awaitsLease = "the replicas to renew the primary's lease"

// admission returns nil if the member serves a slot now.
func (p *Process) admission(slot slots.Slot) error {
	r := p.replicator
	if r == nil || p.stopped || p.view == nil {
		return p.refusal(slot)
	}
	rules := r.gate.rules.Load()
	if r.serving && rules.open.Contains(slot) {
		if !r.isLeased() {
			return &waitError{slot, awaitsLease}
		}
		return nil
	}
	if err := rules.finalError(slot); err != nil {
		return err
	}
	switch {
	case rules.moving.Contains(slot):
		return &waitError{slot, "its move to end"}
	case r.serving:
		r.gate.await(slot)
		return &waitError{slot, "the service to drop it and start it empty"}
	case !r.applier.idle():
		return &waitError{slot, "the service to import the shard's state"}
	}
	return &waitError{slot, "the other members of its shard"}
}

// refusal returns the error of Write and Read at a member that has no replicator, or is not
// running.
func (p *Process) refusal(slot slots.Slot) error {
	if p.placer == nil {
		return errNoReplicas
	}
	if view := p.lastView; view != nil && view.ownerOf(slot).ID != view.Self {
		return &NotOwnerError{view.ownerOf(slot)}
	}
	if p.replicator == nil && !p.stopped && p.view != nil {
		return errNoState
	}
	return ErrNotRunning
}

// CheckOwner returns the error of WriteSlot and ReadSlot for a slot that they would neither serve nor wait for.
func (m *Member) CheckOwner(slot int) error {
	switch {
	case slot < 0 || slot >= Slots:
		return fmt.Errorf("member: %d is not a slot from 0 to %d", slot, Slots-1)
	case m.gate == nil: // a gateway, whose weight never changes
		return refusalWithoutState(m.LastView(), m.process.weight, slots.Slot(slot))
	}
	return m.gate.rules.Load().finalError(slots.Slot(slot))
}

// A retry wakes the calls of a Member that wait, when what they wait for may have changed.
type retry struct {
	// changed is nil if no call waits. It is closed once the conditions differ from seen.
	changed chan struct{}
	seen    conditions
}

// conditions is all that the admission of a request depends on.
type conditions struct {
	rules                          *rules
	busy                           slots.Set
	serving, leased, enough, pause bool
}

func (r *replicator) conditions() conditions {
	c := conditions{rules: r.gate.rules.Load(), busy: r.runner.busy, serving: r.serving}
	if r.serving {
		c.leased, c.enough, c.pause = r.isLeased(), r.machine.Enough(1), r.machine.WritesPaused()
	}
	return c
}

// nextChange returns a channel that is closed when a request that was just refused should try
// again.
func (r *replicator) nextChange() <-chan struct{} {
	r.wakeRetries()
	if r.retry.changed == nil {
		r.retry = retry{make(chan struct{}), r.conditions()}
	}
	return r.retry.changed
}

func (r *replicator) wakeRetries() {
	if r.retry.changed != nil && r.retry.seen != r.conditions() {
		close(r.retry.changed)
		r.retry.changed = nil
	}
}
