package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
	"github.com/ember-cluster/ember/sim/shrink"
)

// Reductions returns the shrinking steps that are specific to Ember's runs.
func Reductions() []shrink.Reduction {
	return []shrink.Reduction{
		{Name: "length of the run", Edits: shorterRun},
		{Name: "operations by key", Edits: func(script *sim.Script, _ *sim.Report) []shrink.Edit {
			return shrink.Groups(script, func(in sim.Input) []string { return keysOf(in.Args) })
		}},
		{Name: "simpler operations", Edits: simplerOperations},
		{Name: "plain values", Edits: plainValues},
	}
}

// Defaults returns the default values of a run's setting or host. It omits the length of the
// run, which shrinking reduces regardless of the default.
func Defaults(name string) []sim.Value {
	config := DefaultConfig(0, 1, 1)
	config.number()
	switch kind, _ := layout.CutNumber(name); kind {
	case "node":
		return config.Nodes[0].group().setting().Values
	case "client":
		return config.Clients[0].group().setting().Values
	}
	for _, g := range config.groups() {
		if g.name == name && name != runGroup {
			return g.setting().Values
		}
	}
	return nil
}

// keysOf returns the keys of a command.
func keysOf(args []string) []string {
	words := make([][]byte, len(args))
	for i, arg := range args {
		words[i] = []byte(arg)
	}
	spec := command.Resolve(words)
	if spec == nil {
		return nil
	}
	positions, ok := spec.KeyPositions(words)
	if !ok {
		return nil
	}
	keys := make([]string, positions.Count)
	for i := range keys {
		keys[i] = args[positions.First+i*positions.Step]
	}
	return keys
}

// changeChaos changes the length of the chaos phase, if the Script has one.
func changeChaos(script *sim.Script, change func(time.Duration) time.Duration) {
	for _, setting := range script.Settings {
		for i, value := range setting.Values {
			if span, err := time.ParseDuration(value.Text); err == nil && setting.Name == runGroup && value.Key == "chaos" {
				setting.Values[i].Text = change(span).String()
			}
		}
	}
}

// retime implements shrink.Options.Retime.
func retime(script *sim.Script, move func(time.Duration) time.Duration) { changeChaos(script, move) }

// shorterRun returns edits that shorten the chaos phase, but not so far that a line comes after it. If
// one does already, the edit makes the phase include it. The time to settle is only a limit, and a saved
// run needs it when its timing changes.
func shorterRun(script *sim.Script, _ *sim.Report) (edits []shrink.Edit) {
	var last, span time.Duration
	for _, f := range script.Plan.Faults {
		last = max(last, f.At)
	}
	for _, in := range script.Plan.Inputs {
		last = max(last, in.At)
	}
	if config, _, err := FromScript(*script); err == nil {
		span = config.Chaos
	}
	if span <= last {
		include := func(time.Duration) time.Duration { return last + time.Millisecond }
		return []shrink.Edit{func(script *sim.Script) { changeChaos(script, include) }}
	}
	shorter := []time.Duration{20 * time.Second, 10 * time.Second, 5 * time.Second, 2 * time.Second, time.Second}
	for part := span / 2; part >= time.Second; part /= 2 {
		shorter = append(shorter, part)
	}
	shorter = append(shorter, last+time.Second, last+time.Millisecond)
	slices.SortFunc(shorter, func(a, b time.Duration) int { return cmp.Compare(b, a) })
	for _, to := range shorter {
		if last < to && to < span {
			lower := func(current time.Duration) time.Duration { return min(current, to) }
			edits = append(edits, func(script *sim.Script) { changeChaos(script, lower) })
		}
	}
	return edits
}

// minArguments has the length of the shortest form of commands whose remaining arguments are
// options or more keys.
var minArguments = map[string]int{"SET": 3, "MSET": 3, "MGET": 2, "DEL": 2, "EXISTS": 2}

// simplerOperations returns edits that remove options and extra keys.
func simplerOperations(script *sim.Script, _ *sim.Report) []shrink.Edit {
	var edits []shrink.Edit
	for i, in := range script.Plan.Inputs {
		if least, ok := minArguments[in.Args[0]]; ok && len(in.Args) > least {
			edits = append(edits, func(script *sim.Script) {
				input := &script.Plan.Inputs[i]
				input.Args = slices.Clone(input.Args[:least])
			})
		}
	}
	return edits
}

// plainValues returns edits that give the SETs of a short plan the values v1, v2 and so on. The checks
// tell writes apart by their values, so it leaves out those in use.
func plainValues(script *sim.Script, _ *sim.Report) (edits []shrink.Edit) {
	const shortPlan = 20
	inputs := script.Plan.Inputs
	if len(inputs) > shortPlan {
		return nil
	}
	number := 0
	for i, in := range inputs {
		if len(in.Args) != 3 || in.Args[0] != "SET" {
			continue
		}
		number++
		value := fmt.Sprint("v", number)
		if !slices.ContainsFunc(inputs, func(other sim.Input) bool { return slices.Contains(other.Args, value) }) {
			edits = append(edits, func(script *sim.Script) { script.Plan.Inputs[i].Args = []string{"SET", in.Args[1], value} })
		}
	}
	return edits
}
