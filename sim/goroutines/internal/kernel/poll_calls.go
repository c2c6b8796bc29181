//go:build linux && (amd64 || arm64)

package kernel

import (
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"golang.org/x/sys/unix"
)

func millisecondTimeout(argument int) time.Duration {
	return time.Duration(int32(argument)) * time.Millisecond
}

func timespecTimeout(at caller.Address) time.Duration {
	if at.IsNull() {
		return poll.NoTimeout
	}
	timeout := caller.Load[unix.Timespec](at)
	return time.Duration(timeout.Nano())
}

// poll answers poll and ppoll.
func (p *process) poll(array caller.Address, count int, timeout time.Duration) (int, unix.Errno) {
	if count < 0 || count > maxDescriptors {
		return 0, unix.EINVAL
	}
	return p.waiter.Poll(array, count, timeout, p.descriptors.events)
}

// events returns what poll reports for a descriptor. A file is always ready.
func (t *descriptorTable) events(fd int) uint32 {
	switch d := t.get(fd); {
	case fd < 0:
		return 0
	case !t.isOpen(fd):
		return unix.POLLNVAL
	case d != nil && d.socket != nil:
		return d.socket.Source().Events()
	}
	return poll.Readable | poll.Writable
}

// selectCall answers select and pselect6. Their sets cannot hold the numbers of simulated
// descriptors, so they can only sleep.
func (p *process) selectCall(c *caller.Call, timeout time.Duration) (int, unix.Errno) {
	if c.Int(0) != 0 {
		return 0, p.Unsupported("select", "the numbers of simulated descriptors are too large for select, but poll and epoll work")
	}
	return 0, p.waiter.Sleep(timeout)
}

func (t *descriptorTable) epoll(fd int) (*poll.Epoll, unix.Errno) {
	d := t.get(fd)
	switch {
	case d == nil:
		return nil, unix.EBADF
	case d.socket == nil || d.socket.Epoll() == nil:
		return nil, unix.EINVAL
	}
	return d.socket.Epoll(), 0
}

// epollControl answers epoll_ctl.
func (t *descriptorTable) epollControl(c *caller.Call) unix.Errno {
	instance, err := t.epoll(c.Int(0))
	operation, fd, event := c.Int(1), c.Int(2), c.Address(3)
	d := t.get(fd)
	switch {
	case operation != unix.EPOLL_CTL_DEL && event.IsNull():
		return unix.EFAULT
	case err != 0:
		return err
	case !t.isOpen(fd):
		return unix.EBADF
	case d == nil || d.socket == nil:
		return unix.EPERM
	}
	return instance.Control(operation, fd, d.socket.Source(), event)
}

// epollWait answers epoll_wait and its variants.
func (t *descriptorTable) epollWait(c *caller.Call, timeout time.Duration) (int, unix.Errno) {
	instance, err := t.epoll(c.Int(0))
	if err != 0 {
		return 0, err
	}
	return instance.Wait(c.Address(1), int(int32(c.Int(2))), timeout)
}
