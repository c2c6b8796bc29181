package clientio

import (
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/core"
)

// poller waits for socket events and for calls of wake. See epoll(7).
type poller struct {
	epoll int
	// wakeFD is an eventfd that wake writes to. It is never read, because each write is an edge.
	// close sets it to -1 under wakeMutex, or a late wake would write to the next file with that number.
	wakeFD    int
	wakeMutex sync.RWMutex
	// wakePending is set from a wake until the next wait returns, to avoid redundant writes.
	wakePending atomic.Bool
	// woken is like wakePending, but is not set by a mere interrupt.
	woken  atomic.Bool
	events []unix.EpollEvent
	// noPwait2 is set if epoll_pwait2 is unavailable: before Linux 5.11, or under a seccomp filter.
	noPwait2 bool
	netpollWait
}

// The kind of an event is stored in its Pad field. Fd holds the client ID, the listener index or
// the descriptor of a stream.
const (
	watchedWake int32 = iota
	watchedListener
	watchedClient
	watchedStream
)

// maxEvents limits the events of one wait. The next wait reports the rest.
const maxEvents = 1024

func newPoller() (*poller, error) {
	epoll, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, err
	}
	wakeFD, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		_ = unix.Close(epoll) // no data is at stake
		return nil, err
	}
	p := &poller{epoll: epoll, wakeFD: wakeFD, events: make([]unix.EpollEvent, maxEvents)}
	if err := p.watch(wakeFD, watchedWake, 0, unix.EPOLLIN|unix.EPOLLET); err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func (p *poller) watch(fd int, what, number int32, events uint32) error {
	return unix.EpollCtl(p.epoll, unix.EPOLL_CTL_ADD, fd, &unix.EpollEvent{Events: events, Fd: number, Pad: what})
}

// watchListener watches a listener, level-triggered.
func (p *poller) watchListener(fd int, number int32) error {
	return p.watch(fd, watchedListener, number, unix.EPOLLIN)
}

// watchClient watches a client socket for input and output, edge-triggered.
func (p *poller) watchClient(fd int, client core.ClientID) error {
	return p.watch(fd, watchedClient, int32(client), unix.EPOLLIN|unix.EPOLLOUT|unix.EPOLLRDHUP|unix.EPOLLET)
}

// unwatch stops watching a socket. That is unnecessary for a socket that is being closed.
func (p *poller) unwatch(fd int) {
	_ = unix.EpollCtl(p.epoll, unix.EPOLL_CTL_DEL, fd, nil) // fails if it is not watched
}

// wake ends the current or next wait. Any goroutine may call it, even after close.
func (p *poller) wake() {
	p.woken.Store(true)
	p.interrupt()
}

// interrupt is like wake, but does not count towards netpoll mode.
func (p *poller) interrupt() {
	if p.wakePending.Swap(true) {
		return
	}
	p.wakeMutex.RLock()
	defer p.wakeMutex.RUnlock()
	one := [8]byte{1} // any non-zero value works, so byte order does not matter
	_, _ = unix.Write(p.wakeFD, one[:])
}

// wait blocks until there are events or timeout has passed. The events are valid until the next
// call.
func (p *poller) wait(timeout time.Duration) []unix.EpollEvent {
	netpoll := p.recordWait(time.Now())
	if !netpoll {
		p.leaveNetpoll()
	}
	n := 0
	switch {
	case timeout > 0 && timeout < time.Millisecond:
		n = p.waitBriefly(timeout)
	case timeout > 0 && netpoll && p.enterNetpoll():
		n = p.park(timeout)
	default:
		n = p.epollWait(milliseconds(timeout))
	}
	// A later wake writes again. The work of an earlier one is seen after this call returns.
	p.wakePending.Store(false)
	if p.woken.Swap(false) {
		p.recordWake(time.Now())
	}
	return p.events[:n]
}

// epollWait waits up to timeout milliseconds and returns the number of events.
func (p *poller) epollWait(timeout int) int {
	n, err := unix.EpollWait(p.epoll, p.events, timeout)
	if err != nil && !errors.Is(err, unix.EINTR) {
		panic("embernode: epoll_wait: " + err.Error()) // impossible for an open descriptor
	}
	return max(n, 0)
}

// waitBriefly is epollWait for less than a millisecond.
func (p *poller) waitBriefly(timeout time.Duration) int {
	limit := unix.NsecToTimespec(int64(timeout))
	if !p.noPwait2 {
		n, _, err := unix.Syscall6(unix.SYS_EPOLL_PWAIT2, uintptr(p.epoll), uintptr(unsafe.Pointer(&p.events[0])), maxEvents, uintptr(unsafe.Pointer(&limit)), 0, 0)
		if err == 0 {
			return int(n)
		}
		p.noPwait2 = err != unix.EINTR
		return 0
	}
	// an error only ends the wait early
	_, _ = unix.Ppoll([]unix.PollFd{{Fd: int32(p.epoll), Events: unix.POLLIN}}, &limit, nil)
	return p.epollWait(0)
}

// milliseconds converts d to a timeout for epoll_wait. It rounds up so that the wait does not end
// early.
func milliseconds(d time.Duration) int {
	if d == core.Never {
		return -1
	}
	return int(min((d+time.Millisecond-1)/time.Millisecond, math.MaxInt32))
}

func (p *poller) close() {
	p.leaveNetpoll()
	p.wakeMutex.Lock()
	defer p.wakeMutex.Unlock()
	_ = unix.Close(p.wakeFD) // neither descriptor holds data
	_ = unix.Close(p.epoll)
	p.wakeFD = -1
}
