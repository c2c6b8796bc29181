package shrink

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// passes returns all passes, coarsest first, because large removals make all later runs faster.
func (s *search) passes() []Reduction {
	passes := []Reduction{
		{"items after the failure", afterFailure},
		{"hosts", hosts},
		{"faults", s.faults},
		{"inputs by kind", func(script *sim.Script, _ *sim.Report) []Edit {
			return Groups(script, func(in sim.Input) []string { return in.Args[:min(1, len(in.Args))] })
		}},
	}
	passes = append(passes, s.options.Reductions...)
	return append(
		passes,
		Reduction{"inputs", inputs},
		Reduction{"settings", s.settings},
		Reduction{"fault hosts", faultHosts},
		Reduction{"fault durations", durations},
		Reduction{"fault amounts", amounts},
		Reduction{"idle gaps", gaps},
		Reduction{"times", times},
		Reduction{"numbers in settings", s.numbers},
	)
}

// afterFailure returns one edit that removes everything scheduled after the failure.
func afterFailure(script *sim.Script, report *sim.Report) []Edit {
	faults, inputs := startingAt(&script.Plan, func(at time.Duration) bool { return at > report.VirtualTime })
	if len(faults)+len(inputs) == 0 {
		return nil
	}
	return []Edit{func(script *sim.Script) {
		for _, i := range faults {
			RemoveFault(script, i)
		}
		for _, i := range inputs {
			RemoveInput(script, i)
		}
	}}
}

// startingAt returns the indexes of the faults and inputs whose start time satisfies when.
func startingAt(plan *sim.Plan, when func(at time.Duration) bool) (faults, inputs []int) {
	for i, f := range plan.Faults {
		if when(f.At) {
			faults = append(faults, i)
		}
	}
	for i, in := range plan.Inputs {
		if when(in.At) {
			inputs = append(inputs, i)
		}
	}
	return faults, inputs
}

func hosts(script *sim.Script, _ *sim.Report) []Edit {
	return each(len(script.Hosts), RemoveHost)
}

func (s *search) faults(script *sim.Script, _ *sim.Report) []Edit {
	edits := each(len(script.Plan.Faults), RemoveFault)
	for i, in := range slices.Backward(script.Plan.Inputs) {
		if s.options.IsFault(in) {
			edits = append(edits, func(script *sim.Script) { RemoveInput(script, i) })
		}
	}
	return edits
}

func inputs(script *sim.Script, _ *sim.Report) []Edit {
	return each(len(script.Plan.Inputs), RemoveInput)
}

// each returns an edit for each of n items, last item first, because late items are the least
// likely to be the cause.
func each(n int, remove func(script *sim.Script, index int)) []Edit {
	edits := make([]Edit, n)
	for i := range edits {
		index := n - 1 - i
		edits[i] = func(script *sim.Script) { remove(script, index) }
	}
	return edits
}

// Groups helps to write a [Reduction] that removes related inputs together. The function features
// returns labels for an input, such as its command or its keys. Groups returns one edit per label,
// which removes all inputs with that label.
func Groups(script *sim.Script, features func(in sim.Input) []string) []Edit {
	members := map[string][]int{}
	var order []string
	for i, in := range script.Plan.Inputs {
		for _, feature := range features(in) {
			if members[feature] == nil {
				order = append(order, feature)
			}
			members[feature] = append(members[feature], i)
		}
	}
	edits := make([]Edit, len(order))
	for i, feature := range order {
		edits[i] = func(script *sim.Script) {
			for _, index := range members[feature] {
				RemoveInput(script, index)
			}
		}
	}
	return edits
}

// settings returns edits that reset values to their defaults.
func (s *search) settings(script *sim.Script, _ *sim.Report) []Edit {
	var edits []Edit
	eachValue(script, func(list func(*sim.Script) []sim.Setting, at, number int, name string, value sim.Value) {
		if defaultText, ok := s.defaultOf(name, value.Key); ok && defaultText != value.Text {
			edits = append(edits, setValue(list, at, number, defaultText))
		}
	})
	return edits
}

// defaultOf returns the default of a key in a setting or host, if it is known.
func (s *search) defaultOf(name, key string) (text string, ok bool) {
	if s.options.Defaults == nil {
		return "", false
	}
	values := s.options.Defaults(name)
	at := slices.IndexFunc(values, func(value sim.Value) bool { return value.Key == key })
	if at < 0 {
		return "", false
	}
	return values[at].Text, true
}

// eachValue calls visit for each value of each setting and host.
func eachValue(script *sim.Script, visit func(list func(*sim.Script) []sim.Setting, at, number int, name string, value sim.Value)) {
	for _, list := range []func(*sim.Script) []sim.Setting{
		func(script *sim.Script) []sim.Setting { return script.Settings },
		func(script *sim.Script) []sim.Setting { return script.Hosts },
	} {
		for at, setting := range list(script) {
			for number, value := range setting.Values {
				visit(list, at, number, setting.Name, value)
			}
		}
	}
}

func setValue(list func(*sim.Script) []sim.Setting, at, number int, text string) Edit {
	return func(script *sim.Script) { list(script)[at].Values[number].Text = text }
}
