package program

import (
	"cmp"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/program/simcommand"
)

// A Scenario is a named simulation of the protocol.
type Scenario struct {
	Name    string // must not contain white space
	Summary string // one line on what happens and what is checked
	// Simulation generates and runs the Scripts. Draw need not set Program, Version, Scenario or
	// Seed, which are filled in.
	sim.Simulation
	// Switched is like Draw but applies the user's fault switches, as in --faults
	// crash=off,loss=2s. See [sim.FaultMix.Switched]. If Switched is nil, faults can only be
	// switched off.
	Switched func(seed uint64, switches []sim.FaultSwitch) (sim.Script, error)
	// Marks lists the marks ([sim.Host.Mark]) that a sweep is expected to hit. The sweep reports
	// those that it missed, and with --require-marks it fails.
	Marks []string
	// Meanings maps marks to descriptions, which the marks command prints.
	Meanings map[string]string
}

// A Program is a command-line simulator. Use it instead of [Main] to add a description or commands.
type Program struct {
	Name        string // name of the program
	Version     string // version of the protocol; replay warns if a saved run's differs
	Description string // one line for --help
	// Scenarios must not be empty. The first is the default.
	Scenarios []Scenario
	// Commands, if not nil, adds your own commands. It is a pointer to a struct with tags for
	// github.com/alecthomas/kong.
	Commands any
}

// Main runs a simulator with the given scenarios and exits. The first scenario is the default.
func Main(name, version string, scenarios ...Scenario) {
	(&Program{Name: name, Version: version, Scenarios: scenarios}).Main()
}

// Main runs the command in os.Args and exits.
func (p *Program) Main() { p.simulator().Main() }

func (p *Program) simulator() *simcommand.Simulator {
	if len(p.Scenarios) == 0 {
		panic("program: " + p.Name + " has no scenario")
	}
	return &simcommand.Simulator{
		Name: p.Name, Description: cmp.Or(p.Description, "Deterministic simulation of "+p.Name+". The same seed always gives the same run."),
		Subject: p.Name, Version: p.Version, Marked: "protocol", Host: "host", Commands: p.Commands, Protocol: protocol{p},
	}
}
