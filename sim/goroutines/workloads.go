package goroutines

import (
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/models"
)

// The marks with which a sweep notices that no write ever succeeded.
const (
	markWriteCalled   = "workload write called"
	markWriteReturned = "workload write returned"
)

// ErrRefused, wrapped in the error of a workload's call, says that the call has had no effect and
// never will. A call that has failed to connect needs no such error; see [Operation.End].
var ErrRefused = errors.New("refused")

// UseStore makes the test check that a key-value store is linearizable. The clients get and put a
// few keys, and each key is read once more after the faults. A missing key must read as "".
//
// Like the other workloads, UseStore sets Input and Client, and has the run's only [History]. Its
// last reads follow Recovered. The clients call the functions concurrently, and each call needs a
// timeout. Values are unique, and consist of digits. The test fails if no write ever succeeds.
func (test *Test) UseStore(get func(key string) (string, error), put func(key, value string) error) {
	test.useKeys([]string{"a", "b", "c"}, get, put)
}

// UseRegister is like [Test.UseStore] for a single value, which is "" at first.
func (test *Test) UseRegister(get func() (string, error), put func(value string) error) {
	test.useKeys([]string{"register"}, func(string) (string, error) { return get() }, func(_, value string) error { return put(value) })
}

func (test *Test) useKeys(keys []string, get func(key string) (string, error), put func(key, value string) error) {
	w := workload{
		check: models.CheckStore,
		draw: func(r *random.Stream, value string) []string {
			key := keys[r.IntN(len(keys))]
			if r.IntN(2) == 0 {
				return []string{"put", key, value}
			}
			return []string{"get", key}
		},
		call: func(in []string) (string, error) {
			if in[0] == "put" {
				return models.Done, put(in[1], in[2])
			}
			return get(in[1])
		},
	}
	w.install(test, func() error {
		for _, key := range keys {
			if _, err := w.perform("get", key); err != nil {
				return err
			}
		}
		return nil
	})
}

// UseQueue is like [Test.UseStore] for a queue that delivers each value once, in order. The
// function pop returns "" if the queue is empty. After the faults, the queue is drained.
func (test *Test) UseQueue(push func(value string) error, pop func() (string, error)) {
	w := workload{
		check: models.CheckQueue, read: "pop",
		draw: func(r *random.Stream, value string) []string {
			if r.IntN(2) == 0 {
				return []string{"push", value}
			}
			return []string{"pop"}
		},
		call: func(in []string) (string, error) {
			if in[0] == "push" {
				return models.Done, push(in[1])
			}
			return pop()
		},
	}
	w.install(test, func() error {
		// A queue that returns more values than it was given has shown its bug, and may never end.
		for range w.history.length() + 1 {
			if value, err := w.perform("pop"); err != nil || value == "" {
				return err
			}
		}
		return nil
	})
}

// UseLog is like [Test.UseStore] for a log, to which add appends a value. The function read returns
// all values, in order.
func (test *Test) UseLog(add func(value string) error, read func() ([]string, error)) {
	w := workload{
		check: models.CheckLog, read: "read",
		draw: func(r *random.Stream, value string) []string {
			if r.IntN(2) == 0 {
				return []string{"add", value}
			}
			return []string{"read"}
		},
		call: func(in []string) (string, error) {
			if in[0] == "add" {
				return models.Done, add(in[1])
			}
			values, err := read()
			return strings.Join(values, " "), err
		},
	}
	w.install(test, func() error {
		_, err := w.perform("read")
		return err
	})
}

// A workload is a checker with the inputs and the calls that belong to it.
type workload struct {
	check func(seen []models.Invocation) checker.Report
	draw  func(r *random.Stream, value string) []string
	call  func(in []string) (reply string, err error)
	// read is the verb that shows the order of writes, unless each write replaces the last.
	read string

	history *History[[]string, string]
	// unread counts the writes that no read has shown yet.
	unread atomic.Int32
}

// mostUnread is the number of unread writes at which clients read instead of writing, because the
// checker must try all possible orders of those writes.
const mostUnread = 6

func (w *workload) install(test *Test, lastReads func() error) {
	if test.lastReads != nil {
		panic("goroutines: a test can have only one workload")
	}
	test.lastReads = lastReads
	w.history = NewHistoryFunc(w.check)
	test.Input = func(r *random.Stream, n int) []string { return w.draw(r, fmt.Sprint(n)) }
	test.Client = func(inputs <-chan []string) {
		for in := range inputs {
			if w.read != "" && w.unread.Load() >= mostUnread {
				in = []string{w.read}
			}
			_, _ = w.perform(in...) // the history has the outcome
		}
	}
}

// recovery returns Recovered followed by the last reads of a workload, or nil if there is neither.
func (test *Test) recovery() func() error {
	switch {
	case test.lastReads == nil:
		return test.Recovered
	case test.Recovered == nil:
		return test.lastReads
	}
	return func() error {
		if err := test.Recovered(); err != nil {
			return err
		}
		return test.lastReads()
	}
}

func (w *workload) perform(in ...string) (string, error) {
	operation := w.history.Call(in)
	reply, err := w.call(in)
	recordResult(in, err)
	switch {
	case err == nil:
		operation.Return(reply)
	case errors.Is(err, ErrRefused), operation.isRefusal(err):
		operation.Refuse()
		return reply, err
	}
	switch {
	case models.IsWrite(in):
		w.unread.Add(1)
	case err == nil && in[0] == "pop" && reply != "":
		w.unread.Add(-1)
	case err == nil:
		w.unread.Store(0)
	}
	return reply, err
}

// recordResult lets a sweep notice that all writes fail, and shows the error in the trace.
func recordResult(in []string, err error) {
	var failure string
	if err != nil {
		failure = err.Error() // it is the user's code, so it must not run in the kernel
	}
	enter(func(h *sim.Host) {
		if models.IsWrite(in) {
			h.Mark(markWriteCalled)
		}
		if err != nil {
			h.Tracef("%s fails: %s", strings.Join(in, " "), failure)
		} else if models.IsWrite(in) {
			h.Mark(markWriteReturned)
		}
	})
}
