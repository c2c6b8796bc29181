//go:build linux && (amd64 || arm64)

package kernel

import (
	"errors"
	"iter"
	"slices"
	"sync"
	"time"
)

// threads perform the calls of a child. Each is a coroutine of the world's goroutine, so a call can
// block in the kernel while the child runs its other goroutines, and the kernel itself needs no
// patched runtime.
type threads struct {
	mutex   *sync.Mutex // the kernel's
	all     []*thread
	idle    []*thread
	ready   []*thread
	timed   []*thread // wait with a deadline
	current *thread
}

type thread struct {
	job    func()
	resume func() (struct{}, bool)
	yield  func(struct{}) bool
	stop   func()

	awaited  *threadCondition
	deadline time.Duration
}

// errThreadStopped is the panic that ends a blocked thread.
var errThreadStopped = errors.New("kernel: the thread has been stopped")

// start gives a job to a thread, which performs it at the next run.
func (ts *threads) start(job func()) {
	if len(ts.idle) == 0 {
		ts.idle = append(ts.idle, ts.newThread())
	}
	last := len(ts.idle) - 1
	t := ts.idle[last]
	ts.idle, ts.ready = ts.idle[:last], append(ts.ready, t)
	t.job = job
}

func (ts *threads) newThread() *thread {
	t := &thread{}
	t.resume, t.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer func() {
			if cause := recover(); cause != nil && cause != errThreadStopped { //nolint:errorlint // it is never wrapped
				panic(cause)
			}
		}()
		t.yield = yield
		for more := true; more; more = yield(struct{}{}) {
			t.job()
			ts.idle = append(ts.idle, t)
		}
	})
	ts.all = append(ts.all, t)
	return t
}

// run ends the waits whose deadline has passed, and runs the threads until all are blocked or idle.
// The kernel must not be locked.
func (ts *threads) run(now time.Duration) {
	for i := 0; i < len(ts.timed); {
		if t := ts.timed[i]; t.deadline <= now {
			t.awaited.waiting = slices.DeleteFunc(t.awaited.waiting, t.is)
			ts.wake(t)
		} else {
			i++
		}
	}
	for i := 0; i < len(ts.ready); i++ { // a thread can wake others
		ts.current = ts.ready[i]
		ts.current.resume()
	}
	ts.ready = ts.ready[:0]
}

func (t *thread) is(other *thread) bool { return t == other }

func (ts *threads) wake(t *thread) {
	if t.deadline != 0 {
		ts.timed = slices.DeleteFunc(ts.timed, t.is)
	}
	ts.ready = append(ts.ready, t)
}

// nextDeadline returns 0 if there is none.
func (ts *threads) nextDeadline() (next time.Duration) {
	for _, t := range ts.timed {
		if next == 0 || t.deadline < next {
			next = t.deadline
		}
	}
	return next
}

// stop frees all threads.
func (ts *threads) stop() {
	for _, t := range ts.all {
		t.stop()
	}
}

// A threadCondition is a poll.Condition for threads.
type threadCondition struct {
	threads *threads
	waiting []*thread
}

func (c *threadCondition) Wait(deadline time.Duration) {
	ts, t := c.threads, c.threads.current
	t.awaited, t.deadline = c, deadline
	c.waiting = append(c.waiting, t)
	if deadline != 0 {
		ts.timed = append(ts.timed, t)
	}
	ts.mutex.Unlock()
	if !t.yield(struct{}{}) {
		panic(errThreadStopped)
	}
	ts.mutex.Lock()
}

func (c *threadCondition) Broadcast() {
	for _, t := range c.waiting {
		c.threads.wake(t)
	}
	c.waiting = c.waiting[:0]
}
