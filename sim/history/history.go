// Package history records the operations of a simulation's clients. One record serves the
// linearizability check, the run's page and timeline, and the evidence for a failure. It is part of
// Ember's supported API.
//
// [Check] takes your own model. [CheckSet], [CheckQueue] and [CheckLog] need none.
//
// Inputs and outputs are shown with fmt.Sprint, so a String method controls how they appear.
package history

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/linearizability/checker"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
)

// A History holds the operations of one run, with inputs I and outputs O. The zero value is an
// empty history.
type History[I, O any] struct {
	operations []*Operation[I, O]
	clients    map[*sim.Host]*Client[I, O]
	// checked has the invocations as the checker gets them. A client may begin an operation at the
	// instant at which another has returned, and the checker would take the two for concurrent. Such
	// a call is therefore a nanosecond later here.
	checked []checker.Invocation[I, O]
	// lastCall is the latest call in checked, and nextCall the earliest that can follow.
	lastCall, nextCall time.Duration
}

// A Client records the operations of one host. It implements [view.Requester], so a process that
// embeds it has its operations shown on the page and in timelines.
type Client[I, O any] struct {
	history    *History[I, O]
	host       *sim.Host
	number     int
	operations []*Operation[I, O]
}

// An Operation is one request of a client. Until Return or Refuse is called its outcome is unknown:
// it may take effect at any time after its call, or never.
type Operation[I, O any] struct {
	client *Client[I, O]
	id     int
	seen   checker.Invocation[I, O]
}

// Client returns the recorder of a host, which is the same in all of its boots.
func (h *History[I, O]) Client(host *sim.Host) *Client[I, O] {
	if h.clients == nil {
		h.clients = map[*sim.Host]*Client[I, O]{}
	}
	if h.clients[host] == nil {
		h.clients[host] = &Client[I, O]{history: h, host: host, number: len(h.clients)}
	}
	return h.clients[host]
}

// Pending returns the number of operations whose outcome is unknown.
func (h *History[I, O]) Pending() (count int) {
	for _, o := range h.operations {
		if o.seen.Outcome == checker.Unknown {
			count++
		}
	}
	return count
}

// Call records the start of an operation.
func (c *Client[I, O]) Call(input I) *Operation[I, O] {
	o := &Operation[I, O]{
		client: c, id: len(c.history.operations),
		seen: checker.Invocation[I, O]{Client: c.number, Input: input, Outcome: checker.Unknown, Call: c.now()},
	}
	c.operations, c.history.operations = append(c.operations, o), append(c.history.operations, o)
	h, checked := c.history, o.seen
	h.lastCall = max(o.seen.Call, h.nextCall)
	checked.Call = h.lastCall
	h.checked = append(h.checked, checked)
	return o
}

// now returns the true time, because the hosts' own clocks are not comparable.
func (c *Client[I, O]) now() time.Duration {
	if world := c.host.World(); world != nil {
		return world.Now()
	}
	return c.host.Now()
}

// Return records the operation's reply.
func (o *Operation[I, O]) Return(output O) {
	o.seen.Output = output
	o.end(checker.OK)
}

// Refuse records that the operation has had no effect and never will.
func (o *Operation[I, O]) Refuse() { o.end(checker.Failed) }

func (o *Operation[I, O]) end(outcome checker.Outcome) {
	if o.seen.Outcome != checker.Unknown {
		panic(fmt.Sprintf("history: the operation %v has ended twice", o.seen.Input))
	}
	o.seen.Outcome, o.seen.Return = outcome, o.client.now()
	h := o.client.history
	checked := &h.checked[o.id]
	checked.Outcome, checked.Output, checked.Return = outcome, o.seen.Output, max(o.seen.Return, h.lastCall)
	h.nextCall = checked.Return + 1
}

// Operations implements [view.Requester].
func (c *Client[I, O]) Operations() int { return len(c.operations) }

// Operation implements [view.Requester].
func (c *Client[I, O]) Operation(number int) view.Operation {
	o := c.operations[number]
	shown := view.Operation{ID: o.id, Call: o.seen.Call, Return: o.seen.Return, Request: describe(o.seen.Input)}
	switch o.seen.Outcome {
	case checker.OK:
		shown.Outcome, shown.Reply = view.Answered, checker.Word(fmt.Sprint(o.seen.Output))
	case checker.Failed:
		shown.Outcome = view.Refused
	}
	return shown
}

// describe formats an input. It shows a list of words as a plan does.
func describe[I any](input I) string {
	if words, ok := any(input).([]string); ok {
		return strings.TrimSpace(strings.Join(words, " "))
	}
	return fmt.Sprint(input)
}

// Check fails the world unless the history is linearizable under the model, and attaches the
// operations that show the violation. It does nothing if the world has already failed.
func Check[S, I, O any](world *sim.World, h *History[I, O], model checker.Model[S, I, O], options checker.Options) {
	CheckFunc(world, h, func(seen []checker.Invocation[I, O]) checker.Report { return model.Check(seen, options) })
}

// CheckFunc is like [Check] for any checker, such as that of package linearizability/redis. In its
// report, the ID of an operation must be the index of its invocation.
func CheckFunc[I, O any](world *sim.World, h *History[I, O], check func([]checker.Invocation[I, O]) checker.Report) {
	if world.Failure() != nil {
		return
	}
	report := check(slices.Clone(h.checked))
	switch report.Verdict {
	case checker.Legal:
		return
	case checker.Undecided:
		world.Fail(sim.Unknown, "linearizability", report.String())
	default:
		world.Fail(sim.Violation, "linearizability", report.String())
	}
	// The hash of the run has the checker's text, in which clients are numbers.
	failure := world.Failure()
	failure.Detail = h.nameHosts(failure.Detail)
	if _, unexplained, found := report.Window(); found {
		evidence := sim.Evidence{Page: func(out io.Writer) error { return report.WriteHTML(out, h.nameRows(unexplained)) }}
		for i := range unexplained {
			evidence.Operations = append(evidence.Operations, int(unexplained[i].ID))
		}
		world.Show(evidence)
	}
}

// listedOperation matches the start of a line of checker.List.
var listedOperation = regexp.MustCompile(`(?m)^  client \d+ +#(\d+)`)

// nameHosts replaces the checker's numbers for clients with the names of their hosts.
func (h *History[I, O]) nameHosts(detail string) string {
	return listedOperation.ReplaceAllStringFunc(detail, func(line string) string {
		_, number, _ := strings.Cut(line, "#")
		id, err := strconv.Atoi(number)
		if err != nil || id >= len(h.operations) {
			return line
		}
		return fmt.Sprintf("  %-10s #%d", h.operations[id].client.host.Name(), id)
	})
}

// nameRows returns a legend for porcupine's page, which can only number its rows.
func (h *History[I, O]) nameRows(window []checker.Operation) checker.Note {
	var rows []string
	for _, o := range slices.SortedFunc(slices.Values(window), func(a, b checker.Operation) int { return a.Client - b.Client }) {
		if o.ID < uint64(len(h.operations)) {
			rows = append(rows, fmt.Sprint(o.Client, " is ", h.operations[o.ID].client.host.Name()))
		}
	}
	return checker.Note{Tag: "hosts", At: window[0].Call, Until: window[0].Call, Text: strings.Join(slices.Compact(rows), ", ")}
}
