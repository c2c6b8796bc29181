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

// Requests returns the operations of all hosts that are up and implement [Requester].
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

// String formats the request and its outcome.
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

// moment is one line of a timeline.
type moment struct {
	at   time.Duration
	text string
}

// Timeline formats a finished run of script as text, in time order: its faults, its requests with
// their replies, and its result. It is meant for short runs, such as shrunk ones.
func Timeline(world *sim.World, script *sim.Script) string {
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

// withoutTime removes the leading time from a line of a plan.
func withoutTime(line string) string {
	_, rest, _ := strings.Cut(line, " ")
	return rest
}
