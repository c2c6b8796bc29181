package models

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/linearizability/checker"
)

// drawHistory returns the operations of a correct list that is drained or read at the end. Some
// have an unknown outcome, and half of those have had no effect.
func drawHistory(r *random.Stream, write, read string) (seen []Invocation) {
	const amidFaults = 8
	var values []string
	for n, isDone := 1, false; !isDone; n++ {
		at := time.Duration(10 * n)
		o := Invocation{Input: []string{read}, Outcome: checker.OK, Call: at, Return: at + 1}
		after := values
		switch {
		case n <= amidFaults && r.IntN(2) == 0:
			o.Input, o.Output = []string{write, fmt.Sprint(n)}, Done
			after = append(values, o.Input[1])
		case read == "read":
			o.Output = strings.Join(values, " ")
		case len(values) > 0:
			o.Output, after = values[0], values[1:]
		}
		if n <= amidFaults && r.IntN(3) == 0 {
			o.Outcome, o.Output = checker.Unknown, ""
		}
		if o.Outcome == checker.OK || r.IntN(2) == 0 {
			values = after
		}
		seen = append(seen, o)
		isDone = n > amidFaults && (read == "read" || o.Output == "")
	}
	return seen
}

// plainQueue is CheckQueue without its shortcuts.
var plainQueue = checker.Model[string, []string, string]{
	Step: func(values string, in []string) (next, reply string) {
		if IsWrite(in) {
			return appendWord(values, in[1]), Done
		}
		head, rest, _ := strings.Cut(values, " ")
		return rest, head
	},
}

// plainLog is CheckLog without its shortcut.
var plainLog = checker.Model[string, []string, string]{
	Step: func(values string, in []string) (next, reply string) {
		if IsWrite(in) {
			return appendWord(values, in[1]), Done
		}
		return values, values
	},
}

func TestShortcutsOfModelsChangeNoVerdict(t *testing.T) {
	for _, c := range []struct {
		write, read string
		check       func([]Invocation) checker.Report
		plain       checker.Model[string, []string, string]
	}{{"push", "pop", CheckQueue, plainQueue}, {"add", "read", CheckLog, plainLog}} {
		illegal := 0
		for seed := range uint64(500) {
			r := random.Derive(seed, "history")
			seen := drawHistory(r, c.write, c.read)
			if report := c.check(seen); report.Verdict != checker.Legal {
				t.Fatalf("a false alarm for %v: %v", seen, report)
			}
			// Lose, repeat or reorder a value.
			from, to := seen[r.IntN(len(seen))], &seen[r.IntN(len(seen))]
			if IsWrite(from.Input) || IsWrite(to.Input) || to.Outcome != checker.OK {
				continue
			}
			to.Output = from.Output
			want := c.plain.Check(seen, checker.Options{}).Verdict
			if got := c.check(seen).Verdict; got != want {
				t.Fatalf("%v is %v, want %v", seen, got, want)
			}
			if want == checker.Illegal {
				illegal++
			}
		}
		if illegal == 0 {
			t.Errorf("no history of %s was illegal", c.write)
		}
	}
}
