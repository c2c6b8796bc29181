package clientio

import (
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/core"
)

// netpollWait lets the loop wait in Go's own poller while the node is idle, and while the bus and
// the node log's syncer are active. That costs more per wait, so it is not done for client traffic,
// nor for a syncer that has its own processor (see ThreadWaker).
//
// In epoll_wait, the loop holds on to one of Go's processors until the runtime notices, which takes
// 20 µs to 10 ms. That has two costs:
//
//   - The runtime's monitor thread wakes some sixty times for each processor that it takes back.
//     That would be half of an idle node's CPU time.
//   - Other goroutines may have to wait. A configuration change, for example, passes back and forth
//     between the loops, buses and syncers of several nodes, and every hop would pay that delay.
type netpollWait struct {
	// lastWait is when the last wait began, and briefWaits counts the waits since the last long one.
	lastWait   time.Time
	briefWaits int
	// idle is set while the loop has fewer than idleWaits brief waits between two long ones.
	idle bool
	// lastWake is the time of the last wake-up, and until is when the loop expects no more of them.
	lastWake, until time.Time
	// file is the epoll descriptor as registered with the runtime. It is nil outside netpoll mode.
	file *os.File
	raw  syscall.RawConn
}

const (
	// netpollWindow is how long after a wake-up the loop expects another. Two wake-ups within this
	// time start netpoll mode.
	netpollWindow = 5 * time.Millisecond
	// longWait is the time after which the runtime takes the processor of a system call.
	longWait  = 10 * time.Millisecond
	idleWaits = 16
)

// recordWake is called for each wake-up.
func (c *netpollWait) recordWake(now time.Time) {
	if now.Sub(c.lastWake) < netpollWindow {
		c.until = now.Add(netpollWindow)
	}
	c.lastWake = now
}

// recordWait is called before each wait, and reports whether netpoll mode should be on.
func (c *netpollWait) recordWait(now time.Time) bool {
	if now.Sub(c.lastWait) >= longWait {
		c.idle = c.briefWaits < idleWaits
		c.briefWaits = 0
	} else if c.briefWaits < idleWaits {
		c.briefWaits++
	} else {
		c.idle = false
	}
	c.lastWait = now
	return c.idle || now.Before(c.until)
}

// enterNetpoll registers the epoll descriptor with the runtime, and reports whether it succeeded.
func (p *poller) enterNetpoll() bool {
	if p.file != nil {
		return true
	}
	copied, err := unix.FcntlInt(uintptr(p.epoll), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return false
	}
	_ = unix.SetNonblock(copied, true) // a failure makes SetReadDeadline fail below
	file := os.NewFile(uintptr(copied), "epoll")
	raw, err := file.SyscallConn()
	if err != nil || file.SetReadDeadline(time.Time{}) != nil {
		_ = file.Close() // no data is at stake
		return false
	}
	p.file, p.raw = file, raw
	return true
}

func (p *poller) leaveNetpoll() {
	if p.file != nil {
		_ = p.file.Close() // no data is at stake
		p.file, p.raw = nil, nil
	}
}

// park waits for events in Go's poller.
func (p *poller) park(timeout time.Duration) (n int) {
	var deadline time.Time
	if timeout != core.Never {
		deadline = p.lastWait.Add(timeout)
	}
	_ = p.file.SetReadDeadline(deadline) // enterNetpoll checked that this works
	_ = p.raw.Read(func(uintptr) bool {
		n = p.epollWait(0)
		return n > 0
	}) // the only error is the timeout
	if n == 0 {
		// Events may have arrived while the process did not run. The node must see them before it
		// handles its timeouts.
		return p.epollWait(0)
	}
	return n
}
