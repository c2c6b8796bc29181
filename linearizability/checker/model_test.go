package checker

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"
)

// request writes value to a register, or reads the register if value is empty.
type request struct{ key, value string }

func (r request) String() string {
	if r.value == "" {
		return "read"
	}
	return "write " + r.value
}

var registers = Model[string, request, string]{
	Step: func(value string, r request) (string, string) {
		if r.value != "" {
			return r.value, "done"
		}
		return value, value
	},
	Reads: func(r request) bool { return r.value == "" },
}

func (m Model[S, I, O]) withKeys(key func(I) string) Model[S, I, O] {
	m.Key = key
	return m
}

// invocation returns an operation that starts at call seconds and takes one second.
func invocation[I, O any](client, call int, input I, output O) Invocation[I, O] {
	return Invocation[I, O]{Client: client, Call: time.Duration(call) * time.Second, Return: time.Duration(call+1) * time.Second, Input: input, Output: output}
}

func TestModelCheck(t *testing.T) {
	lost := invocation(1, 1, request{value: "b"}, "")
	lost.Outcome = Unknown
	history := []Invocation[request, string]{
		invocation(0, 0, request{value: "a"}, "done"), lost, invocation(0, 3, request{}, "a"), invocation(0, 5, request{}, "b"), invocation(2, 7, request{}, "a"),
	}
	if r := registers.Check(history[:4], Options{}); r.Verdict != Legal {
		t.Error(r.String())
	}
	r := registers.Check(history, Options{})
	want := `illegal: no sequential order of the operations gives these replies
  client 0   #0               0s – 1s           write a → done
  client 0   #2               3s – 4s           read → a
  client 0   #3               5s – 6s           read → b
from the state b after #1, the following cannot be linearized (5 operations in total):
  client 1   #1               1s – …            write b → unknown
  client 2   #4               7s – 8s           read → a
`
	if got := r.String(); got != want {
		t.Errorf("got\n%s", got)
	}
	var page strings.Builder
	err := r.WriteHTML(&page)
	if err != nil || !strings.Contains(page.String(), "read → a") || !strings.Contains(page.String(), "write a → done") {
		t.Errorf("%v, a page of %d bytes", err, page.Len())
	}
	history[4].Input.key = "other"
	history[4].Output = ""
	if r := registers.withKeys(func(r request) string { return r.key }).Check(history, Options{}); r.Verdict != Legal || r.Partitions != 2 {
		t.Error(r.String())
	}
}

// The model is a FIFO queue whose state is a slice and whose dequeue may fail at any time.
func TestModelWithBranchAndEqual(t *testing.T) {
	queue := Model[[]int, int, int]{
		Start: []int{},
		Branch: func(waiting []int, add int, can func([]int, int)) {
			if add > 0 {
				can(append(slices.Clone(waiting), add), 0)
				return
			}
			can(waiting, -1)
			if len(waiting) > 0 {
				can(waiting[1:], waiting[0])
			}
		},
		Equal: slices.Equal[[]int],
	}
	for _, hash := range []func([]int) uint64{nil, func(waiting []int) uint64 { return uint64(len(waiting)) }} {
		queue.Hash = hash
		history := []Invocation[int, int]{
			invocation(0, 0, 7, 0), invocation(1, 0, 8, 0), invocation(0, 2, 0, -1), invocation(0, 4, 0, 8), invocation(0, 6, 0, 7), invocation(0, 8, 0, -1),
		}
		if r := queue.Check(history, Options{}); r.Verdict != Legal {
			t.Error(r.String())
		}
		history[4].Output = 8
		if r := queue.Check(history, Options{}); r.Verdict != Illegal || !strings.Contains(r.String(), "from the state [7], the following cannot be linearized (6 operations") {
			t.Error(r.String())
		}
	}
}

