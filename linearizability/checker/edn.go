package checker

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"time"
	"unicode/utf8"
)

// A Keyword is an EDN keyword, without the colon: [WriteEDN] writes Keyword("txn") as :txn.
type Keyword string

// Named is an operation in Jepsen's terms.
type Named struct {
	// F is the function, written as :f.
	F Keyword
	// Value is written as :value. It must be nil, a Keyword, a string, an int, an int64, a bool, or
	// a []any of these.
	Value any
}

// WriteEDN writes history in the format that Jepsen's tools read, with one map for each call and
// each return:
//
//	{:index 0, :time 1000, :process 0, :type :invoke, :f :write, :value "a"}
//	{:index 1, :time 5000, :process 0, :type :ok, :f :write, :value "a"}
//
// The name function receives an operation's index in history and returns what to write for its
// call, what to write for its return, and its outcome. A Jepsen process performs one operation at a
// time, so a client with concurrent operations becomes several processes.
func WriteEDN(out io.Writer, history []Operation, name func(number int) (called, returned Named, end Outcome)) error {
	lines := ednLines{processes: map[int][]int{}}
	for i := range history {
		called, returned, end := name(i)
		lines.add(&history[i], called, returned, ednOutcomes[end])
	}
	return lines.write(out)
}

// WriteEDN is like the function [WriteEDN]. The name function converts an operation. Its output
// argument is nil for the call, and also for the return unless the outcome is OK.
func (m Model[S, I, O]) WriteEDN(out io.Writer, history []Invocation[I, O], name func(input I, output *O) Named) error {
	return WriteEDN(out, m.operations(history), func(number int) (called, returned Named, end Outcome) {
		o := &history[number]
		called = name(o.Input, nil)
		returned = called
		if o.Outcome == OK {
			returned = name(o.Input, &o.Output)
		}
		return called, returned, o.Outcome
	})
}

// ednLine is the call or the return of an operation.
type ednLine struct {
	at        time.Duration
	returns   bool
	operation int // index in the history
	client    int
	kind      Keyword
	Named
}

// ednLines collects the lines of a history.
type ednLines struct {
	lines     []ednLine
	count     int           // number of operations
	processes map[int][]int // idle processes, by client
	next      int           // next unused process number
}

// ednOutcomes maps outcomes to Jepsen's :type values.
var ednOutcomes = [...]Keyword{OK: "ok", Failed: "fail", Unknown: "info", Applied: "info"}

// add adds an operation's two lines. An operation without a reply returns at the end of the
// history.
func (l *ednLines) add(o *Operation, called, returned Named, end Keyword) {
	at := o.Return
	if end == "info" {
		at = Never
	}
	l.lines = append(l.lines, ednLine{o.Call, false, l.count, o.Client, "invoke", called}, ednLine{at, true, l.count, o.Client, end, returned})
	l.count++
}

// write writes the lines in time order. At the same instant calls precede returns, because such
// operations overlap.
func (l *ednLines) write(out io.Writer) error {
	slices.SortStableFunc(l.lines, func(a, b ednLine) int { return cmp.Or(cmp.Compare(a.at, b.at), compareBool(a.returns, b.returns)) })
	buffered := bufio.NewWriter(out)
	processes := make([]int, l.count)
	last := time.Duration(0)
	for index, line := range l.lines {
		if line.at != Never {
			last = line.at
		}
		process := &processes[line.operation]
		if free := l.processes[line.client]; !line.returns && len(free) > 0 {
			*process, l.processes[line.client] = free[len(free)-1], free[:len(free)-1]
		} else if !line.returns {
			*process = l.next
			l.next++
		} else if line.kind != "info" { // Jepsen never reuses a process after :info.
			l.processes[line.client] = append(free, *process)
		}
		text := fmt.Appendf(nil, "{:index %d, :time %d, :process %d, :type :%s, :f :%s, :value ", index, int64(last), *process, line.kind, line.F)
		text, err := appendEDN(text, line.Value)
		if err != nil {
			return err
		}
		if _, err := buffered.Write(append(text, "}\n"...)); err != nil {
			return err
		}
	}
	return buffered.Flush()
}

// appendEDN appends the EDN form of value.
func appendEDN(text []byte, value any) ([]byte, error) {
	switch v := value.(type) {
	case nil:
		return append(text, "nil"...), nil
	case bool:
		return strconv.AppendBool(text, v), nil
	case int:
		return strconv.AppendInt(text, int64(v), 10), nil
	case int64:
		return strconv.AppendInt(text, v, 10), nil
	case Keyword:
		return append(append(text, ':'), v...), nil
	case string:
		return appendEDNString(text, v), nil
	case []any:
		text = append(text, '[')
		for i, item := range v {
			if i > 0 {
				text = append(text, ' ')
			}
			var err error
			if text, err = appendEDN(text, item); err != nil {
				return nil, err
			}
		}
		return append(text, ']'), nil
	}
	return nil, fmt.Errorf("linearizability: cannot write a value of type %T as EDN", value)
}

// appendEDNString appends s as an EDN string. A byte that is not valid UTF-8 becomes the code point
// with the same number.
func appendEDNString(text []byte, s string) []byte {
	text = append(text, '"')
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		if r == utf8.RuneError && size == 1 {
			r = rune(s[0])
		}
		s = s[size:]
		switch {
		case r == '"' || r == '\\':
			text = append(text, '\\', byte(r))
		case r < ' ' || r == 0x7f:
			text = fmt.Appendf(text, `\u%04x`, r)
		default:
			text = append(text, string(r)...)
		}
	}
	return append(text, '"')
}
