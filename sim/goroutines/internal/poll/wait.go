//go:build linux && (amd64 || arm64)

package poll

import (
	"sync"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// A Waiter blocks the goroutines of one process.
type Waiter struct {
	isDead func() bool
	// polled is broadcast when any source of the process changes.
	polled *sync.Cond
	busy   busyPolling
}

// NewWaiter returns a Waiter that releases the kernel's lock while it blocks. A wait ends with
// EINTR if the process has died meanwhile.
func NewWaiter(lock sync.Locker, isDead func() bool) *Waiter {
	return &Waiter{isDead: isDead, polled: sync.NewCond(lock)}
}

// NoTimeout makes a poll endless, like any negative timeout.
const NoTimeout time.Duration = -1

// deadlineAfter returns the zero time unless the timeout is positive.
func deadlineAfter(timeout time.Duration) time.Time {
	if timeout <= 0 {
		return time.Time{}
	}
	return time.Now().Add(timeout)
}

// await waits for a broadcast, or until a deadline unless that is zero.
func await(changed *sync.Cond, deadline time.Time) {
	if deadline.IsZero() {
		changed.Wait()
		return
	}
	timer := time.AfterFunc(time.Until(deadline), changed.Broadcast)
	changed.Wait()
	timer.Stop()
}

func hasPassed(deadline time.Time) bool { return !deadline.IsZero() && time.Until(deadline) <= 0 }

// busyPolling gives a poll with a zero timeout a short one instead, because virtual time would
// never pass in a loop of such polls. The timeout doubles while each poll directly follows an empty
// one, so that a long loop costs few events.
type busyPolling struct {
	timeout time.Duration
	ended   time.Time // when the last timeout passed
}

const (
	shortestPoll = 16 * time.Microsecond
	longestPoll  = time.Millisecond
)

func (b *busyPolling) nextTimeout() time.Duration {
	if time.Since(b.ended) < shortestPoll {
		b.timeout = min(2*b.timeout, longestPoll)
	} else {
		b.timeout = shortestPoll
	}
	b.ended = time.Now().Add(b.timeout)
	return b.timeout
}

// awaitEvents calls find after each broadcast, until it returns true or the timeout has passed.
func (w *Waiter) awaitEvents(changed *sync.Cond, timeout time.Duration, find func() bool) unix.Errno {
	if find() {
		return 0
	}
	if timeout == 0 {
		timeout = w.busy.nextTimeout()
	}
	deadline := deadlineAfter(timeout)
	for !hasPassed(deadline) {
		await(changed, deadline)
		if w.isDead() {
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
