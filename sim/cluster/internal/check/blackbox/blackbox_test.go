package blackbox

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/linearizability"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// start returns a lossless run without nodes, in which a client has sent one command after another.
// Each is followed by " = " and its reply, unless that was lost.
func start(t *testing.T, commands ...string) *factstest.Run {
	run := factstest.New(t, 1)
	run.Oracle = spec.New(spec.Setup{})
	Watch(&run.Run)
	for i, command := range commands {
		call := time.Duration(i) * time.Second
		words, reply, answered := strings.Cut(command, " = ")
		if words == "FLUSHALL" {
			run.End.Flushes = append(run.End.Flushes, call)
			continue
		}
		op := facts.Operation{ID: len(run.End.Operations), Args: strings.Fields(words), Call: call, Return: call + 1, Answered: answered}
		switch reply {
		case "nil":
		case "OK":
			op.Reply = linearizability.Reply{Kind: linearizability.Status, Text: reply}
		case "MOVED":
			op.Answered = false
			op.Refused = true
		default:
			op.Reply = linearizability.Reply{Kind: linearizability.Bulk, Text: reply}
		}
		run.End.Operations = append(run.End.Operations, op)
	}
	return run
}

func TestHistories(t *testing.T) {
	for history, legal := range map[string]bool{
		"SET k 1 = OK, GET k = 1":               true,
		"SET k 1 = OK, GET k = nil":             false,
		"SET k 1 = OK, SET k 2 = OK, GET k = 1": false,
		"SET k 1 = MOVED, GET k = 1":            false,

		"SET k 1, GET k = nil":            true,
		"SET k 1, GET k = nil, GET k = 1": true,
		"SET k 1, GET k = 1, GET k = nil": false,
		"APPEND k a, GET k = aa":          false,

		"SET k 1 PX 9000000 = OK, GET k = nil":      true,
		"SET k 1 PX 1 = OK, GET k = 1":              true,
		"SET k 1 PX 1 = OK, GET k = nil, GET k = 1": false,

		"SET k 1 = OK, FLUSHALL, GET k = 1, GET k = nil":                 true,
		"SET k 1 = OK, GET k = nil, FLUSHALL":                            false,
		"SET k 1 = OK, FLUSHALL, GET k = nil, SET k 2 = OK, GET k = nil": false,
	} {
		t.Run(history, func(t *testing.T) {
			run := start(t, strings.Split(history, ", ")...)
			run.Finish()
			if !legal {
				run.Expect(check, "not linearizable")
			} else if run.ExpectOK(); strings.Join(run.End.NeedsNodes, "") != "" {
				t.Errorf("the operations need the nodes: %q", run.End.NeedsNodes)
			}
		})
	}
}

// What porcupine has not decided does not count as judged, and is not ok if no other check runs.
func TestUndecidedHistory(t *testing.T) {
	for reason, change := range map[string]func(*factstest.Run){
		outOfSteps: func(run *factstest.Run) { run.StepBudget = 1 },
		mayLoseWrites: func(run *factstest.Run) {
			run.Oracle = spec.New(spec.Setup{Settings: [][2]string{{"appendonly", "no"}}})
		},
		notModelled: func(run *factstest.Run) { run.End.Operations[0].Args = []string{"NOSUCH", "k"} },
		operatorWrites: func(run *factstest.Run) {
			run.Plan.Inputs = []sim.Input{{Host: "operator-1", Args: []string{"node-1", "flushall"}}}
		},
	} {
		for _, alone := range []bool{false, true} {
			run := start(t, "SET k 1 = OK", "GET k = nil")
			run.PorcupineOnly = alone
			change(run)
			run.Finish()
			if alone {
				run.Expect(check, "undecided: "+reason)
			}
			if run.ExpectOK(); !slices.Equal(run.End.NeedsNodes, []string{reason, reason}) {
				t.Errorf("got %q, want %q", run.End.NeedsNodes, reason)
			}
		}
	}
}

func TestHiddenWritesSpareOtherKeys(t *testing.T) {
	run := start(t, "GET b = 1", "RENAME a b = OK", "xadd s * f v", "SET c 1 = OK")
	run.Plan.Inputs = []sim.Input{{Host: "operator-1", Args: []string{"node-1", "SET", "a", "1"}}}
	run.Finish()
	if run.ExpectOK(); !slices.Equal(run.End.NeedsNodes, []string{hiddenWrites, hiddenWrites, hiddenWrites, ""}) {
		t.Errorf("got %q", run.End.NeedsNodes)
	}
}

func TestRunWithOnlyHiddenWritesIsUndecided(t *testing.T) {
	run := start(t, "XADD s * f v")
	run.PorcupineOnly = true
	run.Finish()
	run.Expect(check, "undecided: all operations are "+hiddenWrites)
}

// Porcupine runs out of steps on this history, because it tries each write without a reply at each
// later place.
func TestStaleReadAfterUnansweredWrites(t *testing.T) {
	var commands []string
	for i := range 10 {
		commands = append(commands, fmt.Sprintf("SET k lost%d", i))
	}
	for i := range 50 {
		commands = append(commands, fmt.Sprintf("SET k %d = OK", i))
	}
	for _, alone := range []bool{false, true} {
		run := start(t, append(commands, "GET k = 48")...)
		run.PorcupineOnly = alone
		run.Finish()
		if alone {
			run.Expect(check, "not linearizable")
		} else if run.ExpectOK(); run.End.NeedsNodes[0] != outOfSteps {
			t.Errorf("the history is too easy for this test: %q", run.End.NeedsNodes)
		}
	}
}
