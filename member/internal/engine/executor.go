package engine

import (
	"time"

	"github.com/ember-cluster/ember/sim"
)

// An executor runs tasks. It is all that differs between the moves of Start and those of Boot.
type executor interface {
	// start runs work after the current step.
	start(work func())
	// update lets work change the mover's state. A step follows.
	update(change func())
	// resume is update for a change that does not concern the mover. It runs within the step.
	resume(change func())
	// wake causes a step. It does not block.
	wake()
	// concurrent reports whether steps go on while work is running, so that it may wait for them.
	concurrent() bool
	// clock returns a function that reads both clocks of the host.
	clock(h *sim.Host) func() (now time.Duration, wall int64)
}

// inline is the executor of Boot. It runs each task to its end between two steps.
type inline struct{ p *Process }

func (x inline) start(work func()) {
	x.p.outcomes = append(x.p.outcomes, func() {
		work()
		x.wake()
	})
}

func (inline) update(change func())   { change() }
func (x inline) resume(change func()) { x.p.step(change) }
func (x inline) wake()                { x.p.step(x.p.mover.touch) }
func (inline) concurrent() bool       { return false }

func (inline) clock(h *sim.Host) func() (time.Duration, int64) {
	return func() (time.Duration, int64) { return h.Now(), h.Wall() }
}

// background is the executor of Start. It gives each task a goroutine.
type background struct{ m *Member }

func (x background) start(work func()) { x.m.tasks.Go(work) }

func (x background) update(change func()) {
	<-x.m.started
	// If the member has stopped, its tasks are cancelled.
	_ = x.m.do(func(p *Process) {
		change()
		p.step(p.mover.touch)
	})
}

func (x background) resume(change func()) {
	<-x.m.started
	_ = x.m.do(func(p *Process) { p.step(change) }) // it may have stopped
}

func (x background) wake()          { go x.update(func() {}) }
func (background) concurrent() bool { return true }

// clock gets both times from one call of time.Now, which is most of the cost of Acquire. Its monotonic
// time is slightly ahead of the host's, so a lease ends no later.
func (background) clock(h *sim.Host) func() (time.Duration, int64) {
	began := time.Now()
	offset := h.Now()
	return func() (time.Duration, int64) {
		now := time.Now()
		return offset + now.Sub(began), now.UnixMilli()
	}
}
