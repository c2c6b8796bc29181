package goroutines

import (
	"slices"
	"strings"

	"github.com/ember-cluster/ember/linearizability/checker"
)

// An invocation is an operation of a workload. Its input is a verb, then a key if there are keys,
// and then the value if it writes. No two writes have the same value.
type invocation = checker.Invocation[[]string, string]

// done is the reply to a write.
const done = "ok"

func isWrite(in []string) bool { return in[0] == "put" || in[0] == "push" || in[0] == "add" }

func checkStore(seen []invocation) checker.Report {
	return checker.Model[string, []string, string]{
		Key:   func(in []string) string { return in[1] },
		Reads: func(in []string) bool { return !isWrite(in) },
		Step: func(value string, in []string) (next, reply string) {
			if isWrite(in) {
				return in[2], done
			}
			return value, value
		},
	}.Check(seen, checker.Options{})
}

func checkLog(seen []invocation) checker.Report {
	return checker.Model[string, []string, string]{
		Reads: func(in []string) bool { return !isWrite(in) },
		Step: func(values string, in []string) (next, reply string) {
			if isWrite(in) {
				return appendWord(values, in[1]), done
			}
			return values, values
		},
	}.Check(withoutUnseenWrites(seen, shownValues(seen)), checker.Options{})
}

type queue struct {
	values string
	// lost counts the values that pops with unknown outcomes have taken.
	lost int
}

func (q queue) String() string { return checker.Word(q.values) }

// checkQueue lets a pop whose outcome is unknown take only a value that no other pop has returned.
// Such pops are interchangeable, so it tries them only in the order of their calls. It treats the
// surplus ones as refused, because the checker needs a result for each operation.
func checkQueue(seen []invocation) checker.Report {
	shown := shownValues(seen)
	seen = withoutUnseenWrites(seen, shown)
	missing := 0
	for _, o := range seen {
		if isWrite(o.Input) && o.Outcome == checker.OK && !shown[o.Input[1]] {
			missing++
		}
	}
	ranks := map[*string]int{} // of those pops, by the address of the verb
	for i, o := range seen {
		if isWrite(o.Input) || o.Outcome != checker.Unknown {
			continue
		}
		if rank := len(ranks); rank < missing {
			ranks[&o.Input[0]] = rank
		} else {
			seen[i].Outcome, seen[i].Return = checker.Failed, o.Call
		}
	}
	return checker.Model[queue, []string, string]{
		Branch: func(q queue, in []string, can func(next queue, reply string)) {
			head, rest, _ := strings.Cut(q.values, " ")
			switch rank, isUnknown := ranks[&in[0]]; {
			case isWrite(in):
				can(queue{appendWord(q.values, in[1]), q.lost}, done)
			case !isUnknown:
				can(queue{rest, q.lost}, head)
			case head != "" && !shown[head] && rank == q.lost:
				can(queue{rest, q.lost + 1}, head)
			}
		},
	}.Check(seen, checker.Options{})
}

func appendWord(words, word string) string { return strings.TrimPrefix(words+" "+word, " ") }

func shownValues(seen []invocation) map[string]bool {
	shown := map[string]bool{}
	for _, o := range seen {
		for value := range strings.FieldsSeq(o.Output) {
			shown[value] = true
		}
	}
	return shown
}

// withoutUnseenWrites treats a write as refused if its outcome is unknown and no reply shows its
// value. That changes no verdict, and saves the checker from trying the write at every place.
func withoutUnseenWrites(seen []invocation, shown map[string]bool) []invocation {
	seen = slices.Clone(seen)
	for i, o := range seen {
		if isWrite(o.Input) && o.Outcome == checker.Unknown && !shown[o.Input[1]] {
			seen[i].Outcome, seen[i].Return = checker.Failed, o.Call
		}
	}
	return seen
}
