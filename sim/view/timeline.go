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
	// gist is the text without its times. Lines with the same gist are repetitions.
	gist    string
	isFault bool
}

// Timeline formats a finished run as text, in time order: its faults, its inputs, its
// requests with their replies, and its result. It omits an input that a request repeats, and folds
// repeated lines. It is meant for short runs, such as shrunk ones. If world is nil, the text has
// only the faults and the inputs.
func Timeline(world *sim.World, script *sim.Script) string { return new(Chunk).Timeline(world, script) }

// Timeline is like the function [Timeline], but also lists the chunk's milestones.
func (c *Chunk) Timeline(world *sim.World, script *sim.Script) string {
	var moments []moment
	for _, f := range script.Plan.Faults {
		text := withoutTime(f.String())
		moments = append(moments, moment{f.At, text, text, true})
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
			moments = append(moments, moment{in.At, text, text, false})
		}
	}
	for _, r := range requests {
		moments = append(moments, moment{r.Call, r.String(), fmt.Sprintln(r.Host, r.Request, r.Outcome, r.Reply), false})
	}
	for _, m := range c.Milestones {
		moments = append(moments, moment{m.Start, m.Text, m.Text, false})
	}
	slices.SortStableFunc(moments, func(a, b moment) int { return cmp.Compare(a.at, b.at) })
	return formatMoments(moments) + ending
}

// repeats reports whether the request shows everything about an input.
func (r *Request) repeats(in sim.Input) bool {
	missing := func(arg string) bool { return !strings.Contains(r.Request, arg) }
	return r.Host == in.Host && r.Call == in.At && !slices.ContainsFunc(in.Args, missing)
}

// formatMoments returns a line for each moment, but folds a series of repetitions of one line, and
// a loop of several.
func formatMoments(moments []moment) string {
	var text strings.Builder
	shown := map[string]bool{} // the gists since the last fault
	for len(moments) > 0 {
		first := moments[0]
		count := 1
		for count < len(moments) && moments[count].gist == first.gist {
			count++
		}
		if loop := loopLength(moments, shown); loop > count {
			fmt.Fprintf(&text, "%12s  and %d lines that repeat earlier ones, until %v\n", "", loop, moments[loop-1].at)
			moments = moments[loop:]
			continue
		}
		fmt.Fprintf(&text, "%12v  %s\n", first.at, first.text)
		if shown[first.gist] = true; first.isFault {
			clear(shown)
		}
		if count > 2 {
			fmt.Fprintf(&text, "%12s  and %d more times, until %v\n", "", count-1, moments[count-1].at)
		} else {
			count = 1
		}
		moments = moments[count:]
	}
	return text.String()
}

// loopLength returns the number of leading moments that can be left out, because they only repeat
// shown ones, many times. It spares the last round, which leads to what happens next. A few
// repetitions stay too, because their order may be the bug.
func loopLength(moments []moment, shown map[string]bool) int {
	const leastLines, leastRounds = 20, 5
	distinct := map[string]bool{}
	length := 0
	for ; length < len(moments) && shown[moments[length].gist]; length++ {
		distinct[moments[length].gist] = true
	}
	if length < max(leastLines, leastRounds*len(distinct)) {
		return 0
	}
	return length - len(distinct)
}

// withoutTime removes the leading time from a line of a plan.
func withoutTime(line string) string {
	_, rest, _ := strings.Cut(line, " ")
	return rest
}
