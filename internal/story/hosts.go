package story

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/story/timeline"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
)

func (t *Trace) observeDisk(e *event, r *sim.Record) {
	e.disk = r.Text
	if t.unsynced[e.host] == nil {
		t.unsynced[e.host] = map[string]int{}
	}
	files := t.unsynced[e.host]
	switch verb, file, _ := strings.Cut(r.Text, " "); verb {
	case "append":
		files[strings.TrimPrefix(file, "to ")] += r.Length
	case "sync":
		e.syncs++
		delete(files, file)
	case "remove":
		delete(files, file)
	}
}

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
		} else if !f.Kind.Down() && r.Time-f.At > brief {
			e.fate = strings.TrimSpace(fmt.Sprint(f.Kind, " ", strings.Join(f.Hosts, ","))) + " ends"
		}
	case sim.ActionBoot:
		if r.Host.Boots() > 1 {
			e.fate = "boots"
		}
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
			e.fate = strings.TrimPrefix(e.fate+t.describeUnsynced(e.host), "; ")
			delete(t.unsynced, e.host)
		}
	}
}

func (t *Trace) describeUnsynced(host string) (text string) {
	files := t.unsynced[host]
	for _, name := range slices.Sorted(maps.Keys(files)) {
		text += fmt.Sprintf("; loses power with %d unsynced bytes in %s", files[name], name)
	}
	return text
}

// addRows adds the chosen messages in their order, with what the hosts report about their state.
func (c *choice) addRows() {
	c.addStartUp()
	c.omitEchoes()
	repeats, isActedOn := c.findRepeats(), c.findStatesActedOn()
	for _, e := range c.Trace.events {
		if r, hasReport := repeats[e]; hasReport {
			c.addReport(e, r, isActedOn[e])
		}
		for _, m := range e.sent {
			if why := c.messages[m]; why != nil {
				c.addMessage(m, why)
			}
		}
		if e.fate != "" && e.action != sim.ActionBoot && e.at <= c.horizon {
			c.addFate(e)
		}
	}
	for _, m := range c.Trace.chunk.Milestones {
		if !slices.ContainsFunc(c.Notes, func(n Note) bool { return n.Text == m.Text }) {
			c.addNote(Note{At: m.End, Text: m.Text, Link: timeline.Direct})
		}
	}
}

func (c *choice) addEvent(e *event, text string, link timeline.Link) *row {
	text = Shorten(c.nameAddresses(strings.TrimPrefix(e.host+": "+text, ": ")), 2*width)
	return c.addNote(Note{At: e.at, To: e.host, Text: text, Link: link})
}

// omitEchoes removes each long note that another host has just made too, such as of a new leader.
func (c *choice) omitEchoes() {
	const long = 40 // a shorter one may be about the host itself
	latest := map[string]*event{}
	for _, e := range c.Trace.events {
		e.notes = slices.DeleteFunc(e.notes, func(note string) bool {
			if before := latest[note]; before != nil && before.host != e.host && e.at-before.at < time.Second {
				return len(note) > long
			}
			latest[note] = e
			return false
		})
	}
}

// findStatesActedOn returns the events whose changes are still in force when their host next sends
// or receives a chosen message, or when the run fails.
func (c *choice) findStatesActedOn() map[*event]bool {
	isActedOn, isSuperseded := map[*event]bool{}, map[string]bool{}
	for _, e := range slices.Backward(c.Trace.events) {
		if c.events[e] >= timeline.Direct {
			isSuperseded[e.host] = false
		}
		if len(e.changes) > 0 && e.at <= c.horizon {
			isActedOn[e], isSuperseded[e.host] = !isSuperseded[e.host], true
		}
	}
	return isActedOn
}

// addReport adds the row for what a host has reported in an event.
func (c *choice) addReport(e *event, r repeat, isActedOn bool) {
	text, link := c.describeState(e), max(c.events[e], timeline.Indirect)
	if isActedOn || e.action == sim.ActionBoot {
		link = timeline.Direct
	}
	if r.count > 1 {
		text += fmt.Sprintf(" (%d such lines since %v)", r.count, r.since)
	}
	c.addEvent(e, text, link)
}

// addFate adds the end of a fault or of a process. It follows the event's messages, because those
// have left before.
func (c *choice) addFate(e *event) {
	if e.host == "" {
		c.addEvent(e, e.fate, timeline.Direct)
		return
	}
	if e.disk != "" && e.action.IsEvent() {
		c.addEvent(e, e.disk, timeline.Direct)
	}
	c.addEvent(e, e.fate, timeline.Essential).step.Tone = view.Wrong
}

// addStartUp adds a row with each host's facts after the start-up, unless all hosts are alike.
func (c *choice) addStartUp() {
	states := map[string]*event{} // by host, with the latest value of each fact
	for _, e := range c.Trace.events {
		if !c.isStartUp(e) || len(e.changes) == 0 {
			continue
		}
		state := &event{at: e.at, host: e.host}
		if old := states[e.host]; old != nil {
			state.changes = slices.DeleteFunc(old.changes, func(c change) bool { return e.hasChanged(c.name) })
		}
		state.changes = slices.Concat(e.changes, state.changes)
		states[e.host] = state
	}
	texts := map[string]bool{}
	for _, state := range states {
		texts[fmt.Sprint(state.changes)] = true
	}
	for _, host := range c.Trace.chunk.Hosts {
		if state := states[host]; state != nil && len(texts) > 1 {
			c.addEvent(state, strings.Join(describeChanges(state.changes), "; "), timeline.Indirect)
		}
	}
}

func (c *choice) isStartUp(e *event) bool {
	isFirstBoot := e.action == sim.ActionBoot && e.fate == ""
	return e.at < c.begin || isFirstBoot
}

func describeChanges(changes []change) (texts []string) {
	for _, changed := range changes {
		texts = append(texts, changed.name+" = "+changed.value)
	}
	return texts
}

// describeState returns what a host has reported in an event between the start-up and the horizon.
func (c *choice) describeState(e *event) string {
	if c.isStartUp(e) || e.at > c.horizon {
		return ""
	}
	notes := slices.DeleteFunc(slices.Clone(e.notes), func(note string) bool {
		return c.clients[e.host] && strings.HasPrefix(note, `reply "`) // the operation has it
	})
	if e.action == sim.ActionBoot {
		notes = slices.Insert(notes, 0, e.fate)
	}
	return strings.Join(append(notes, describeChanges(e.changes)...), "; ")
}

// A repeat is a series of a host's reports that differ only in numbers, such as lost elections.
type repeat struct {
	count int
	since time.Duration
}

// findRepeats returns the series by their last events. An event with a chosen message ends one.
func (c *choice) findRepeats() map[*event]repeat {
	repeats := map[*event]repeat{}
	latest, gists := map[string]*event{}, map[string]string{} // by host
	for _, e := range c.Trace.events {
		text := c.describeState(e)
		if text == "" {
			continue
		}
		before, gist := latest[e.host], withoutNumbers(text)
		r := repeat{since: e.at}
		if before != nil && gists[e.host] == gist && c.events[before] == timeline.Unlinked {
			r = repeats[before]
			delete(repeats, before)
		}
		repeats[e] = repeat{r.count + 1, r.since}
		latest[e.host], gists[e.host] = e, gist
	}
	return repeats
}
