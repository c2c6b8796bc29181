package sync

import (
	"internal/race"
	"runtime"
	"unsafe"
)

func emberAddress[T any](lock *T) unsafe.Pointer { return unsafe.Pointer(lock) }

// An emberPool is the part of a Pool that belongs to one simulated process. It is a stack that the
// garbage collector never empties, so reuse is repeatable.
type emberPool struct {
	process any
	top     *emberPooled
	next    *emberPool
}

type emberPooled struct {
	value any
	below *emberPooled
}

// emberOwn returns the calling process's part of p. It needs no lock, because only one simulated
// goroutine runs at a time.
func (p *Pool) emberOwn() *emberPool {
	process := runtime.EmberProcess()
	for own := p.ember; own != nil; own = own.next {
		if own.process == process {
			return own
		}
	}
	p.ember = &emberPool{process: process, next: p.ember}
	return p.ember
}

func (p *Pool) emberPut(x any) {
	if x == nil || !runtime.EmberSimulated() {
		return
	}
	if race.Enabled {
		race.ReleaseMerge(poolRaceAddr(x))
	}
	own := p.emberOwn()
	own.top = &emberPooled{x, own.top}
}

func (p *Pool) emberGet() any {
	if runtime.EmberSimulated() {
		if own := p.emberOwn(); own.top != nil {
			x := own.top.value
			own.top = own.top.below
			if race.Enabled {
				race.Acquire(poolRaceAddr(x))
			}
			return x
		}
	}
	if p.New == nil {
		return nil
	}
	return p.New()
}
