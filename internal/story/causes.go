package story

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/internal/story/timeline"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/view"
)

// A choice has the messages of a trace that are linked to the failure.
type choice struct {
	*Story
	format   payloadFormat
	messages map[*message]*reason
	// followed has the operations with a label.
	followed []*operation
	// events has those that have sent or received such a message, with its link.
	events map[*event]timeline.Link
	// reporting has the hosts that report their attempts, which then stand for their messages.
	reporting map[string]bool
	clients   map[string]bool
	// begin is the time of the first fault or input. Until then, the hosts start up.
	begin time.Duration
}

// A reason says why a message is shown.
type reason struct {
	link timeline.Link
	// operation is the one for which it was sent, or nil.
	operation *operation
	remark    string
}

// addTrace adds the rows for the messages and the events that are linked to the failure.
func (s *Story) addTrace() {
	s.Trace.Chunk()
	c := &choice{
		Story: s, format: guessFormat(s.Trace.messages), messages: map[*message]*reason{}, events: map[*event]timeline.Link{},
		reporting: map[string]bool{}, clients: map[string]bool{},
	}
	for _, o := range s.operations {
		c.clients[o.Host] = true
		c.reporting[o.Host] = c.reporting[o.Host] || len(o.Attempts) > 0
	}
	isBegin := func(e *event) bool { return e.action == sim.ActionFault || e.action == sim.Action(sim.EventInput) }
	if i := slices.IndexFunc(s.Trace.events, isBegin); i >= 0 {
		c.begin = s.Trace.events[i].at
	}
	c.followed = s.operationsThat(func(o *operation) bool { return o.label != "" })
	for _, o := range c.followed {
		c.followRequests(o)
	}
	for _, o := range c.followed {
		c.followContent(o)
	}
	for _, o := range c.followed {
		c.followReplies(o)
	}
	c.followEvents()
	if !slices.ContainsFunc(c.followed, func(o *operation) bool { return o.conflicts }) {
		c.followNamedHosts()
	}
	if s.Report.Verdict == sim.Stalled {
		c.followLastWords()
	}
	c.addRows()
}

// choose shows a message, for an operation that may be nil. The first reason with the closest link
// stays.
func (c *choice) choose(m *message, link timeline.Link, o *operation) {
	for _, e := range append([]*event{m.sender}, m.receivers...) {
		c.events[e] = max(c.events[e], link)
	}
	if c.reporting[m.sender.host] || c.reporting[m.to] {
		return
	}
	if c.messages[m] == nil {
		c.messages[m] = &reason{operation: o}
	}
	c.messages[m].link = max(c.messages[m].link, link)
}

// followBack chooses the chain of messages that has led to an event since a time.
func (c *choice) followBack(e *event, since time.Duration, link timeline.Link, o *operation) {
	const longest = 6
	for length := 0; e != nil && e.at >= since && length < longest; {
		if len(e.received) == 0 {
			e = e.cause
			continue
		}
		m := c.trigger(e, o)
		if o != nil && c.clients[m.sender.host] && m.sender.host != o.Host {
			o = nil // the request of another client has moved this one on
		}
		c.choose(m, link, o)
		e = m.sender
		length++
	}
}

// trigger returns the message that an event has most likely acted on. Of several that arrive
// together, that is the last one that has or answers the operation, or else the last.
func (c *choice) trigger(e *event, o *operation) *message {
	hasOperation := func(m *message) bool { return o != nil && o.isIn(m.data) }
	for _, m := range slices.Backward(e.received) {
		if hasOperation(m) || slices.ContainsFunc(m.sender.received, hasOperation) {
			return m
		}
	}
	return e.received[len(e.received)-1]
}

// followRequests chooses what a client sends for an operation.
func (c *choice) followRequests(o *operation) {
	isAlone := !slices.ContainsFunc(c.operations, func(other *operation) bool {
		return other != o && other.Host == o.Host && other.Call < o.until && o.Call < other.until
	})
	for _, m := range c.Trace.messages {
		at := m.sender.at
		if !o.isOpen(m.sender.host, at) || at == o.until && at != o.Call || at > c.horizon {
			continue
		}
		hasArguments := hasAll(m.data, o.arguments)
		if hasArguments && o.payload == nil {
			o.payload = lastFrame(m.data)
		}
		if hasArguments || isAlone {
			c.choose(m, timeline.Direct, o)
		}
	}
}

