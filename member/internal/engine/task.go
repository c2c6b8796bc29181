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
	"github.com/ember-cluster/ember/sim"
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

// sync calls the service's Sync within a task, if it has one.
func (m *mover) sync(t *task) error {
	if m.service.Sync == nil {
		return nil
	}
	began, _ := m.gate.clock()
	err := t.call("Sync", noSlot, func(ctx context.Context, _ int) error { return m.service.Sync(ctx) })
	now, _ := m.gate.clock()
	t.syncTime = now - began
	return err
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

// An executor runs tasks. It is all that differs between the moves of Start and those of Boot.
type executor interface {
	// start runs work after the current step.
	start(work func())
	// update lets work change the mover's state. A step follows.
	update(change func())
	// resume is update for a change that does not concern the mover. It runs within the step.
	resume(change func())
	// wake causes a step. It does not block.
	wake()
	// concurrent reports whether steps go on while work is running, so that it may wait for them.
	concurrent() bool
	// clock returns a function that reads both clocks of the host.
	clock(h *sim.Host) func() (now time.Duration, wall int64)
}

// inline is the executor of Boot. It runs each task to its end between two steps.
type inline struct{ p *Process }

func (x inline) start(work func()) {
	x.p.outcomes = append(x.p.outcomes, func() {
		work()
		x.wake()
	})
}

func (inline) update(change func())   { change() }
func (x inline) resume(change func()) { x.p.step(change) }
func (x inline) wake()                { x.p.step(x.p.mover.touch) }
func (inline) concurrent() bool       { return false }

func (inline) clock(h *sim.Host) func() (time.Duration, int64) {
	return func() (time.Duration, int64) { return h.Now(), h.Wall() }
}

// background is the executor of Start. It gives each task a goroutine.
type background struct{ m *Member }

func (x background) start(work func()) { x.m.tasks.Go(work) }

func (x background) update(change func()) {
	<-x.m.started
	// If the member has stopped, its tasks are cancelled.
	_ = x.m.do(func(p *Process) {
		change()
		p.step(p.mover.touch)
	})
}

func (x background) resume(change func()) {
	<-x.m.started
	_ = x.m.do(func(p *Process) { p.step(change) }) // it may have stopped
}

func (x background) wake()          { go x.update(func() {}) }
func (background) concurrent() bool { return true }

// clock gets both times from one call of time.Now, which is most of the cost of Acquire. Its monotonic
// time is slightly ahead of the host's, so a lease ends no later.
func (background) clock(h *sim.Host) func() (time.Duration, int64) {
	began := time.Now()
	offset := h.Now()
	return func() (time.Duration, int64) {
		now := time.Now()
		return offset + now.Sub(began), now.UnixMilli()
	}
}

// startTask runs work for slots that have no request and no other task.
func (m *mover) startTask(set slots.Set, work func(*task) error, done func(error)) *task {
	if set.Overlaps(m.busy) {
		panic("member: a slot is in two tasks")
	}
	t := &task{
		slots: set, held: set, done: done, woken: make(chan struct{}, 1),
		calling: serviceCall{slot: noSlot}, watch: stallWatch{changedAt: m.now()},
	}
	t.ctx, t.cancel = context.WithCancelCause(context.Background())
	m.tasks = append(m.tasks, t)
	m.busy = m.busy.Union(set)
	m.executor.start(func() {
		t.err = work(t)
		t.ended.Store(true) // so that one step collects all tasks that have ended, and saves the labels once
		m.executor.update(func() {})
	})
	return t
}

// cutShort lets a task finish the slot of its latest call, which it returns, and frees its other
// slots at once.
func (m *mover) cutShort(t *task) serviceCall {
	t.mutex.Lock()
	t.cut = true
	call := t.calling
	t.mutex.Unlock()
	m.busy = m.busy.Subtract(t.held.Subtract(call.slots()))
	t.held = t.held.Intersect(call.slots())
	return call
}

// abort cancels a task. If its function ignores that, only the slot of that call stays busy.
func (m *mover) abort(t *task, cause error) {
	t.cancel(cause)
	m.cutShort(t)
}

// collectTasks reports the outcomes of the tasks that have ended.
func (m *mover) collectTasks() {
	all := m.tasks
	m.tasks = nil
	for _, t := range all {
		if !t.ended.Load() {
			m.tasks = append(m.tasks, t)
			continue
		}
		m.busy, t.held = m.busy.Subtract(t.held), slots.Set{}
		t.cancel(nil)
		t.done(t.err)
	}
}

// hangs reports whether a task has made no progress for the service's timeout.
func (m *mover) hangs(t *task) bool {
	return t.watch.stalledFor(t.progress.Load(), m.now()) >= m.service.Timeout
}

// errHangs returns the error for a task that hangs.
func (m *mover) errHangs(t *task) error {
	return fmt.Errorf("%v has made no progress for %v", t.latestCall(), m.service.Timeout)
}
