//go:build linux && (amd64 || arm64)

package poll

import (
	"math"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"golang.org/x/sys/unix"
)

// An Eventfd is a counter that can be polled. See eventfd(2).
type Eventfd struct {
	source      *Source
	count       uint64
	isSemaphore bool
}

const (
	eventfdSize     = 8
	maxEventfdCount = math.MaxUint64 - 1
)

// NewEventfd answers eventfd2.
func (w *Waiter) NewEventfd(count, flags int) *Eventfd {
	e := &Eventfd{count: uint64(uint32(count)), isSemaphore: flags&unix.EFD_SEMAPHORE != 0}
	e.source = w.NewSource(e.events)
	return e
}

// Source returns the source of the counter's events.
func (e *Eventfd) Source() *Source { return e.source }

// Read takes from the counter, for a buffer of the given size. It does not block.
func (e *Eventfd) Read(size int) ([]byte, unix.Errno) {
	taken := e.count
	switch {
	case size < eventfdSize:
		return nil, unix.EINVAL
	case taken == 0:
		return nil, unix.EAGAIN
	case e.isSemaphore:
		taken = 1
	}
	e.count -= taken
	e.source.Notify(Writable)
	return caller.Encode(taken), 0
}

// Write adds to the counter. It does not block.
func (e *Eventfd) Write(data []byte) unix.Errno {
	added := caller.Decode[uint64](data)
	switch {
	case len(data) != eventfdSize || added > maxEventfdCount:
		return unix.EINVAL
	case added > maxEventfdCount-e.count:
		return unix.EAGAIN
	}
	e.count += added
	e.source.Notify(Readable)
	return 0
}

func (e *Eventfd) events() uint32 {
	return EventsIf(e.count > 0, Readable) | EventsIf(e.count < maxEventfdCount, Writable)
}
