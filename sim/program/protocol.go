package program

import (
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/internal/spelling"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/program/simcommand"
	"github.com/ember-cluster/ember/sim/shrink"
)

// protocol adapts a Program to simcommand.Protocol.
type protocol struct{ program *Program }

// Scenarios implements simcommand.Protocol.
func (p protocol) Scenarios() []simcommand.Scenario {
	var all []simcommand.Scenario
	for i := range p.program.Scenarios {
		all = append(all, (&settings{program: p.program}).applyTo(&p.program.Scenarios[i]))
	}
	return all
}

// Settings implements simcommand.Protocol.
func (p protocol) Settings() simcommand.Settings { return &settings{program: p.program} }

// Replay implements simcommand.Protocol.
func (p protocol) Replay(script sim.Script, watch simcommand.Watch) (*simcommand.Outcome, error) {
	scenario, err := p.program.scenarioOf(&script)
	if err != nil {
		return nil, err
	}
	return run(scenario, script, watch)
}

// Shrink implements simcommand.Protocol.
func (p protocol) Shrink(script sim.Script, options shrink.Options) (shrink.Result, error) {
	scenario, err := p.program.scenarioOf(&script)
	if err != nil {
		return shrink.Result{}, err
	}
	options.Run = scenario.Attempt
	return shrink.Shrink(script, options)
}

// scenarioOf returns the scenario that can run a Script.
func (p *Program) scenarioOf(script *sim.Script) (*Scenario, error) {
	if script.Program != "" && script.Program != p.Name {
		return nil, fmt.Errorf("the saved run is for %q, but this program simulates %s", script.Program, p.Name)
	}
	if len(p.Scenarios) == 1 {
		return &p.Scenarios[0], nil
	}
	if script.Scenario == "" { // in the wrong scenario, a failing run could pass
		return nil, fmt.Errorf("the saved run names no scenario, and %s has several: choose one with --scenario", p.Name)
	}
	return p.find(script.Scenario)
}

// find returns the scenario with the given name.
func (p *Program) find(name string) (*Scenario, error) {
	var names []string
	for i := range p.Scenarios {
		if p.Scenarios[i].Name == name {
			return &p.Scenarios[i], nil
		}
		names = append(names, p.Scenarios[i].Name)
	}
	return nil, fmt.Errorf("there is no scenario %q%s", name, spelling.Hint(name, "%q", names))
}

// settings holds the flags that configure a run.
type settings struct {
	Scenario string            `help:"Scenario to run; see list." default:"${scenario}"`
	Faults   []sim.FaultSwitch `help:"Override kinds of fault, as in crash=off,loss=on,reset=2s (the mean time between faults). The seed decides for the other kinds." placeholder:"KIND=..."`
	program  *Program
}

// Arguments implements simcommand.Settings.
func (s *settings) Arguments() []string {
	var args []string
	if s.Scenario != s.program.Scenarios[0].Name {
		args = append(args, "--scenario", s.Scenario)
	}
	for _, choice := range s.Faults {
		args = append(args, "--faults", choice.String())
	}
	return args
}

// Switches implements simcommand.Switchable.
func (s *settings) Switches() []sim.FaultSwitch { return s.Faults }

// Switched implements simcommand.Switchable.
func (s *settings) Switched(faults []sim.FaultSwitch) simcommand.Settings {
	more := *s
	more.Faults = slices.Concat(s.Faults, faults)
	return &more
}

// Resolve implements simcommand.Settings.
func (s *settings) Resolve() (simcommand.Scenario, error) {
	scenario, err := s.program.find(s.Scenario)
	if err != nil {
		return simcommand.Scenario{}, err
	}
	return s.applyTo(scenario), nil
}

func (s *settings) applyTo(scenario *Scenario) simcommand.Scenario {
	draw := func(seed uint64) (sim.Script, error) {
		script, err := scenario.draw(seed, s.Faults)
		script.Program, script.Version, script.Scenario, script.Seed = s.program.Name, s.program.Version, scenario.Name, seed
		return script, err
	}
	return simcommand.Scenario{
		Name: scenario.Name, Summary: scenario.Summary, Draw: draw, Marks: scenario.Marks, Reachable: scenario.Marks, Meanings: scenario.Meanings,
		Run: func(seed uint64, watch simcommand.Watch) (*simcommand.Outcome, error) {
			script, err := draw(seed)
			if err != nil {
				return nil, err
			}
			return run(scenario, script, watch)
		},
	}
}

// draw generates the Script for a seed, with fault switches applied.
func (s *Scenario) draw(seed uint64, switches []sim.FaultSwitch) (sim.Script, error) {
	if len(switches) > 0 && s.Switched != nil {
		return s.Switched(seed, switches)
	}
	script := s.Draw(seed)
	for _, choice := range switches {
		if !choice.Off {
			return script, fmt.Errorf("this scenario has a fixed fault mix, so %v can only be switched off", choice.Kind)
		}
		script.Plan.Faults = slices.DeleteFunc(script.Plan.Faults, func(f sim.Fault) bool { return f.Kind == choice.Kind })
	}
	return script, nil
}
