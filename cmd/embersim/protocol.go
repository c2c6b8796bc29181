package main

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster"
	"github.com/ember-cluster/ember/sim/cluster/simfile"
	"github.com/ember-cluster/ember/sim/program/simcommand"
	"github.com/ember-cluster/ember/sim/scenarios"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/shrink"
	"github.com/ember-cluster/ember/sim/story"
)

// protocol implements simcommand.Protocol for Ember.
type protocol struct{}

// firstScenarios are those that the list recommends to a newcomer.
var firstScenarios = []string{"swarm", "steady", "power-loss", "failover", "reshard-failover"}

// groupFrom has the headings of the others, by the scenario of scenarios.All with which each begins.
var groupFrom = map[string]string{
	"lossy":            "Networks and machines",
	"crash-everywhere": "Crashes and the data log",
	"bootstrap":        "Membership",
	"failover":         "Failover",
	"reshard":          "Slot migration",
	"leader-crash":     "Raft's voters and self-repair",
	"lifetime":         "Rare situations",
	"scale":            "Measurements",
}

// Scenarios implements simcommand.Protocol.
func (protocol) Scenarios() []simcommand.Scenario {
	var all []simcommand.Scenario
	group := ""
	for _, scenario := range scenarios.All() {
		group = cmp.Or(groupFrom[scenario.Name], group)
		applied := (&settings{}).applyTo(scenario)
		applied.Group = group
		if slices.Contains(firstScenarios, scenario.Name) {
			applied.Group = "Start with these"
		}
		all = append(all, applied)
	}
	return all
}

// Settings implements simcommand.Protocol.
func (protocol) Settings() simcommand.Settings { return &settings{} }

// Replay implements simcommand.Protocol.
func (protocol) Replay(script sim.Script, watch simcommand.Watch) (*simcommand.Outcome, error) {
	return convertOutcome(scenarios.Replay(script, watchOf(watch)))
}

// ParseFile implements simcommand.FileParser.
func (protocol) ParseFile(path string, lines []string) (*simcommand.File, error) {
	f, err := simfile.Parse(path, lines)
	if err != nil {
		return nil, err
	}
	return &simcommand.File{
		Name: f.Name, Summary: f.Summary, Seed: f.Seed, Version: f.Version, Warnings: f.Warnings, Setting: f.Setting(), Draw: f.Script,
		Duration: f.Duration(),
	}, nil
}

// Shrink implements simcommand.Protocol.
func (protocol) Shrink(script sim.Script, options shrink.Options) (shrink.Result, error) {
	return cluster.Shrink(script, options)
}

// applyTo returns a scenario with these settings applied.
func (s *settings) applyTo(scenario scenarios.Scenario) simcommand.Scenario {
	applied := simcommand.Scenario{
		Name: scenario.Name, Summary: scenario.Summary,
		Run: func(seed uint64, watch simcommand.Watch) (*simcommand.Outcome, error) {
			options := s.options(seed)
			options.Watch = watchOf(watch)
			return convertOutcome(scenario.Run(options))
		},
		Marks: marks.Names(), Meanings: markMeanings(), Reachable: markNames(scenario.Reachable()), Features: allFeatures(),
	}
	if scenario.Draw != nil {
		applied.Draw = func(seed uint64) (sim.Script, error) { return scenario.Draw(s.options(seed)) }
	}
	if s.isDefault() {
		applied.Demands = markNames(scenario.Demands)
	}
	return applied
}

var allFeatures = sync.OnceValue(cluster.Features)

var markMeanings = sync.OnceValue(func() map[string]string {
	meanings := map[string]string{}
	for m := range marks.Count {
		meanings[m.String()] = m.Meaning()
	}
	return meanings
})

func markNames(list []marks.Mark) []string {
	var names []string
	for _, mark := range list {
		names = append(names, mark.String())
	}
	return names
}

func watchOf(w simcommand.Watch) cluster.Watch {
	return cluster.Watch{Trace: w.Trace, Observe: w.Observe, Journal: w.Journal, Until: w.Until, Progress: w.Progress}
}

// markedOutcome is an outcome with its marks, features and checks, as sweep --json prints it.
type markedOutcome struct {
	*scenarios.Outcome
	Marks    map[string]uint64       `json:"marks,omitempty"`
	Features []string                `json:"features,omitempty"`
	Checks   map[string]search.Cases `json:"checks,omitempty"`
}

// convertOutcome converts the result of a scenario for package simcommand.
func convertOutcome(o *scenarios.Outcome, err error) (*simcommand.Outcome, error) {
	if err != nil {
		return nil, err
	}
	outcome := &simcommand.Outcome{
		Report: &o.Report, Object: o, Line: markedOutcome{Outcome: o, Marks: o.Marks}, Marks: o.Marks, Setting: o.Setting, Findings: o.Findings,
	}
	if o.Result != nil { // a scenario with clients
		outcome.Features = o.Result.Features()
		outcome.Checks = cases(&o.Result.Audit)
		outcome.Service = figures(&o.Service)
		outcome.Line = markedOutcome{o, o.Marks, outcome.Features, outcome.Checks}
		outcome.Counts = func() []simcommand.Count { return counts(o.Result) }
		outcome.Brief = func(faults simcommand.Count) []simcommand.Count { return brief(o.Result, outcome.Setting, faults) }
		outcome.Details = func() []simcommand.Count { return append(listOutages(&o.Service), checkCounts(&o.Result.Audit)...) }
		outcome.MissesTarget = strings.HasPrefix(o.Check, "expect ")
		outcome.Passed = passed(o.Result)
		outcome.Meta, outcome.Dump = o.Result.ViewMeta, o.Result.Cluster.Dump
		outcome.Narration = func() story.Run { return narrate(o) }
	}
	return outcome, nil
}

// narrate returns what the story of a run is told from. The faults come from its trace, and the
// operations and notes stand for the inputs.
func narrate(o *scenarios.Outcome) story.Run {
	run := story.RunOf(o.Result.Cluster.World, &sim.Script{})
	run.Report, run.Notes, run.IsLogged = o.Report, story.NotesOf(o.Result.Notes()), true
	return run
}

// size is the size of a run.
type size struct {
	Faults     int `json:"faults"`
	Operations int `json:"operations"`
	Nodes      int `json:"nodes"`
	Clients    int `json:"clients"`
}

// Size implements simcommand.Protocol.
func (protocol) Size(script *sim.Script) any {
	s := size{Faults: len(script.Plan.Faults)}
	for _, in := range script.Plan.Inputs {
		isAimedFault := strings.HasPrefix(in.Host, "operator-") && slices.Contains(in.Args, "FAULT")
		if isAimedFault {
			s.Faults++
		} else {
			s.Operations++
		}
	}
	for _, host := range script.Hosts {
		if strings.HasPrefix(host.Name, "node-") {
			s.Nodes++
		} else {
			s.Clients++
		}
	}
	return s
}

func (s size) String() string {
	return strings.Join([]string{
		search.Plural(s.Faults, "fault"), search.Plural(s.Operations, "operation"),
		search.Plural(s.Nodes, "node"), search.Plural(s.Clients, "client"),
	}, ", ")
}
