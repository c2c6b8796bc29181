package schedule

import (
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/emberabi"
	"github.com/ember-cluster/ember/sim/shrink"
)

// Reductions remove the chances and the listed switches of a run, and weaken those that remain.
// Read the result with [Of] and write it back, to drop the marks of the removed ones.
var Reductions = []shrink.Reduction{
	{Name: "chances", Edits: removeChances},
	{Name: "switches", Edits: editSwitches(func(emberabi.Switch) []string { return []string{removed} })},
	{Name: "delays as holds", Edits: editSwitches(func(s emberabi.Switch) []string {
		if s.Kind != emberabi.Delay {
			return nil
		}
		return []string{kindNames[emberabi.Hold]}
	})},
	{Name: "shorter delays", Edits: editSwitches(shorterDelays)},
}

// removeChances returns the edit that leaves the default order, with which most faults still fail.
func removeChances(script *sim.Script, _ *sim.Report) []shrink.Edit {
	at := slices.IndexFunc(script.Settings, func(s sim.Setting) bool { return s.Name == chancesSetting && s.Values != nil })
	if at < 0 {
		return nil
	}
	return []shrink.Edit{func(script *sim.Script) { script.Settings[at].Values = nil }}
}

// shorterDelays returns round durations below that of a delay, the longest first.
func shorterDelays(s emberabi.Switch) (texts []string) {
	for unit := time.Microsecond; unit < time.Duration(s.Delay); unit *= 10 {
		for _, factor := range []time.Duration{1, 2, 3, 5} {
			if d := factor * unit; d < time.Duration(s.Delay) {
				texts = append(texts, d.String())
			}
		}
	}
	slices.Reverse(texts)
	return texts
}

// editSwitches returns an edit for each replacement of each switch, those of the last switch first.
func editSwitches(replacements func(emberabi.Switch) []string) func(*sim.Script, *sim.Report) []shrink.Edit {
	return func(script *sim.Script, _ *sim.Report) (edits []shrink.Edit) {
		at := slices.IndexFunc(script.Settings, func(s sim.Setting) bool { return s.Name == switchesSetting })
		if at < 0 {
			return nil
		}
		for i, value := range slices.Backward(script.Settings[at].Values) {
			one, err := parseSwitch(value)
			if err != nil { // it has been removed
				continue
			}
			for _, text := range replacements(one) {
				edits = append(edits, func(script *sim.Script) { weaken(&script.Settings[at].Values[i], text) })
			}
		}
		return edits
	}
}

// weaken replaces the text of a switch, unless another edit has given it a shorter delay already.
func weaken(value *sim.Value, text string) {
	old, _ := time.ParseDuration(value.Text)
	if d, _ := time.ParseDuration(text); d <= old {
		value.Text = text
	}
}