// Without Hash, states are compared pairwise with Equal, and that is charged to the budget.
func TestComparisonsWithoutHashUseBudget(t *testing.T) {
	compared := 0
	list := Model[[]int, int, int]{
		Step:  func(list []int, add int) ([]int, int) { return append(slices.Clone(list), add), 0 },
		Equal: func(a, b []int) bool { compared++; return slices.Equal(a, b) },
	}
	var history []Invocation[int, int]
	for i := range 9 {
		history = append(history, Invocation[int, int]{Client: i, Input: i, Return: 1})
	}
	history = append(history, invocation(0, 2, 9, 1))
	const steps = 10_000
	if r := list.Check(history, Options{StepBudget: steps}); r.Verdict != Undecided || compared > 4*comparisonsPerStep*steps {
		t.Errorf("%v after %d comparisons", r.String(), compared)
	}
}

// The page builds a tooltip from HTML that contains the state.
func TestPageShowsStatesAsText(t *testing.T) {
	const value = "<img>"
	r := registers.Check([]Invocation[request, string]{
		invocation(0, 0, request{value: value}, "done"), invocation(1, 0, request{}, "other"),
	}, Options{})
	var page strings.Builder
	if err := r.WriteHTML(&page); err != nil {
		t.Fatal(err)
	}
	if want := `"StateDescription":"\u0026lt;img\u0026gt;`; !strings.Contains(page.String(), want) {
		t.Errorf("the page lacks %s", want)
	}
}

func TestUnknownOperationNeedsNoResult(t *testing.T) {
	lock := Model[bool, string, bool]{Branch: func(held bool, _ string, can func(bool, bool)) {
		if !held {
			can(true, true)
		}
	}}
	history := []Invocation[string, bool]{
		{Input: "lock", Output: true, Return: 2},
		{Client: 1, Input: "lock", Outcome: Unknown, Call: 1},
	}
	if r := lock.Check(history, Options{}); r.Verdict != Legal {
		t.Error(r.String())
	}
}

// Writes that may never have taken effect cost PorcupineOnly little, and it reports the keys that
// it has decided although another is beyond its budget.
func TestPorcupineOnly(t *testing.T) {
	counters := Model[int, request, int]{
		Step: func(count int, r request) (int, int) { return count + len(r.value), count },
		Key:  func(r request) string { return r.key },
	}
	var history []Invocation[request, int]
	for i := range 40 {
		lost := invocation(0, 4*i, request{"easy", "+"}, 0)
		lost.Outcome = Unknown
		history = append(history, lost, invocation(1, 4*i+2, request{"easy", ""}, i/4))
	}
	easy := len(history)
	if report := counters.Check(history, Options{PorcupineOnly: true}); report.Verdict != Legal || report.Steps > 2*easy {
		t.Errorf("got %v", &report)
	}
	for i := range 30 {
		history = append(history, invocation(2+i, 0, request{"hard", ""}, i/29))
	}
	if report := counters.Check(history, Options{PorcupineOnly: true}); report.Verdict != Undecided || len(report.ByPorcupine) != easy {
		t.Errorf("porcupine has decided %d operations: %v", len(report.ByPorcupine), &report)
	}
	history = append(history[:2], invocation(1, 4, request{"easy", ""}, 2))
	if report := counters.Check(history, Options{PorcupineOnly: true}); report.Verdict != Illegal {
		t.Errorf("a write that took effect twice gives %v", &report)
	}
}

// A wrong reply after writes that may never have taken effect is beyond porcupine's brief search.
func TestRefutation(t *testing.T) {
	register := Model[string, request, int]{
		Step: func(held string, r request) (string, int) { return cmp.Or(r.value, held), len(cmp.Or(r.value, held)) },
	}
	var history []Invocation[request, int]
	for i := range 60 {
		write := invocation(i, 4*i, request{"k", strings.Repeat("x", i+1)}, i+1)
		if i < 10 {
			write.Outcome = Unknown
		}
		history = append(history, write)
	}
	for _, test := range []struct {
		read, steps int
		want        Verdict
	}{{60, 30_000, Legal}, {59, 0, Undecided}, {59, 10, Undecided}, {59, 30_000, Illegal}} {
		read := invocation(0, 240, request{"k", ""}, test.read)
		report := register.Check(append(history, read), Options{PorcupineOnly: true, RefutationSteps: test.steps})
		if report.Verdict != test.want {
			t.Errorf("%+v: got %v", test, report.Verdict)
		}
	}
}
