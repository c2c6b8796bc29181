package checker

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// cellRequest reads a number, writes it, adds to it, or replaces it if it is old.
type cellRequest struct {
	verb       string
	old, value int
}

var cell = Model[int, cellRequest, int]{
	Step: func(value int, r cellRequest) (int, int) {
		switch {
		case r.verb == "read":
			return value, value
		case r.verb == "add":
			return value + 1, 0
		case r.verb == "swap" && r.old != value:
			return value, -1
		}
		return r.value, 0
	},
	Reads: func(r cellRequest) bool { return r.verb == "read" },
}

// cellHistory returns a legal history of overlapping operations. A third of the writes have an
// unknown outcome, of which some take effect late and some never. If values is 0, all differ.
func cellHistory(random *rand.Rand, length, values int, verbs ...string) []Invocation[cellRequest, int] {
	var history []Invocation[cellRequest, int]
	value := 0
	for i := range length {
		at := time.Duration(100 + 10*i)
		o := Invocation[cellRequest, int]{Client: i, Call: at - time.Duration(random.IntN(20)), Return: at + time.Duration(random.IntN(20))}
		o.Input.verb = verbs[random.IntN(len(verbs))]
		if o.Input.verb == "write" || o.Input.verb == "swap" {
			o.Input.value = i + 1
			if values > 0 {
				o.Input.value = random.IntN(values)
			}
		}
		if o.Input.verb == "swap" {
			o.Input.old = value + random.IntN(2)
		}
		if o.Input.verb != "read" && random.IntN(3) == 0 {
			o.Outcome = Unknown
			o.Call -= time.Duration(random.IntN(80))
		}
		if o.Outcome == OK || random.IntN(2) == 0 {
			value, o.Output = cell.Step(value, o.Input)
		}
		history = append(history, o)
	}
	return history
}

// explainable tries every order of every subset of the unknown operations.
func explainable(value int, rest []Invocation[cellRequest, int]) bool {
	answered := func(o Invocation[cellRequest, int]) bool { return o.Outcome == OK }
	if !slices.ContainsFunc(rest, answered) {
		return true
	}
	for i, o := range rest {
		precedes := func(other Invocation[cellRequest, int]) bool { return answered(other) && other.Return < o.Call }
		next, output := cell.Step(value, o.Input)
		if slices.ContainsFunc(rest, precedes) || (answered(o) && output != o.Output) {
			continue
		}
		if explainable(next, slices.Delete(slices.Clone(rest), i, i+1)) {
			return true
		}
	}
	return false
}

// The walk runs alone here, because Check would let porcupine decide the legal histories.
func TestPruningKeepsTheVerdict(t *testing.T) {
	mixes := [][]string{{"read", "write", "write"}, {"read", "write", "write", "swap"}, {"read", "add", "add", "write"}}
	verdicts, removed := map[Verdict]int{}, 0
	for seed := range longtest.Pick(600, 6000) {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		history := cellHistory(random, 11, 3*(seed%2), mixes[seed%3]...)
		for i := range history {
			switch o := &history[i]; {
			case o.Input.verb == "read" && random.IntN(4) == 0:
				o.Output = history[random.IntN(len(history))].Input.value
			case o.Input.verb != "read" && random.IntN(4) == 0:
				o.Outcome = Unknown
			}
		}
		want := Illegal
		if explainable(0, history) {
			want = Legal
		}
		object := &modelled[int, cellRequest, int]{Model: cell, history: history, numbers: map[any]uint64{}}
		p := split(cell.operations(history))[0]
		object.prune(p, DefaultStepBudget)
		got, _ := (&check[int]{object: object}).newSearch(DefaultStepBudget).explain(p)
		if whole := cell.Check(history, Options{}); got != want || whole.Verdict != want {
			t.Fatalf("seed %d: the walk says %v and Check %v, want %v:\n%+v", seed, got, whole.Verdict, want, history)
		}
		verdicts[got]++
		removed += len(history) - len(p.calls)
	}
	if verdicts[Legal] < 100 || verdicts[Illegal] < 100 || removed < 100 {
		t.Errorf("the histories show too little: verdicts %v, %d writes removed", verdicts, removed)
	}
}

