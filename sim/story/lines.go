package story

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/sim/story/timeline"
)

// CallLines returns the calls as text. It abbreviates them if they would need more lines than there
// is room for.
func (s *Story) CallLines(room int) (lines []timeline.Line) {
	hasOneServer := s.hasOneServer()
	calls := slices.DeleteFunc(mergeWaits(s.calls), func(c *Call) bool { return s.isRedundant(c, hasOneServer) })
	if len(calls) <= room {
		for _, c := range calls {
			lines = append(lines, s.lineOf(c, c.indentation()+c.subject()+c.sentence()))
		}
		return lines
	}
	// The message of the failure says what the checker has read.
	calls = slices.DeleteFunc(calls, func(c *Call) bool { return c.From == s.Checker && c.Kind == Statement && !c.suspect && !c.Changes })
	for _, row := range s.fold(calls) {
		lines = append(lines, s.abbreviate(row))
	}
	slices.SortStableFunc(lines, func(a, b timeline.Line) int { return cmp.Compare(a.At, b.At) })
	return lines
}

func (s *Story) lineOf(c *Call, text string) timeline.Line {
	line := timeline.Line{At: c.At, Text: text, Gist: text, Link: c.link}
	if c.root().From == s.Checker && !c.conflicts {
		line.Series = c.To + withoutNumbers(c.sentence())
	}
	return line
}

// isRedundant reports whether the times or the history of a report already show a call. The history
// does not say which of several servers has answered.
func (s *Story) isRedundant(c *Call, hasOneServer bool) bool {
	isInHistory := len(s.Requests) > 0 && s.isOfTest(c.From) && c.Connection == "" && c.label == ""
	namesServer := !hasOneServer && (c.conflicts || s.isShrunk() && c.From != s.Checker)
	return c.Kind == Delay || isInHistory && !namesServer
}

func (s *Story) isOfTest(host string) bool {
	return host == s.Checker || slices.Contains(s.Clients, host)
}

// hasOneServer reports whether the test's own hosts send all their requests to one host.
func (s *Story) hasOneServer() bool {
	servers := map[string]bool{}
	for _, c := range s.calls {
		if c.Kind == request && s.isOfTest(c.From) {
			servers[c.To] = true
		}
	}
	return len(servers) <= 1
}

// mergeWaits makes each wait for a lock a remark of its statement, if that has succeeded.
func mergeWaits(calls []*Call) (merged []*Call) {
	calls = slices.Clone(calls)
	for i, c := range calls {
		if c.Kind == Wait {
			later := calls[i+1:]
			next := slices.IndexFunc(later, func(l *Call) bool { return l.Connection == c.Connection && l.To == c.To })
			if next >= 0 && later[next].Kind == Statement && !later[next].hasFailed() {
				statement := *later[next]
				statement.Text += waited + c.Text[strings.LastIndex(c.Text, " for a lock of "):]
				later[next] = &statement
				continue
			}
		}
		merged = append(merged, c)
	}
	return merged
}

const waited = ", after waiting"

// fold divides the calls into rows. A minor statement joins the next call of its connection and
// request, so all other calls keep their order.
func (s *Story) fold(calls []*Call) (rows [][]*Call) {
	const longestRow = 7
	type actor struct {
		cause            *Call
		host, connection string
	}
	latest := map[actor]string{} // the connection, with which calls to other hosts count
	actorOf := func(c *Call) actor {
		a := actor{cause: c.Cause, host: c.From}
		latest[a] = cmp.Or(c.Connection, latest[a])
		a.connection = latest[a]
		return a
	}
	for _, own := range groupBy(calls, actorOf) {
		start := 0
		for i, c := range own {
			joinsNext := i+1 < len(own) && i+1-start < longestRow && s.canJoin(c, own[i+1])
			if !joinsNext {
				rows = append(rows, own[start:i+1])
				start = i + 1
			}
		}
	}
	return rows
}

func (s *Story) canJoin(c, next *Call) bool {
	if next.Kind == request || s.hasFaultWithin(c.At, next.At) {
		return false
	}
	isBackground := c.Cause == nil && c.Kind == command && next.Transaction != 0 && next.access().verb != "BEGIN"
	return s.isMinor(c) || isBackground && !c.suspect
}

// isMinor reports whether a statement may be abbreviated.
func (s *Story) isMinor(c *Call) bool {
	verb := c.access().verb
	isInside := c.Transaction != 0 && verb != "COMMIT" && verb != "ROLLBACK" && !c.Changes
	return c.Kind == Statement && !c.suspect && isInside
}

// abbreviate returns the line for a row, at the time of its last call.
func (s *Story) abbreviate(row []*Call) timeline.Line {
	var parts []string
	for i, c := range row {
		text := c.sentence()
		if s.isMinor(c) && len(row) > 1 {
			text = c.access().gist()
		}
		if i == 0 || c.subject() != row[i-1].subject() {
			text = c.subject() + text
		}
		parts = append(parts, text)
	}
	last := row[len(row)-1]
	return s.lineOf(last, last.indentation()+strings.Join(parts, "; "))
}

// indentation returns the label of a call's request, and two spaces for each cause.
func (c *Call) indentation() string {
	switch {
	case c.Cause != nil:
		return c.Cause.indentation() + "  "
	case c.label != "":
		return c.label + " "
	}
	return ""
}

func (c *Call) subject() string {
	if c.Kind == request || c.Kind == summary {
		return c.From + " "
	}
	return c.To + ": " + c.caller() + " "
}

func (c *Call) sentence() string {
	text := c.Text
	if c.Kind == request {
		text += arrow + c.reply()
	}
	if c.label != "" && c.end() != c.At {
		text += fmt.Sprint(", at ", c.end())
	}
	return text + c.repetitions()
}
