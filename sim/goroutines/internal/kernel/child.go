//go:build linux && (amd64 || arm64)

package kernel

import (
	"os"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/goroutines/internal/poll"
	"github.com/ember-cluster/ember/sim/goroutines/internal/stacks"
)

// A child is the real process in which a boot runs, if it has its own global variables.
type child struct {
	process *process
	threads threads
	id      int // of the real process, or 0 unless that exists
	link    *caller.Link
	errors  *os.File // its real standard error, which only the runtime writes
	traced  int64    // how much of errors is in the trace

	// woken is set if the child has a goroutine to run, and deadline is its next timer, or 0.
	woken    bool
	deadline time.Duration
	// finalizing is set from Kernel.Finalize until the next step.
	finalizing bool
	// calling is set while the child waits to hear whether its latest call blocks.
	calling bool
	cause   int // of that call

	signals  chan os.Signal
	signaled poll.Condition
}

func newChild(p *process) *child {
	c := &child{process: p, threads: threads{mutex: &p.kernel.mutex}, signals: make(chan os.Signal, 64), woken: true}
	c.signaled = &threadCondition{threads: &c.threads}
	return c
}

// step is process.step for a child, which runs only if it has something to do.
func (c *child) step(chances emberabi.Chances, prepare func()) {
	p := c.process
	p.kernel.mutex.Lock()
	defer p.kernel.mutex.Unlock()
	prepare()
	c.runThreads()
	c.woken = c.woken || c.finalizing || (c.deadline != 0 && c.deadline <= p.Now())
	c.finalizing = false
	// A call that was posted at the end of a step can wake a goroutine.
	for c.woken && !p.dead {
		if p.isFarAhead() {
			c.deadline = p.reading
			return
		}
		turn := c.link.Step(p.Now(), p.Wall(), p.Random().Uint64(), chances)
		for c.handle(turn) && !p.dead {
			turn = c.link.Resume(p.reading)
		}
	}
}

// handle answers the calls of a turn, and reports whether the step goes on.
func (c *child) handle(turn caller.Turn) bool {
	p := c.process
	p.reading = max(p.reading, turn.Clock)
	if turn.Idle {
		c.woken, c.deadline = false, turn.Deadline
		if tests := p.kernel.options.Tests; tests != nil {
			tests.Places, tests.Answers = turn.Places, c.link.Answers
			if turn.Competed {
				tests.noteCompetition()
			}
			c.deadline = tests.loosen(turn.Deadline, p.Now())
		}
	}
	if turn.Call != nil || turn.Posted != nil {
		c.answer(turn)
	}
	if turn.Idle {
		c.traceErrors()
	}
	if turn.Spinning != "" {
		p.spins(stacks.ParseFrames(turn.Spinning))
	}
	return turn.Call != nil
}

// answer gives the calls of a turn to a thread, and runs the threads until all are blocked.
func (c *child) answer(turn caller.Turn) {
	c.calling = turn.Call != nil
	c.threads.start(func() {
		for _, posted := range turn.Posted {
			call := posted.SystemCall()
			c.process.enter(&call)
		}
		if turn.Call != nil {
			c.perform(turn.Call)
		}
	})
	c.runThreads()
	c.calling = false
}

func (c *child) runThreads() {
	mutex := &c.process.kernel.mutex
	mutex.Unlock()
	defer mutex.Lock()
	c.threads.run(c.process.Now())
}

// perform answers a call for which the child waits. It may block.
func (c *child) perform(cc *caller.ChildCall) {
	p := c.process
	c.cause = cc.Cause
	if cc.Request == 0 {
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
func (c *child) callers() []stacks.Frame {
	if !c.calling {
		return nil
	}
	return stacks.ParseFrames(c.link.Stack())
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
