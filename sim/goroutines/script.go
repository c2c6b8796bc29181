package goroutines

import (
	"errors"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/shrink"
)

// draw generates the script for a seed.
func (test *Test) draw(name string, seed uint64) sim.Script {
	script := sim.Script{Program: "goroutines", Version: "1", Scenario: name, Seed: seed}
	if test.simulation != nil {
		drawn := test.simulation.Draw(seed)
		script.Settings, script.Hosts, script.Plan = drawn.Settings, drawn.Hosts, drawn.Plan
		return script
	}
	setDuration(&script, test.Duration)
	plan := &script.Plan

	targets := sim.FaultTargets{Until: test.Duration, Allow: test.Allow}
	for _, h := range test.Hosts {
		targets.Hosts = append(targets.Hosts, h.Name)
	}
	for _, f := range test.Faults.Draw(seed, targets) {
		if f.Point == pointTerminate {
			plan.Inputs = append(plan.Inputs, sim.Input{At: f.At, Host: f.Hosts[0], Args: []string{kernel.InputTerminate}})
		} else {
			plan.Faults = append(plan.Faults, f)
		}
	}

	if test.Input == nil {
		return script
	}
	r, clients := random.Derive(seed, "inputs"), test.clientNames()
	for n, at := 1, r.Exponential(test.Every); at < test.Duration; n, at = n+1, at+r.Exponential(test.Every) {
		plan.Inputs = append(plan.Inputs, sim.Input{At: at, Host: clients[r.IntN(len(clients))], Args: test.Input(r, n)})
	}
	return script
}

// setDuration writes the script's only setting, so that a saved run is independent of later changes
// to Test.Duration.
func setDuration(script *sim.Script, d time.Duration) {
	script.Settings = []sim.Setting{{Name: "run", Values: []sim.Value{{Key: "duration", Text: d.String()}}}}
}

// duration returns the script's setting.
func duration(script *sim.Script) (time.Duration, error) {
	settings := script.Settings
	if len(settings) != 1 || settings[0].Name != "run" || len(settings[0].Values) != 1 || settings[0].Values[0].Key != "duration" {
		return 0, errors.New(`the script must have one setting, such as "set run duration=20s"`)
	}
	d, err := time.ParseDuration(settings[0].Values[0].Text)
	if err != nil {
		return 0, fmt.Errorf("the script's duration: %w", err)
	}
	return d, nil
}

// healTime returns the end of a run's first phase: its duration, or the start of its last item.
func healTime(script *sim.Script) (time.Duration, error) {
	end, err := duration(script)
	for _, f := range script.Plan.Faults {
		end = max(end, f.At)
	}
	for _, in := range script.Plan.Inputs {
		end = max(end, in.At)
	}
	return end, err
}

// shorterRuns halves the duration, which also makes the remaining attempts cheaper.
var shorterRuns = shrink.Reduction{Name: "duration", Edits: func(script *sim.Script, _ *sim.Report) (edits []shrink.Edit) {
	whole, _ := duration(script) // the script has been run, so it is valid
	for part := whole / 2; part >= 100*time.Millisecond; part /= 2 {
		edits = append(edits, func(script *sim.Script) {
			current, _ := duration(script)
			setDuration(script, min(current, part))
		})
	}
	return edits
}}
