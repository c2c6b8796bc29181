package checker

import (
	"math"
	"testing"
	"time"
)

// bellOp either marks a bell or observes it. The bell rings from ten seconds on.
type bellOp struct{ marks, sawMark, rang bool }

type bell []bellOp

func (bell) Start() bool { return false }

func (b bell) Do(a *Attempt, world []bool, after *Worlds[bool]) {
	const ten = 10 * time.Second
	g := b[a.Number]
	canRing, canBeSilent := a.Clock.High >= ten, a.Clock.Low < ten
	if g.marks || g.sawMark == world[0] && (g.rang && canRing || !g.rang && canBeSilent) {
		after.Add([]bool{world[0] || g.marks})
	}
}

func (bell) Equal(a, b bool) bool { return a == b }

func (bell) Hash(bool) uint64 { return 0 }

func (bell) DescribeValue(string, bool) string { return "" }

func (bell) DescribeOperation(int) (input, output string) { return "", "" }

// Attempt.Clock spans the operation's call and return, starts no earlier than the calls ordered
// before it, and is widened by MaxClockError.
func TestAttemptClock(t *testing.T) {
	span := func(id uint64, call, end time.Duration) Operation {
		return Operation{ID: id, Call: call * time.Second, Return: end * time.Second, Keys: []string{""}}
	}
	for _, test := range []struct {
		claim   string
		object  bell
		history []Operation
		exact   Verdict // with exact clocks
		wrong   Verdict // with a clock error of one second
	}{
		{"it rang before ten", bell{{rang: true}}, []Operation{span(0, 7, 9)}, Illegal, Legal},
		{"it was silent after ten", bell{{}}, []Operation{span(0, 10, 12)}, Illegal, Legal},
		{"it was silent around ten", bell{{}}, []Operation{span(0, 8, 12)}, Legal, Legal},
		{"it was silent, and marked at twelve", bell{{marks: true}, {sawMark: true}}, []Operation{span(0, 12, 14), span(1, 8, 16)}, Illegal, Illegal},
		{"it was silent, and marked at nine", bell{{marks: true}, {sawMark: true}}, []Operation{span(0, 9, 14), span(1, 8, 16)}, Legal, Legal},
	} {
		if r := Check(test.object, test.history, Options{}); r.Verdict != test.exact {
			t.Errorf("%s: %v", test.claim, r.String())
		}
		if r := Check(test.object, test.history, Options{MaxClockError: time.Second}); r.Verdict != test.wrong {
			t.Errorf("%s, with clock error: %v", test.claim, r.String())
		}
	}
}

func TestIntervalPlusSaturates(t *testing.T) {
	got := Interval{math.MinInt64 + 1, Never - 1}.Plus(Interval{-2, 2})
	if want := (Interval{math.MinInt64, Never}); got != want {
		t.Errorf("%v, want %v", got, want)
	}
	if got := (Interval{0, Never}).Plus(Interval{-1, -1}); got != (Interval{-1, Never}) {
		t.Errorf("adding -1 to [0, Never] gives %v", got)
	}
}
