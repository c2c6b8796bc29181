//go:build linux && (amd64 || arm64)

package kernel

import (
	"os"
	"runtime"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
)

// A child is the real process in which a boot runs, if it has its own global variables.
//
// The kernel answers each of its calls in a thread, which is a goroutine of the process in the
// kernel's address space. A call therefore blocks as any other does, while the child lets its other
// goroutines run.
type child struct {
	process *process
	id      int // of the real process, or 0 once that has ended
	link    *caller.Link
	errors  *os.File // its real standard error, which only the runtime writes
	traced  int64    // how much of errors is in the trace

	// turns leads to the threads, of which idle are waiting for one.
	turns chan caller.Turn
	idle  int
	// woken is set if the child has a goroutine to run, and deadline is its next timer, or 0.
	woken    bool
	deadline time.Duration
	// calling is set while the child waits to hear whether its latest call blocks.
	calling bool
	signals chan os.Signal
}

// step runs the child until all its goroutines are blocked, unless it has nothing to do.
func (c *child) step(chances caller.Chances) {
	p := c.process
	p.kernel.mutex.Lock()
	defer p.kernel.mutex.Unlock()
	c.woken = c.woken || (c.deadline != 0 && c.deadline <= p.monotonic())
	// A call that was posted at the end of a step can wake a goroutine.
	for c.woken && !p.dead {
		turn := c.link.Step(p.monotonic(), p.Wall(), p.Random().Uint64(), chances)
		for c.handle(turn) && !p.dead {
			turn = c.link.Resume()
		}
	}
}

// handle answers the calls of a turn, and reports whether the step goes on.
func (c *child) handle(turn caller.Turn) bool {
	p := c.process
	p.reading = max(p.reading, turn.Clock)
	if turn.Idle {
		c.woken, c.deadline = false, turn.Deadline
	}
	if turn.Call != nil || turn.Posted != nil {
		c.answer(turn)
	}
	if turn.Idle {
		c.traceErrors()
	}
	if turn.Spinning != nil {
		p.spins(turn.Spinning)
	}
	return turn.Call != nil
}

// answer gives the calls of a turn to a thread, and runs the threads until all are blocked.
func (c *child) answer(turn caller.Turn) {
	p := c.process
	c.calling = turn.Call != nil
	p.kernel.mutex.Unlock()
	p.run(noChances, func() {
		if c.idle == 0 {
			c.idle++
			go hooks.EmberCall(requestThread, nil)
		}
		c.idle--
		c.turns <- turn
	})
	p.kernel.mutex.Lock()
	c.calling = false
}

// requestThread makes the calling goroutine a thread.
const requestThread = "thread"

func (c *child) thread() {
	p := c.process
	for turn := range c.turns {
		for _, posted := range turn.Posted {
			call := posted.SystemCall()
			p.enter(&call)
		}
		if turn.Call != nil {
			c.perform(turn.Call)
		}
		p.kernel.mutex.Lock()
		c.idle++
		p.kernel.mutex.Unlock()
	}
}

// perform answers a call for which the child waits. It may block.
func (c *child) perform(cc *caller.ChildCall) {
	p := c.process
	if cc.Request == "" {
		call := cc.SystemCall()
		result, errno := p.enter(&call)
		p.kernel.mutex.Lock()
		cc.Return(result, errno)
	} else {
		result := p.request(cc.Request, cc.Argument)
		p.kernel.mutex.Lock()
		cc.Answer(result)
	}
	c.woken = true
	p.kernel.mutex.Unlock()
}

// callers returns the stack of the goroutine whose call the kernel is answering, if there is one.
func (c *child) callers() []runtime.Frame {
	if !c.calling {
		return nil
	}
	return c.link.Stack()
}

// died fails the run with what the child's runtime has printed.
func (c *child) died() {
	if c.id == 0 {
		return
	}
	output, ending := c.output(0), c.wait()
	world := c.process.host.World()
	isFirst := world.Failure() == nil
	verdict, check, report := stacks.Diagnose(output)
	if report == "" {
		verdict, check, report = sim.Crashed, "process died", ending+"\n"+output
	}
	c.process.fail(verdict, check, "the process of "+c.process.host.Name()+" has ended", nil)
	if isFirst {
		world.Failure().Stack = report + "\n"
	}
}
