package embertest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/view"
)

// note is a fault or a change of the cluster.
type note struct {
	at   time.Duration
	text string
}

// timelineLength is the most events that a timeline shows.
const timelineLength = 20

// slowRequest is the duration from which a request is worth showing.
const slowRequest = 200 * time.Millisecond

// interest ranks the events of a run for its timeline.
type interest uint8

const (
	routine    interest = iota
	errorReply          // includes redirects
	unanswered          // or slow
	fault               // also a lost reply, and the retry of a command with an unknown outcome
)

type event struct {
	note
	interest interest
	// number counts the requests before the event.
	number    int
	isRequest bool
}

// timeline formats the most interesting events of a run, preferring the latest.
func (w *world) timeline() string {
	events := w.events()
	slices.SortStableFunc(events, func(a, b event) int { return cmp.Compare(a.at, b.at) })
	requests := 0
	for i := range events {
		if events[i].number = requests; events[i].isRequest {
			requests++
		}
	}
	order := make([]int, len(events))
	for i := range order {
		order[i] = len(events) - 1 - i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(events[b].interest, events[a].interest) })
	order = order[:min(len(order), timelineLength)]
	if len(order) < len(events) {
		// Keep only the last few routine commands, which usually show the state that was checked.
		if first := slices.IndexFunc(order, func(i int) bool { return events[i].interest == routine }); first >= 0 {
			order = order[:min(len(order), first+3)]
		}
	}
	slices.Sort(order)

	var lines []string
	shown := 0
	skipTo := func(number int) {
		if number > shown {
			lines = append(lines, fmt.Sprintf("%10s  (%d more)", "", number-shown))
		}
		shown = number
	}
	for _, i := range order {
		e := &events[i]
		skipTo(e.number)
		lines = append(lines, fmt.Sprintf("%9.3fs  %s", e.at.Seconds(), e.text))
		if e.isRequest {
			shown++
		}
	}
	skipTo(requests)
	if w.oneShard && slices.ContainsFunc(w.requests, func(r *request) bool { return r.failedWith("CROSSSLOT") }) {
		lines = append(lines, "hint: "+crossSlotHint)
	}
	return strings.Join(lines, "\n")
}

// events returns the notes and the application's own requests.
func (w *world) events() []event {
	var events []event
	for _, n := range w.notes {
		if n.at <= w.Now() {
			events = append(events, event{note: n, interest: fault})
		}
	}
	type command struct{ host, text string }
	inDoubt := map[command]bool{}
	for _, r := range w.requests {
		// A script library sends EVALSHA first, and EVAL if the node lacks the script.
		if r.housekeeping() && !r.lost || r.failedWith("NOSCRIPT") {
			continue
		}
		e := event{note: note{r.Call, fmt.Sprintf("%s → %s  %s: %s", r.host, r.node, r.Request, r.Reply)}, isRequest: true}
		slow := r.Return-r.Call >= slowRequest
		if slow {
			e.text += fmt.Sprintf(" (after %v)", (r.Return - r.Call).Round(time.Millisecond))
		}
		same, succeeded := command{r.host, r.Request}, r.Outcome == view.Answered && !r.failed
		switch {
		case r.lost || succeeded && inDoubt[same]:
			e.interest = fault
		case r.Outcome != view.Answered || slow:
			e.interest = unanswered
		case r.failed:
			e.interest = errorReply
		}
		if !r.failed {
			inDoubt[same] = !succeeded
		}
		events = append(events, e)
	}
	return events
}
