//go:build linux && (amd64 || arm64)

package kernel

import (
	"math"
	"sync"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// Sets of events. The bits of poll and epoll are the same.
const (
	readable       = unix.EPOLLIN | unix.EPOLLRDNORM
	writable       = unix.EPOLLOUT | unix.EPOLLWRNORM
	alwaysReported = unix.EPOLLERR | unix.EPOLLHUP
	anyEvent       = math.MaxUint32
)

func eventsIf(condition bool, events uint32) uint32 {
	if condition {
		return events
	}
	return 0
}

// events returns what poll reports for s.
func (s *socket) events() uint32 {
	switch {
	case s.kind == kindEpoll:
		return s.epoll.events()
	case s.kind == kindEventfd:
		return s.eventfd.events()
	case s.kind == kindNetlink:
		return eventsIf(len(s.stream.input) > 0, readable) | writable
	case s.isPipe():
		return s.pipeEvents()
	case s.listening:
		return eventsIf(len(s.backlog) > 0, readable)
	case s.isDatagram():
		return s.datagramEvents() | eventsIf(s.failure != 0, unix.EPOLLERR)
	}
	return s.streamEvents() | eventsIf(s.failure != 0, unix.EPOLLERR)
}

// notify wakes what waits for s. The events are those that may have begun.
func (s *socket) notify(events uint32) {
	s.changes++
	s.changed.Broadcast()
	s.polled.Broadcast()
	for _, i := range s.watchers {
		i.signal(events)
	}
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

// noTimeout makes a wait endless, like any negative timeout.
const noTimeout time.Duration = -1

func millisecondTimeout(argument int) time.Duration {
	return time.Duration(int32(argument)) * time.Millisecond
}

func timespecTimeout(at caller.Address) time.Duration {
	if at.IsNull() {
		return noTimeout
	}
	timeout := caller.Load[unix.Timespec](at)
	return time.Duration(timeout.Nano())
}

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
func (p *process) awaitEvents(changed *sync.Cond, timeout time.Duration, find func() bool) unix.Errno {
	if find() {
		return 0
	}
	if timeout == 0 {
		timeout = p.busy.nextTimeout()
	}
	var deadline time.Time
	if timeout > 0 {
		deadline = time.Now().Add(timeout)
	}
	for !hasPassed(deadline) {
		await(changed, deadline)
		if p.dead {
			return unix.EINTR
		}
		if find() {
			p.busy = busyPolling{}
			break
		}
	}
	return 0
}

// descriptorEvents returns what poll reports for a descriptor. A file is always ready.
func (p *process) descriptorEvents(fd int) uint32 {
	switch d := p.descriptors.get(fd); {
	case fd < 0:
		return 0
	case !p.descriptors.isOpen(fd):
		return unix.POLLNVAL
	case d != nil && d.socket != nil:
		return d.socket.events()
	}
	return readable | writable
}

// poll answers poll and ppoll for an array of struct pollfd.
func (p *process) poll(array caller.Address, count int, timeout time.Duration) (found int, err unix.Errno) {
	const size = 8
	if count < 0 || count > maxDescriptors {
		return 0, unix.EINVAL
	}
	entries, encoded := make([]unix.PollFd, count), array.Read(count*size)
	for i := range entries {
		entries[i] = caller.Decode[unix.PollFd](encoded[i*size:])
	}
	err = p.awaitEvents(p.polled, timeout, func() bool {
		for i := range entries {
			e := &entries[i]
			wanted := uint32(uint16(e.Events)) | alwaysReported | unix.POLLNVAL
			if e.Revents = int16(p.descriptorEvents(int(e.Fd)) & wanted); e.Revents != 0 {
				found++
			}
		}
		return found > 0
	})
	array.Write(caller.EncodeAll(entries))
	return found, err
}

// selectCall answers select and pselect6. Their sets cannot hold the numbers of simulated
// descriptors, so they can only sleep.
func (p *process) selectCall(c *caller.Call, timeout time.Duration) (int, unix.Errno) {
	if c.Int(0) != 0 {
		return 0, p.unsupported("select", "the numbers of simulated descriptors are too large for select, but poll and epoll work")
	}
	return 0, p.awaitEvents(p.polled, timeout, func() bool { return false })
}
