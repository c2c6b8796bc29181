package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// A task calls the service's functions for some slots. It runs outside the member's steps, because
// those functions may block. No two tasks hold the same slot.
type task struct {
	slots slots.Set
	// done is called in a step after the task has ended.
	done func(error)

	ctx    context.Context
	cancel context.CancelCauseFunc
	// woken ends a call of await.
	woken chan struct{}
	// progress counts the service's calls, reads and writes.
	progress atomic.Uint64

	// mutex guards calling and cut.
	mutex sync.Mutex
	// calling is the latest call of the service.
	calling serviceCall
	// cut is set if the task must not begin another slot.
	cut bool

	// err and syncTime, which is how long Sync took, may be read once ended is set.
	ended    atomic.Bool
	err      error
	syncTime time.Duration

	// The remaining fields belong to the steps.

	// held are the slots for which the task may still call the service.
	held  slots.Set
	watch stallWatch
}

// A serviceCall names a call of a function of State.
type serviceCall struct {
	// function is empty before the task's first call.
	function string
	slot     slots.Slot
}

// noSlot is the slot of a call that has none.
const noSlot slots.Slot = Slots

func (c serviceCall) hasSlot() bool { return c.slot != noSlot }

// slots returns the call's slot as a set, which is empty if it has none.
func (c serviceCall) slots() (set slots.Set) {
	if c.hasSlot() {
		set.Add(c.slot)
	}
	return set
}

func (c serviceCall) String() string {
	if !c.hasSlot() {
		return cmp.Or(c.function, "the service")
	}
	return fmt.Sprintf("%s of slot %d", c.function, c.slot)
}

var errCutShort = errors.New("the task has been cut short")

// call calls one of the service's functions, unless the task is cancelled or cut short.
func (t *task) call(name string, slot slots.Slot, function func(context.Context, int) error) error {
	call := serviceCall{name, slot}
	if err := t.begin(call); err != nil {
		return err
	}
	if err := function(t.ctx, int(slot)); err != nil {
		return fmt.Errorf("%v: %w", call, err)
	}
	t.progress.Add(1)
	return nil
}

func (t *task) begin(call serviceCall) error {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	if err := context.Cause(t.ctx); err != nil {
		return err
	}
	if t.cut && call.slot != t.calling.slot {
		return errCutShort
	}
	t.calling = call
	return nil
}

func (t *task) latestCall() serviceCall {
	t.mutex.Lock()
	defer t.mutex.Unlock()
	return t.calling
}

// forEach does some work for each slot of the task in ascending order, up to the first error.
func (t *task) forEach(work func(*task, slots.Slot) error) error {
	for slot, ok := t.slots.Next(0); ok; slot, ok = t.slots.Next(slot + 1) {
		if err := work(t, slot); err != nil {
			return err
		}
	}
	return nil
}

// callEach calls a function for each slot of the task, up to the first error.
func (t *task) callEach(name string, function func(context.Context, int) error) error {
	return t.forEach(func(t *task, slot slots.Slot) error { return t.call(name, slot, function) })
}

// await blocks the task until a step calls wake, or the task is cancelled.
func (t *task) await() error {
	select {
	case <-t.woken:
	case <-t.ctx.Done():
	}
	return context.Cause(t.ctx)
}

func (t *task) wake() {
	select {
	case t.woken <- struct{}{}:
	default:
	}
}

// A stallWatch measures for how long a counter has not changed.
type stallWatch struct {
	count     uint64
	changedAt time.Duration
}

func (w *stallWatch) stalledFor(count uint64, now time.Duration) time.Duration {
	if count != w.count {
		*w = stallWatch{count, now}
	}
	return now - w.changedAt
}
