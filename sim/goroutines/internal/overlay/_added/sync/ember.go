package sync

import (
	"internal/race"
	"runtime"
	"unsafe"
)

func emberAddress[T any](lock *T) unsafe.Pointer { return unsafe.Pointer(lock) }

// An emberPool is the part of a Pool that belongs to one simulated process. It returns values in
// the order of a real one on one CPU. Only the collections that the program or the seed asks for
// drop them, so reuse is repeatable.
type emberPool struct {
	process any
	private emberPooled
	top     *emberPooled
	listed  bool // the next collection calls drop
	next    *emberPool
}

type emberPooled struct {
	value any
	age   int // the collections before it was put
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
	if !own.listed {
		own.listed = true
		runtime.EmberAddPool(own.drop)
	}
	if own.private.value == nil {
		own.private = emberPooled{value: x, age: runtime.EmberCollections()}
	} else {
		own.top = &emberPooled{x, runtime.EmberCollections(), own.top}
	}
}

func (p *Pool) emberGet() any {
	if runtime.EmberSimulated() {
		if x := p.emberOwn().take(); x != nil {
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

// take returns a value, or nil.
func (own *emberPool) take() any {
	taken := own.private
	own.private.value = nil
	if taken.value == nil && own.top != nil {
		taken, own.top = *own.top, own.top.below
	}
	return taken.value
}

// drop removes the values that see their second collection, and reports whether any remain.
func (own *emberPool) drop(collections int) bool {
	oldest := collections - 1
	if own.private.age < oldest {
		own.private.value = nil
	}
	link := &own.top
	for *link != nil && (*link).age >= oldest {
		link = &(*link).below
	}
	*link = nil
	own.listed = own.private.value != nil || own.top != nil
	return own.listed
}
