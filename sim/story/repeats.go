package story

import (
	"fmt"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/story/timeline"
)

// An item is a message, what a host has reported in an event, or a call on the wire.
type item struct {
	at time.Duration
	// A call has neither an event nor a message.
	event   *event
	message *message // nil for a report
	link    timeline.Link
	// series has the items that may repeat each other.
	series string
	// phase counts the faults that have begun or ended before it.
	phase int
	// content has all that tells two items of a series apart, such as what a message's receiver does.
	content string
	// isAnswer is set if it answers the message of an operation, so that its numbers matter.
	isAnswer bool
	// isFolded is set if a later item stands for this one, which then has the remark.
	isFolded bool
	remark   string
}

// fewRepeats is the most repetitions that stay as they are, because one of them may be the bug.
const fewRepeats = 3

// foldRepeats folds each long run of equal items in a series, except for its first and its last.
func foldRepeats(items []*item) {
	for _, series := range groupBy(items, func(it *item) string { return it.series }) {
		for len(series) > 0 {
			length := 1
			for length < len(series) && series[length].content == series[0].content {
				length++
			}
			if length > fewRepeats {
				last := series[length-1]
				for _, it := range series[1 : length-1] {
					it.isFolded, last.link = true, max(last.link, it.link)
				}
				last.remark = fmt.Sprintf("the last of %d alike since %v", length, series[0].at)
			}
			series = series[length:]
		}
	}
}

// demoteRoutine weakens the link of the items that differ from many others only in numbers, such as
// numbered heartbeats and lost elections. It spares the first and the last of each phase.
func demoteRoutine(items []*item) {
	for _, alike := range groupBy(items, func(it *item) string { return fmt.Sprint(it.phase, it.series, withoutNumbers(it.content)) }) {
		if len(alike) <= fewRepeats {
			continue
		}
		for _, it := range alike[1 : len(alike)-1] {
			if it.link < timeline.Needed && it.remark == "" && !it.isAnswer {
				it.link = min(it.link, timeline.Routine)
			}
		}
	}
}

// contentOf returns a message with its fate, and with what each receiver does next.
func (c *choice) contentOf(m *message) string {
	parts := []string{c.format.text(m), strings.Join(m.syncRemark(), "")}
	for _, e := range m.receivers {
		parts = append(parts, fmt.Sprint(c.isLate(m, e), e.notes, e.changes, e.disk, e.fate))
		for _, reply := range e.sent {
			parts = append(parts, reply.to, c.format.text(reply))
		}
	}
	return strings.Join(parts, "\n")
}

func (c *choice) isLate(m *message, receiver *event) bool { return receiver.at-m.sender.at > c.prompt }

// promptness returns the time within which a message arrives if nothing holds it up.
func (t *Trace) promptness() time.Duration {
	const slack = 20 * time.Millisecond
	fastest := time.Second
	for _, m := range t.messages {
		if len(m.receivers) > 0 {
			fastest = min(fastest, m.receivers[0].at-m.sender.at)
		}
	}
	return slack + 3*fastest
}
