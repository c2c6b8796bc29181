package goroutines

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/goroutines/internal/kernel"
	"github.com/ember-cluster/ember/sim/goroutines/internal/schedule"
	"github.com/ember-cluster/ember/sim/shrink"
)

// scriptVersion is the version of new saved runs. An older one has no schedule, and runs in the
// default order.
const scriptVersion = "4"

// draw generates the run of a seed.
func (test *Test) draw(name string, seed uint64) sim.Script {
	script := test.drawPlan(name, seed)
	order := schedule.Draw(seed, 0, 0) // delays are faults, which Test.Allow can forbid
	order.Write(&script)
	return script
}

func (test *Test) drawPlan(name string, seed uint64) sim.Script {
	script := sim.Script{Program: "goroutines", Version: scriptVersion, Scenario: name, Seed: seed}
	if test.simulation != nil {
		drawn := test.simulation.Draw(seed)
		script.Settings, script.Hosts, script.Plan = drawn.Settings, drawn.Hosts, drawn.Plan
		return script
	}
	setDuration(&script, test.Duration)
	plan := &script.Plan
	upgrades := test.drawUpgrades(seed, plan)
	test.drawFaults(seed, plan, upgrades)
	if test.Input != nil {
		plan.Inputs = append(plan.Inputs, test.drawInputs(seed)...)
	}
	return script
}

// drawUpgrades adds a rolling upgrade to a plan, and returns the periods for which it stops each
// host. Half of the hosts get SIGTERM first, and the others are killed.
func (test *Test) drawUpgrades(seed uint64, plan *sim.Plan) (stops []sim.Fault) {
	hosts := slices.DeleteFunc(slices.Clone(test.Hosts), func(h Host) bool { return h.Upgrade == "" })
	r := random.Derive(seed, "upgrades")
	// The first and the last part of the run have only one version.
	part := test.Duration / time.Duration(len(hosts)+2)
	for start := part; len(hosts) > 0; start += part {
		i := r.IntN(len(hosts))
		name := hosts[i].Name
		hosts = slices.Delete(hosts, i, i+1)

		stop := sim.Fault{At: start + r.Duration(0, part/4), Kind: sim.FaultUpgrade, Hosts: []string{name}, Amount: 1}
		kill := stop
		if r.IntN(2) == 0 {
			plan.Inputs = append(plan.Inputs, sim.Input{At: stop.At, Host: name, Args: []string{kernel.InputTerminate}})
			kill.At += min(part/4, time.Second)
		}
		kill.For = r.Duration(1, 1+part/4)
		stop.For = kill.At + kill.For - stop.At
		plan.Faults, stops = append(plan.Faults, kill), append(stops, stop)
	}
	return stops
}

// setDuration writes the run's own setting, so that a saved run is independent of later changes
// to Test.Duration.
func setDuration(script *sim.Script, d time.Duration) {
	setting := sim.Setting{Name: "run", Values: []sim.Value{{Key: "duration", Text: d.String()}}}
	if i := slices.IndexFunc(script.Settings, func(s sim.Setting) bool { return s.Name == setting.Name }); i >= 0 {
		script.Settings[i] = setting
	} else {
		script.Settings = append(script.Settings, setting)
	}
}

// duration returns the run's setting.
func duration(script *sim.Script) (time.Duration, error) {
	settings := withoutSchedule(*script).Settings
	if len(settings) != 1 || settings[0].Name != "run" || len(settings[0].Values) != 1 || settings[0].Values[0].Key != "duration" {
		return 0, errors.New(`the script must have one setting besides its schedule, such as "set run duration=20s"`)
	}
	d, err := time.ParseDuration(settings[0].Values[0].Text)
	if err != nil {
		return 0, fmt.Errorf("the saved run's duration: %w", err)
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

// postpone moves all faults and inputs of a run to later times.
func postpone(script *sim.Script, by time.Duration) {
	*script = script.Clone()
	for i := range script.Plan.Faults {
		script.Plan.Faults[i].At += by
	}
	for i := range script.Plan.Inputs {
		script.Plan.Inputs[i].At += by
	}
}

// shorterRuns halves the duration, which also makes the remaining attempts cheaper.
var shorterRuns = shrink.Reduction{Name: "duration", Edits: func(script *sim.Script, _ *sim.Report) (edits []shrink.Edit) {
	whole, _ := duration(script) // an earlier run has parsed it
	for part := whole / 2; part >= 100*time.Millisecond; part /= 2 {
		edits = append(edits, func(script *sim.Script) {
			current, _ := duration(script)
			setDuration(script, min(current, part))
		})
	}
	return edits
}}

// plainCrashes replaces a crash or a kill that waits for a call with one that strikes at once. That
// works above all if the call has never come, and the fault has struck at its end.
var plainCrashes = shrink.Reduction{Name: "plain crashes", Edits: func(script *sim.Script, _ *sim.Report) (edits []shrink.Edit) {
	for i, f := range script.Plan.Faults {
		if (f.Kind == sim.FaultCrash || f.Kind == sim.FaultKill) && f.Amount > 0 && f.For > 0 {
			plain := sim.Fault{At: f.At + f.For, For: time.Millisecond, Kind: f.Kind, Hosts: f.Hosts}
			edits = append(edits, func(script *sim.Script) { script.Plan.Faults[i] = plain })
		}
	}
	return edits
}}
