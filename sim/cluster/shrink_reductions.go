package cluster

import (
	"cmp"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/command"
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

// shorterRun returns edits that shorten the chaos phase. The time to settle is only a limit, and a
// saved run needs it when its timing changes.
func shorterRun(script *sim.Script, _ *sim.Report) []shrink.Edit {
	var edits []shrink.Edit
	last := time.Duration(0)
	for _, f := range script.Plan.Faults {
		last = max(last, f.At)
	}
	for _, in := range script.Plan.Inputs {
		last = max(last, in.At)
	}
	for at := range script.Settings {
		if script.Settings[at].Name != runGroup {
			continue
		}
		for number, value := range script.Settings[at].Values {
			span, err := time.ParseDuration(value.Text)
			if err != nil || value.Key != "chaos" {
				continue
			}
			shorter := []time.Duration{20 * time.Second, 10 * time.Second, 5 * time.Second, 2 * time.Second, time.Second}
			for part := span / 2; part >= time.Second; part /= 2 {
				shorter = append(shorter, part)
			}
			shorter = append(shorter, last+time.Second, last+time.Millisecond)
			slices.SortFunc(shorter, func(a, b time.Duration) int { return cmp.Compare(b, a) })
			for _, to := range shorter {
				edits = append(edits, func(script *sim.Script) {
					text := &script.Settings[at].Values[number].Text
					if current, err := time.ParseDuration(*text); err == nil && to < current {
						*text = to.String()
					}
				})
			}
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
