//go:build linux && (amd64 || arm64)

package kernel

import (
	"sync"
	"time"
	"unsafe"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
)

// This file has what only a process in the kernel's address space needs. Its goroutines run the
// kernel's code themselves, and block there as they would anywhere else.

// scheduler is the result of EmberNewProcess. It is documented in overlay/_added/runtime.
type scheduler interface {
	Step(monotonic, wall int64, seed uint64, c emberabi.Chances, prepare func()) (spinning []uintptr)
	Within(f func())
	Advance(d int64)
	Kill()
	Abandon()
	Order()
	TakeLock() (lock unsafe.Pointer, kind int)
	Goroutines(findsLeaks bool) string
	Finalize() bool
	Runnable() bool
	Deadline() int64
}

// startMain performs the first step.
func (p *process) startMain(main func()) {
	// A program sets global variables when it starts. Real processes do not share them, so that is
	// no race with other hosts or earlier boots.
	hooks.EmberCatchUp()
	p.step(func() {
		go func() {
			main()
			hooks.EmberCall(emberabi.Exit, 0)
		}()
	})
	hooks.EmberCatchUp()
	for _, other := range p.kernel.shared {
		if other != p {
			other.goroutines.Order()
		}
	}
}

// stepShared is process.step for the goroutines.
func (p *process) stepShared(chances emberabi.Chances, prepare func()) {
	p.globals.swap()
	spinning := p.goroutines.Step(int64(p.Now()), p.Wall(), p.Random().Uint64(), chances, func() {
		p.kernel.mutex.Lock()
		defer p.kernel.mutex.Unlock()
		prepare()
	})
	p.globals.swap()

	p.kernel.mutex.Lock()
	defer p.kernel.mutex.Unlock()
	outsideGoroutine, outsideTimer := hooks.EmberCrossed()
	switch {
	case p.unwinding != nil:
		return
	case spinning != nil:
		p.spins(stacks.ParseFrames(hooks.EmberDescribe(spinning)))
	case outsideGoroutine:
		p.Unsupported("outside goroutine", "simulated code has synchronized with a goroutine that was started outside the simulation")
	}
	if outsideTimer {
		p.Unsupported("outside timer", "simulated code has used a timer, or a context with a deadline, that was created before Run "+
			"and runs on real time")
	}
}

// A sharedCondition is a poll.Condition for goroutines, whose timers run on virtual time.
type sharedCondition struct {
	process *process
	cond    *sync.Cond
	waiting int
}

func (c *sharedCondition) Wait(deadline time.Duration) {
	if deadline != 0 {
		timer := time.AfterFunc(deadline-c.process.Now(), c.cond.Broadcast)
		defer timer.Stop()
	}
	c.waiting++
	c.cond.Wait()
	c.waiting--
}

func (c *sharedCondition) Broadcast() {
	if c.waiting > 0 {
		c.process.goroutines.Within(c.cond.Broadcast) // the caller may be the thread of a child
	}
}

// RunCleanups starts a goroutine on a host that calls what its process has passed to t.Cleanup, the
// last first. It returns a function that reports whether they have ended.
func (k *Kernel) RunCleanups(h *sim.Host) (ended func() bool) {
	k.mutex.Lock()
	defer k.mutex.Unlock()
	p := k.machine(h).process
	if !h.Up() || p == nil || len(p.cleanups) == 0 {
		return func() bool { return true }
	}
	cleanups, done := p.cleanups, false
	p.cleanups = nil
	p.goroutines.Within(func() {
		go func() {
			defer Enter(func(*sim.Host) { done = true })
			for _, cleanup := range cleanups {
				defer cleanup() // also after a t.Fatal in another
			}
		}()
	})
	k.wakeOthers()
	return func() bool { return done || !h.Up() }
}
