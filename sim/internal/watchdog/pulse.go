package watchdog

import (
	"math"
	"runtime"
	"sync/atomic"
	"time"
)

// A Pulse shows the watchdog which step a run is in. Its methods do nothing if it is nil, and end
// the calling goroutine if the run has been given up.
type Pulse struct {
	// step is the number of the current step, betweenSteps or givenUp, and begun counts the steps.
	step, begun atomic.Uint64
	virtual     atomic.Int64
	events      atomic.Uint64
}

const (
	betweenSteps = 0
	givenUp      = math.MaxUint64
)

// BeginStep reports that a step begins at a virtual time, after a number of events.
func (p *Pulse) BeginStep(virtual time.Duration, events uint64) {
	if p == nil {
		return
	}
	p.enter(p.begun.Add(1))
	p.virtual.Store(int64(virtual))
	p.events.Store(events)
}

// EndSteps reports that the last step has ended, and that no other follows at once.
func (p *Pulse) EndSteps() {
	if p != nil {
		p.enter(betweenSteps)
	}
}

// Effect reports that the step has an effect. An endless loop that sends would otherwise go on to
// fill the memory.
func (p *Pulse) Effect() {
	if p != nil && p.isGivenUp() {
		runtime.Goexit()
	}
}

func (p *Pulse) enter(step uint64) {
	current := p.step.Load()
	for current != givenUp {
		if p.step.CompareAndSwap(current, step) {
			return
		}
		current = p.step.Load()
	}
	runtime.Goexit()
}

// giveUp gives the run up if it is still in the step, and reports whether it was.
func (p *Pulse) giveUp(step uint64) bool { return p.step.CompareAndSwap(step, givenUp) }

func (p *Pulse) isGivenUp() bool { return p.step.Load() == givenUp }
