package goroutines

import (
	"slices"
	"strings"
	"time"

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
	// stamps has an entry for each operation, in the order of their calls.
	stamps []*stamp
	// called and returned are the latest stamps of a call and of a return.
	called, returned time.Duration
}

// A stamp has the host and the times of an operation. A client may begin one operation at the
// instant at which another has returned, and the checker would take the two for concurrent. Such a
// call is therefore stamped a nanosecond later.
type stamp struct {
	host        string
	call, ended time.Duration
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
	return &History[I, O]{checkModel: check, returned: -1}
}

func (h *History[I, O]) check(world *sim.World) {
	history.CheckFunc(world, &h.operations, func(seen []checker.Invocation[I, O]) checker.Report {
		// The report calls the host client-N "client N", and gives other hosts the next numbers.
		hosts := current.test.clientNames()
		for i, s := range h.stamps {
			if !slices.Contains(hosts, s.host) {
				hosts = append(hosts, s.host)
			}
			seen[i].Client = 1 + slices.Index(hosts, s.host)
			if !current.beforeVersion3 {
				seen[i].Call, seen[i].Return = s.call, s.ended
			}
		}
		return h.checkModel(seen)
	})
}

// length returns the number of operations so far.
func (h *History[I, O]) length() (n int) {
	enter(func(*sim.Host) { n = len(h.stamps) })
	return n
}

func (h *History[I, O]) count(host *sim.Host) int { return h.operations.Client(host).Operations() }

func (h *History[I, O]) operation(host *sim.Host, number int) view.Operation {
	shown := h.operations.Client(host).Operation(number)
	if _, isWords := any(h).(*History[[]string, O]); isWords { // show them as the plan does
		shown.Request = strings.TrimSpace(shown.Request[1 : len(shown.Request)-1])
	}
	return shown
}

// An Operation is one request. Until Return or Refuse is called its outcome is unknown: it may take
// effect at any time after its call, or never. So call neither after a timeout.
type Operation[I, O any] struct {
	history  *History[I, O]
	recorded *history.Operation[I, O]
	stamp    stamp
}

// Call records the start of an operation. It panics outside a simulation.
func (h *History[I, O]) Call(input I) *Operation[I, O] {
	o := &Operation[I, O]{history: h}
	enter(func(host *sim.Host) {
		if current.history != nil && current.history != recorder(h) {
			panic("goroutines: a run can have only one History")
		}
		current.history = h
		o.recorded = h.operations.Client(host).Call(input)
		h.called = max(host.World().Now(), h.returned+1)
		o.stamp = stamp{host: host.Name(), call: h.called}
		h.stamps = append(h.stamps, &o.stamp)
		host.Mark(markCalled)
	})
	return o
}

// Return records the operation's reply.
func (o *Operation[I, O]) Return(output O) {
	enter(func(host *sim.Host) {
		o.recorded.Return(output)
		o.stampEnd(host)
		host.Mark(markReturned)
	})
}

// Refuse records that the operation has had no effect and never will.
func (o *Operation[I, O]) Refuse() {
	enter(func(host *sim.Host) {
		o.recorded.Refuse()
		o.stampEnd(host)
	})
}

func (o *Operation[I, O]) stampEnd(host *sim.Host) {
	h := o.history
	h.returned = max(host.World().Now(), h.called)
	o.stamp.ended = h.returned
}

func enter(f func(h *sim.Host)) {
	if !kernel.Enter(f) {
		panic("goroutines: a History was used outside the simulation")
	}
}
