package story

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/story/timeline"
	"github.com/ember-cluster/ember/sim/view"
)

// An operation is a client's request with its part in the failure. The story assumes the usual
// order of its words: a verb, a key and values.
type operation struct {
	view.Request
	arguments []string // the words after the verb
	// until is when it has returned, or else when its host has begun the next one.
	until time.Duration
	// conflicts is set if the failure is about this operation.
	conflicts bool
	// label is set if the story shows its messages.
	label string
	// payload is the message in which the client has first sent it, if the story has a label for it.
	payload []byte
	isShown bool // a row has the payload in full
}

func (o *operation) key() string {
	if len(o.arguments) == 0 {
		return ""
	}
	return o.arguments[0]
}

func (o *operation) hasReturned() bool {
	return o.Outcome == view.Answered || o.Outcome == view.Refused
}

// isOpen reports whether a host works on the operation at a time.
func (o *operation) isOpen(host string, at time.Duration) bool {
	return o.Host == host && o.Call <= at && at <= o.until
}

// isPerformed reports whether one of a host's operations shows everything about its input. A busy
// client may have performed that later.
func isPerformed(in sim.Input, operations []*operation) bool {
	first, _ := slices.BinarySearchFunc(operations, in.At, func(o *operation, at time.Duration) int { return cmp.Compare(o.Call, at) })
	words := strings.TrimSpace(strings.Join(in.Args, " "))
	return slices.ContainsFunc(operations[first:], func(o *operation) bool {
		isMissing := func(arg string) bool { return !strings.Contains(o.Operation.Request, arg) }
		return o.Operation.Request == words || o.Call == in.At && !slices.ContainsFunc(in.Args, isMissing)
	})
}

// The parts of a failure's text that refer to operations and values.
var (
	citedOperation = regexp.MustCompile(`\boperation (\d+)\b`)
	expectedState  = regexp.MustCompile(`from the state (.*), the following`)
)

// findConflicts marks the operations that the failure is about.
func (s *Story) findConflicts() {
	for _, r := range s.Requests {
		o := &operation{Request: r, until: r.Return}
		if words := strings.Fields(r.Operation.Request); len(words) > 0 {
			o.arguments = words[1:]
		}
		s.operations = append(s.operations, o)
	}
	slices.SortStableFunc(s.operations, func(a, b *operation) int { return cmp.Compare(a.Call, b.Call) })
	next := map[string]time.Duration{}
	for _, o := range slices.Backward(s.operations) {
		if !o.hasReturned() {
			o.until = cmp.Or(next[o.Host], sim.Never)
		}
		next[o.Host] = o.Call
	}
	if len(s.Unexplained) > 0 {
		s.markUnexplained()
	} else {
		s.markCited()
	}
	s.labelOperations()
}

// markUnexplained marks the operations that a checker blames, and the writes of the values that
// these should have read and have read instead.
func (s *Story) markUnexplained() {
	var requests, replies, expected string
	var last time.Duration
	for _, o := range s.operations {
		if o.conflicts = slices.Contains(s.Unexplained, o.ID); o.conflicts {
			requests += " " + o.Operation.Request
			replies += " " + o.Reply
			last = max(last, o.Call, o.Return)
		}
	}
	if requests == "" { // their hosts are down
		return
	}
	s.horizon = last
	if match := expectedState.FindStringSubmatch(s.failure); match != nil {
		expected = match[1]
	}
	const mostWrites = 4
	for _, o := range slices.Backward(s.operations) {
		i := slices.IndexFunc(o.arguments, func(value string) bool {
			return hasWord(expected, value) != hasWord(replies, value) && !hasWord(requests, value)
		})
		if i >= 0 && o.Call <= s.horizon && len(s.values) < mostWrites {
			o.conflicts = true
			s.values = append(s.values, o.arguments[i])
		}
	}
}

// markCited marks the operations that the failure's text names, and the last one with each of their
// keys, which has probably shown the harm.
func (s *Story) markCited() {
	s.values = namesIn(s.failure)
	var ids []string
	for _, match := range citedOperation.FindAllStringSubmatch(s.failure, -1) {
		ids = append(ids, match[1])
	}
	quoted, last := map[string]*operation{}, map[string]*operation{} // the last by request, and by key
	for _, o := range s.operations {
		o.conflicts = slices.Contains(ids, strconv.Itoa(o.ID))
		isQuoted := len(o.arguments) > 0 && hasWord(s.failure, o.Operation.Request)
		if isQuoted {
			quoted[o.Operation.Request] = o
		}
		if o.conflicts || isQuoted || last[o.key()] != nil {
			last[o.key()] = o
		}
	}
	for _, o := range s.operations {
		o.conflicts = o.conflicts || quoted[o.Operation.Request] == o || last[o.key()] == o
	}
}

// mostFollowed is the number of operations whose messages a story can show. Each costs several
// passes over the trace.
const mostFollowed = 26

// isShrunk reports whether the operations are so few that the failure probably needs them all.
func (s *Story) isShrunk() bool { return len(s.operations) <= mostFollowed }

