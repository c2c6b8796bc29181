package checker

import (
	"fmt"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// Verdict is what a check found.
type Verdict uint8

const (
	// Legal: some order explains every answer.
	Legal Verdict = iota
	// Illegal: no order does.
	Illegal
	// Undecided: the step budget was spent before either was shown, or the history could not be judged.
	Undecided
)

var verdictNames = [...]string{Legal: "legal", Illegal: "illegal", Undecided: "undecided"}

// String returns the verdict in one word.
func (v Verdict) String() string { return verdictNames[v] }

// Options bound a check.
type Options struct {
	// StepBudget is how many steps each of the two searches may take on a partition; 0 stands for DefaultStepBudget.
	StepBudget int
	// MaxClockError is how far a server's wall clock may be from the clock that timed the history, counted from the same
	// origin. Answers that depend on the time, such as of keys that expire, are judged within it.
	MaxClockError time.Duration
	// Witness says when each operation took effect, and may be wrong or know nothing. The search is exponential at worst,
	// so each partition is tried first as if its operations had taken effect at those instants that are between their call and
	// their return: an order that explains this explains the history. Only if there is none, all times count. Nil: nobody
	// says anything.
	Witness Log
}

// DefaultStepBudget is about two seconds of a processor.
const DefaultStepBudget = 1_000_000

// Check judges a history of operations on an object: for each partition of its keys, in the order of the keys, whether an order of the operations
// explains the answers. It ends at the first partition for which none does. All are tried with few steps before any is with
// many: one partition that is found wrong is enough. The operations may be in any order.
func Check[V any](object Object[V], history []Operation, options Options) Report {
	if options.StepBudget == 0 {
		options.StepBudget = DefaultStepBudget
	}
	if err := validate(history); err != nil {
		return Report{Verdict: Undecided, Err: err}
	}
	partitions := split(history, options.Witness)
	c := check[V]{object: object, options: options, report: Report{Partitions: len(partitions)}}
	if options.Witness != nil {
		partitions = c.doubtful(partitions)
	}
	for _, steps := range budgets(options.StepBudget) {
		partitions = c.judge(partitions, steps)
	}
	if len(partitions) > 0 && c.report.Verdict == Legal {
		c.blame(partitions[0], Undecided, nil)
		c.suspect(partitions[0])
	}
	return c.report
}

// suspect adds to the report of an undecided partition where the witness's order fails, if it does. A violation that is too hard to prove is often there.
func (c *check[V]) suspect(p *partition) {
	if c.options.Witness == nil {
		return
	}
	for _, call := range p.calls {
		call.narrow(c.options.Witness)
	}
	p.sort()
	x := c.pay(c.options.StepBudget)
	if _, found := x.explain(p); found != nil {
		c.report.suspicion = found
	}
	c.report.Steps += c.options.StepBudget - x.budget.left
}

// check is one that is under way.
type check[V any] struct {
	object  Object[V]
	options Options
	report  Report
	// before and after are memory for the states before and after a call.
	before, after state[V]
}

// pay returns a search that may take so many steps.
func (c *check[V]) pay(steps int) *search[V] {
	return &search[V]{object: c.object, maxClockError: c.options.MaxClockError, budget: &budget{left: steps}}
}

// doubtful returns the partitions that a witness cannot explain. What it says of an operation whose outcome is unknown is doubted first: that may have been
// executed, and undone.
func (c *check[V]) doubtful(partitions []*partition) []*partition {
	return slices.DeleteFunc(partitions, func(p *partition) bool {
		if c.explains(p, c.options.StepBudget) || p.widenUnknown() && c.explains(p, c.options.StepBudget/16) {
			return true
		}
		p.widen()
		return false
	})
}

// explains reports whether an order that explains a partition is found in so many steps.
func (c *check[V]) explains(p *partition, steps int) bool {
	x := c.pay(steps)
	verdict := c.order(p, x)
	c.report.Steps += steps - x.budget.left
	return verdict == Legal
}

// leastBudget is how many steps are worth trying.
const leastBudget = 1000

// budgets returns the steps that partitions are tried with, one after another, if so many are allowed.
func budgets(most int) []int {
	return slices.DeleteFunc([]int{most / 64, most / 8, most}, func(steps int) bool { return steps < min(leastBudget, most) })
}

// judge judges partitions, with so many steps for each search, until it finds one that is illegal, and returns those that it has
// not decided. Those whose fault is not seen are looked at again with more steps, if there are.
func (c *check[V]) judge(partitions []*partition, steps int) []*partition {
	if c.report.Verdict == Illegal {
		return nil
	}
	last := steps == c.options.StepBudget
	var undecided []*partition
	for _, p := range partitions {
		verdict, found, taken := c.decide(p, steps)
		c.report.Steps += taken
		switch {
		case verdict == Illegal && (found != nil || last):
			c.blame(p, Illegal, found)
			return nil
		case verdict != Legal:
			undecided = append(undecided, p)
		}
	}
	return undecided
}

// blame makes the report one about a partition, and about a window of it if there is one.
func (c *check[V]) blame(p *partition, verdict Verdict, found *window[V]) {
	c.report.Verdict, c.report.Keys, c.report.Operations = verdict, p.keys, describe(c.object, p.calls)
	if found != nil {
		c.report.window = found
	}
}

// decide judges one partition, and cuts an illegal one down to a window, if so many steps for each of the two searches allow it.
// Porcupine follows one order at a time, which is the quickest if there is one. The sweep follows all at once, which ends
// sooner if there is none and many keys have been joined; so it may decide what porcupine could not.
func (c *check[V]) decide(p *partition, steps int) (Verdict, *window[V], int) {
	first, second := c.pay(steps), c.pay(steps)
	verdict := c.order(p, first)
	if verdict == Legal {
		return Legal, nil, steps - first.budget.left
	}
	opinion, found := second.explain(p)
	if verdict == Illegal && opinion == Legal {
		panic(fmt.Sprintf("linearizability: porcupine finds keys %q illegal, and yet all %d answers have an explanation", p.keys, len(p.calls)))
	}
	if verdict == Undecided {
		verdict = opinion
	}
	return verdict, found, 2*steps - first.budget.left - second.budget.left
}

// order looks for an order that explains a partition: by porcupine, unless there is only one to try. Each call of CheckOperations runs one
// goroutine, so partitions are judged one at a time and the steps are the same each time.
func (c *check[V]) order(p *partition, x *search[V]) Verdict {
	var legal bool
	if p.forced() {
		legal = c.follow(p, x)
	} else {
		legal = porcupine.CheckOperations(x.model(len(p.keys)), porcupineHistory(p.calls))
	}
	switch {
	case legal:
		return Legal
	case x.budget.spent:
		return Undecided
	}
	return Illegal
}

// follow reports whether the calls of a partition, one after the other, explain their answers.
func (c *check[V]) follow(p *partition, x *search[V]) bool {
	before, after := x.start(&c.before, len(p.keys)), &c.after
	for _, call := range p.calls {
		if !x.follow(before, call, after) {
			return false
		}
		before, after = after, before
	}
	return true
}

// model returns what porcupine has to know of a partition with so many keys. Once the budget is spent no step is possible, so it backs out
// of where it is without looking further.
func (x *search[V]) model(keys int) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return x.start(&state[V]{}, keys) },
		Step: func(s, input, _ any) (bool, any) {
			next := x.after(s.(*state[V]), input.(*call))
			return next != nil, next
		},
		Equal: func(one, other any) bool { return x.equal(one.(*state[V]), other.(*state[V])) },
		Hash:  func(s any) uint64 { return x.hash(s.(*state[V])) },
	}
}

// porcupineHistory returns calls as porcupine takes them. The answer is part of the call.
func porcupineHistory(calls []*call) []porcupine.Operation {
	all := make([]porcupine.Operation, len(calls))
	for i, c := range calls {
		all[i] = porcupine.Operation{
			ClientId: c.operation.Client,
			Input:    c,
			Call:     int64(c.begins),
			Return:   int64(c.returns),
		}
	}
	return all
}
