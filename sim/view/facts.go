package view

import (
	"fmt"
	"strings"
	"time"
)

// A Subject is a process that reports its state for display.
type Subject interface {
	// Facts adds the current state to f. It is called after every event of the process and must not
	// modify the process.
	Facts(f *Facts)
}

// Tone classifies a fact and determines its colour.
type Tone uint8

// The tones of a fact.
const (
	Plain   Tone = iota // neutral
	Leading             // the host has a special role
	Worried             // something may be wrong
	Wrong               // something is wrong
)

// Facts collects what a [Subject] reports at one instant.
type Facts struct {
	facts      []fact
	share      []int
	group      string
	milestones []Milestone
}

type fact struct {
	name, value string
	tone        Tone
	detail      bool // hidden until the reader asks for details
}

// A Milestone is an event that matters to the whole run, such as a failover.
type Milestone struct {
	// Start and End are virtual times. They are equal for an instant.
	Start time.Duration `json:"time"`
	End   time.Duration `json:"end"`
	// Kind names the row of the page that shows the milestone.
	Kind string `json:"kind"`
	// Label is a few words for that row, and Text is a sentence for the page's summary.
	Label string `json:"label"`
	Text  string `json:"text"`
}

// Set reports one fact, which the page shows as a band in the host's lane for as long as the value
// stays the same. A process must set its facts in the same order each time. An empty value is not
// shown. The name "state" is reserved for whether the host is up, so a fact with that name appears
// as "process state".
func (f *Facts) Set(name, value string, tone Tone) {
	if name == stateFact {
		name = "process " + stateFact
	}
	f.facts = append(f.facts, fact{name: name, value: value, tone: tone})
}

// Detail is like Set, but the page shows the fact only when the reader asks for details.
func (f *Facts) Detail(name, value string, tone Tone) {
	f.Set(name, value, tone)
	f.facts[len(f.facts)-1].detail = true
}

// Group reports the group that the host belongs to, such as its shard. The page lists each host
// under the group in which it has spent the most time.
func (f *Facts) Group(name string) { f.group = name }

// Milestones reports all milestones of the run so far. Any process may report them, but the list
// must only grow.
func (f *Facts) Milestones(all []Milestone) { f.milestones = all }

// Share reports which part of Meta.Space the host holds. The slice lists inclusive ranges as first,
// last, first, last, and so on, and must not be modified afterwards. A process that does not call
// Share holds nothing.
func (f *Facts) Share(ranges []int) { f.share = ranges }

// String formats the non-empty facts, one per line.
func (f *Facts) String() string {
	var text strings.Builder
	for _, fact := range f.facts {
		if fact.value != "" {
			fmt.Fprintf(&text, "  %s: %s\n", fact.name, fact.value)
		}
	}
	return text.String()
}

func (f *Facts) reset() { *f = Facts{facts: f.facts[:0]} }
