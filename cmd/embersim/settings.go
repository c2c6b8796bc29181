package main

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/program/simcommand"
	"github.com/ember-cluster/ember/sim/scenarios"
)

// settings are the flags that determine a run. They appear in the line that reproduces it.
type settings struct {
	Scenario string            `help:"Scenario to run (see the list command)." default:"swarm"`
	Nodes    int               `help:"Number of nodes (0: the scenario's default)." default:"0"`
	Duration time.Duration     `help:"Virtual time during which faults are injected (0: the scenario's default)." default:"0"`
	Faults   []sim.FaultSwitch `help:"Turn kinds of faults off or on, or set their mean interval, such as crash=off,loss=on,reset=2s. The seed decides the other kinds." placeholder:"KIND=..."`

	OnlyCheck string `help:"Turn off all other checks. It takes only porcupine, which judges what clients saw." placeholder:"NAME"`
}

// Arguments implements simcommand.Settings.
func (s *settings) Arguments() []string {
	var args []string
	if s.Scenario != "swarm" {
		args = append(args, "--scenario", s.Scenario)
	}
	if s.Nodes != 0 {
		args = append(args, "--nodes", strconv.Itoa(s.Nodes))
	}
	if s.Duration != 0 {
		args = append(args, "--duration", s.Duration.String())
	}
	for _, choice := range s.Faults {
		args = append(args, "--faults", choice.String())
	}
	if s.OnlyCheck != "" {
		args = append(args, "--only-check", s.OnlyCheck)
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

// maxNodes bounds --nodes.
const maxNodes = 1000

// Resolve implements simcommand.Settings.
func (s *settings) Resolve() (simcommand.Scenario, error) {
	if s.Nodes < 0 || s.Duration < 0 {
		return simcommand.Scenario{}, fmt.Errorf("--nodes and --duration cannot be negative")
	}
	if s.Nodes > maxNodes {
		return simcommand.Scenario{}, fmt.Errorf("--nodes must be from 1 to %d; a .sim file can describe a larger cluster", maxNodes)
	}
	if s.OnlyCheck != "" && s.OnlyCheck != "porcupine" {
		return simcommand.Scenario{}, fmt.Errorf("--only-check %q: only porcupine can run alone", s.OnlyCheck)
	}
	scenario, err := scenarios.Find(s.Scenario)
	if err != nil {
		return simcommand.Scenario{}, err
	}
	return s.applyTo(scenario), nil
}

// isDefault reports whether no flag overrides the scenario's size or faults.
func (s *settings) isDefault() bool { return s.Nodes == 0 && s.Duration == 0 && len(s.Faults) == 0 }

func (s *settings) options(seed uint64) scenarios.Options {
	return scenarios.Options{Seed: seed, Nodes: s.Nodes, Duration: s.Duration, Faults: s.Faults, PorcupineOnly: s.OnlyCheck != ""}
}
