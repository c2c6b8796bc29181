package simcommand

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/watchdog"
	"github.com/ember-cluster/ember/sim/search"
	"github.com/ember-cluster/ember/sim/shrink"
)

// shrinkCommand minimizes a failing run.
type shrinkCommand struct {
	Simulating
	File     string        `arg:"" optional:"" help:"A .sim file: a scenario, or a run saved by run --save." type:"existingfile"`
	Seed     *uint64       `help:"Seed to shrink (default: the file's)."`
	Settings Settings      `embed:""`
	Output   string        `help:"File to save the shrunk run to." short:"o" required:"" placeholder:"FILE"`
	For      time.Duration `help:"Stop after this time and keep the smallest run so far (0: no limit)." default:"0"`
	Jobs     int           `help:"Number of parallel runs (0: one per core)." default:"0"`
	JSON     bool          `help:"Print a JSON object instead of the timeline." name:"json"`
}

// Run executes the command.
func (c *shrinkCommand) Run(s *Session) error {
	script, err := c.script(s)
	if err != nil {
		return err
	}
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(interrupts)
	return c.shrink(s, script, interrupts)
}

// Script returns the run to shrink.
func (c *shrinkCommand) script(s *Session) (sim.Script, error) {
	if c.File != "" {
		file, err := s.readBeside(c.File, c.Settings)
		if err != nil {
			return sim.Script{}, err
		}
		if file.Seed == nil && isSameFile(c.Output, c.File) {
			return sim.Script{}, fmt.Errorf("-o would overwrite the scenario %s with one of its runs", c.File)
		}
		c.Settings, c.Seed = file, cmp.Or(c.Seed, file.Seed)
	}
	if c.Seed == nil {
		return sim.Script{}, errors.New("shrink takes either a file or --seed, and both if the file has no seed")
	}
	scenario, err := c.Settings.Resolve()
	if err != nil {
		return sim.Script{}, err
	}
	return scenario.script(*c.Seed)
}

// shrink searches until the run is minimal, the time is up or the user interrupts, and then saves
// the smallest run found.
func (c *shrinkCommand) shrink(s *Session, script sim.Script, interrupts <-chan os.Signal) error {
	stepLimit, err := search.StepLimitFromEnvironment()
	if err != nil {
		return err
	}
	begun := time.Now()
	var stop atomic.Bool
	done := make(chan struct{})
	defer close(done)
	go func() {
		select {
		case <-interrupts:
			stop.Store(true)
		case <-timeout(c.For):
			stop.Store(true)
		case <-done:
		}
	}()
	bar := newShrinkBar(s)
	options := shrink.Options{First: bar.counting(firstOf(c.Jobs)), Stop: stop.Load, Progress: bar.progress}
	if !s.terminal {
		options.Progress = search.ProgressLines(script.Seed, s.note)
	}
	if info, err := os.Stat(c.Output); err != nil || info.Mode().IsRegular() { // a pipe would get every draft
		options.Improved = func(better sim.Script, report *sim.Report) {
			_ = search.WriteDraft(c.Output, better, report.Signature()) // the last write reports a lasting error
		}
	}
	result, err := watchdog.Run(stepLimit, func() (shrink.Result, error) {
		return s.simulator.Protocol.Shrink(script, search.RejectHangs(options, stepLimit))
	})
	bar.Finish()
	if _, hangs := errors.AsType[*watchdog.Hang](err); hangs {
		return fmt.Errorf("a run with an endless step cannot be shrunk: %w", err)
	}
	if err != nil {
		return err
	}
	return c.report(s, script, result, time.Since(begun))
}

// timeout returns a channel that fires after limit, or never if limit is not positive.
func timeout(limit time.Duration) <-chan time.Time {
	if limit <= 0 {
		return nil
	}
	return time.After(limit)
}

// report saves the shrunk run and prints its timeline.
func (c *shrinkCommand) report(s *Session, original sim.Script, result shrink.Result, wall time.Duration) error {
	protocol := s.simulator.Protocol
	run, err := s.replayForPage(result.Script)
	if err != nil {
		return err
	}
	_, told, err := run.describe()
	if err != nil {
		return err
	}
	timeline, before, after := told.WithLegend(result.Script.Plan.Faults), protocol.Size(&original), protocol.Size(&result.Script)
	summary := fmt.Sprintf("shrunk from %v to %v", before, after)
	script := result.Script
	script.Note = fmt.Sprintf("%s, seed %d, %s\nfails: %s\n\n%s", original.Scenario, original.Seed, summary, result.Report.Signature(), timeline)
	if err := os.WriteFile(c.Output, []byte(script.String()), 0o644); err != nil {
		return err
	}
	if c.JSON {
		return json.NewEncoder(s.Out).Encode(shrunk{
			Signature: result.Report.Signature(), Before: before, After: after,
			Runs: result.Runs, Wall: wall, Complete: result.Complete,
		})
	}
	fmt.Fprint(s.Out, timeline)
	end := "nothing more can be removed"
	if !result.Complete {
		end = "stopped early, so shrinking the saved file may remove more"
	}
	fmt.Fprintf(s.Out, "\n%s by %d runs in %v; %s\n", summary, result.Runs, wall.Round(time.Millisecond), end)
	fmt.Fprintln(s.Out, s.commandLine("replay", search.PathArgument(c.Output)))
	return nil
}

// shrunk is the output of shrink --json.
type shrunk struct {
	Signature string        `json:"signature"` // how it fails
	Before    any           `json:"before"`
	After     any           `json:"after"`
	Runs      int           `json:"runs"` // runs that the search took
	Wall      time.Duration `json:"wall_ns"`
	Complete  bool          `json:"complete"` // the search was not stopped early
}

// firstOf returns a search for the first candidate that holds, which tries jobs candidates in
// parallel. The result does not depend on jobs.
func firstOf(jobs int) func(n int, holds func(i int) bool) int {
	if jobs <= 0 {
		jobs = runtime.GOMAXPROCS(0)
	}
	return func(n int, holds func(i int) bool) int { return search.First(n, jobs, holds) }
}
