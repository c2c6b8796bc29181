package linearizability

import (
	"github.com/ember-cluster/ember/linearizability/checker"
)

// Options configures a check.
type Options = checker.Options

// Interval is a closed interval of time, as Options.ServerClock returns it.
type Interval = checker.Interval

// DefaultStepBudget is the default for Options.StepBudget, about two seconds of CPU time.
const DefaultStepBudget = checker.DefaultStepBudget

// Verdict is the result of a check.
type Verdict = checker.Verdict

// The possible verdicts.
const (
	// Legal means that the history is linearizable.
	Legal = checker.Legal
	// Illegal means that the history is not linearizable.
	Illegal = checker.Illegal
	// Undecided means that the step budget ran out or that the history is invalid.
	Undecided = checker.Undecided
)

// Outcome is what a client knows about the fate of its operation.
type Outcome = checker.Outcome

// The possible outcomes.
const (
	// OK means that the client received a reply.
	OK = checker.OK
	// Failed means that the operation definitely had no effect.
	Failed = checker.Failed
	// Unknown means that there was no reply, and the operation may or may not take effect.
	Unknown = checker.Unknown
	// Applied means that there was no reply, but the operation is known to have taken effect.
	Applied = checker.Applied
)

// Never is later than every other instant. It is the return time of an operation that may still
// take effect.
const Never = checker.Never

// Log reports when an operation first took effect. See [checker.Log].
type Log = checker.Log

// Note annotates an instant or a span of the history in the page that [Report.WriteHTML] writes.
type Note = checker.Note

// Invocation is an operation on an object that a [Model] describes.
type Invocation[I, O any] = checker.Invocation[I, O]

// Model is the sequential specification of an object. It differs from [checker.Model] only in
// returning this package's [Report].
type Model[S, I, O any] checker.Model[S, I, O]

// Check checks whether history is linearizable. In the report, an operation's ID is its index in
// history, its only argument is the formatted input, and its reply is a Status that holds the
// formatted output.
func (m Model[S, I, O]) Check(history []Invocation[I, O], options Options) Report {
	return reportOf(checker.Model[S, I, O](m).Check(history, options), func(o checker.Operation) Operation {
		own := Operation{ID: o.ID, Client: o.Client, Args: []string{o.Input}, Call: o.Call, Return: o.Return, Outcome: o.Outcome}
		if o.Outcome == OK {
			own.Reply = Reply{Kind: Status, Text: o.Output}
		}
		return own
	})
}
