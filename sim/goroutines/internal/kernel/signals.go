//go:build linux && (amd64 || arm64)

package kernel

import (
	"os"
	"slices"

	"github.com/ember-cluster/ember/sim/goroutines/internal/caller"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"golang.org/x/sys/unix"
)

// signals holds what a process has asked of package os/signal.
type signals struct{ handlers []handler }

// A handler sends one signal to a channel. If the channel is nil, the signal is ignored.
type handler struct {
	channel chan<- os.Signal
	signal  os.Signal
}

// orAll returns list, or all signals if it is empty.
func orAll(list []os.Signal) []os.Signal {
	if len(list) > 0 {
		return list
	}
	for number := unix.SIGHUP; number <= unix.SIGSYS; number++ {
		list = append(list, number)
	}
	return list
}

func (s *signals) notify(channel chan<- os.Signal, list []os.Signal) {
	for _, signal := range orAll(list) {
		s.handlers = slices.DeleteFunc(s.handlers, func(h handler) bool {
			return h.signal == signal && (h.channel == channel || h.channel == nil)
		})
		s.handlers = append(s.handlers, handler{channel, signal})
	}
}

func (s *signals) stop(channel chan<- os.Signal) {
	s.handlers = slices.DeleteFunc(s.handlers, func(h handler) bool { return h.channel == channel })
}

func (s *signals) reset(list []os.Signal) {
	list = orAll(list)
	s.handlers = slices.DeleteFunc(s.handlers, func(h handler) bool { return slices.Contains(list, h.signal) })
}

// childSignalRequest answers the runtime of a child, whose package os/signal keeps the channels.
func (p *process) childSignalRequest(request emberabi.Request, argument any) any {
	if request == emberabi.AwaitSignal {
		for len(p.child.signals) == 0 {
			p.child.signaled.Wait(0)
		}
		return int((<-p.child.signals).(unix.Signal))
	}
	one := []os.Signal{unix.Signal(argument.(int))}
	p.signals.reset(one)
	switch request {
	case emberabi.EnableSignal:
		p.signals.notify(p.child.signals, one)
	case emberabi.IgnoreSignal:
		p.signals.notify(nil, one)
	}
	return nil
}

// setAction answers rt_sigaction. A program can only restore the default action or ignore a signal,
// as etcd does before it ends itself with the signal that it has handled.
func (p *process) setAction(c *caller.Call) unix.Errno {
	const defaultAction, ignore = 0, 1
	if c.Address(1).IsNull() || !c.Address(2).IsNull() || caller.Load[uintptr](c.Address(1)) > ignore {
		return p.Refuse(c.Number, "handlers of signals are simulated only through package os/signal")
	}
	one := []os.Signal{unix.Signal(c.Int(0))}
	p.signals.reset(one)
	if caller.Load[uintptr](c.Address(1)) != defaultAction {
		p.signals.notify(nil, one)
	}
	return 0
}

// Signal delivers a signal with the default behaviour of a Go program.
func (p *process) Signal(signal unix.Signal) {
	handled := false
	for _, h := range p.signals.handlers {
		if h.signal == signal && signal != unix.SIGKILL {
			handled = true
			select {
			case h.channel <- signal:
			default:
			}
		}
	}
	if p.child != nil {
		p.child.signaled.Broadcast()
	}
	fatal := []unix.Signal{unix.SIGHUP, unix.SIGINT, unix.SIGQUIT, unix.SIGABRT, unix.SIGKILL, unix.SIGTERM}
	if !handled && slices.Contains(fatal, signal) {
		p.exit(-1, "signal: "+signal.String())
	}
}
