package view

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/story/timeline"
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

// Timeline formats a finished run as text, in time order: its faults, its inputs, its
// requests with their replies, and its result. It omits an input that a request repeats, and folds
// repeated lines. It is meant for short runs, such as shrunk ones. If world is nil, the text has
// only the faults and the inputs.
func Timeline(world *sim.World, script *sim.Script) string { return new(Chunk).Timeline(world, script) }

// Timeline is like the function [Timeline], but also lists the chunk's milestones.
func (c *Chunk) Timeline(world *sim.World, script *sim.Script) string {
	var lines []timeline.Line
	for _, f := range script.Plan.Faults {
		text := withoutTime(f.String())
		lines = append(lines, timeline.Line{At: f.At, Text: text, Gist: text, IsFault: true})
	}
	var requests []Request
	var ending string
	if world != nil {
		report := world.Report(script.Scenario)
		requests, ending = Requests(world), report.Ending()
	}
	for _, in := range script.Plan.Inputs {
		if !slices.ContainsFunc(requests, func(r Request) bool { return r.repeats(in) }) {
			text := withoutTime(in.String())
			lines = append(lines, timeline.Line{At: in.At, Text: text, Gist: text})
		}
	}
	for _, r := range requests {
		lines = append(lines, timeline.Line{At: r.Call, Text: r.String(), Gist: fmt.Sprintln(r.Host, r.Request, r.Outcome, r.Reply)})
	}
	for _, m := range c.Milestones {
		lines = append(lines, timeline.Line{At: m.Start, Text: m.Text, Gist: m.Text})
	}
	return timeline.Format(timeline.Fold(lines)) + ending
}

// repeats reports whether the request shows everything about an input.
func (r *Request) repeats(in sim.Input) bool {
	missing := func(arg string) bool { return !strings.Contains(r.Request, arg) }
	return r.Host == in.Host && r.Call == in.At && !slices.ContainsFunc(in.Args, missing)
}

// withoutTime removes the leading time from a line of a plan.
func withoutTime(line string) string {
	_, rest, _ := strings.Cut(line, " ")
	return rest
}
