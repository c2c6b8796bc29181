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

// linkOf returns a message's link to the failure.
func (c *choice) linkOf(m *message) timeline.Link {
	o, isChosen := c.messages[m]
	switch {
	case o != nil:
		return o.link()
	case isChosen:
		return timeline.Direct
	case !c.precedes(m):
		return timeline.Unlinked
	case !c.IsLogged && c.acknowledges(m):
		return timeline.Indirect
	case !c.IsLogged && slices.ContainsFunc(m.receivers, func(e *event) bool { return len(e.changes) > 0 }):
		return timeline.Indirect
	}
	return timeline.Earlier
}

// acknowledges reports whether a message is the immediate answer to one that carries an operation.
func (c *choice) acknowledges(m *message) bool {
	return slices.ContainsFunc(m.sender.received, func(asked *message) bool {
		return c.messages[asked] != nil && asked.sender.host == m.to
	})
}

// addMessage adds the row for a message. The set told has the events with a row of their own. If the
// message is late, and its receiver has gone on meanwhile, it returns a row for the arrival too.
func (c *choice) addMessage(it *item, told map[*event]bool) (arrivals map[*event]row) {
	m, o := it.message, c.messages[it.message]
	step := view.Step{Time: m.sender.at, From: m.sender.host, To: cmp.Or(m.to, "nobody"), Text: c.describe(m, o)}
	step.IsReply = c.clients[m.to] && !c.clients[m.sender.host]
	if o != nil {
		step.Request = o.label
	}
	newRow := func(step view.Step, remarks ...string) row {
		if remarks = slices.DeleteFunc(remarks, func(remark string) bool { return remark == "" }); len(remarks) > 0 {
			step.Text += " (" + strings.Join(remarks, "; ") + ")"
		}
		r := messageRow(step, it.link)
		r.Kind = c.format.kind(m)
		return r
	}
	sent, remarks := step, m.syncRemark()
	switch {
	case len(m.receivers) > 0:
		first := m.receivers[0]
		sent.IsInFlight = c.isLate(m, first) && (first.at > c.horizon || c.isOvertaken(m, first, told))
	case c.mayBeInFlight(m):
		sent.IsInFlight, remarks = true, append(remarks, "has not arrived")
	default:
		sent.IsLost, remarks = true, append(remarks, "never arrives")
	}
	arrivals = map[*event]row{}
	for i, e := range m.receivers {
		isLate, isOvertaken := c.isLate(m, e), c.isOvertaken(m, e, told)
		if i > 0 {
			remarks = append(remarks, fmt.Sprint("arrives again at ", e.at))
		} else if isLate || isOvertaken {
			remarks = append(remarks, fmt.Sprint("arrives at ", e.at))
		}
		if isLate && isOvertaken {
			step.Time = e.at
			if i == 0 {
				step.Message = len(c.rows) + 1
				sent.Message = step.Message
			}
			arrivals[e] = newRow(step, fmt.Sprint("arrives now, was sent at ", m.sender.at))
			step.Message = 0 // a duplicate has its own arrow
		}
	}
	c.rows = append(c.rows, newRow(sent, append(remarks, it.remark)...))
	return arrivals
}

// mayBeInFlight reports whether the run has ended too soon to tell that a message is lost.
func (c *choice) mayBeInFlight(m *message) bool {
	wait := c.prompt
	for _, f := range c.Trace.faults {
		isActive := f.At <= m.sender.at && (f.For == 0 || m.sender.at < f.At+f.For)
		if !isActive || !slices.Contains(f.Hosts, m.to) && !slices.Contains(f.Hosts, m.sender.host) {
			continue
		}
		switch f.Kind {
		case sim.FaultDelay:
			wait += 2 * time.Duration(f.Amount) // at both ends
		case sim.FaultClog, sim.FaultPause:
			wait += f.At + cmp.Or(f.For, c.Report.VirtualTime) - m.sender.at
		}
	}
	return c.Report.VirtualTime-m.sender.at <= wait
}

// isOvertaken reports whether the order of the rows would mislead: before the message arrives, its
// receiver does something that has a row, or gets a later message.
func (c *choice) isOvertaken(m *message, arrival *event, told map[*event]bool) bool {
	isLater := func(other *message) bool { return other.sender.index > m.sender.index && told[other.sender] }
	between := c.Trace.events[min(m.sender.index+1, arrival.index):arrival.index]
	return slices.ContainsFunc(between, func(e *event) bool {
		return e.host == arrival.host && (told[e] || slices.ContainsFunc(e.received, isLater))
	})
}

// syncRemark says whether the sender has synced a file in the same event.
func (m *message) syncRemark() []string {
	switch {
	case m.afterSync:
		return []string{"after a sync"}
	case m.sender.syncs > 0:
		return []string{"before a sync"}
	}
	return nil
}

// describe formats a message. It abbreviates the requests that the story has shown before.
func (c *choice) describe(m *message, sentFor *operation) string {
	text := c.format.text(m)
	if m.description == "" && c.format.isProtobuf && !isText(lastFrame(m.data)) {
		c.explain("{1:3 2:1} is a message in protobuf, by the numbers of its fields. " +
			"A Program that implements sim.Describer can name them.")
	}
	for _, o := range c.followed {
		name := "‹" + o.label + "›"
		switch {
		case o == sentFor && m.sender.host == o.Host && !o.isShown:
			o.isShown = hasAll(m.data, o.arguments)
			continue
		case !o.isIn(m.data) || m.sender.at < o.Call:
			continue
		case o.payload != nil && strings.Contains(text, c.format.value(o.payload)):
			text = strings.ReplaceAll(text, c.format.value(o.payload), name)
		case !hasAll([]byte(text), o.arguments):
			text += ", with " + name
		default:
			continue
		}
		c.explain("A letter names an operation and its messages. ‹A› stands for the content of A's request.")
	}
	return Shorten(c.nameAddresses(text), width)
}

func (s *Story) explain(line string) {
	if !slices.Contains(s.legend, line) {
		s.legend = append(s.legend, line)
	}
}
