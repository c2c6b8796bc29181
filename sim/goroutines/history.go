package goroutines

import (
	"errors"
	"net"
	"net/url"
	"slices"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/history"
	"github.com/ember-cluster/ember/sim/view"
)

// The marks with which a sweep notices that no operation ever returned.
const (
	markCalled   = "operation called"
	markReturned = "operation returned"
)

// A History records operations with inputs I and outputs O. At the end of a run they must be
// linearizable. The page and the timeline show them with fmt.Sprint.
//
// Any simulated goroutine may use a History. A run can have only one, so use Model.Key for
// independent objects.
type History[I, O any] struct {
	operations history.History[I, O]
	checkModel func([]checker.Invocation[I, O]) checker.Report
	// callers has the host of each operation.
	callers []string
}

// recorder is a History of any type.
type recorder interface {
	check(world *sim.World)
	count(h *sim.Host) int
	operation(h *sim.Host, number int) view.Operation
}

// NewHistory returns an empty history that will be checked against the model.
func NewHistory[S, I, O any](model checker.Model[S, I, O], options checker.Options) *History[I, O] {
	return NewHistoryFunc(func(seen []checker.Invocation[I, O]) checker.Report { return model.Check(seen, options) })
}

// NewHistoryFunc is like [NewHistory] for any checker. See [history.CheckFunc].
func NewHistoryFunc[I, O any](check func([]checker.Invocation[I, O]) checker.Report) *History[I, O] {
	return &History[I, O]{checkModel: check}
}

func (h *History[I, O]) check(world *sim.World) {
	history.CheckFunc(world, &h.operations, func(seen []checker.Invocation[I, O]) checker.Report {
		// The checker's text, which is part of the run's hash, calls the host client-N "client N". It
		// gives other hosts the next numbers.
		hosts := current.test.clientNames()
		for i, host := range h.callers {
			if !slices.Contains(hosts, host) {
				hosts = append(hosts, host)
			}
			seen[i].Client = 1 + slices.Index(hosts, host)
		}
		return h.checkModel(seen)
	})
}

// length returns the number of operations so far.
func (h *History[I, O]) length() (n int) {
	enter(func(*sim.Host) { n = len(h.callers) })
	return n
}

func (h *History[I, O]) count(host *sim.Host) int { return h.operations.Client(host).Operations() }

func (h *History[I, O]) operation(host *sim.Host, number int) view.Operation {
	return h.operations.Client(host).Operation(number)
}

// An Operation is one request. Until it has a reply or a refusal, its outcome is unknown: it may take
// effect at any time after its call, or never. [Operation.End] tells the three cases apart.
type Operation[I, O any] struct {
	recorded *history.Operation[I, O]
	// sends is how often the caller's host had sent data before the call.
	sends uint64
}

// Call records the start of an operation. It panics outside a simulation.
func (h *History[I, O]) Call(input I) *Operation[I, O] {
	o := &Operation[I, O]{}
	enter(func(host *sim.Host) {
		if current.history != nil && current.history != recorder(h) {
			panic("goroutines: a run can have only one History")
		}
		current.history = h
		o.recorded = h.operations.Client(host).Call(input)
		o.sends = current.kernel.Sends(host)
		h.callers = append(h.callers, host.Name())
		host.Mark(markCalled)
	})
	return o
}

// End records the result of the operation's call: its reply if err is nil, a refusal if err shows
// that it has had no effect, and otherwise nothing.
//
// An error of a dial or of an HTTP client is a refusal if the caller's host has sent no data since
// Call. So err may be that of the last of several attempts. Any other error is a refusal if it wraps
// [ErrRefused].
func (o *Operation[I, O]) End(output O, err error) {
	switch {
	case err == nil:
		o.Return(output)
	case o.isRefusal(err):
		o.Refuse()
	}
}

func (o *Operation[I, O]) isRefusal(err error) (refused bool) {
	// After other errors, such as an expired context, a library may still send what it has queued.
	network, isOfNetwork := errors.AsType[*net.OpError](err)
	_, isOfHTTP := errors.AsType[*url.Error](err)
	if !isOfHTTP && !(isOfNetwork && network.Op == "dial") {
		return errors.Is(err, ErrRefused)
	}
	enter(func(host *sim.Host) { refused = current.kernel.Sends(host) == o.sends })
	return refused
}

// Return records the operation's reply.
func (o *Operation[I, O]) Return(output O) {
	enter(func(host *sim.Host) {
		o.recorded.Return(output)
		host.Mark(markReturned)
	})
}

// Refuse records that the operation has had no effect and never will.
func (o *Operation[I, O]) Refuse() { enter(func(*sim.Host) { o.recorded.Refuse() }) }

func enter(f func(h *sim.Host)) {
	if !kernel.Enter(f) {
		panic("goroutines: a History was used outside the simulation")
	}
}
