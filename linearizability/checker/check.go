package checker

import (
	"fmt"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// Verdict is the result of a check.
type Verdict uint8

const (
	// Legal means that the history is linearizable: some order explains every reply.
	Legal Verdict = iota
	// Illegal means that no order explains every reply.
	Illegal
	// Undecided means that the step budget ran out first, or that the history is invalid.
	Undecided
)

var verdictNames = [...]string{Legal: "legal", Illegal: "illegal", Undecided: "undecided"}

// String returns the verdict as one word.
func (v Verdict) String() string { return verdictNames[v] }

// Options configures a check.
type Options struct {
	// StepBudget is the number of steps that each search may spend on one partition.
	// Zero means DefaultStepBudget.
	StepBudget int
	// MaxClockError bounds the difference between a server's wall clock and the clock that timed
	// the history, measured from the same origin. Replies that depend on time, such as those about
	// expiring keys, are checked with this tolerance.
	MaxClockError time.Duration
	// ServerClock, if not nil, returns the times that the server's clock showed while it executed
	// an operation. MaxClockError applies only to the operations for which it returns false.
	ServerClock func(id uint64) (Interval, bool)
	// Witness, if not nil, is a hint about when each operation took effect. It may be wrong or
	// incomplete. Because the search is exponential in the worst case, each partition is first
	// tried with its operations pinned to the hinted instants, ignoring those outside an
	// operation's call and return. If that order explains the replies, the partition is legal.
	// Otherwise it is searched in full.
	Witness Log
	// PorcupineFirst lets porcupine search each partition briefly without the witness, even if only
	// one order is possible. The witness is then used only for the partitions that remain.
	PorcupineFirst bool
	// PorcupineOnly ends the check after that brief search, which it implies, so that the cost is
	// about linear in the history. The verdict is then Undecided if any partition remains, and
	// Report.ByPorcupine has the operations of the others.
	PorcupineOnly bool
	// RefutationSteps, with PorcupineOnly, is the number of steps in which the second search may
	// show that a remaining partition is illegal. Porcupine must rule out every order of all that
	// precedes a wrong reply, so it often runs out of steps where it would find a right one at once.
	RefutationSteps int
	// Pipeline, if not nil, returns the connection on which a client has sent an operation, or "",
	// and the operation's number there. If the search of PorcupineFirst runs out of steps,
	// porcupine tries once more, with only the orders that keep each connection's operations in
	// sequence.
	Pipeline func(id uint64) (connection string, ordinal uint64)
}

// DefaultStepBudget is the default for Options.StepBudget, about two seconds of CPU time.
const DefaultStepBudget = 1_000_000

// Check checks whether a history of operations on object is linearizable. The operations may be in
// any order.
//
// It splits the history into partitions that share no keys, checks them in key order, and stops at
// the first illegal one. Because one illegal partition decides the verdict, it tries every
// partition with a small budget before it tries any with a large one.
func Check[V any](object Object[V], history []Operation, options Options) Report {
	if options.StepBudget == 0 {
		options.StepBudget = DefaultStepBudget
	}
	if err := validate(history); err != nil {
		return Report{Verdict: Undecided, Err: err}
	}
	partitions := split(history)
	c := check[V]{object: object, options: options, report: Report{Partitions: len(partitions)}}
	if options.PorcupineFirst || options.PorcupineOnly {
		partitions = c.searchUnaided(partitions)
	}
	if options.PorcupineOnly {
		c.refute(partitions)
	} else {
		partitions = c.searchFully(partitions)
	}
	if len(partitions) > 0 && c.report.Verdict == Legal {
		c.setVerdict(partitions[0], Undecided, nil)
		c.addHint(partitions[0])
	}
	return c.report
}

// refute walks through each partition as far as RefutationSteps allows, and records the first one
// with a reply that no order explains.
func (c *check[V]) refute(partitions []*partition) {
	steps := min(c.options.RefutationSteps, c.options.StepBudget)
	if steps <= 0 {
		return
	}
	for _, p := range partitions {
		x := c.newSearch(steps)
		verdict, found := x.explain(p)
		c.report.Steps += steps - x.budget.left
		if verdict == Illegal {
			c.setVerdict(p, Illegal, found)
			return
		}
	}
}

// searchFully tries the witness and then the searches, and returns the undecided partitions.
func (c *check[V]) searchFully(partitions []*partition) (undecided []*partition) {
	if c.options.Witness != nil {
		partitions = c.unexplained(partitions)
	}
	for _, steps := range budgets(c.options.StepBudget) {
		partitions = c.pass(partitions, steps)
	}
	return partitions
}

// addHint records where the witness's order fails in an undecided partition, if it does. A
// violation that is too hard to prove is often there.
func (c *check[V]) addHint(p *partition) {
	if c.options.Witness == nil {
		return
	}
	p.narrow(c.options.Witness)
	x := c.newSearch(c.options.StepBudget)
	if _, found := x.explain(p); found != nil {
		c.report.hint = found
	}
	c.report.Steps += c.options.StepBudget - x.budget.left
}

// check is the state of one call of Check.
type check[V any] struct {
	object  Object[V]
	options Options
	report  Report
	// before and after are scratch states for replay.
	before, after state[V]
}

// newSearch returns a search with a budget of the given number of steps.
func (c *check[V]) newSearch(steps int) *search[V] {
	return &search[V]{
		object: c.object, maxClockError: c.options.MaxClockError, serverClock: c.options.ServerClock,
		keepsBoth: c.options.PorcupineOnly, budget: &budget{left: steps},
	}
}

// The budget of searchUnaided for one partition. Porcupine keeps a bit for each call in each step,
// so unaidedBits limits its memory.
const unaidedSteps, unaidedStepsPerCall, unaidedBits = 2000, 30, 1 << 30

// searchUnaided lets porcupine search each partition without the witness, and returns the undecided
// ones. If one is illegal, it records that verdict and returns none.
func (c *check[V]) searchUnaided(partitions []*partition) (undecided []*partition) {
	for _, p := range partitions {
		calls := len(p.calls)
		steps := min(unaidedSteps+unaidedStepsPerCall*calls, unaidedBits/calls, c.options.StepBudget)
		if steps < calls { // too few even for the right order
			undecided = append(undecided, p)
			continue
		}
		x := c.newSearch(steps)
		verdict := x.runPorcupine(p)
		c.report.Steps += steps - x.budget.left
		if verdict == Undecided && c.options.Pipeline != nil {
			x = c.newSearch(steps)
			if x.findsPipelinedOrder(p, c.options.Pipeline) {
				verdict = Legal
			}
			c.report.Steps += steps - x.budget.left
		}
		if verdict == Undecided {
			undecided = append(undecided, p)
			continue
		}
		c.report.ByPorcupine = p.appendIDs(c.report.ByPorcupine)
		if verdict == Illegal {
			return c.pass([]*partition{p}, c.options.StepBudget) // finds the window
		}
	}
	return undecided
}

// unexplained returns the partitions that the witness does not explain. Before it gives up on one,
// it retries without the hints about operations with unknown outcomes, because those may have been
// executed and then rolled back.
func (c *check[V]) unexplained(partitions []*partition) []*partition {
	return slices.DeleteFunc(partitions, func(p *partition) bool {
		p.narrow(c.options.Witness)
		if c.explains(p, c.options.StepBudget) || p.widenUnknown() && c.explains(p, c.options.StepBudget/16) {
			c.report.ByWitness = p.appendIDs(c.report.ByWitness)
			return true
		}
		p.widen()
		return false
	})
}

// explains reports whether a linearization of p is found within the given number of steps.
func (c *check[V]) explains(p *partition, steps int) bool {
	x := c.newSearch(steps)
	verdict := c.order(p, x)
	c.report.Steps += steps - x.budget.left
	return verdict == Legal
}

// minBudget is the smallest budget worth a pass.
const minBudget = 1000

// budgets returns the increasing budgets of the passes over the partitions, ending with most.
func budgets(most int) []int {
	return slices.DeleteFunc([]int{most / 64, most / 8, most}, func(steps int) bool { return steps < min(minBudget, most) })
}

// pass checks partitions with the given budget for each search and returns the undecided ones. It
// stops at the first illegal partition. If it cannot find that partition's window and a larger
// budget follows, it treats the partition as undecided so that the next pass can find it.
func (c *check[V]) pass(partitions []*partition, steps int) []*partition {
	if c.report.Verdict == Illegal {
		return nil
	}
	last := steps == c.options.StepBudget
	var undecided []*partition
	for _, p := range partitions {
		if object, ok := c.object.(pruner); ok {
			object.prune(p, steps)
		}
		verdict, found, taken := c.decide(p, steps)
		c.report.Steps += taken
		switch {
		case verdict == Illegal && (found != nil || last):
			c.setVerdict(p, Illegal, found)
			return nil
		case verdict != Legal:
			undecided = append(undecided, p)
		}
	}
	return undecided
}

// setVerdict records the verdict, the partition that caused it, and the window if one was found.
func (c *check[V]) setVerdict(p *partition, verdict Verdict, found *window[V]) {
	c.report.Verdict, c.report.Keys, c.report.Operations = verdict, p.keys, describe(c.object, p.calls)
	if found != nil {
		c.report.window = found
	}
}

// decide checks one partition and reduces an illegal one to a window, with the given budget for
// each search. It also returns the steps used.
//
// Porcupine tries one order at a time, which is fastest if a linearization exists. The walk tracks
// all orders at once, which finishes sooner if none exists and the partition has many keys, so it
// can decide what porcupine could not. If unknown outcomes defeat both, a beam search may still find
// an order.
func (c *check[V]) decide(p *partition, steps int) (Verdict, *window[V], int) {
	first, second := c.newSearch(steps), c.newSearch(steps)
	verdict := c.order(p, first)
	if verdict == Legal {
		return Legal, nil, steps - first.budget.left
	}
	walkVerdict, found := second.explain(p)
	if verdict == Illegal && walkVerdict == Legal {
		panic(fmt.Sprintf("linearizability: porcupine finds keys %q illegal, but the walk explains all %d replies", p.keys, len(p.calls)))
	}
	if verdict == Undecided {
		verdict = walkVerdict
	}
	third := c.newSearch(steps)
	if verdict == Undecided && third.findsNarrowOrder(p) {
		verdict = Legal
	}
	return verdict, found, 3*steps - first.budget.left - second.budget.left - third.budget.left
}

// order searches for a linearization of p, using porcupine unless only one order is possible.
func (c *check[V]) order(p *partition, x *search[V]) Verdict {
	if p.sequential() {
		return x.budget.verdict(c.replay(p, x))
	}
	return x.runPorcupine(p)
}

// runPorcupine returns porcupine's verdict on p. Each call of CheckOperations gets a single
// partition and so runs one goroutine, which keeps the step count deterministic.
func (x *search[V]) runPorcupine(p *partition) Verdict {
	return x.budget.verdict(porcupine.CheckOperations(x.model(len(p.keys)), porcupineHistory(p.calls)))
}

// verdict returns the verdict of the search that has used this budget.
func (b *budget) verdict(legal bool) Verdict {
	switch {
	case legal:
		return Legal
	case b.spent:
		return Undecided
	}
	return Illegal
}

// replay reports whether applying p's calls in sequence explains their replies.
func (c *check[V]) replay(p *partition, x *search[V]) bool {
	before, after := x.start(&c.before, len(p.keys)), &c.after
	for _, call := range p.calls {
		if !x.apply(before, call, after) {
			return false
		}
		before, after = after, before
	}
	return true
}

// model returns the porcupine model for a partition with the given number of keys. Once the budget
// is spent every step fails, so porcupine backtracks to the root without searching further.
func (x *search[V]) model(keys int) porcupine.Model {
	return porcupine.Model{
		Init: func() any { return x.start(&state[V]{}, keys) },
		Step: func(s, input, _ any) (bool, any) {
			next := x.step(s.(*state[V]), input.(*call))
			return next != nil, next
		},
		Equal: func(one, other any) bool { return x.equal(one.(*state[V]), other.(*state[V])) },
		Hash:  func(s any) uint64 { return x.hash(s.(*state[V])) },
	}
}

// porcupineHistory converts calls for porcupine. The reply is part of the input.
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
