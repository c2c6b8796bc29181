package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// A Request is an operation of a host whose process is a Requester.
type Request struct {
	Host string
	Operation
}

// Requests returns the operations of all hosts that are up and tell of them.
func Requests(world *sim.World) []Request {
	var all []Request
	for _, h := range world.Hosts() {
		if requester, ok := h.Process().(Requester); ok {
			for i := range requester.Operations() {
				all = append(all, Request{h.Name(), requester.Operation(i)})
			}
		}
	}
	return all
}

// String returns the request with what came of it.
func (r *Request) String() string {
	text := r.Host + " " + r.Request
	switch r.Outcome {
	case Answered:
		return fmt.Sprintf("%s → %s, at %v", text, r.Reply, r.Return)
	case Refused:
		return fmt.Sprintf("%s → refused, at %v", text, r.Return)
	}
	return text + " → unknown"
}

// moment is one line of a story.
type moment struct {
	at   time.Duration
	text string
}

// Story tells how a world came to where it is by a script, in the order in which it happened: what went wrong when, what was asked and answered, and
// how it ended. It is meant for short runs.
func Story(world *sim.World, script *sim.Script) string {
	var moments []moment
	for _, f := range script.Plan.Faults {
		moments = append(moments, moment{f.At, withoutTime(f.String())})
	}
	requests := Requests(world)
	for _, in := range script.Plan.Inputs {
		if !slices.ContainsFunc(requests, func(r Request) bool { return r.Host == in.Host }) {
			moments = append(moments, moment{in.At, withoutTime(in.String())})
		}
	}
	for i := range requests {
		moments = append(moments, moment{requests[i].Call, requests[i].String()})
	}
	slices.SortStableFunc(moments, func(a, b moment) int { return cmp.Compare(a.at, b.at) })
	var text strings.Builder
	for _, m := range moments {
		fmt.Fprintf(&text, "%12v  %s\n", m.at, m.text)
	}
	report := world.Report(script.Scenario)
	return text.String() + report.Ending()
}

// withoutTime returns a line of a plan without the time at its beginning.
func withoutTime(line string) string {
	_, rest, _ := strings.Cut(line, " ")
	return rest
}