func TestManyUnknownWritesAreDecidedInFewSteps(t *testing.T) {
	for _, test := range []struct {
		length, values, steps int
		verbs                 []string
	}{
		{1000, 0, DefaultStepBudget / 16, []string{"read", "write"}},
		{100, 0, DefaultStepBudget, []string{"read", "write", "swap"}},
		{100, 3, DefaultStepBudget / 4, []string{"read", "write"}},
		{1000, 5, DefaultStepBudget / 2, []string{"read", "write"}},
		{200, 0, DefaultStepBudget / 4, []string{"read", "add"}},
	} {
		t.Run(fmt.Sprint(test.verbs, test.values), func(t *testing.T) {
			for seed := range uint64(2) {
				history := cellHistory(rand.New(rand.NewPCG(seed, 0)), test.length, test.values, test.verbs...)
				r := cell.Check(history, Options{})
				if r.Verdict != Legal || r.Steps > test.steps {
					t.Errorf("seed %d: %v after %d steps", seed, r.Verdict, r.Steps)
				}
				end := history[len(history)-1].Return + 100
				wrong := Invocation[cellRequest, int]{Input: cellRequest{verb: "read"}, Output: -5, Call: end, Return: end}
				history = append(history, wrong)
				r = cell.Check(history, Options{})
				if _, _, located := r.Window(); r.Verdict != Illegal || !located || r.Steps > test.steps {
					t.Errorf("seed %d with a wrong read: %v after %d steps", seed, r.Verdict, r.Steps)
				}
			}
		})
	}
}

// During an outage, clients time out on writes that never arrive.
func TestWritesLostInAnOutageAreDecidedInFewSteps(t *testing.T) {
	history := []Invocation[cellRequest, int]{invocation(0, 0, cellRequest{verb: "write", value: 1}, 0)}
	for i := range 40 {
		lost := invocation(1+i, 2+i, cellRequest{verb: "write", value: 2 + i}, 0)
		lost.Outcome = Unknown
		history = append(history, lost)
	}
	for i, value := range []int{1, 30, 7} {
		history = append(history, invocation(0, 50+2*i, cellRequest{verb: "read"}, value))
	}
	if r := cell.Check(history, Options{}); r.Verdict != Legal || r.Steps > 100 {
		t.Errorf("%v after %d steps", r.Verdict, r.Steps)
	}
	history = append(history, invocation(0, 60, cellRequest{verb: "read"}, 30))
	if r := cell.Check(history, Options{}); r.Verdict != Illegal || r.Steps > 100 {
		t.Errorf("with a stale read: %v after %d steps", r.Verdict, r.Steps)
	}
}

func BenchmarkRegisterWithUnknownWrites(b *testing.B) {
	for _, length := range []int{100, 1000} {
		history := cellHistory(rand.New(rand.NewPCG(1, 0)), length, 0, "read", "write")
		b.Run(fmt.Sprint(length), func(b *testing.B) {
			for b.Loop() {
				cell.Check(history, Options{})
			}
		})
	}
}

// Package goroutines passes inputs as lists of words, which == cannot compare.
func TestEqualListsOfWordsAreInterchangeable(t *testing.T) {
	counter := Model[int, []string, int]{Step: func(n int, words []string) (int, int) { return n + len(words), n }}
	var history []Invocation[[]string, int]
	for i := range 40 {
		words := [][]string{{"a b"}, {"a", "b"}}[i/39]
		history = append(history, Invocation[[]string, int]{Client: i, Input: words, Outcome: Unknown})
	}
	for count, want := range map[int]Verdict{41: Legal, 42: Illegal} {
		read := Invocation[[]string, int]{Output: count, Call: 1, Return: 2}
		if r := counter.Check(append(history, read), Options{StepBudget: 10_000}); r.Verdict != want {
			t.Errorf("a count of %d is %v after %d steps, want %v", count, r.Verdict, r.Steps, want)
		}
	}
}
