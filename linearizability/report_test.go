package linearizability

import (
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"
)

type request struct{ key, value string }

func (r request) String() string { return strings.TrimSpace("at " + r.key + " " + r.value) }

// registers is a set of registers. A request with a value writes, and one without reads.
var registers = Model[string, request, string]{
	Step: func(value string, r request) (string, string) {
		if r.value != "" {
			return r.value, "done"
		}
		return value, value
	},
	Key:   func(r request) string { return r.key },
	Reads: func(r request) bool { return r.value == "" },
}

// A report contains the caller's own operations, and its text reflects changes to its fields.
func TestReportContainsCallersOperations(t *testing.T) {
	history := []Operation{
		{ID: 7, Args: []string{"SET", "k", "v"}, Return: 1, Reply: Reply{Kind: Status, Text: "OK"}},
		{ID: 5, Args: []string{"GET", "k"}, Call: 2, Return: 3, Reply: Reply{Kind: Bulk, Text: "w"}},
	}
	r := Check(history, Options{})
	before, window, ok := r.Window()
	if before != `k="v"` || !ok || len(window) != 1 || !slices.Equal(window[0].Args, history[1].Args) || !window[0].Reply.Equal(history[1].Reply) {
		t.Errorf("%s, %v, %t", before, window, ok)
	}
	if len(r.Operations) != 2 || r.Operations[0].ID != 7 || !strings.Contains(r.String(), List(history[1:])) {
		t.Error(r.String())
	}
	own := registers.Check([]Invocation[request, string]{{Input: request{"a", ""}, Output: "b", Return: 1}}, Options{})
	if text := List(own.Operations); !strings.HasSuffix(text, " at a → b\n") || !strings.Contains(own.String(), text) {
		t.Error(own.String())
	}
	byHand := Report{Verdict: Illegal, Keys: []string{"k"}, Operations: history}
	if text := byHand.String(); !strings.Contains(text, `on keys ["k"]`) || !strings.HasSuffix(text, List(history)) {
		t.Error(text)
	}
}

// Redis strings and a register Model describe the same object, so their verdicts must agree.
func TestRegisterModelAgreesWithRedisModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var own []Invocation[request, string]
		var redis []Operation
		for i := range rapid.IntRange(1, 12).Draw(t, "operations") {
			r := request{key: rapid.SampledFrom([]string{"x", "y"}).Draw(t, "key")}
			call := time.Duration(rapid.IntRange(0, 20).Draw(t, "call"))
			o := Invocation[request, string]{Client: i, Call: call, Return: call + time.Duration(rapid.IntRange(0, 8).Draw(t, "length"))}
			o.Outcome = rapid.SampledFrom([]Outcome{OK, OK, OK, Failed, Unknown}).Draw(t, "outcome")
			value := rapid.SampledFrom([]string{"a", "b"}).Draw(t, "value")
			p := Operation{ID: uint64(i), Client: i, Call: o.Call, Return: o.Return, Outcome: o.Outcome, Args: []string{"GET", r.key}, Reply: Reply{Kind: Bulk, Text: value}}
			if o.Output = value; rapid.Bool().Draw(t, "writes") {
				r.value, o.Output = value, "done"
				p.Args, p.Reply = []string{"SET", r.key, value}, Reply{Kind: Status, Text: "OK"}
			}
			o.Input = r
			own, redis = append(own, o), append(redis, p)
		}
		first, second := registers.Check(own, Options{}), Check(redis, Options{})
		if first.Verdict != second.Verdict || len(first.Operations) != len(second.Operations) {
			t.Fatalf("a register of one's own: %v\nRedis: %v", first.String(), second.String())
		}
	})
}
