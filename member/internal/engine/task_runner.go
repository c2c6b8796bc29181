package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/slots"
)

// A taskRunner calls the service for the mover and the replicator, and keeps their tasks apart.
type taskRunner struct {
	local    *local
	service  State
	executor executor
	// clock returns the host's monotonic time and its wall time.
	clock func() (now time.Duration, wall int64)
	// chunkSize is the most bytes of state in one message.
	chunkSize int

	tasks []*task
	// busy are the slots that the tasks hold.
	busy slots.Set
}

func newTaskRunner(l *local, state *State, x executor) (*taskRunner, error) {
	service, err := state.withDefaults()
	if service.Simulate != nil && l.isSimulated() {
		service.Simulate(l.failSimulation)
	}
	return &taskRunner{local: l, service: service, executor: x, clock: x.clock(l.host), chunkSize: chunkSize}, err
}

func (r *taskRunner) now() time.Duration { return r.local.at.Now }

// inBackground runs work that calls no service outside the steps, and then done within one.
func (r *taskRunner) inBackground(work, done func()) {
	r.executor.start(func() {
		work()
		r.executor.resume(done)
	})
}

// startTask runs work for slots that have no request and no other task.
func (r *taskRunner) startTask(set slots.Set, work func(*task) error, done func(error)) *task {
	if set.Overlaps(r.busy) {
		panic("member: a slot is in two tasks")
	}
	t := &task{
		slots: set, held: set, done: done, woken: make(chan struct{}, 1),
		calling: serviceCall{slot: noSlot}, watch: stallWatch{changedAt: r.now()},
	}
	t.ctx, t.cancel = context.WithCancelCause(context.Background())
	r.tasks = append(r.tasks, t)
	r.busy = r.busy.Union(set)
	r.executor.start(func() {
		t.err = work(t)
		t.ended.Store(true) // so that one step collects all tasks that have ended, and saves the labels once
		r.executor.update(func() {})
	})
	return t
}

// cutShort lets a task finish the slot of its latest call, which it returns, and frees its other
// slots at once.
func (r *taskRunner) cutShort(t *task) serviceCall {
	t.mutex.Lock()
	t.cut = true
	call := t.calling
	t.mutex.Unlock()
	r.busy = r.busy.Subtract(t.held.Subtract(call.slots()))
	t.held = t.held.Intersect(call.slots())
	return call
}

// abort cancels a task. If its function ignores that, only the slot of that call stays busy.
func (r *taskRunner) abort(t *task, cause error) {
	t.cancel(cause)
	r.cutShort(t)
}

// collectTasks reports the outcomes of the tasks that have ended.
func (r *taskRunner) collectTasks() {
	all := r.tasks
	r.tasks = nil
	for _, t := range all {
		if !t.ended.Load() {
			r.tasks = append(r.tasks, t)
			continue
		}
		r.busy, t.held = r.busy.Subtract(t.held), slots.Set{}
		t.cancel(nil)
		t.done(t.err)
	}
}

// hangs reports whether a task has made no progress for the service's timeout.
func (r *taskRunner) hangs(t *task) bool {
	return t.watch.stalledFor(t.progress.Load(), r.now()) >= r.service.Timeout
}

// errHangs returns the error for a task that hangs.
func (r *taskRunner) errHangs(t *task) error {
	return fmt.Errorf("%v has made no progress for %v", t.latestCall(), r.service.Timeout)
}

// sync calls the service's Sync within a task, if it has one.
func (r *taskRunner) sync(t *task) error {
	if r.service.Sync == nil {
		return nil
	}
	began, _ := r.clock()
	err := t.call("Sync", noSlot, func(ctx context.Context, _ int) error { return r.service.Sync(ctx) })
	now, _ := r.clock()
	t.syncTime = now - began
	return err
}
