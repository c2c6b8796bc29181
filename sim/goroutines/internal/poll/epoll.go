//go:build linux && (amd64 || arm64)

package poll

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// An Epoll is an instance of epoll(7).
type Epoll struct {
	source *Source // it has the interests
	// ready has the interests that may have events, oldest first. A level-triggered interest stays
	// until a wait finds that it has none.
	ready []*interest
}

// NewEpoll returns an instance that watches nothing.
func (w *Waiter) NewEpoll() *Epoll {
	e := &Epoll{}
	e.source = w.NewSource(e.events)
	return e
}

// Source returns the source of the instance itself, which is readable while a wait would not block.
func (e *Epoll) Source() *Source { return e.source }

// An interest is a source that an epoll instance watches. It lasts until the source is closed.
type interest struct {
	instance *Epoll
	target   *Source
	fd       int
	event    unix.EpollEvent
	queued   bool // it is in Epoll.ready
	spent    bool // it has EPOLLONESHOT, and was reported
}

// Control answers epoll_ctl for the source of a descriptor. event is a struct epoll_event.
func (e *Epoll) Control(operation, fd int, target *Source, event caller.Address) unix.Errno {
	at := slices.IndexFunc(target.watchers, func(i *interest) bool { return i.instance == e && i.fd == fd })
	switch {
	case target == e.source:
		return unix.EINVAL
	case operation == unix.EPOLL_CTL_ADD && at >= 0:
		return unix.EEXIST
	case operation == unix.EPOLL_CTL_ADD && target.watches(e.source):
		return unix.ELOOP
	case operation == unix.EPOLL_CTL_ADD:
		i := &interest{instance: e, target: target, fd: fd}
		e.source.watched = append(e.source.watched, i)
		target.watchers = append(target.watchers, i)
		i.set(caller.Load[unix.EpollEvent](event))
	case at < 0:
		return unix.ENOENT
	case operation == unix.EPOLL_CTL_MOD:
		target.watchers[at].set(caller.Load[unix.EpollEvent](event))
	case operation == unix.EPOLL_CTL_DEL:
		target.watchers[at].remove()
	default:
		return unix.EINVAL
	}
	return 0
}

// watches reports whether s is an epoll instance that watches another, directly or not.
func (s *Source) watches(other *Source) bool {
	return slices.ContainsFunc(s.watched, func(i *interest) bool { return i.target == other || i.target.watches(other) })
}

func (i *interest) set(event unix.EpollEvent) {
	i.event, i.spent = event, false
	i.signal(i.target.events())
}

func (i *interest) remove() {
	isThis := func(other *interest) bool { return other == i }
	e := i.instance
	e.source.watched = slices.DeleteFunc(e.source.watched, isThis)
	e.ready = slices.DeleteFunc(e.ready, isThis)
	i.target.watchers = slices.DeleteFunc(i.target.watchers, isThis)
}

// wanted returns the events that the interest asks for.
func (i *interest) wanted() uint32 { return EventsIf(!i.spent, i.event.Events|alwaysReported) }

func (i *interest) events() uint32 { return i.target.events() & i.wanted() }

// signal handles an edge of the given events.
func (i *interest) signal(events uint32) {
	if events&i.wanted() == 0 {
		return
	}
	if !i.queued {
		i.queued = true
		i.instance.ready = append(i.instance.ready, i)
	}
	i.instance.source.Notify(Readable)
}

func (e *Epoll) events() uint32 {
	return EventsIf(slices.ContainsFunc(e.ready, func(i *interest) bool { return i.events() != 0 }), Readable)
}

// collect returns the events of at most limit interests.
func (e *Epoll) collect(limit int) (found []unix.EpollEvent) {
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

// Wait answers epoll_wait and its variants. It stores at most limit events in an array.
func (e *Epoll) Wait(array caller.Address, limit int, timeout time.Duration) (int, unix.Errno) {
	if limit <= 0 {
		return 0, unix.EINVAL
	}
	var found []unix.EpollEvent
	err := e.source.waiter.awaitEvents(e.source.changed, timeout, func() bool {
		found = e.collect(limit)
		return len(found) > 0
	})
	array.Write(caller.EncodeAll(found))
	return len(found), err
}
