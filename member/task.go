package member

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim"
)

// A task calls the service's functions for some slots. It runs outside the member's steps, because
// those functions may block. No slot is in two tasks.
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
	// calling is the latest call of the service.
	calling atomic.Pointer[serviceCall]

	// The remaining fields belong to the steps.

	watch stallWatch
	ended bool
	err   error
}

// A serviceCall names a call of a function of State.
type serviceCall struct {
	function string
	slot     slots.Slot
}

func (c *serviceCall) String() string {
	if c == nil {
		return "the service"
	}
	return fmt.Sprintf("%s of slot %d", c.function, c.slot)
}

// call calls one of the service's functions, unless the task is cancelled.
func (t *task) call(name string, slot slots.Slot, function func(context.Context, int) error) error {
	if err := context.Cause(t.ctx); err != nil {
		return err
	}
	call := &serviceCall{name, slot}
	t.calling.Store(call)
	if err := function(t.ctx, int(slot)); err != nil {
		return fmt.Errorf("%v: %w", call, err)
	}
	t.progress.Add(1)
	return nil
}

// callEach calls a function for each slot of the task, up to the first error.
func (t *task) callEach(name string, function func(context.Context, int) error) error {
	for slot, ok := t.slots.Next(0); ok; slot, ok = t.slots.Next(slot + 1) {
		if err := t.call(name, slot, function); err != nil {
			return err
		}
	}
	return nil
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

func (inline) update(change func()) { change() }
func (x inline) wake()              { x.p.step(x.p.mover.touch) }
func (inline) concurrent() bool     { return false }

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
	t := &task{slots: set, done: done, woken: make(chan struct{}, 1), watch: stallWatch{changedAt: m.now()}}
	t.ctx, t.cancel = context.WithCancelCause(context.Background())
	m.tasks = append(m.tasks, t)
	m.busy = m.busy.Union(set)
	m.executor.start(func() {
		err := work(t)
		m.executor.update(func() { t.ended, t.err = true, err })
	})
	return t
}

// collectTasks reports the outcomes of the tasks that have ended.
func (m *mover) collectTasks() {
	all := m.tasks
	m.tasks = nil
	for _, t := range all {
		if !t.ended {
			m.tasks = append(m.tasks, t)
			continue
		}
		m.busy = m.busy.Subtract(t.slots)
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
	return fmt.Errorf("%v has made no progress for %v", t.calling.Load(), m.service.Timeout)
}
