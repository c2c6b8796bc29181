//go:build linux && (amd64 || arm64)

package kernel

import (
	"math"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// An eventfd is a counter that can be polled. See eventfd(2).
type eventfd struct {
	count       uint64
	isSemaphore bool
}

const (
	eventfdSize     = 8
	maxEventfdCount = math.MaxUint64 - 1
)

func (p *process) openEventfd(count, flags int) (int, unix.Errno) {
	s := p.newSocket(kindEventfd, 0, flags)
	s.eventfd = eventfd{count: uint64(uint32(count)), isSemaphore: flags&unix.EFD_SEMAPHORE != 0}
	return p.descriptors.install(&descriptor{socket: s})
}

func (s *socket) readEventfd(size int) ([]byte, unix.Errno) {
	taken := s.eventfd.count
	switch {
	case size < eventfdSize:
		return nil, unix.EINVAL
	case taken == 0:
		return nil, unix.EAGAIN
	case s.eventfd.isSemaphore:
		taken = 1
	}
	s.eventfd.count -= taken
	s.notify(writable)
	return caller.Encode(taken), 0
}

func (s *socket) writeEventfd(data []byte) unix.Errno {
	added := caller.Decode[uint64](data)
	switch {
	case len(data) != eventfdSize || added > maxEventfdCount:
		return unix.EINVAL
	case added > maxEventfdCount-s.eventfd.count:
		return unix.EAGAIN
	}
	s.eventfd.count += added
	s.notify(readable)
	return 0
}

func (e *eventfd) events() uint32 {
	return eventsIf(e.count > 0, readable) | eventsIf(e.count < maxEventfdCount, writable)
}
