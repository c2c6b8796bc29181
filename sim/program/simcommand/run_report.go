package simcommand

import (
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/story"
)

const (
	// nameColumns is the width of the names in a report.
	nameColumns = 12
	// briefColumns is the width at which a brief report wraps its lines.
	briefColumns = 96
	// mostStoryEvents limits the runs that are repeated for their story, because a trace needs memory.
	mostStoryEvents = 1_000_000
)

// needsStory reports whether a run has shown a bug, and can be repeated to tell how.
func (o *Outcome) needsStory() bool {
	hasFailed := o.Verdict == sim.Violation || o.Verdict == sim.Stalled || o.Verdict == sim.Crashed
	return hasFailed && !o.MissesTarget && o.Narration != nil && o.Events <= mostStoryEvents
}

// tell repeats a run with a trace, and returns its story.
func tell(run runFunc) (string, error) {
	trace := story.NewTrace()
	outcome, err := run(Watch{Observe: trace.Observe})
	if err != nil {
		return "", err
	}
	meta, err := outcome.Meta()
	if err != nil {
		return "", err
	}
	narration := outcome.Narration()
	narration.Trace = trace
	return search.Tell(narration, &meta).Timeline, nil
}

// print prints an outcome as text. A failure begins with its story, and a pass with its verdict.
func (o *runOptions) print(w io.Writer, outcome *Outcome, summary, reproduce string) {
	if outcome.story != "" {
		fmt.Fprintln(w, outcome.story)
	}
	printRows(w, "verdict", string(outcome.Verdict))
	if outcome.Verdict == sim.OK && outcome.Passed != "" {
		printRows(w, "", outcome.Passed)
	}
	if outcome.Detail != "" && outcome.story == "" { // a story ends with it
		fmt.Fprintf(w, "\n%s\n\n", indent(outcome.Detail))
	}
	if outcome.Brief != nil && !o.Verbose {
		o.printBrief(w, outcome)
	} else {
		o.printAll(w, outcome, summary)
	}
	printRows(w, "reproduce", reproduce)
}

func (o *runOptions) printBrief(w io.Writer, outcome *Outcome) {
	for _, count := range outcome.overview() {
		printRows(w, count.Name, breakLines(count.Text, briefColumns-nameColumns)...)
		if count.Name == "faults" {
			printRows(w, "", outcome.Absent...)
		}
	}
	printRows(w, "findings", outcome.Findings...)
	if o.showsHash {
		printEvents(w, outcome)
	}
}

func printEvents(w io.Writer, outcome *Outcome) {
	printRows(w, "events", fmt.Sprintf("%d, hash %s", outcome.Events, outcome.Hash))
}

func (o *runOptions) printAll(w io.Writer, outcome *Outcome, summary string) {
	printRows(w, "scenario", outcome.Scenario+": "+summary)
	printRows(w, "seed", fmt.Sprint(outcome.Seed))
	if outcome.isGivenUp() {
		return
	}
	printRows(w, "setting", outcome.Setting...)
	printRows(w, "faults", describeFaults(outcome.Faults))
	printRows(w, "", outcome.Absent...)
	printCounts(w, outcome.Counts)
	if o.Verbose {
		printCounts(w, outcome.Details)
	}
	printRows(w, "findings", outcome.Findings...)
	printEvents(w, outcome)
	virtual, wall := outcome.VirtualTime, outcome.WallTime
	speed := float64(virtual) / float64(max(wall, 1))
	printRows(w, "time", fmt.Sprintf("%v virtual in %v, %.0f times real time",
		virtual.Round(time.Millisecond), wall.Round(time.Millisecond), speed))
}

func printCounts(w io.Writer, list func() []Count) {
	if list == nil {
		return
	}
	for _, count := range list() {
		printRows(w, count.Name, count.Text)
	}
}

// printRows prints lines beside a name.
func printRows(w io.Writer, name string, lines ...string) {
	for _, line := range lines {
		fmt.Fprintf(w, "%-*s%s\n", nameColumns, name, line)
		name = ""
	}
}

// breakLines breaks a text at spaces into lines of at most a width. It prefers the end of a clause.
func breakLines(text string, width int) (lines []string) {
	for utf8.RuneCountInString(text) > width {
		head := string([]rune(text)[:width+1])
		at := max(strings.LastIndex(head, "; "), strings.LastIndex(head, ", ")) + 1
		if at < width/2 {
			at = strings.LastIndex(head, " ")
		}
		if at <= 0 {
			break
		}
		lines = append(lines, text[:at])
		text = text[at+1:]
	}
	return append(lines, text)
}
