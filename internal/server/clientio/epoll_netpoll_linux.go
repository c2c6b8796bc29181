package clientio

import (
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/ember-cluster/ember/core"
)

// netpollWait lets the loop wait in Go's own poller while the bus and the syncers are active.
//
// In epoll_wait, the loop holds on to one of Go's processors until the runtime notices, which takes
// 20 µs to 10 ms. That is harmless if no other goroutine needs to run. But a configuration change,
// for example, passes back and forth between the loops, buses and syncers of several nodes, and
// every hop would pay that delay. So while wake-ups are frequent, the loop parks like an ordinary
// goroutine. That costs more per wait, so it is not done for client traffic alone.
type netpollWait struct {
	// lastWake is the time of the last wake-up, and until is when netpoll mode ends.
	lastWake, until time.Time
	// file is the epoll descriptor as registered with the runtime. It is nil outside netpoll mode.
	file *os.File
	raw  syscall.RawConn
}

// netpollWindow is how long after a wake-up the loop expects another. Two wake-ups within this time
// start netpoll mode.
const netpollWindow = 5 * time.Millisecond

// recordWake is called for each wake-up.
func (c *netpollWait) recordWake() {
	now := time.Now()
	if now.Sub(c.lastWake) < netpollWindow {
		c.until = now.Add(netpollWindow)
	}
	c.lastWake = now
}

// useNetpoll reports whether the loop should wait with park.
func (p *poller) useNetpoll() bool {
	if p.until.IsZero() {
		return false
	}
	if time.Now().Before(p.until) && p.enterNetpoll() {
		return true
	}
	p.leaveNetpoll()
	return false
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
	p.until = time.Time{}
}

// park waits for events in Go's poller, at most until netpoll mode ends.
func (p *poller) park(timeout time.Duration) (n int) {
	deadline := p.until
	if timeout != core.Never {
		if end := time.Now().Add(timeout); end.Before(deadline) {
			deadline = end
		}
	}
	_ = p.file.SetReadDeadline(deadline) // enterNetpoll checked that this works
	_ = p.raw.Read(func(uintptr) bool {
		n = p.epollWait(0)
		return n > 0
	}) // the only error is the timeout
	return n
}
