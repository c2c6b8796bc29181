//go:build linux && (amd64 || arm64)

package poll

import (
	"math"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// Sets of events. The bits of poll and epoll are the same.
const (
	Readable       = unix.EPOLLIN | unix.EPOLLRDNORM
	Writable       = unix.EPOLLOUT | unix.EPOLLWRNORM
	alwaysReported = unix.EPOLLERR | unix.EPOLLHUP
	AnyEvent       = math.MaxUint32
)

// EventsIf returns the events if the condition holds, and otherwise none.
func EventsIf(condition bool, events uint32) uint32 {
	if condition {
		return events
	}
	return 0
}

// A Source is something that has events, such as a socket.
type Source struct {
	waiter *Waiter
	events func() uint32
	// changed is broadcast, and changes incremented, when a call that failed may now succeed.
	changed Condition
	changes uint64

	watchers []*interest // of the epoll instances that watch this source
	watched  []*interest // if it is an epoll instance itself
}

// NewSource returns a source of the process. The function returns what poll reports for it now.
func (w *Waiter) NewSource(events func() uint32) *Source {
	return &Source{waiter: w, events: events, changed: w.process.NewCondition()}
}

// Events returns what poll reports for s.
func (s *Source) Events() uint32 { return s.events() }

// Notify wakes what waits for s. The events are those that may have begun.
func (s *Source) Notify(events uint32) {
	s.changes++
	s.changed.Broadcast()
	s.waiter.polled.Broadcast()
	for _, i := range s.watchers {
		i.signal(events)
	}
}

// Retry calls try after each change of s, until it does not return EAGAIN or the timeout has
// passed. A timeout of 0 means none, as for a socket.
func (s *Source) Retry(timeout time.Duration, try func() unix.Errno) unix.Errno {
	deadline, err := s.waiter.deadlineAfter(timeout), unix.EAGAIN
	for err == unix.EAGAIN && !s.waiter.hasPassed(deadline) {
		s.changed.Wait(deadline)
		if s.waiter.process.Dead() {
			return unix.EINTR
		}
		err = try()
	}
	return err
}

// Close removes s from all epoll instances. If it is one itself, it stops watching.
func (s *Source) Close() {
	for _, i := range slices.Concat(s.watchers, s.watched) {
		i.remove()
	}
}
