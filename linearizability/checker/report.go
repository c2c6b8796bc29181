package checker

import (
	"fmt"
	"strconv"
	"strings"
)

// Report is the outcome of a check.
type Report struct {
	Verdict Verdict
	// Err says why a history could not be judged: it breaks a rule of Operation.
	Err error
	// Partitions is how many there are, Steps how many steps they took.
	Partitions, Steps int
	// Keys and Operations are of a partition that is illegal, or else of the first that is undecided, in the order of the
	// calls.
	Keys       []string
	Operations []Operation
	// window is where an illegal partition goes wrong, nil if that took too many steps to find.
	window finding
	// suspicion is where an undecided one would, if its operations had taken effect when the witness says.
	suspicion finding
}

// finding is a window, whatever the keys hold.
type finding interface {
	describe() (before string, earlier, smallest []Operation)
	picture() picture
}

// Window returns the smallest part of an illegal partition that was found to have no explanation, in the order of the
// calls, and how things could stand before it: what the keys held, and which of the operations that were under way had taken
// effect. Without one, ok is false. The window ends with the first answer that has no explanation; of operations that were
// still under way then, the answers do not count.
func (r *Report) Window() (before string, smallest []Operation, ok bool) {
	if r.window == nil {
		return "", nil, false
	}
	before, _, smallest = r.window.describe()
	return before, smallest, true
}

// String returns the verdict and, if it is not that the history is legal, the operations that it is about.
func (r *Report) String() string {
	switch {
	case r.Err != nil:
		return fmt.Sprintf("%v: %v\n", r.Verdict, r.Err)
	case r.Verdict == Legal:
		return fmt.Sprintf("legal: %d partitions, %d steps\n", r.Partitions, r.Steps)
	case r.Verdict == Undecided:
		text := fmt.Sprintf("undecided: the step budget was spent on the %d operations%s\n", len(r.Operations), r.ofKeys())
		if r.suspicion == nil {
			return text
		}
		return text + "if they took effect when the witness says, which proves nothing:\n" + r.tell(r.suspicion)
	}
	text := fmt.Sprintf("illegal: no order of the operations explains the replies%s\n", r.ofKeys())
	if r.window == nil {
		return text + List(r.Operations)
	}
	return text + r.tell(r.window)
}

// tell writes a window for a reader.
func (r *Report) tell(window finding) string {
	before, earlier, smallest := window.describe()
	return List(earlier) + fmt.Sprintf("then %s, and of %d operations these have no explanation:\n", before, len(r.Operations)) + List(smallest)
}

// ofKeys names the keys, unless there is but one that has no name.
func (r *Report) ofKeys() string {
	if len(r.Keys) == 1 && r.Keys[0] == "" {
		return ""
	}
	return fmt.Sprintf(" of keys %q", r.Keys)
}

// List writes operations for a reader, a line for each.
func List(operations []Operation) string {
	var b strings.Builder
	for i := range operations {
		o := &operations[i]
		end := "…"
		if o.Outcome != Unknown {
			end = o.Return.String()
		}
		fmt.Fprintf(&b, "  client %-3d #%-5d %12v – %-12s %s\n", o.Client, o.ID, o.Call, end, o.inWords())
	}
	return b.String()
}

// inWords writes "SET k v → OK".
func (o *Operation) inWords() string {
	if o.Outcome == OK {
		return o.Input + " → " + o.Output
	}
	return o.Input + " → " + o.Outcome.String()
}

// describe returns the operations of calls, in the same order, with what they are in words.
func describe[V any](object Object[V], calls []*call) []Operation {
	all := make([]Operation, len(calls))
	for i, c := range calls {
		all[i] = *c.operation
		all[i].Input, all[i].Output = object.DescribeOperation(c.Number)
	}
	return all
}

func (w *window[V]) describe() (before string, earlier, smallest []Operation) {
	object := w.free.object
	return w.before.describe(w.keys, w.places, w.calls), describe(object, w.earlier), describe(object, w.calls)
}

// Word writes a text as reports do: in quotes if it could be misread, and only the ends of a long one.
func Word(text string) string {
	for i := 0; i < len(text); i++ {
		if c := text[i]; c <= ' ' || c > '~' || c == '"' {
			return strconv.Quote(Shorten(text))
		}
	}
	if text == "" {
		return `""`
	}
	return Shorten(text)
}

// Shorten returns a text, or the ends of a long one and how much is between them.
func Shorten(text string) string {
	const shown = 24
	if len(text) <= 2*shown {
		return text
	}
	return fmt.Sprintf("%s…%d bytes…%s", text[:shown], len(text)-2*shown, text[len(text)-shown:])
}