// followContent chooses the messages that pass an operation on, such as to a replica.
func (c *choice) followContent(o *operation) {
	for _, m := range c.Trace.messages {
		isBetweenServers := !c.clients[m.sender.host] && !c.clients[m.to]
		if at := m.sender.at; isBetweenServers && o.Call <= at && at <= c.horizon && o.isIn(m.data) {
			c.choose(m, timeline.Direct, o)
		}
	}
}

// isIn reports whether a message has the operation's request, or else its key and its value.
func (o *operation) isIn(data []byte) bool {
	const distinctive = 8 // bytes
	return len(o.payload) >= distinctive && bytes.Contains(data, o.payload) || len(o.arguments) > 1 && hasAll(data, o.arguments)
}

// hasAll reports whether data has all the words, and none only as a part of a longer number.
func hasAll(data []byte, words []string) bool {
	isDigit := func(i int) bool { return i >= 0 && i < len(data) && '0' <= data[i] && data[i] <= '9' }
	has := func(word string) bool {
		for start := 0; ; start++ {
			i := bytes.Index(data[start:], []byte(word))
			if i < 0 {
				return false
			}
			start += i
			end := start + len(word)
			if isLonger := isDigit(start-1) && isDigit(start) || isDigit(end-1) && isDigit(end); !isLonger {
				return true
			}
		}
	}
	return !slices.ContainsFunc(words, func(word string) bool { return !has(word) })
}

// followReplies chooses the replies to an operation, even the lost ones, and what has led to them.
func (c *choice) followReplies(o *operation) {
	for _, m := range c.Trace.messages {
		if m.to != o.Host {
			continue
		}
		isLast := o.hasReturned() && slices.ContainsFunc(m.receivers, func(e *event) bool { return e.at == o.Return })
		isEarlier := !c.reporting[o.Host] && o.isOpen(m.to, m.sender.at) && m.sender.at <= c.horizon && c.answers(m, o)
		if isLast || isEarlier {
			c.choose(m, timeline.Direct, o)
			c.followBack(m.sender, o.Call, timeline.Direct, o)
		}
	}
}

// answers reports whether a message to a client is for an operation: the only open one, or the one
// whose request it answers at once.
func (c *choice) answers(m *message, o *operation) bool {
	isOther := func(other *operation) bool { return other != o && other.isOpen(m.to, m.sender.at) }
	isRequest := func(request *message) bool { return c.messages[request] != nil && c.messages[request].operation == o }
	return !slices.ContainsFunc(c.operations, isOther) || slices.ContainsFunc(m.sender.received, isRequest)
}

// followEvents chooses the messages around the event that has failed, around each event in which a
// host has gone down, and after each input that is no operation.
func (c *choice) followEvents() {
	hasInputs := map[string]bool{}
	for _, in := range c.inputs {
		hasInputs[in.Host] = true
	}
	for _, e := range c.Trace.events {
		switch {
		case e.hasFailed && e.host != "":
			c.events[e] = timeline.Direct
			c.followBack(e, 0, timeline.Direct, nil)
		case e.at > c.horizon:
		case e.fate != "" && e.action.IsEvent():
			var o *operation
			for _, m := range slices.Concat(e.received, e.sent) {
				c.choose(m, timeline.Direct, o)
				if why := c.messages[m]; why != nil {
					o = why.operation
				}
			}
		case e.action == sim.Action(sim.EventInput) && hasInputs[e.host]:
			c.followForward(e)
		}
	}
}

// followForward chooses the first messages that an event has led to.
func (c *choice) followForward(e *event) {
	const most = 6
	queue := slices.Clone(e.sent)
	for i := 0; i < len(queue) && i < most; i++ {
		c.choose(queue[i], timeline.Indirect, nil)
		for _, receiver := range queue[i].receivers {
			queue = append(queue, receiver.sent...)
		}
	}
}

