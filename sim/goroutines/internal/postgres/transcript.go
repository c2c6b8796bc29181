package postgres

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/sim/story"
)

// A transcript follows both directions of a connection, and turns each statement and its result
// into a line of the story. It never affects the run.
type transcript struct {
	prepared map[string]*statement
	portals  map[string]*execution
	// pending has the client's messages that the server has yet to answer, in order.
	pending []request
	unread  []byte // the start of a reply

	inTransaction bool
	transactions  int    // that have begun
	blockers      string // the names of the sessions whose locks it waits for
	hasCommitted  bool   // a write, which no line has told yet
}

type statement struct {
	sql                 string
	parameters, columns []int64 // their types, where known
}

// An execution is a statement with its parameters, and its result so far.
type execution struct {
	*statement
	values                      [][]byte
	valueFormats, columnFormats []int64

	rows    []string // the first few
	count   int
	results []string // one for each statement of a Query
}

type request struct {
	kind byte
	*execution
}

func newTranscript() *transcript {
	return &transcript{prepared: map[string]*statement{}, portals: map[string]*execution{}}
}

func (t *transcript) readRequest(m message) {
	e := &execution{statement: &statement{}}
	switch m.kind {
	case 'Q':
		e.sql = m.body.text()
	case 'P':
		t.prepared[m.body.text()] = e.statement
		e.sql, e.parameters = m.body.text(), m.body.numbers(4)
	case 'B':
		t.portals[m.body.text()] = e
		e = t.findStatement(e, m.body.text())
		e.valueFormats, e.values, e.columnFormats = m.body.numbers(2), readValues(&m.body), m.body.numbers(2)
		return
	case 'D':
		if m.body.number(1) == 'S' {
			e = t.findStatement(e, m.body.text())
		} else {
			e = t.findPortal(e, m.body.text())
		}
	case 'E':
		e = t.findPortal(e, m.body.text())
	case 'S', 'F':
	default:
		return
	}
	t.pending = append(t.pending, request{m.kind, e})
}

// findStatement sets the statement of e, if the client has prepared one with that name.
func (t *transcript) findStatement(e *execution, name string) *execution {
	if s := t.prepared[name]; s != nil {
		e.statement = s
	}
	return e
}

func (t *transcript) findPortal(otherwise *execution, name string) *execution {
	if e := t.portals[name]; e != nil {
		return e
	}
	return otherwise
}

const committedSuffix = ", committed"

// readReplies returns a line for each statement that the output of a turn completes.
func (t *transcript) readReplies(output []byte, committed bool) (lines []string) {
	t.unread = append(t.unread, output...)
	for m := range messages(&t.unread) {
		if line := t.readReply(m); line != "" {
			lines = append(lines, line)
		}
	}
	// A statement outside a transaction commits before its reply is sent.
	if t.hasCommitted = t.hasCommitted || committed; t.hasCommitted && len(lines) > 0 {
		if last := &lines[len(lines)-1]; !strings.EqualFold(*last, "commit") {
			*last += committedSuffix
		}
		t.hasCommitted = false
	}
	return lines
}

func (t *transcript) readReply(m message) (line string) {
	if m.kind == 'A' {
		m.body.number(4)
		return fmt.Sprintf("is notified on %q: %.80q", m.body.text(), m.body.text())
	}
	if len(t.pending) == 0 {
		if m.kind == 'E' {
			return "gets " + readFailure(m.body).String()
		}
		return ""
	}
	r, isAnswered := t.pending[0], false
	switch m.kind {
	case '1':
		isAnswered = r.kind == 'P'
	case 't':
		r.parameters = m.body.numbers(4)
	case 'T', 'n':
		r.columns, isAnswered = readColumnTypes(m.body), r.kind == 'D'
	case 'D':
		r.addRow(readValues(&m.body))
	case 'C', 's', 'I':
		r.complete(m.body.text())
		if isAnswered = r.kind == 'E'; isAnswered {
			line = r.finish()
		}
	case 'E':
		return t.fail(readFailure(m.body))
	case 'Z':
		t.inTransaction, isAnswered = m.body.number(1) != 'I', true
		line = r.finish()
	}
	if isAnswered {
		t.pending = t.pending[1:]
	}
	return line
}

// fail returns the line for an error. The server then skips all messages up to the next Sync.
func (t *transcript) fail(f failure) (line string) {
	isLast := func(r request) bool { return r.kind == 'S' || r.kind == 'Q' || r.kind == 'F' }
	culprit := t.pending[0]
	if i := slices.IndexFunc(t.pending, func(r request) bool { return r.kind != 'D' }); i >= 0 {
		culprit = t.pending[i]
	}
	for len(t.pending) > 0 && !isLast(t.pending[0]) {
		t.pending = t.pending[1:]
	}
	if culprit.sql == "" {
		return "gets " + f.String()
	}
	culprit.results = append(culprit.results, f.String())
	return culprit.finish()
}

// running names the statement that is being executed, unless several are under way.
func (t *transcript) running() string {
	if t == nil {
		return ""
	}
	started := slices.DeleteFunc(slices.Clone(t.pending), func(r request) bool { return r.kind != 'E' && r.kind != 'Q' })
	if len(started) != 1 {
		return ""
	}
	return " in [" + started[0].text() + "]"
}

func (t *transcript) isIdle() bool { return !t.inTransaction && len(t.pending) == 0 }

func readColumnTypes(f fields) (types []int64) {
	for n := f.count(); n > 0 && len(f) > 0; n-- {
		f.text()
		f.bytes(6) // the table and its column
		types = append(types, f.number(4))
		f.bytes(8) // the size, the modifier and the format
	}
	return types
}

func (e *execution) addRow(values [][]byte) {
	const shownRows, width = 3, 60
	if e.count++; e.count > shownRows {
		return
	}
	row := strings.Join(formatValues(values, e.columns, e.columnFormats), ", ")
	if len(values) > 1 {
		row = "(" + story.Shorten(row, width) + ")"
	}
	e.rows = append(e.rows, row)
}

// complete records the end of a statement, whose tag is like "UPDATE 1".
func (e *execution) complete(tag string) {
	result := tag
	switch {
	case e.count > len(e.rows):
		result = fmt.Sprintf("%s and %d more rows", strings.Join(e.rows, ", "), e.count-len(e.rows))
	case e.count > 0:
		result = strings.Join(e.rows, ", ")
	case tag == "SELECT 0":
		result = "no rows"
	}
	if result != "" {
		e.results = append(e.results, result)
	}
	e.rows, e.count = nil, 0
}

// finish returns the execution's line, or "" if it has no result.
func (e *execution) finish() string {
	const width = 240
	if len(e.results) == 0 {
		return ""
	}
	text, result := e.text(), story.Shorten(strings.Join(e.results, "; "), width)
	e.results = nil
	if verb, _, _ := strings.Cut(strings.TrimSuffix(text, ";"), " "); strings.EqualFold(verb, result) { // such as BEGIN
		return text
	}
	return text + " → " + result
}

var placeholder = regexp.MustCompile(`\$\d+`)

// text returns the statement on one line, with its parameters in their places.
func (e *execution) text() string {
	const width = 200
	values := formatValues(e.values, e.parameters, e.valueFormats)
	sql := condense(e.sql, func(constant string) string { return constant })
	return story.Shorten(placeholder.ReplaceAllStringFunc(sql, func(name string) string {
		if n, _ := strconv.Atoi(name[1:]); n >= 1 && n <= len(values) {
			return values[n-1]
		}
		return name
	}), width)
}
