package simcommand

import (
	"io"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/shrink"
	"github.com/ember-cluster/ember/sim/story"
	"github.com/ember-cluster/ember/sim/view"
)

// A Simulator is a program that simulates a protocol.
type Simulator struct {
	Name        string // the program's name
	Description string // the introduction of --help
	Subject     string // the name of what is simulated
	Version     string // the version of Subject
	// Package is the import path of the main package. If empty, it is taken from the build
	// information.
	Package string
	// Marked names the code that has marks, for help texts: "core".
	Marked string
	// Host is the word for a host in help texts: "node".
	Host string
	// Commands are additional commands, as a pointer to a Kong struct, or nil.
	Commands any
	Protocol Protocol
	// Space is the range that the hosts divide among themselves, such as hash slots, if any.
	Space view.Space
	// Next lists what to try after a run that has passed, besides viewing it.
	Next []Suggestion
	// Sized is set if the settings include the number of nodes.
	Sized bool
	// Opening is the run with which the live page opens. If nil, that is the default scenario.
	Opening *Opening
}

// An Opening is a run without planned faults, into which the user can inject some.
type Opening struct {
	Scenario string `json:"scenario"`
	Seed     uint64 `json:"seed"`
	// From is the virtual time from which the page plays the run, when the system is ready for faults.
	From time.Duration `json:"from"`
	// Hint tells the user what to try.
	Hint string `json:"hint"`
}

// build names the code that runs the seeds.
func (s *Simulator) build() string { return s.Name + " " + s.Version + ", " + search.ProgramBuild() }

// A Suggestion is a command of the simulator and its purpose.
type Suggestion struct{ Command, Purpose string }

// A Protocol is the system that is simulated.
type Protocol interface {
	// Scenarios returns all scenarios with default settings. The first is the default scenario.
	Scenarios() []Scenario
	// Settings returns a pointer to a Kong struct of flags with their default values. The live page
	// fills it from a JSON object.
	Settings() Settings
	// Replay runs a Script. It returns an error if the Script is not valid for the protocol.
	Replay(script sim.Script, watch Watch) (*Outcome, error)
	// Shrink minimizes a failing run. It fills in the protocol-specific options.
	Shrink(script sim.Script, options shrink.Options) (shrink.Result, error)
	// Size returns the size of a Script as a value that can be printed and encoded as JSON.
	Size(script *sim.Script) any
}

// Settings are the flags that, together with the seed, determine a run.
type Settings interface {
	// Arguments returns the command-line arguments for the flags that differ from their defaults.
	Arguments() []string
	// Resolve returns the scenario that the flags select, or a usage error.
	Resolve() (Scenario, error)
}

// A Mover is a Protocol whose live page can move parts of Simulator.Space between hosts.
type Mover interface {
	// PrepareLive returns the Script to run live, and the time at which its faults end. It may change the
	// Script, as by adding a host for the moves, unless the run must be exactly that of its seed.
	PrepareLive(script sim.Script, isExact bool) (prepared sim.Script, faultsEnd time.Duration)
	// Move returns the inputs that make a move in a prepared run, or an error for the user.
	Move(script sim.Script, move Move) ([]sim.Input, error)
}

// A Move asks for a range of Simulator.Space to go to another host.
type Move struct {
	First int    `json:"first"`
	Last  int    `json:"last"`
	To    string `json:"to"`
	// KeyByKey chooses that kind of migration in place of the atomic one.
	KeyByKey bool `json:"keyByKey"`
}

// Switchable is implemented by Settings that have the flag --faults.
type Switchable interface {
	// Switches returns the value of the flag.
	Switches() []sim.FaultSwitch
	// Switched returns a copy of the settings with additional fault switches.
	Switched(faults []sim.FaultSwitch) Settings
}

// A Scenario is a scenario with its settings applied.
type Scenario struct {
	Name    string
	Summary string // one line on what happens and what is checked
	// Group is the scenario's heading in the list. Either all scenarios have one, or none.
	Group string
	// Run runs the scenario with a seed.
	Run func(seed uint64, watch Watch) (*Outcome, error)
	// Draw returns the Script for a seed, so that Run is Draw followed by Replay. It is nil for a
	// scenario that consists of many runs.
	Draw func(seed uint64) (sim.Script, error)
	// Marks lists all marks.
	Marks []string
	// Demands lists the marks that every sweep must hit.
	Demands []string
	// Reachable lists the marks that a sweep with --require-marks must hit.
	Reachable []string
	// Meanings maps each mark to its description.
	Meanings map[string]string
	// Features lists everything that runs can produce; see search.Plan.
	Features []string
}

// A Watch observes a run without affecting it. [sim.Config] describes all fields but Progress.
type Watch struct {
	Trace   io.Writer
	Observe func(r *sim.Record)
	Journal *sim.Journal
	Until   uint64
	// Progress is called periodically, if the protocol supports it.
	Progress func(virtual time.Duration)
}

// An Outcome is the result of a run.
type Outcome struct {
	*sim.Report
	// Object is the value that run --json prints. It refers to Report.
	Object any
	// Line is the value that sweep --json prints: Object with the marks added.
	Line any
	// Marks counts the hits of each mark that the run hit.
	Marks map[string]uint64
	// Features lists what the run produced, of Scenario.Features.
	Features []string
	// Checks has the cases of the checks that something can excuse, by name.
	Checks map[string]search.Cases
	// Service is what the clients got, if the protocol measures that.
	Service search.Service
	// Setting describes the configuration of the run, in lines of text.
	Setting []string
	// Findings describes what the run measured, in lines of text.
	Findings []string
	// Absent explains why requested faults never occurred.
	Absent []string
	// Passed says what the verdict "ok" means for this run. It may be empty.
	Passed string
	// MissesTarget is set if the run has failed only by a figure that the user has expected. The
	// statistics then explain it better than a story.
	MissesTarget bool

	// The remaining fields are nil for a scenario that consists of many runs.

	// Counts returns the run's statistics.
	Counts func() []Count
	// Brief, if not nil, returns the few lines that stand for the scenario, the setting, the faults
	// and Counts without --verbose. It gets the line about the faults.
	Brief func(faults Count) []Count
	// Details returns the statistics that only --verbose prints. It may be nil.
	Details func() []Count
	// Meta returns the metadata for the run's page, without Title and Lines.
	Meta func() (view.Meta, error)
	// Narration returns what the story of the run is told from, apart from its trace.
	Narration func() story.Run
	// Dump describes the final state of a host.
	Dump func(host string) (string, error)

	// story is the timeline with which the report of a failure begins, or "".
	story string
}

// describeVerdict returns the verdict with its meaning.
func (o *Outcome) describeVerdict() string {
	if o.Verdict == sim.OK && o.Passed != "" {
		return "ok: " + o.Passed
	}
	return string(o.Verdict)
}

// isGivenUp reports whether a step of the run has not returned. The outcome then has only Report
// and Object.
func (o *Outcome) isGivenUp() bool { return o.Check == search.CheckEndlessStep }

// A Count is one line of statistics, such as "operations", "12 ok, 1 failed".
type Count struct{ Name, Text string }