// followNamedHosts chooses what has led to the last change of each host that the failure names.
func (c *choice) followNamedHosts() {
	seen := map[string]bool{}
	for _, e := range slices.Backward(c.Trace.events) {
		if len(e.changes) > 0 && e.at >= c.begin && !seen[e.host] && hasWord(c.failure, e.host) {
			seen[e.host] = true
			c.followBack(e, c.begin, timeline.Direct, nil)
		}
	}
}

// followLastWords chooses the last message of each kind between any two servers, because a stall
// shows in which messages go on and which have ceased. If the failure names hosts, it takes only
// theirs.
func (c *choice) followLastWords() {
	type series struct{ from, to, kind string }
	namesHosts := slices.ContainsFunc(c.Trace.chunk.Hosts, func(host string) bool { return hasWord(c.failure, host) })
	counts, last := map[series]int{}, map[series]*message{}
	for _, m := range c.Trace.messages {
		from := m.sender.host
		isNamed := !namesHosts || hasWord(c.failure, from) || hasWord(c.failure, m.to)
		if isNamed && !c.clients[from] && !c.clients[m.to] && (m.sender.at < c.horizon || len(m.receivers) > 0) {
			key := series{from, m.to, c.format.kind(m)}
			counts[key]++
			last[key] = m
		}
	}
	for key, m := range last {
		if len(c.faults) > 0 && m.sender.at < slices.Min(c.faults) {
			continue
		}
		link := timeline.Indirect
		if len(m.receivers) == 0 {
			link = timeline.Direct
		}
		c.choose(m, link, nil)
		c.messages[m].remark = "the only one of its kind"
		if counts[key] > 1 {
			c.messages[m].remark = fmt.Sprintf("the last of %d of its kind", counts[key])
		}
	}
}

// addMessage adds the row for a message that was chosen.
func (c *choice) addMessage(m *message, why *reason) {
	step := view.Step{Time: m.sender.at, From: m.sender.host, To: m.to, IsReply: c.clients[m.to] && !c.clients[m.sender.host]}
	step.Text = c.describe(m, why.operation)
	if why.operation != nil {
		step.Request = why.operation.label
	}
	if m.to == "" {
		step.To = "nobody"
	}
	step.IsLost = len(m.receivers) == 0 && m.sender.at < c.Report.VirtualTime
	series := fmt.Sprintln(step.From, step.To, step.Text, step.IsLost)
	if c.clients[step.From] && !slices.ContainsFunc(m.receivers, func(e *event) bool { return len(e.sent) > 0 }) {
		series = fmt.Sprintln(step.From, step.Request, "gets no answer")
	}
	if remarks := m.remarks(step.IsLost, why.remark); len(remarks) > 0 {
		step.Text += " (" + strings.Join(remarks, "; ") + ")"
	}
	r := messageRow(step, why.link)
	if !m.isPassedOn() {
		r.Series = series
	}
	c.rows = append(c.rows, r)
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

func (c *choice) explain(line string) {
	if !slices.Contains(c.legend, line) {
		c.legend = append(c.legend, line)
	}
}

// remarks says what is unusual about a message's way, and whether a sync has preceded it.
func (m *message) remarks(isLost bool, other string) (remarks []string) {
	const prompt = 20 * time.Millisecond
	switch {
	case m.afterSync:
		remarks = append(remarks, "after a sync")
	case m.sender.syncs > 0:
		remarks = append(remarks, "before a sync")
	}
	if isLost {
		remarks = append(remarks, "never arrives")
	}
	for i, e := range m.receivers {
		if i > 0 {
			remarks = append(remarks, fmt.Sprint("arrives again at ", e.at))
		} else if e.at-m.sender.at > prompt {
			remarks = append(remarks, fmt.Sprint("arrives at ", e.at))
		}
	}
	if other != "" {
		remarks = append(remarks, other)
	}
	return remarks
}

// isPassedOn reports whether a message has made its receiver write to its disk, or send to several
// hosts. Otherwise it may be one of many retries.
func (m *message) isPassedOn() bool {
	return slices.ContainsFunc(m.receivers, func(e *event) bool { return e.disk != "" || len(e.sent) > 1 })
}
