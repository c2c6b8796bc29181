package story

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// A choice links the messages and the events of a trace to the failure.
type choice struct {
	*Story
	format payloadFormat
	// messages has those that are directly linked, each with the operation for which it was sent, or nil.
	messages map[*message]*operation
	// events has those that have sent or received such a message.
	events map[*event]bool
	// followed has the operations with a label.
	followed []*operation
	// past has, for each host, the last of its events that precedes the failure.
	past map[string]*event
	// reporting has the hosts that report their attempts, which then stand for their messages.
	reporting map[string]bool
	clients   map[string]bool
	// prompt is the longest that a message takes without being late.
	prompt time.Duration
}

// addTrace adds the rows for the messages and the events.
func (s *Story) addTrace() {
	s.Trace.Chunk()
	c := &choice{
		Story: s, format: guessFormat(s.Trace.messages), messages: map[*message]*operation{}, events: map[*event]bool{},
		past: map[string]*event{}, reporting: map[string]bool{}, clients: map[string]bool{}, prompt: s.Trace.promptness(),
	}
	for _, o := range s.operations {
		c.clients[o.Host] = true
		c.reporting[o.Host] = c.reporting[o.Host] || len(o.Attempts) > 0
	}
	c.followed = s.operationsThat(func(o *operation) bool { return o.label != "" })
	// A message with several operations belongs to the first, so those that conflict come first.
	slices.SortStableFunc(c.followed, func(a, b *operation) int { return cmp.Compare(b.link(), a.link()) })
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
	c.findPast()
	c.addRows()
}

// findPast finds the events that have happened before the failure, in Lamport's sense. The failure
// shows in the host that has panicked, or in the operations that a checker blames. Any other check
// may have looked at every host.
func (c *choice) findPast() {
	blamed := c.operationsThat(func(o *operation) bool { return o.conflicts && slices.Contains(c.Unexplained, o.ID) })
	showsFailure := func(e *event) bool {
		if c.Failure != nil && c.Failure.Verdict == sim.Crashed && c.Failure.Host != "" {
			return e.host == c.Failure.Host
		}
		return len(blamed) == 0 || slices.ContainsFunc(blamed, func(o *operation) bool { return o.isOpen(e.host, e.at) })
	}
	include := func(e *event) {
		if e != nil && !c.isPast(e) {
			c.past[e.host] = e
		}
	}
	for _, e := range slices.Backward(c.Trace.events) {
		if e.at <= c.horizon && showsFailure(e) {
			include(e)
		}
		if c.isPast(e) {
			include(e.cause)
			for _, m := range e.received {
				include(m.sender)
			}
		}
	}
}

func (c *choice) isPast(e *event) bool {
	return c.past[e.host] != nil && e.index <= c.past[e.host].index
}

// precedes reports whether a message, or its absence, can have led to the failure.
func (c *choice) precedes(m *message) bool {
	last := c.past[m.to]
	return c.isPast(m.sender) || last != nil && m.sender.index < last.index
}

// choose links a message directly, for an operation that may be nil. The first operation stays.
func (c *choice) choose(m *message, o *operation) {
	for _, e := range append([]*event{m.sender}, m.receivers...) {
		c.events[e] = true
	}
	if c.messages[m] == nil {
		c.messages[m] = o
	}
}

// followBack chooses the chain of messages that has led to an event since a time.
func (c *choice) followBack(e *event, since time.Duration, o *operation) {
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
		if o != nil && m.sender.at < o.Call {
			o = nil // the message is left over from an earlier operation
		}
		c.choose(m, o)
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
			c.choose(m, o)
		}
	}
}

// followContent chooses the messages that pass an operation on, such as to a replica.
func (c *choice) followContent(o *operation) {
	for _, m := range c.Trace.messages {
		isBetweenServers := !c.clients[m.sender.host] && !c.clients[m.to]
		if at := m.sender.at; isBetweenServers && o.Call <= at && at <= c.horizon && o.isIn(m.data) {
			c.choose(m, o)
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
			c.choose(m, o)
			c.followBack(m.sender, o.Call, o)
		}
	}
}

// answers reports whether a message to a client is for an operation: the only open one, or the one
// whose request it answers at once.
func (c *choice) answers(m *message, o *operation) bool {
	isOther := func(other *operation) bool { return other != o && other.isOpen(m.to, m.sender.at) }
	isRequest := func(request *message) bool { return c.messages[request] == o }
	return !slices.ContainsFunc(c.operations, isOther) || slices.ContainsFunc(m.sender.received, isRequest)
}

// followEvents chooses the messages around the event that has failed, and around each event in which
// a host has gone down.
func (c *choice) followEvents() {
	for _, e := range c.Trace.events {
		switch {
		case e.hasFailed && e.host != "":
			c.events[e] = true
			c.followBack(e, 0, nil)
		case e.at <= c.horizon && e.fate != "" && e.action.IsEvent():
			var o *operation
			for _, m := range slices.Concat(e.received, e.sent) {
				c.choose(m, o)
				o = c.messages[m]
			}
		}
	}
}
