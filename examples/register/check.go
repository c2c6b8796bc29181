package main

import (
	"fmt"
	"io"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
)

// operation is a read of the register, or a write if Write is not empty.
type operation struct {
	Number       int
	Client       string
	Write        string
	Read         string
	Call, Return time.Duration
	Begun, Ended bool
}

func (o *operation) String() string {
	if o.Write == "" {
		return "read"
	}
	return "write " + o.Write
}

// history records the operations of all clients.
type history struct {
	// now is a clock shared by all clients.
	now func() time.Duration
	// onEnd, if not nil, is called when an operation completes.
	onEnd      func(o *operation)
	operations []*operation
}

// request adds the operation for a plan input: "read", or "write" and a value.
func (h *history) request(client string, args []string) *operation {
	o := &operation{Number: len(h.operations), Client: client}
	if args[0] == "write" {
		o.Write = args[1]
	}
	h.operations = append(h.operations, o)
	return o
}

func (h *history) begin(o *operation) { o.Call, o.Begun = h.now(), true }

func (h *history) end(o *operation, value string) {
	o.Return, o.Ended = h.now(), true
	if o.Write == "" {
		o.Read = value
	}
	if h.onEnd != nil {
		h.onEnd(o)
	}
}

// pending returns the number of operations that have not completed.
func (h *history) pending() int {
	pending := 0
	for _, o := range h.operations {
		if !o.Ended {
			pending++
		}
	}
	return pending
}

// atomic is the sequential specification of the register.
var atomic = checker.Model[string, *operation, string]{
	Step: func(value string, o *operation) (string, string) {
		if o.Write != "" {
			return o.Write, ""
		}
		return value, value
	},
	Reads: func(o *operation) bool { return o.Write == "" },
}

// check checks whether the history is linearizable.
func (h *history) check() checker.Report {
	seen := make([]checker.Invocation[*operation, string], len(h.operations))
	for i, o := range h.operations {
		seen[i] = checker.Invocation[*operation, string]{Input: o, Output: o.Read, Call: o.Call, Return: o.Return}
		_, _ = fmt.Sscanf(o.Client, "client-%d", &seen[i].Client)
		switch {
		case !o.Begun:
			seen[i].Outcome = checker.Failed
		case !o.Ended: // it may still take effect
			seen[i].Outcome = checker.Unknown
		}
	}
	return atomic.Check(seen, checker.Options{})
}

// verify fails the world unless the history is linearizable.
func (h *history) verify(world *sim.World) {
	report := h.check()
	if report.Verdict == checker.Legal || world.Failure() != nil {
		return
	}
	verdict := sim.Violation
	if report.Verdict == checker.Undecided {
		verdict = sim.Unknown
	}
	world.Fail(verdict, "linearizability", report.String())
	_, unexplained, found := report.Window()
	evidence := sim.Evidence{}
	if found {
		evidence.Page = func(out io.Writer) error { return report.WriteHTML(out) }
	}
	for _, o := range unexplained {
		evidence.Operations = append(evidence.Operations, int(o.ID))
	}
	world.Show(evidence)
}

// of returns the operations of one client.
func (h *history) of(client string) []*operation {
	var own []*operation
	for _, o := range h.operations {
		if o.Client == client {
			own = append(own, o)
		}
	}
	return own
}

// Operations implements view.Requester, so that the page shows the client's operations.
func (c *client) Operations() int { return len(c.history.of(c.host.Name())) }

// Operation implements view.Requester.
func (c *client) Operation(number int) view.Operation {
	o := c.history.of(c.host.Name())[number]
	shown := view.Operation{ID: o.Number, Call: o.Call, Request: o.String()}
	if o.Ended {
		shown.Return, shown.Outcome, shown.Reply = o.Return, view.Answered, "done"
		if o.Write == "" {
			shown.Reply = fmt.Sprintf("%q", o.Read)
		}
	}
	return shown
}
