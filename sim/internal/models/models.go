// Package models has the checkers of the usual workloads, for step functions and for ordinary Go.
package models

import (
	"fmt"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/linearizability/checker"
)

// An Invocation is an operation of a workload. Its input is a verb, then a key if there are keys,
// and then the value if it writes. No two writes have the same value.
type Invocation = checker.Invocation[[]string, string]

// Done is the reply to a write.
const Done = "ok"

// IsWrite reports whether an input has a value to store.
func IsWrite(in []string) bool { return in[0] == "put" || in[0] == "push" || in[0] == "add" }

// CheckStore checks the operations "put" and "get" of a key-value store.
func CheckStore(seen []Invocation) checker.Report {
	return checker.Model[string, []string, string]{
		Key:   func(in []string) string { return in[1] },
		Reads: func(in []string) bool { return !IsWrite(in) },
		Step: func(value string, in []string) (next, reply string) {
			if IsWrite(in) {
				return in[2], Done
			}
			return value, value
		},
	}.Check(seen, checker.Options{})
}

// CheckLog checks the operations "add" and "read" of a log.
func CheckLog(seen []Invocation) checker.Report {
	return checker.Model[string, []string, string]{
		Reads: func(in []string) bool { return !IsWrite(in) },
		Step: func(values string, in []string) (next, reply string) {
			if IsWrite(in) {
				return appendWord(values, in[1]), Done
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

// CheckQueue checks the operations "push" and "pop" of a queue.
//
// It lets a pop whose outcome is unknown take only a value that no other pop has returned.
// Such pops are interchangeable, so it tries them only in the order of their calls. It treats the
// surplus ones as refused, because the checker needs a result for each operation.
func CheckQueue(seen []Invocation) checker.Report {
	shown := shownValues(seen)
	seen = withoutUnseenWrites(seen, shown)
	missing := 0
	for _, o := range seen {
		if IsWrite(o.Input) && o.Outcome == checker.OK && !shown[o.Input[1]] {
			missing++
		}
	}
	ranks := map[*string]int{} // of those pops, by the address of the verb
	for i, o := range seen {
		if IsWrite(o.Input) || o.Outcome != checker.Unknown {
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
			case IsWrite(in):
				can(queue{appendWord(q.values, in[1]), q.lost}, Done)
			case !isUnknown:
				can(queue{rest, q.lost}, head)
			case head != "" && !shown[head] && rank == q.lost:
				can(queue{rest, q.lost + 1}, head)
			}
		},
	}.Check(seen, checker.Options{})
}

// DescribeLost names the acknowledged adds that the list of a set lacks. It returns "" if there are
// none.
func DescribeLost(adds [][]string, list string) string {
	isListed := map[string]bool{}
	for value := range strings.FieldsSeq(list) {
		isListed[value] = true
	}
	lost := slices.DeleteFunc(slices.Clone(adds), func(add []string) bool { return isListed[add[1]] })
	if len(lost) == 0 {
		return ""
	}
	return fmt.Sprintf("add %s was acknowledged, but is not listed. %d of %d acknowledged values are missing",
		lost[0][1], len(lost), len(adds))
}

func appendWord(words, word string) string { return strings.TrimPrefix(words+" "+word, " ") }

func shownValues(seen []Invocation) map[string]bool {
	shown := map[string]bool{}
	for _, o := range seen {
		if IsWrite(o.Input) {
			continue
		}
		for value := range strings.FieldsSeq(o.Output) {
			shown[value] = true
		}
	}
	return shown
}

// withoutUnseenWrites treats a write as refused if its outcome is unknown and no reply shows its
// value. That changes no verdict, and saves the checker from trying the write at every place.
func withoutUnseenWrites(seen []Invocation, shown map[string]bool) []Invocation {
	seen = slices.Clone(seen)
	for i, o := range seen {
		if IsWrite(o.Input) && o.Outcome == checker.Unknown && !shown[o.Input[1]] {
			seen[i].Outcome, seen[i].Return = checker.Failed, o.Call
		}
	}
	return seen
}
