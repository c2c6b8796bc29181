//go:build linux && (amd64 || arm64)

package poll

import (
	"math"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// A Process has the callers that wait. The kernel implements it.
type Process interface {
	// Now reads the monotonic clock, which is never 0.
	Now() time.Duration
	NewCondition() Condition
	// Dead reports whether the process has died. Its waits then end with EINTR.
	Dead() bool
}

// A Condition is a condition variable of the kernel's lock.
type Condition interface {
	// Wait blocks the caller until a broadcast, or until a deadline unless that is 0.
	Wait(deadline time.Duration)
	Broadcast()
}

// A Waiter blocks the callers of one process.
type Waiter struct {
	process Process
	// polled is broadcast when any source of the process changes.
	polled Condition
	busy   busyPolling
}

// NewWaiter returns the Waiter of a process.
func NewWaiter(p Process) *Waiter { return &Waiter{process: p, polled: p.NewCondition()} }

// NoTimeout makes a poll endless, like any negative timeout.
const NoTimeout time.Duration = -1

// deadlineAfter returns 0 unless the timeout is positive.
func (w *Waiter) deadlineAfter(timeout time.Duration) time.Duration {
	if timeout <= 0 {
		return 0
	}
	now := w.process.Now()
	return now + min(timeout, math.MaxInt64-now)
}

func (w *Waiter) hasPassed(deadline time.Duration) bool {
	return deadline != 0 && deadline <= w.process.Now()
}

// busyPolling gives a poll with a zero timeout a short one instead, because virtual time would
// never pass in a loop of such polls. The timeout doubles while each poll directly follows an empty
// one, so that a long loop costs few events.
type busyPolling struct {
	timeout time.Duration
	ended   time.Duration // when the last timeout passed
}

const (
	shortestPoll = 16 * time.Microsecond
	longestPoll  = time.Millisecond
)

func (b *busyPolling) nextTimeout(now time.Duration) time.Duration {
	if now-b.ended < shortestPoll {
		b.timeout = min(2*b.timeout, longestPoll)
	} else {
		b.timeout = shortestPoll
	}
	b.ended = now + b.timeout
	return b.timeout
}

// awaitEvents calls find after each broadcast, until it returns true or the timeout has passed.
func (w *Waiter) awaitEvents(changed Condition, timeout time.Duration, find func() bool) unix.Errno {
	if find() {
		return 0
	}
	if timeout == 0 {
		timeout = w.busy.nextTimeout(w.process.Now())
	}
	deadline := w.deadlineAfter(timeout)
	for !w.hasPassed(deadline) {
		changed.Wait(deadline)
		if w.process.Dead() {
			return unix.EINTR
		}
		if find() {
			w.busy = busyPolling{}
			break
		}
	}
	return 0
}

// Sleep is a poll of no descriptors.
func (w *Waiter) Sleep(timeout time.Duration) unix.Errno {
	return w.awaitEvents(w.polled, timeout, func() bool { return false })
}

// Poll answers poll and ppoll for an array of struct pollfd. events returns those of a descriptor.
func (w *Waiter) Poll(array caller.Address, count int, timeout time.Duration, events func(fd int) uint32) (found int, err unix.Errno) {
	const size = 8
	entries, encoded := make([]unix.PollFd, count), array.Read(count*size)
	for i := range entries {
		entries[i] = caller.Decode[unix.PollFd](encoded[i*size:])
	}
	err = w.awaitEvents(w.polled, timeout, func() bool {
		for i := range entries {
			e := &entries[i]
			wanted := uint32(uint16(e.Events)) | alwaysReported | unix.POLLNVAL
			if e.Revents = int16(events(int(e.Fd)) & wanted); e.Revents != 0 {
				found++
			}
		}
		return found > 0
	})
	array.Write(caller.EncodeAll(entries))
	return found, err
}
