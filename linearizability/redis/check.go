package redis

import (
	"fmt"

	"github.com/ember-cluster/ember/linearizability/checker"
)

// Check checks whether a history of Redis commands is linearizable. The operations may be in any
// order.
func Check(history []Operation, options checker.Options) checker.Report {
	s := &store{history: history, commands: make([]*command, len(history))}
	operations := make([]checker.Operation, len(history))
	for i := range history {
		o := &history[i]
		c, err := o.command()
		if err == nil && c.serverChosenID && (o.Outcome == checker.Unknown || o.Outcome == checker.Applied) {
			err = fmt.Errorf("linearizability: operation %d, %q, has outcome %v, so its generated ID is unknown: replace * with the actual ID", o.ID, o.Args, o.Outcome)
		}
		if err != nil {
			return checker.Report{Verdict: checker.Undecided, Err: err}
		}
		s.commands[i] = c
		operations[i] = o.checkerOperation()
		operations[i].Keys, operations[i].Reads = c.keys, c.reads
	}
	return checker.Check(s, operations, options)
}

// store is the checker.Object for a Redis keyspace.
type store struct {
	history  []Operation
	commands []*command // parsed operations, indexed like history
	arena    arena
	step     step // the current attempt
}

// Start implements checker.Object.
func (s *store) Start() *entry { return nil }

// Do implements checker.Object.
func (s *store) Do(a *checker.Attempt, w []*entry, after *checker.Worlds[*entry]) {
	s.step = step{
		operation: &s.history[a.Number], command: s.commands[a.Number], positions: a.Places, clock: a.Clock.Plus(clockRounding), after: after, arena: &s.arena,
	}
	if a.Answered {
		s.step.seen = &s.step.operation.Reply
	}
	s.step.expireAndRun(w, a.Distinct)
}

// Equal implements checker.Object.
func (s *store) Equal(a, b *entry) bool { return a.equal(b) }

// Hash implements checker.Object.
func (s *store) Hash(e *entry) uint64 {
	if e == nil {
		return 0
	}
	return e.hash ^ (uint64(e.low) + 3*uint64(e.high))
}

// DescribeValue implements checker.Object. It returns text such as k="v" until 2s–3s.
func (s *store) DescribeValue(key string, e *entry) string {
	text := checker.Word(key) + "=" + valueReply(e).String()
	if e != nil && e.expires {
		text += fmt.Sprintf(" until %v–%v", e.low, e.high)
	}
	return text
}

// DescribeOperation implements checker.Object.
func (s *store) DescribeOperation(number int) (input, output string) {
	return s.history[number].format()
}
