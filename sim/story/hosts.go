package story

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/story/timeline"
	"github.com/ember-cluster/ember/sim/view"
)

// observeFate records the faults, and the boots and ends of processes. It leaves out what the line
// of a fault already says.
func (t *Trace) observeFate(e *event, r *sim.Record) {
	switch r.Action {
	case sim.ActionFault, sim.ActionFaultEnd:
		f, _ := sim.ParseFault(r.Text) // the recorder has parsed it
		const brief = 10 * time.Millisecond
		if r.Action == sim.ActionFault {
			f.At = r.Time
			t.faults = append(t.faults, f)
			t.forgetDamaged(f)
			return
		}
		t.shorten(f, r.Time)
		if !f.Kind.Down() && r.Time-f.At > brief {
			e.fate = strings.TrimSpace(fmt.Sprint(f.Kind, " ", strings.Join(f.Hosts, ","))) + " ends"
		}
	case sim.ActionBoot:
		if r.Host.Boots() > 1 {
			e.fate = "boots"
		}
	case sim.ActionLostInput:
		e.fate = "is down, and misses the input " + r.Text
	case sim.ActionExit:
		if e.action == sim.ActionBoot {
			e.fate = "boots, and exits: " + r.Text
		} else {
			e.fate = "exits: " + r.Text
		}
	case sim.ActionDown:
		if e.fate == "" && e.action.IsEvent() {
			e.fate = "the fault strikes in the middle of this event"
		}
		if r.Text == "crash" {
			e.fate = strings.Trim(e.fate+"; "+t.takeLosses(r.Host), "; ")
		}
	}
}

// shorten gives a fault its real length, if a heal or a restart has ended it early.
func (t *Trace) shorten(ended sim.Fault, now time.Duration) {
	if now-ended.At >= ended.For {
		return
	}
	if i := slices.IndexFunc(t.faults, func(f sim.Fault) bool { return f.At == ended.At && f.String() == ended.String() }); i >= 0 {
		t.faults[i].For = cmp.Or((now - ended.At).Round(time.Millisecond), now-ended.At)
	}
}

// addRows adds the messages up to the horizon, and what the hosts report about their state.
func (c *choice) addRows() {
	items := c.collectItems()
	foldRepeats(items)
	demoteRoutine(items)
	itemsOf, told := map[*event][]*item{}, map[*event]bool{}
	for _, it := range items {
		if !it.isFolded {
			itemsOf[it.event] = append(itemsOf[it.event], it)
			told[it.event] = told[it.event] || it.link >= c.weakestLink()
		}
	}
	arrivals := map[*event][]row{}
	for _, e := range c.Trace.events {
		if e.at > c.horizon {
			const text = "the later messages are left out, because the checker blames no later reply"
			c.addNote(Note{At: c.horizon, Text: text, Link: timeline.Direct})
			break
		}
		c.rows = append(c.rows, arrivals[e]...)
		for _, it := range itemsOf[e] {
			if it.message == nil {
				c.addReport(it)
				continue
			}
			for receiver, r := range c.addMessage(it, told) {
				arrivals[receiver] = append(arrivals[receiver], r)
			}
		}
		if e.fate != "" && e.action != sim.ActionBoot {
			c.addFate(e)
		}
	}
	for _, m := range c.Trace.chunk.Milestones {
		if !slices.ContainsFunc(c.Notes, func(n Note) bool { return n.Text == m.Text }) {
			c.addNote(Note{At: m.End, Text: m.Text, Link: timeline.Direct})
		}
	}
}

// collectItems returns the reports and the messages up to the horizon, in their order.
func (c *choice) collectItems() (items []*item) {
	isActedOn := c.findStatesActedOn()
	phase, hasBegun := 0, false
	reporters := map[string]string{} // the first host that has made each report in this phase
	for _, e := range c.Trace.events {
		if e.at > c.horizon {
			break
		}
		if e.action == sim.ActionFault || e.action == sim.ActionFaultEnd {
			phase++
			clear(reporters)
		}
		hasBegun = hasBegun || phase > 0 || e.action == sim.Action(sim.EventInput)
		if text := c.describeState(e); text != "" {
			reporters[text] = cmp.Or(reporters[text], e.host)
			isNews := len(e.changes) > 0 || len(e.notes) > 0 && reporters[text] == e.host
			it := &item{at: e.at, event: e, series: e.host, phase: phase, content: text}
			switch {
			case c.events[e], isActedOn[e], e.action == sim.ActionBoot && e.fate != "":
				it.link = timeline.Direct
			case c.isPast(e) && isNews && hasBegun:
				it.link = timeline.Indirect
			case c.isPast(e):
				it.link = timeline.Earlier
			}
			items = append(items, it)
		}
		for _, m := range e.sent {
			if !c.reporting[e.host] && !c.reporting[m.to] {
				series := fmt.Sprintf("%s %s %s %p", e.host, m.to, c.format.kind(m), c.messages[m])
				it := &item{at: e.at, event: e, message: m, link: c.linkOf(m), series: series, phase: phase, content: c.contentOf(m)}
				it.isAnswer = c.acknowledges(m)
				items = append(items, it)
			}
		}
	}
	return items
}

func (c *choice) addEvent(e *event, text string, link timeline.Link) *row {
	text = Shorten(c.nameAddresses(strings.TrimPrefix(e.host+": "+text, ": ")), 2*width)
	return c.addNote(Note{At: e.at, To: e.host, Text: text, Link: link})
}

// findStatesActedOn returns the events whose changes are still in force when their host next sends
// or receives a chosen message, or when the run fails.
func (c *choice) findStatesActedOn() map[*event]bool {
	isActedOn, isSuperseded := map[*event]bool{}, map[string]bool{}
	for _, e := range slices.Backward(c.Trace.events) {
		if c.events[e] {
			isSuperseded[e.host] = false
		}
		if len(e.changes) > 0 && e.at <= c.horizon {
			isActedOn[e], isSuperseded[e.host] = !isSuperseded[e.host], true
		}
	}
	return isActedOn
}

// addReport adds the row for what a host has reported in an event.
func (c *choice) addReport(it *item) {
	text := it.content
	if it.remark != "" {
		text += " (" + it.remark + ")"
	}
	c.addEvent(it.event, text, it.link).Kind = "report of a host"
}

// addFate adds the end of a fault or of a process. It follows the event's messages, because those
// have left before.
func (c *choice) addFate(e *event) {
	if e.host == "" {
		c.addEvent(e, e.fate, timeline.Indirect)
		return
	}
	if e.disk != "" && e.action.IsEvent() {
		c.addEvent(e, e.disk, timeline.Direct)
	}
	c.addEvent(e, e.fate, timeline.Essential).step.Tone = view.Wrong
}

// describeState returns what a host has reported in an event, and whether it has booted again or lost
// a connection.
func (c *choice) describeState(e *event) string {
	var texts []string
	switch {
	case e.action == sim.ActionBoot && e.fate != "":
		texts = append(texts, e.fate)
	case e.action == sim.Action(sim.EventStreamClosed) && e.cause != nil:
		texts = append(texts, e.cause.host+" has closed a connection")
	case e.action == sim.Action(sim.EventStreamClosed):
		texts = append(texts, "a connection fails")
	}
	for _, note := range e.notes {
		if isInOperation := c.clients[e.host] && strings.HasPrefix(note, `reply "`); !isInOperation {
			texts = append(texts, note)
		}
	}
	for _, changed := range e.changes {
		texts = append(texts, changed.name+" = "+changed.value)
	}
	return strings.Join(texts, "; ")
}
