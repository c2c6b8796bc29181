package checker

import (
	"fmt"
	"strings"
	"time"
)

// A Model is the sequential specification of an object with states S, inputs I and outputs O. For
// example, a register:
//
//	register := checker.Model[string, request, string]{
//		Step: func(value string, r request) (string, string) {
//			if r.write {
//				return r.value, ""
//			}
//			return value, value
//		},
//	}
//
// Either Step or Branch is required, and the other fields are optional. Reports format states,
// inputs and outputs with [fmt.Sprint], so a String method controls how they appear.
type Model[S, I, O any] struct {
	// Start is the state before the first operation.
	Start S
	// Step returns the state after an operation and the operation's output. It must be
	// deterministic and must not modify state.
	Step func(state S, input I) (next S, output O)
	// Branch replaces Step for a nondeterministic object. It calls can once for each possible
	// result.
	Branch func(state S, input I, can func(next S, output O))
	// Key returns the key that an input addresses, if the object consists of independent parts, as
	// a key-value store does. Each key has its own state and is checked separately. If Key is nil,
	// there is a single state.
	Key func(input I) string
	// Reads reports whether an input leaves every state unchanged. It makes reports shorter. If
	// Reads is nil, every input may write.
	Reads func(input I) bool
	// Equal compares states. If it is nil, == is used and S must be comparable.
	Equal func(a, b S) bool
	// EqualOutput compares outputs. If it is nil, == is used and O must be comparable.
	EqualOutput func(a, b O) bool
	// Hash returns a hash that is the same for equal states. Set it together with Equal, because
	// otherwise a state is compared with every other state that the same operations have led to.
	Hash func(state S) uint64
}

// An Invocation is an operation on an object that a [Model] describes.
type Invocation[I, O any] struct {
	Client int // the caller, numbered from 0
	Input  I
	Output O // ignored unless Outcome is OK
	// Outcome, Call and Return have the same meaning as in [Operation].
	Outcome      Outcome
	Call, Return time.Duration
}

// Check checks whether history is linearizable, like the function [Check]. In the report and for
// Options.Witness, an operation's ID is its index in history.
func (m Model[S, I, O]) Check(history []Invocation[I, O], options Options) Report {
	object := &modelled[S, I, O]{Model: m, history: history, numbers: map[any]uint64{}}
	return Check(object, m.operations(history), options)
}

// operations converts history to the form that Check takes.
func (m *Model[S, I, O]) operations(history []Invocation[I, O]) []Operation {
	all := make([]Operation, len(history))
	unnamed := []string{""}
	for i := range history {
		o := &history[i]
		all[i] = Operation{
			ID: uint64(i), Client: o.Client, Call: o.Call, Return: o.Return, Outcome: o.Outcome, Keys: unnamed, Reads: m.Reads != nil && m.Reads(o.Input),
		}
		if m.Key != nil {
			all[i].Keys = []string{m.Key(o.Input)}
		}
	}
	return all
}

// modelled adapts a Model to the Object interface.
type modelled[S, I, O any] struct {
	Model[S, I, O]
	history []Invocation[I, O]
	// numbers gives each distinct state a number to use as its hash, if states are compared with
	// ==.
	numbers map[any]uint64
	// scratch holds the results of the current attempt.
	scratch []S
}

func (m *modelled[S, I, O]) Start() S { return m.Model.Start }

func (m *modelled[S, I, O]) Do(a *Attempt, world []S, after *Worlds[S]) {
	m.scratch = m.results(m.scratch[:0], a, world[a.Places[0]])
	for _, next := range m.scratch {
		after.Add([]S{next})
	}
}

// results appends to states those that an attempt can leave when it is applied to state.
func (m *modelled[S, I, O]) results(states []S, a *Attempt, state S) []S {
	o := &m.history[a.Number]
	if m.Branch != nil {
		return m.branches(states, a, state)
	}
	next, output := m.Step(state, o.Input)
	if a.Answered && !m.equalOutput(output, o.Output) {
		return states
	}
	return append(states, next)
}

// branches is results for a nondeterministic object.
func (m *modelled[S, I, O]) branches(states []S, a *Attempt, state S) []S {
	o, before := &m.history[a.Number], len(states)
	m.Branch(state, o.Input, func(next S, output O) {
		if !a.Answered || m.equalOutput(output, o.Output) {
			states = append(states, next)
		}
	})
	if o.Outcome == Unknown && len(states) == before {
		return append(states, state) // it need never take effect
	}
	return states
}

func (m *modelled[S, I, O]) equalOutput(a, b O) bool {
	if m.EqualOutput != nil {
		return m.EqualOutput(a, b)
	}
	return any(a) == any(b)
}

func (m *modelled[S, I, O]) Equal(a, b S) bool {
	if m.Model.Equal != nil {
		return m.Model.Equal(a, b)
	}
	return any(a) == any(b)
}

func (m *modelled[S, I, O]) Hash(state S) uint64 {
	switch {
	case m.Model.Hash != nil:
		return m.Model.Hash(state)
	case m.Model.Equal != nil:
		return 0
	}
	number, ok := m.numbers[state]
	if !ok {
		number = uint64(len(m.numbers))
		m.numbers[state] = number
	}
	return number
}

func (m *modelled[S, I, O]) DescribeValue(key string, state S) string {
	return strings.TrimPrefix(key+"="+format(state), "=")
}

func (m *modelled[S, I, O]) DescribeOperation(number int) (input, output string) {
	o := &m.history[number]
	if o.Outcome == OK {
		output = format(o.Output)
	}
	return fmt.Sprint(o.Input), output
}

// format formats a state or an output for a report.
func format(value any) string {
	if text, ok := value.(string); ok {
		return Word(text)
	}
	return Shorten(fmt.Sprint(value))
}
