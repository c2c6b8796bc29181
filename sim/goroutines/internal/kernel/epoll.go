//go:build linux && (amd64 || arm64)

package kernel

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// An epoll is an instance of epoll(7).
type epoll struct {
	interests []*interest
	// ready has the interests that may have events, oldest first. A level-triggered interest stays
	// until a wait finds that it has none.
	ready []*interest
}

// An interest is a socket that an epoll instance watches. It lasts until the socket's last
// descriptor is closed.
type interest struct {
	instance, target *socket
	fd               int
	event            unix.EpollEvent
	queued           bool // it is in epoll.ready
	spent            bool // it has EPOLLONESHOT, and was reported
}

func (p *process) openEpoll() (int, unix.Errno) {
	return p.descriptors.install(&descriptor{socket: p.newSocket(kindEpoll, 0, 0)})
}

func (p *process) epollInstance(fd int) (*socket, unix.Errno) {
	d := p.descriptors.get(fd)
	switch {
	case d == nil:
		return nil, unix.EBADF
	case d.socket == nil || d.socket.kind != kindEpoll:
		return nil, unix.EINVAL
	}
	return d.socket, 0
}

// epollControl answers epoll_ctl.
func (p *process) epollControl(c *caller.Call) unix.Errno {
	instance, err := p.epollInstance(c.Int(0))
	fd := c.Int(2)
	d := p.descriptors.get(fd)
	switch {
	case c.Int(1) != unix.EPOLL_CTL_DEL && c.Address(3).IsNull():
		return unix.EFAULT
	case err != 0:
		return err
	case d == nil && !p.descriptors.isOpen(fd):
		return unix.EBADF
	case d == nil || d.socket == nil:
		return unix.EPERM
	case d.socket == instance:
		return unix.EINVAL
	}
	target, operation := d.socket, c.Int(1)
	at := slices.IndexFunc(target.watchers, func(i *interest) bool { return i.instance == instance && i.fd == fd })
	switch {
	case operation == unix.EPOLL_CTL_ADD && at >= 0:
		return unix.EEXIST
	case operation == unix.EPOLL_CTL_ADD && target.watches(instance):
		return unix.ELOOP
	case operation == unix.EPOLL_CTL_ADD:
		i := &interest{instance: instance, target: target, fd: fd}
		instance.epoll.interests = append(instance.epoll.interests, i)
		target.watchers = append(target.watchers, i)
		i.set(caller.Load[unix.EpollEvent](c.Address(3)))
	case at < 0:
		return unix.ENOENT
	case operation == unix.EPOLL_CTL_MOD:
		target.watchers[at].set(caller.Load[unix.EpollEvent](c.Address(3)))
	case operation == unix.EPOLL_CTL_DEL:
		target.watchers[at].remove()
	default:
		return unix.EINVAL
	}
	return 0
}

// watches reports whether s is an epoll instance that watches another, directly or not.
func (s *socket) watches(other *socket) bool {
	return slices.ContainsFunc(s.epoll.interests, func(i *interest) bool { return i.target == other || i.target.watches(other) })
}

func (i *interest) set(event unix.EpollEvent) {
	i.event, i.spent = event, false
	i.signal(i.target.events())
}

func (i *interest) remove() {
	isThis := func(other *interest) bool { return other == i }
	e := &i.instance.epoll
	e.interests = slices.DeleteFunc(e.interests, isThis)
	e.ready = slices.DeleteFunc(e.ready, isThis)
	i.target.watchers = slices.DeleteFunc(i.target.watchers, isThis)
}

// leaveEpolls removes the interests in a closed socket, and those of a closed instance.
func (s *socket) leaveEpolls() {
	for _, i := range slices.Concat(s.watchers, s.epoll.interests) {
		i.remove()
	}
}

// wanted returns the events that the interest asks for.
func (i *interest) wanted() uint32 { return eventsIf(!i.spent, i.event.Events|alwaysReported) }

func (i *interest) events() uint32 { return i.target.events() & i.wanted() }

// signal handles an edge of the given events.
func (i *interest) signal(events uint32) {
	if events&i.wanted() == 0 {
		return
	}
	if !i.queued {
		i.queued = true
		i.instance.epoll.ready = append(i.instance.epoll.ready, i)
	}
	i.instance.notify(readable)
}

func (e *epoll) events() uint32 {
	return eventsIf(slices.ContainsFunc(e.ready, func(i *interest) bool { return i.events() != 0 }), readable)
}

// collect returns the events of at most limit interests.
func (e *epoll) collect(limit int) (found []unix.EpollEvent) {
	for left := len(e.ready); left > 0 && len(found) < limit; left-- {
		i := e.ready[0]
		e.ready = e.ready[1:]
		event := i.event
		if event.Events = i.events(); event.Events != 0 {
			found = append(found, event)
			i.spent = i.event.Events&unix.EPOLLONESHOT != 0
		}
		isLevel := i.event.Events&(unix.EPOLLET|unix.EPOLLONESHOT) == 0
		if i.queued = isLevel && event.Events != 0; i.queued {
			e.ready = append(e.ready, i)
		}
	}
	return found
}

// epollWait answers epoll_wait and its variants.
func (p *process) epollWait(c *caller.Call, timeout time.Duration) (int, unix.Errno) {
	instance, err := p.epollInstance(c.Int(0))
	if err != 0 {
		return 0, err
	}
	limit := int(int32(c.Int(2)))
	if limit <= 0 {
		return 0, unix.EINVAL
	}
	var found []unix.EpollEvent
	err = p.awaitEvents(instance.changed, timeout, func() bool {
		found = instance.epoll.collect(limit)
		return len(found) > 0
	})
	c.Address(1).Write(caller.EncodeAll(found))
	return len(found), err
}
