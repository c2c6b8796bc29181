package shrink

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// Options configures [Shrink]. Only Run is required.
type Options struct {
	// Run runs a Script. It returns an error if the Script cannot be run. If most is not 0, Run may
	// stop after that many events and report no failure. It is called concurrently if First is
	// concurrent. [sim.Simulation.Attempt] has this signature.
	Run func(script sim.Script, most uint64) (sim.Report, error)
	// Same reports whether a smaller run fails in the same way as the original. The default
	// compares signatures. That can be too loose if one check detects several bugs, because the
	// search then drifts to the bug with the smallest Script.
	Same func(original, smaller *sim.Report) bool
	// Reductions are additional, protocol-specific passes.
	Reductions []Reduction
	// Defaults returns the default values of the setting or host with the given name. The search
	// tries to reset values to them.
	Defaults func(name string) []sim.Value
	// IsFault reports whether an input injects a fault. The search removes and counts it as one.
	IsFault func(in sim.Input) bool
	// Retime is called when a stretch of time is removed from a Script. It should apply move to the
	// settings that are times, such as the end of the run.
	Retime func(script *sim.Script, move func(time.Duration) time.Duration)
	// First returns the lowest i below n for which holds(i) is true, or -1. It may call holds
	// concurrently, which runs candidates in parallel. The default is a sequential loop.
	First func(n int, holds func(i int) bool) int
	// Stop ends the search by returning true. The result is then the best Script so far. Like Run,
	// it may be called concurrently.
	Stop func() bool
	// Budget, if positive, ends the search once the costs of its runs add up to that much. Cost
	// estimates the time that a run takes, and must then be set. Unlike a Stop that reads a clock,
	// they give the same result on every machine and for any First.
	Budget time.Duration
	Cost   func(report *sim.Report) time.Duration
	// Progress is called at the start of each pass and after each batch of candidates.
	Progress func(p Progress)
	// Improved is called with each smaller Script that fails, so that the caller can save it before the
	// search ends. It must not modify the Script.
	Improved func(script sim.Script, report *sim.Report)
}

// Progress describes the state of a search.
type Progress struct {
	Pass                  string // name of the current pass
	Runs                  int    // number of runs so far
	Faults, Inputs, Hosts int    // size of the best run so far
}

// Result is the result of [Shrink].
type Result struct {
	// Script is the smallest failing Script found.
	Script sim.Script
	Report sim.Report // the report of Script's run
	// Runs is the number of runs that the search needed. It is the same for any Options.First.
	Runs int
	// Complete is set if the search finished, rather than being ended by Options.Stop or
	// Options.Budget.
	Complete bool
}

// maxRounds limits the repetitions of all passes, because later rounds gain little.
const maxRounds = 12

// Shrink returns a smaller Script whose run fails in the same way. It returns an error if the
// Script cannot be run or its run does not fail.
func Shrink(script sim.Script, options Options) (Result, error) {
	if options.Budget > 0 && options.Cost == nil {
		return Result{}, errors.New("shrink: Options.Budget needs Options.Cost")
	}
	report, err := options.Run(script, 0)
	if err != nil {
		return Result{}, err
	}
	if report.Signature() == "" {
		return Result{}, fmt.Errorf("shrink: the run does not fail, so there is nothing to shrink; a sweep finds runs that fail")
	}
	if options.First == nil {
		options.First = firstSequential
	}
	if options.Same == nil {
		options.Same = func(original, smaller *sim.Report) bool { return original.Signature() == smaller.Signature() }
	}
	if options.IsFault == nil {
		options.IsFault = func(sim.Input) bool { return false }
	}
	s := &search{
		options: options, original: report, rejected: map[[sha256.Size]byte]bool{},
		best: script.Clone(), report: report, digest: sha256.Sum256([]byte(script.String())), runs: 1,
	}
	s.search()
	return Result{Script: s.best, Report: s.report, Runs: s.runs, Complete: !s.stopped()}, nil
}

// firstSequential is the default for Options.First.
func firstSequential(n int, holds func(i int) bool) int {
	for i := range n {
		if holds(i) {
			return i
		}
	}
	return -1
}

// search is the state of one call of Shrink.
type search struct {
	options  Options
	original sim.Report
	// best is the smallest failing Script so far, and report is the report of its run.
	best   sim.Script
	report sim.Report
	digest [sha256.Size]byte // of best
	runs   int
	spent  time.Duration // of Options.Budget
	pass   string
	// rejected holds the digests of Scripts that did not fail in the same way.
	rejected map[[sha256.Size]byte]bool
}

func (s *search) stopped() bool {
	return s.options.Budget > 0 && s.spent >= s.options.Budget || s.options.Stop != nil && s.options.Stop()
}

func (s *search) progress() {
	if s.options.Progress != nil {
		plan := &s.best.Plan
		faults := len(s.faults(&s.best, nil))
		s.options.Progress(Progress{
			Pass: s.pass, Runs: s.runs, Faults: faults, Inputs: len(plan.Faults) + len(plan.Inputs) - faults, Hosts: len(s.best.Hosts),
		})
	}
}

func (s *search) begin(pass string) {
	s.pass = pass
	s.progress()
}

// search repeats all passes until none makes progress.
func (s *search) search() {
	s.cutDown()
	passes := s.passes()
	for range maxRounds {
		found := false
		for _, pass := range passes {
			s.begin(pass.Name)
			if s.reduce(pass.Edits(&s.best, &s.report), 1) {
				found = true
			}
			if s.stopped() {
				return
			}
		}
		if !found {
			return
		}
	}
}
