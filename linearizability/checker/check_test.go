package checker

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// access writes a value to all keys of its operation. If writes is empty, it reads them.
type access struct{ writes, reads string }

// multiKey is an object with string values whose operations can have several keys.
type multiKey []access

func (multiKey) Start() string { return "" }

func (s multiKey) Do(a *Attempt, world []string, after *Worlds[string]) {
	m := s[a.Number]
	if m.writes == "" {
		if found := read(world, a.Places); !a.Answered || found == m.reads {
			after.Add(world)
		}
		return
	}
	next := slices.Clone(world)
	for _, pos := range a.Places {
		next[pos] = m.writes
	}
	after.Add(next)
}

func read(world []string, positions []int) string {
	var all []string
	for _, pos := range positions {
		all = append(all, world[pos])
	}
	return strings.Join(all, ",")
}

func (multiKey) Equal(a, b string) bool { return a == b }

func (multiKey) Hash(text string) uint64 { return uint64(len(text)) } // collides often, on purpose

func (multiKey) DescribeValue(key, text string) string { return key + "=" + text }

func (s multiKey) DescribeOperation(number int) (input, output string) {
	return "write " + s[number].writes, s[number].reads
}

// add records a in s and appends its operation to history.
func (s *multiKey) add(history []Operation, o Operation, m access) []Operation {
	o.ID, o.Reads = uint64(len(history)), m.writes == ""
	*s = append(*s, m)
	return append(history, o)
}

// bruteForce tries every order of the remaining operations.
func (s multiKey) bruteForce(rest []Operation, held map[string]string) bool {
	if !slices.ContainsFunc(rest, func(o Operation) bool { return o.Outcome == OK || o.Outcome == Applied }) {
		return true
	}
	for i, o := range rest {
		tooEarly := slices.ContainsFunc(rest, func(other Operation) bool {
			return other.Outcome != Unknown && other.Outcome != Failed && other.Return < o.Call
		})
		if o.Outcome == Failed || tooEarly {
			continue
		}
		next, found := maps.Clone(held), []string{}
		for _, key := range o.Keys {
			found = append(found, held[key])
			if !o.Reads {
				next[key] = s[o.ID].writes
			}
		}
		if o.Reads && o.Outcome == OK && strings.Join(found, ",") != s[o.ID].reads {
			continue
		}
		if s.bruteForce(slices.Delete(slices.Clone(rest), i, i+1), next) {
			return true
		}
	}
	return false
}

// decide returns the verdict of each search on its own.
func decide(s multiKey, history []Operation, steps int) (porcupine, walk Verdict) {
	c := check[string]{object: s}
	for _, p := range split(history) {
		porcupine = max(porcupine, c.order(p, c.newSearch(steps)))
		verdict, _ := c.newSearch(steps).explain(p)
		walk = max(walk, verdict)
	}
	return porcupine, walk
}

// On small histories with arbitrary replies, both searches agree with trying every order.
func TestBothSearchesAgreeWithBruteForce(t *testing.T) {
	longtest.FixRapidCases(t)
	verdicts := map[Verdict]int{}
	rapid.Check(t, func(t *rapid.T) {
		var s multiKey
		var history []Operation
		for i := range rapid.IntRange(1, 6).Draw(t, "operations") {
			o := Operation{Client: i, Call: time.Duration(rapid.IntRange(0, 9).Draw(t, "call"))}
			o.Return = o.Call + time.Duration(rapid.IntRange(0, 5).Draw(t, "takes"))
			o.Outcome = rapid.SampledFrom([]Outcome{OK, OK, OK, Unknown, Applied, Failed}).Draw(t, "outcome")
			o.Keys = rapid.SampledFrom([][]string{{"a"}, {"b"}, {"a", "b"}, {"b", "c"}}).Draw(t, "keys")
			m := access{writes: rapid.SampledFrom([]string{"", "", "x", "y", "z"}).Draw(t, "writes")}
			if m.writes == "" {
				m.reads = strings.Join(rapid.SliceOfN(rapid.SampledFrom([]string{"", "x", "y"}), len(o.Keys), len(o.Keys)).Draw(t, "reads"), ",")
			}
			history = s.add(history, o, m)
		}
		want := Illegal
		if s.bruteForce(history, map[string]string{}) {
			want = Legal
		}
		if porcupine, walk := decide(s, history, DefaultStepBudget); porcupine != want || walk != want {
			t.Fatalf("porcupine says %v, the walk %v, want %v for %v of\n%s", porcupine, walk, want, s, List(history))
		}
		report := Check(s, history, Options{})
		if _, window, ok := report.Window(); report.Verdict != want || ok != (want == Illegal) || ok && len(window) == 0 {
			t.Fatalf("%v\nwant %v", report.String(), want)
		}
		verdicts[want]++
	})
	if verdicts[Legal] < 5 || verdicts[Illegal] < 5 {
		t.Errorf("verdicts %v are one-sided", verdicts)
	}
}

// When one operation joins many keys, the orders that porcupine must try multiply. The walk does
// not interleave calls that share no key, and its window contains only the key with the violation.
func TestWalkDecidesWhatPorcupineCannot(t *testing.T) {
	var s multiKey
	var history []Operation
	all := []string{"0", "1", "2", "3", "4"}
	for _, key := range all {
		for client := range 3 {
			history = s.add(history, Operation{Client: client, Return: 9, Keys: []string{key}}, access{writes: fmt.Sprint("by", client)})
		}
	}
	history = s.add(history, Operation{Call: 10, Return: 11, Keys: []string{"4"}}, access{reads: "by3"})
	history = s.add(history, Operation{Call: 12, Return: 13, Keys: all}, access{writes: "-"})
	const steps = 20_000
	if porcupine, walk := decide(s, history, steps); porcupine != Undecided || walk != Illegal {
		t.Errorf("porcupine says %v, the walk %v", porcupine, walk)
	}
	report := Check(s, history, Options{StepBudget: steps})
	before, window, ok := report.Window()
	if report.Verdict != Illegal || !ok || len(window) != 1 || window[0].ID != 15 {
		t.Error(report.String())
	}
	for _, want := range []string{"4=by0", "4=by1", "4=by2"} {
		if !strings.Contains(before, want) {
			t.Errorf("the state before the window is %s, want it to include %s", before, want)
		}
	}
}

// Drawing a picture stays within its budget.
func TestPictureStopsWhenBudgetIsSpent(t *testing.T) {
	var s multiKey
	history := s.add(nil, Operation{Return: 1, Keys: []string{"a"}}, access{reads: "x"})
	c := check[string]{object: s}
	_, w := c.newSearch(DefaultStepBudget).explain(split(history)[0])
	if next := w.after(w.before, w.calls[0], c.newSearch(0)); next != nil {
		t.Error("after made a step with an empty budget")
	}
}

func TestOperationWithoutKeyIsInvalid(t *testing.T) {
	var s multiKey
	if report := Check(s, s.add(nil, Operation{}, access{}), Options{}); report.Err == nil || report.Verdict != Undecided {
		t.Error(report.String())
	}
}
