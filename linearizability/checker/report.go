package checker

import (
	"fmt"
	"strconv"
	"strings"
)

// Report is the result of a check.
type Report struct {
	Verdict Verdict
	// Err is set if the history could not be checked, because it violates an invariant of
	// Operation.
	Err error
	// Partitions is the number of partitions, and Steps the number of search steps spent on them.
	Partitions, Steps int
	// ByPorcupine has the IDs of the operations that the search of Options.PorcupineFirst has
	// decided, and ByWitness of those that Options.Witness has explained. The others needed a full
	// search, or none because they have failed or are reads without a reply.
	ByPorcupine, ByWitness []uint64
	// Keys are the keys of the illegal partition or, if there is none, of the first undecided one.
	Keys []string
	// Operations are the operations of that partition, ordered by call time. Those that cannot
	// matter, such as unknown writes that no reply has seen, may be left out.
	Operations []Operation
	// window locates the violation in an illegal partition. It is nil if finding it exceeded the
	// budget.
	window anyWindow
	// hint locates where the witness's order fails in an undecided partition.
	hint anyWindow
}

// anyWindow is a window without its type parameter.
type anyWindow interface {
	describe() (before string, earlier, smallest []Operation)
	picture() picture
}

// Window returns the smallest part of an illegal partition that was found to be illegal by itself,
// ordered by call time. The window ends with the first reply that no order explains. Replies to
// operations that were still in flight at that point are ignored.
//
// The result before describes the states possible at the start of the window: the values of the
// keys, and which operations in flight had already taken effect. If the report has no window, ok is
// false.
func (r *Report) Window() (before string, smallest []Operation, ok bool) {
	if r.window == nil {
		return "", nil, false
	}
	before, _, smallest = r.window.describe()
	return before, smallest, true
}

// String returns the verdict and, unless the history is legal, the operations involved.
func (r *Report) String() string {
	// Simulations pass this text to World.Fail, so rewording it changes the hash of failing runs.
	switch {
	case r.Err != nil:
		return fmt.Sprintf("%v: %v\n", r.Verdict, r.Err)
	case r.Verdict == Legal:
		return fmt.Sprintf("legal: %d partitions, %d steps\n", r.Partitions, r.Steps)
	case r.Verdict == Undecided:
		text := fmt.Sprintf("undecided: the step budget ran out on %d operations%s\n", len(r.Operations), r.onKeys())
		if r.hint == nil {
			return text
		}
		return text + "hint: the witness's order fails as follows, but another order may succeed:\n" + r.formatWindow(r.hint)
	}
	text := fmt.Sprintf("illegal: no sequential order of the operations%s gives these replies\n", r.onKeys())
	if r.window == nil {
		return text + List(r.Operations)
	}
	return text + r.formatWindow(r.window)
}

// formatWindow formats a window with the operations that precede it.
func (r *Report) formatWindow(window anyWindow) string {
	before, earlier, smallest := window.describe()
	return List(earlier) + fmt.Sprintf("from the state %s, the following cannot be linearized (%d operations in total):\n", before, len(r.Operations)) + List(smallest)
}

// onKeys formats the report's keys, unless there is only the unnamed key.
func (r *Report) onKeys() string {
	if len(r.Keys) == 1 && r.Keys[0] == "" {
		return ""
	}
	return fmt.Sprintf(" on keys %q", r.Keys)
}

// List formats operations, one per line.
func List(operations []Operation) string {
	var b strings.Builder
	for i := range operations {
		o := &operations[i]
		end := "…"
		if o.Outcome != Unknown {
			end = o.Return.String()
		}
		fmt.Fprintf(&b, "  client %-3d #%-5d %12v – %-12s %s\n", o.Client, o.ID, o.Call, end, o.format())
	}
	return b.String()
}

// format returns text such as "SET k v → OK".
func (o *Operation) format() string {
	if o.Outcome == OK {
		return o.Input + " → " + o.Output
	}
	return o.Input + " → " + o.Outcome.String()
}

// describe returns the operations of calls, in the same order, with Input and Output filled in.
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
	last := w.returned[max(0, len(w.returned)-contextOperations):]
	return w.before.describe(w.keys, w.positions, w.calls), describe(object, last), describe(object, w.calls)
}

// Word formats text for a report. It quotes text that is empty or contains a space, a quote or
// anything but printable ASCII, and it abbreviates long text with [Shorten].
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

// Shorten replaces the middle of a long text with the number of bytes omitted.
func Shorten(text string) string {
	const shown = 24
	if len(text) <= 2*shown {
		return text
	}
	return fmt.Sprintf("%s…%d bytes…%s", text[:shown], len(text)-2*shown, text[len(text)-shown:])
}
