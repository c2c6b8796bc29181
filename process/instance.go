package process

import (
	"time"

	"github.com/ember-cluster/ember/sim"
)

// An instance is one boot of the program, with the resources that it owns. Runner.mutex guards its
// fields.
type instance struct {
	runner  *Runner
	process sim.Process
	// stopped is set once the process receives no more events. crashed is set once it has called
	// Crash, and reason is the argument.
	stopped, crashed bool
	reason           string
	// alarm fires at deadline.
	alarm    *time.Timer
	deadline time.Duration
	sockets  []*socket
	files    openFiles
	// calls has the channel of each unanswered Runner.Call, by token.
	calls map[uint64]chan string
	// timers are the pending timers, in the order in which they are due.
	timers []timer
}

func (in *instance) begin() {
	in.deadline, in.files.all, in.calls = sim.Never, map[*file]struct{}{}, map[uint64]chan string{}
	in.alarm = time.AfterFunc(sim.Never, in.wake)
	in.process = in.runner.program.Boot(in.runner.host)
	if in.process == nil {
		panic("process: Boot returned no process")
	}
	in.finishEvent()
}

// call calls f with the process. The caller must hold the mutex.
func (in *instance) call(f func(process sim.Process)) {
	f(in.process)
	in.finishEvent()
}

// handle delivers an event, unless the process has ended or has closed the socket from.
func (in *instance) handle(from *socket, e *sim.Event) {
	in.runner.mutex.Lock()
	defer in.runner.mutex.Unlock()
	if !in.stopped && !from.closed {
		in.process.Handle(*e)
		in.finishEvent()
	}
}

// wake delivers EventDeadline, unless the deadline has been postponed in the meantime.
func (in *instance) wake() {
	in.runner.mutex.Lock()
	defer in.runner.mutex.Unlock()
	if in.stopped {
		return
	}
	in.deadline = sim.Never // the alarm has fired
	if in.process.NextDeadline() <= in.runner.host.Now() {
		in.process.Handle(sim.Event{Kind: sim.EventDeadline})
	}
	in.finishEvent()
}

// finishEvent runs after each event. It ends the process if it called Crash, and otherwise sets the
// alarm.
func (in *instance) finishEvent() {
	if in.crashed {
		in.end()
		in.runner.crashed(in.reason)
		return
	}
	deadline := in.process.NextDeadline()
	if deadline == in.deadline {
		return
	}
	in.deadline = deadline
	if deadline == sim.Never {
		in.alarm.Stop()
	} else {
		in.alarm.Reset(max(0, deadline-in.runner.host.Now()))
	}
}

// end stops the process and closes what it left open. It closes in another goroutine, because
// closing a bus waits for its receiver calls, which wait for the mutex.
func (in *instance) end() {
	in.stopped, in.runner.current = true, nil
	in.alarm.Stop()
	for _, waiting := range in.calls {
		close(waiting)
	}
	in.calls = nil
	sockets := in.sockets
	in.runner.closing.Go(func() {
		for _, s := range sockets {
			_ = s.Bus.Close() // the process is gone
		}
		in.files.close()
	})
}
