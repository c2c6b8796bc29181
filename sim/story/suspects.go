package story

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim/story/timeline"
)

var (
	failure   = regexp.MustCompile(`(^gets|→|;) error |→ no reply$`)
	tableName = regexp.MustCompile(`(?i)\b(?:from|into|update|table(?: if(?: not)? exists)?) ([\w."]+)`)
	rowLock   = regexp.MustCompile(`(?i) for (?:no key )?(?:update|share)\b`)
	condition = regexp.MustCompile(`(?i) where .*?= ?('[^']*'|\d+)`)
	literal   = regexp.MustCompile(`'[^']*'|\b\d+\b`)
	word      = regexp.MustCompile(`[\w-]+`)
)

// An access is what a statement does to the first table that it names.
type access struct {
	sql, verb, table string
}

func (c *Call) access() (a access) {
	if c.Kind != Statement {
		return a
	}
	a.sql, _, _ = strings.Cut(c.Text, arrow)
	a.verb = strings.ToUpper(word.FindString(a.sql))
	if match := tableName.FindStringSubmatch(a.sql); match != nil {
		a.table = match[1]
	}
	return a
}

// gist abbreviates a statement, as in "UPDATE products…".
func (a access) gist() string {
	if a.table == "" {
		return Shorten(a.sql, 40)
	}
	gist := a.verb + " " + a.table + "…"
	if a.verb == "SELECT" {
		gist += rowLock.FindString(a.sql)
	}
	return gist
}

func (a access) writes() bool { return a.verb == "INSERT" || a.verb == "UPDATE" || a.verb == "DELETE" }

// mayChange reports whether a write has the table of a read, and the first value that the read
// looks for.
func (a access) mayChange(read access) bool {
	if !a.writes() || a.table != read.table {
		return false
	}
	key := condition.FindStringSubmatch(read.sql)
	return key == nil || slices.Contains(literal.FindAllString(a.sql, -1), key[1])
}

// markSuspects finds the calls that are likely to explain a failure: those that have failed, those
// with a value that the failure names, and both sides of a race.
func (s *Story) markSuspects() {
	const compared = 300 // the work is quadratic
	for _, c := range s.calls {
		isNamed := slices.ContainsFunc(s.values, func(value string) bool {
			return strings.Contains(c.Text, "'"+value+"'") || c.Kind == request && strings.HasSuffix(c.reply(), ` "`+value+`"`)
		})
		c.conflicts = isNamed && c.From != s.Checker
	}
	markRaces(s.calls[max(len(s.calls)-compared, 0):])
	for _, c := range s.calls {
		c.suspect = c.hasFailed() || c.conflicts
	}
}

// linkCalls gives each call its link to the failure. A request and the calls that it has caused
// stand or fall together. An error counts only if nothing conflicts, and if it does not belong to
// the start-up.
func (s *Story) linkCalls() {
	conflicting := s.operationsThat(func(o *operation) bool { return o.conflicts })
	isInvolved := map[unit]bool{}
	for _, c := range s.calls {
		hasMade := func(o *operation) bool { return o.isOpen(c.From, c.At) && c.At != o.until }
		c.conflicts = c.conflicts || slices.ContainsFunc(conflicting, hasMade)
		if c.conflicts {
			isInvolved[c.unit()] = true
		}
	}
	if len(isInvolved) == 0 {
		for i, c := range s.calls {
			if c.hasFailed() && !s.isHarmless(c, s.calls[:i], s.calls[i+1:]) {
				isInvolved[c.unit()] = true
			}
		}
	}
	for _, c := range s.calls {
		switch {
		case c.Kind == Fault:
			c.link = timeline.Essential
		case isInvolved[c.unit()]:
			c.link = timeline.Direct
		case c.Changes && c.At <= s.horizon:
			c.link = timeline.Indirect
		}
	}
}

// isHarmless reports whether a call has failed before any fault and before any client's call, and
// its host has got over that.
func (s *Story) isHarmless(c *Call, earlier, later []*Call) bool {
	isOfClient := func(other *Call) bool { return slices.Contains(s.Clients, other.root().From) }
	isRecovery := func(other *Call) bool { return other.From == c.From && !other.hasFailed() }
	isStartUp := c.From == s.Preparer || !isOfClient(c) && !slices.ContainsFunc(earlier, isOfClient) && !s.hasFaultWithin(0, c.At)
	return isStartUp && slices.ContainsFunc(later, isRecovery)
}

// markRaces looks for a read without a lock that another unit's write makes stale before the
// reader's unit has ended. It marks the statements with that table in both units.
func markRaces(calls []*Call) {
	accesses, ends := map[*Call]access{}, map[unit]time.Duration{}
	for _, c := range calls {
		accesses[c] = c.access()
		ends[c.unit()], ends[c.transaction()] = c.At, c.At
	}
	for _, read := range calls {
		a := accesses[read]
		if a.verb != "SELECT" || rowLock.MatchString(a.sql) {
			continue
		}
		for _, write := range calls {
			visible := ends[write.transaction()]
			isConcurrent := write.unit() != read.unit() && read.At < visible && visible < ends[read.unit()]
			if !isConcurrent || !accesses[write].mayChange(a) {
				continue
			}
			for _, c := range calls {
				isInvolved := c.unit() == read.unit() || c.unit() == write.unit()
				c.conflicts = c.conflicts || isInvolved && accesses[c].table == a.table
			}
		}
	}
}
