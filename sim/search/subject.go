package search

import (
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/shrink"
)

// A Subject is what a search tests: a scenario, a simulation or a Go test. It chooses no seed.
type Subject interface {
	// Run performs a trial, and is called concurrently. An error means that the run could not be
	// performed, and ends the search.
	Run(trial Trial) (Outcome, error)
}

// A Replayer runs a subject from Scripts instead of seeds, which lets [Investigate] shrink a
// failure.
type Replayer interface {
	// CheckDeterminism runs a Script twice, and returns an error if the runs differ.
	CheckDeterminism(script sim.Script) error
	// Shrink returns a smaller Script that fails in the same way. The limits have started.
	Shrink(script sim.Script, limits Limits) (shrink.Result, error)
	// Explain runs a Script and describes the run.
	Explain(script sim.Script) (Story, error)
}

// A Trial is a run that a strategy has chosen.
type Trial struct {
	Seed uint64
	// Mix overrides the seed's choice of faults. Only an [Exploration] sets it.
	Mix Mix
}

// An Outcome is the result of a trial.
type Outcome struct {
	// Run is what the search counts and records. The search sets its Seed and Mix.
	Run
	// Line, if not nil, is recorded instead of Run. Its JSON must have the same fields, and may
	// have more.
	Line   any
	Faults map[string]int64 // the number that began, by kind
	// Skipped is set if the trial has neither passed nor failed.
	Skipped bool
	// Final is set if further trials would be of no use.
	Final bool
}

// OutcomeOf returns the outcome of a run that has a report.
func OutcomeOf(r *sim.Report) Outcome {
	run := Run{
		Verdict: string(r.Verdict), Check: r.Check, Detail: r.Detail, Virtual: r.VirtualTime, Events: r.Events, Marks: r.Marks,
	}
	return Outcome{Run: run, Faults: r.Faults}
}

// Failed reports whether the trial has failed.
func (o *Outcome) Failed() bool { return !o.Skipped && o.Verdict != string(sim.OK) }

// CheckBudget is the check that fails when a run has used its [Budget]. Such a run is not shrunk,
// because it is slow and does not end at the same event twice.
const CheckBudget = "budget"