// labelOperations chooses the operations whose messages the story shows: all of a shrunk run, or else
// the last that conflict, or else the last that a stall has left without a reply.
func (s *Story) labelOperations() {
	if s.Calls != nil { // the labels name the calls
		return
	}
	followed := s.operationsThat(func(o *operation) bool { return o.conflicts || s.isShrunk() })
	if len(followed) == 0 && s.Report.Verdict == sim.Stalled {
		followed = s.operationsThat(func(o *operation) bool { return !o.hasReturned() })
	}
	for i, o := range followed[max(len(followed)-mostFollowed, 0):] {
		o.label = label(i)
	}
}

// link returns the link of an operation's messages.
func (o *operation) link() timeline.Link {
	if o.conflicts || !o.hasReturned() {
		return timeline.Direct
	}
	return timeline.Needed
}

func (s *Story) operationsThat(holds func(*operation) bool) []*operation {
	return slices.DeleteFunc(slices.Clone(s.operations), func(o *operation) bool { return !holds(o) })
}

// label returns the name of a request: A to Z, A2 and so on.
func label(n int) string {
	const letters = 26
	name := string(rune('A' + n%letters))
	if n >= letters {
		name += fmt.Sprint(1 + n/letters)
	}
	return name
}

// addOperations adds a row for each operation. One with a label also gets rows for its attempts.
func (s *Story) addOperations() {
	keys := map[string]bool{}
	for _, o := range s.operations {
		keys[o.key()] = keys[o.key()] || o.conflicts
	}
	for _, o := range s.operations {
		request := o.Request
		request.Operation.Request, request.Reply = Shorten(request.Operation.Request, width), Shorten(request.Reply, width)
		gist := fmt.Sprintln(o.Host, o.Operation.Request, o.Outcome, o.Reply)
		r := row{Line: timeline.Line{At: o.Call, Text: request.String(), Gist: gist}}
		r.step = view.Step{Time: o.Call, To: o.Host, Request: o.label}
		r.step.Text, r.step.Result, _ = strings.Cut(r.Text, arrow)
		r.isTextOnly = s.hasCalls(o)
		switch {
		case o.conflicts:
			r.Link, r.step.Tone = timeline.Essential, view.Worried
		case o.Host == s.Checker:
			r.Series = withoutNumbers(r.Gist)
		case o.label != "", s.isShrunk():
			r.Link = timeline.Direct
		case keys[o.key()] && o.Call <= s.horizon:
			r.Link = timeline.Indirect
		case s.Trace != nil:
			r.Series = "other operations"
		}
		if o.label != "" {
			r.Text, r.Gist = o.label+" "+r.Text, o.label
		}
		s.rows = append(s.rows, r)
		if o.label != "" {
			s.addAttempts(o)
		}
	}
}

// hasCalls reports whether an operation's host has made a call while that was open.
func (s *Story) hasCalls(o *operation) bool {
	first, _ := slices.BinarySearchFunc(s.calls, o.Call, func(c *Call, at time.Duration) int { return cmp.Compare(c.At, at) })
	next := slices.IndexFunc(s.calls[first:], func(c *Call) bool { return c.From == o.Host || c.At > o.until })
	return next >= 0 && s.calls[first+next].At <= o.until
}

// addAttempts adds the attempts that a client reports, with their redirects and the reply.
func (s *Story) addAttempts(o *operation) {
	for _, a := range o.Attempts {
		text := Shorten(o.Operation.Request, width)
		step := view.Step{Time: a.At, From: o.Host, To: a.To, Text: text, Result: s.nameAddresses(a.Answer), Request: o.label}
		r := messageRow(step, o.link())
		r.Series = r.Gist
		s.rows = append(s.rows, r)
	}
	if last := len(o.Attempts) - 1; last >= 0 && o.Outcome == view.Answered {
		text := Shorten(o.Reply, width)
		step := view.Step{Time: o.Return, From: o.Attempts[last].To, To: o.Host, Text: text, Request: o.label, IsReply: true}
		s.rows = append(s.rows, messageRow(step, o.link()))
	}
}

// width is the most characters of a request, a reply or a message that a row shows.
const width = 200

// messageRow returns the row for an arrow.
func messageRow(step view.Step, link timeline.Link) row {
	step.Connection = step.From + arrow + step.To + ":"
	text := step.Connection + " " + step.Text
	if step.Result != "" {
		text += arrow + step.Result
	}
	if step.Request != "" {
		text = step.Request + "   " + text
	}
	return row{Line: timeline.Line{At: step.Time, Text: text, Gist: text, Link: link}, step: step}
}

// namesIn returns the words of a failure that are probably values: those with a digit or in
// capitals.
func namesIn(failure string) []string {
	return slices.DeleteFunc(word.FindAllString(failure, -1), func(w string) bool {
		return !strings.ContainsAny(w, "0123456789") && w != strings.ToUpper(w)
	})
}

// hasWord reports whether a text has a word other than as a part of a longer one, or of an
// operation's number.
func hasWord(text, word string) bool {
	continues := func(i int) bool {
		if i < 0 || i >= len(text) {
			return false
		}
		c := text[i]
		return '0' <= c && c <= '9' || 'a' <= c|0x20 && c|0x20 <= 'z' || c == '#' || c == '-'
	}
	for start := 0; word != ""; start++ {
		i := strings.Index(text[start:], word)
		if i < 0 {
			break
		}
		if start += i; !continues(start-1) && !continues(start+len(word)) {
			return true
		}
	}
	return false
}
