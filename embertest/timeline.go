package embertest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/story/timeline"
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

// The ranks of events. None is timeline.Essential, because a run that is not shrunk can have any
// number of faults.
const (
	routine    = timeline.Unlinked - 1
	errorReply = timeline.Unlinked // includes redirects
	unanswered = timeline.Indirect // or slow
	fault      = timeline.Direct   // also a lost reply, and the retry of a command with an unknown outcome
)

// timeline formats the most interesting events of a run, preferring the latest.
func (w *world) timeline() string {
	lines := excerpt(w.events())
	if w.oneShard && slices.ContainsFunc(w.requests, func(r *request) bool { return r.failedWith("CROSSSLOT") }) {
		lines = append(lines, "hint: "+crossSlotHint)
	}
	return strings.Join(lines, "\n")
}

// excerpt formats the chosen events, and counts the requests between them.
func excerpt(events []timeline.Line) (lines []string) {
	slices.SortStableFunc(events, func(a, b timeline.Line) int { return cmp.Compare(a.At, b.At) })
	isShown, routines := make([]bool, len(events)), 0
	for _, i := range slices.Backward(timeline.Choose(events, timelineLength)) {
		isShown[i] = true
		// Keep only the last few routine commands, which usually show the state that was checked.
		if events[i].Link == routine && len(events) > timelineLength {
			routines++
			isShown[i] = routines <= 3
		}
	}
	skipped := 0
	endGap := func() {
		if skipped > 0 {
			lines = append(lines, fmt.Sprintf("%10s  (%d more)", "", skipped))
		}
		skipped = 0
	}
	for i, e := range events {
		if isShown[i] {
			endGap()
			lines = append(lines, fmt.Sprintf("%9.3fs  %s", e.At.Seconds(), e.Text))
		} else if !e.IsFault {
			skipped++
		}
	}
	endGap()
	return lines
}

// events returns the notes, which have IsFault set, and the application's own requests.
func (w *world) events() (events []timeline.Line) {
	for _, n := range w.notes {
		if n.at <= w.Now() {
			events = append(events, timeline.Line{At: n.at, Text: n.text, IsFault: true, Link: fault})
		}
	}
	type command struct{ host, text string }
	inDoubt := map[command]bool{}
	for _, r := range w.requests {
		// A script library sends EVALSHA first, and EVAL if the node lacks the script.
		if r.housekeeping() && !r.lost || r.failedWith("NOSCRIPT") {
			continue
		}
		e := timeline.Line{At: r.Call, Text: fmt.Sprintf("%s → %s  %s: %s", r.host, r.node, r.Request, r.Reply), Link: routine}
		slow := r.Return-r.Call >= slowRequest
		if slow {
			e.Text += fmt.Sprintf(" (after %v)", (r.Return - r.Call).Round(time.Millisecond))
		}
		same, succeeded := command{r.host, r.Request}, r.Outcome == view.Answered && !r.failed
		switch {
		case r.lost || succeeded && inDoubt[same]:
			e.Link = fault
		case r.Outcome != view.Answered || slow:
			e.Link = unanswered
		case r.failed:
			e.Link = errorReply
		}
		if !r.failed {
			inDoubt[same] = !succeeded
		}
		events = append(events, e)
	}
	return events
}
