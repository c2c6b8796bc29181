package story

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// chooseCalls takes the calls that are worth showing from the log.
func (s *Story) chooseCalls() {
	s.calls = slices.Clone(s.Calls.calls)
	slices.SortStableFunc(s.calls, func(a, b *Call) int { return cmp.Compare(a.At, b.At) })
	s.omitPolls()
	s.markSuspects()
	s.foldStartUps()
	s.omitIdlePolls()
	s.labelRequests()
	s.linkCalls()
}

// A unit identifies calls that belong together: a request with all that it has caused, or else a
// transaction, or else a single call.
type unit struct {
	call               *Call
	server, connection string
	transaction        int
}

func (c *Call) unit() unit { return c.root().transaction() }

// transaction returns the unit that a call would have without its cause.
func (c *Call) transaction() unit {
	if c.Transaction == 0 {
		return unit{call: c}
	}
	return unit{server: c.To, connection: c.Connection, transaction: c.Transaction}
}

// groupBy returns the elements of each key, in the order of their first elements.
func groupBy[E any, K comparable](elements []E, key func(E) K) (groups [][]E) {
	indexes := map[K]int{}
	for _, element := range elements {
		own := key(element)
		i, exists := indexes[own]
		if !exists {
			i = len(groups)
			indexes[own] = i
			groups = append(groups, nil)
		}
		groups[i] = append(groups[i], element)
	}
	return groups
}

func (s *Story) omit(calls []*Call) {
	omitted := map[*Call]bool{}
	for _, c := range calls {
		omitted[c] = true
	}
	s.calls = slices.DeleteFunc(s.calls, func(c *Call) bool { return omitted[c] })
}

// omitPolls leaves out the units that change nothing, and get the same results as when their host
// last asked. A single call stays if its host next does something else, which may depend on it.
func (s *Story) omitPolls() {
	type poll struct {
		results string
		shown   *Call // the last call of the first unit with them
	}
	latest := map[string]poll{} // by the text without results
	var omitted []*Call
	units := groupBy(s.calls, (*Call).unit)
	for i, calls := range units {
		if !s.isPoll(calls) {
			continue
		}
		host := calls[0].From
		text, results := host, ""
		for _, c := range calls {
			if c.Kind != Delay {
				question, result, _ := strings.Cut(c.Text, arrow)
				text += "\n" + c.To + question
				results += "\n" + result + c.reply()
			}
		}
		next := slices.IndexFunc(units[i+1:], func(later []*Call) bool { return later[0].From == host })
		leadsOn := len(calls) == 1 && next >= 0 && !s.isPoll(units[i+1+next])
		switch before := latest[text]; {
		case before.shown == nil || before.results != results:
			latest[text] = poll{results, calls[len(calls)-1]}
		case !leadsOn:
			before.shown.repeats++
			omitted = append(omitted, calls...)
		}
	}
	s.omit(omitted)
}

func (s *Story) isPoll(calls []*Call) bool {
	isInput := calls[0].Kind == request && slices.Contains(s.Clients, calls[0].From)
	matters := func(c *Call) bool { return c.Changes || c.Kind == Fault || c.Kind == Wait }
	return !isInput && !slices.ContainsFunc(calls, matters)
}

var emptyResult = regexp.MustCompile(`→ (no rows|[A-Z]+ 0)$|^[^→]*$`)

// omitIdlePolls leaves out the units in which a server has looked for work, and found none, if
// the story has requests to tell of.
func (s *Story) omitIdlePolls() {
	if !slices.ContainsFunc(s.calls, func(c *Call) bool { return c.Cause != nil }) {
		return
	}
	isBusy := map[unit]bool{}
	latest := map[string]*Call{} // of each host, without a cause
	for _, c := range s.calls {
		if c.Kind == Delay {
			continue
		}
		isIdle := c.Kind == Statement && !c.suspect && !c.Changes && emptyResult.MatchString(c.Text)
		isBusy[c.unit()] = isBusy[c.unit()] || !isIdle || c.From == s.Checker || slices.Contains(s.Clients, c.From)
		if c.Cause != nil {
			continue
		}
		if before := latest[c.From]; before != nil && before.Transaction == 0 && !isIdle && before.access().verb == "SELECT" {
			isBusy[before.unit()] = true // the host may act on what it has not found
		}
		latest[c.From] = c
	}
	s.calls = slices.DeleteFunc(s.calls, func(c *Call) bool { return !isBusy[c.unit()] })
}

var migration = regexp.MustCompile(`(?i)^(create|alter|drop|grant) |migrat|db_version`)

// foldStartUps replaces the calls of Test.Prepare, and the migrations of each boot, with a summary.
// It leaves those that may have caused the failure.
func (s *Story) foldStartUps() {
	type boot struct {
		host   string
		number int
	}
	for _, calls := range groupBy(s.calls, func(c *Call) boot { return boot{c.root().From, c.root().boot} }) {
		first := calls[0]
		if first.From != s.Preparer {
			calls = leadingMigrations(calls)
		}
		if len(calls) < 3 || slices.Contains(s.Clients, first.From) {
			continue
		}
		last := calls[len(calls)-1]
		isStruck := s.hasFaultWithin(first.At, last.At+5*time.Millisecond) // one more statement may have been under way
		isSuspect := slices.ContainsFunc(calls, func(c *Call) bool { return c.suspect && !isProbe(c, last) })
		if isStruck || isSuspect || last == s.calls[len(s.calls)-1] {
			continue
		}
		s.omit(calls[1:])
		text := fmt.Sprintf("starts up with %d calls, until %v", len(calls), last.At)
		*first = Call{Kind: summary, At: first.At, From: first.From, To: first.To, Text: text}
	}
}

// isProbe reports whether a tool has found that its table of versions is missing, and has gone on.
func isProbe(c, last *Call) bool { return c != last && strings.Contains(c.Text, "error 42P01") }

// leadingMigrations returns a boot's first calls, up to the last that belongs to a migration.
func leadingMigrations(calls []*Call) []*Call {
	end := 0
	for i, c := range calls {
		if i > 0 && c.At-calls[i-1].At > time.Second {
			break
		}
		finishes := end > 0 && (c.unit() == calls[end-1].unit() || i == end && strings.Contains(c.Text, "advisory_unlock"))
		if finishes || c.Kind == Statement && migration.MatchString(c.Text) {
			end = i + 1
		}
	}
	return calls[:end]
}

func (s *Story) hasFaultWithin(from, until time.Duration) bool {
	return slices.ContainsFunc(s.faults, func(at time.Duration) bool { return from <= at && at <= until })
}

// labelRequests names the requests that have caused calls.
func (s *Story) labelRequests() {
	n := 0
	for _, calls := range groupBy(s.calls, (*Call).root) {
		if len(calls) == 1 {
			continue
		}
		calls[0].root().label = label(n)
		n++
	}
}

// repetitions returns the remark for a call that stands for further ones.
func (c *Call) repetitions() string {
	if c.repeats == 0 {
		return ""
	}
	return fmt.Sprintf(" (%d times)", 1+c.repeats)
}
