package simcommand

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/search"
)

// sweepCommand runs many seeds. The help of a control comes from package search.
type sweepCommand struct {
	Simulating
	File          string        `arg:"" optional:"" help:"A .sim file to run instead of a named scenario."`
	Seeds         controlText   `help:"${seeds}" placeholder:"A..B"`
	For           time.Duration `help:"${for} Without --seeds, they are fresh." placeholder:"10m"`
	Settings      Settings      `embed:""`
	Jobs          controlText   `help:"${jobs}" placeholder:"N"`
	Shard         controlText   `help:"${shard} That is the default." placeholder:"I/N"`
	KeepGoing     *bool         `help:"${keep_going} That is the default." xor:"failure"`
	StopOnFailure bool          `help:"Start no more runs after the first failure." xor:"failure"`
	Save          controlText   `help:"${save}" placeholder:"DIR"`
	ShrinkFor     controlText   `help:"${shrink_for}" placeholder:"5m"`
	Budget        controlText   `help:"Give a run up once one of its steps has used this much CPU time (default: 10s)." placeholder:"10m"`
	RequireMarks  bool          `help:"Fail unless the sweep hits every mark (rare path) in the ${marked} that the scenario is known to reach."`
	Explore       bool          `help:"Vary the fault mix between runs, favouring mixes that reached rare paths. To reproduce a run, use the printed command: the seed alone is not enough."`
	JSON          bool          `help:"Print a line of JSON per run, for report." name:"json"`
	summaryOptions
}

// A controlText is the value of a flag that package search parses.
type controlText string

// UnmarshalText rejects an empty value, which a Script passes if it has not set a variable.
func (c *controlText) UnmarshalText(text []byte) error {
	if len(text) == 0 {
		return errors.New("want a value")
	}
	*c = controlText(text)
	return nil
}

// Run executes the command.
func (c *sweepCommand) Run(s *Session) error {
	controls, err := c.controls()
	if err != nil {
		return err
	}
	if c.File != "" {
		if c.Explore || c.RequireMarks {
			return errors.New("--explore and --require-marks need a named scenario, not a file")
		}
		if c.Settings, err = s.readInstead(c.File, c.Settings); err != nil {
			return err
		}
	}
	subject, err := newSubject(s, c.Settings, controls.StepLimit())
	if err != nil {
		return err
	}
	strategy, err := c.strategy(controls)
	if err != nil {
		return err
	}
	c.explainControls(s, controls)
	plan := c.plan(s, controls, &subject.scenario)
	var outputs []io.Writer
	if c.JSON {
		outputs = append(outputs, s.Out)
	}
	recorder, err := controls.Record(plan, s.simulator.build, outputs...)
	if err != nil {
		return err
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	context.AfterFunc(ctx, stop) // a second interrupt ends the program, even if a run hangs
	bar := newSweepBar(s, controls)
	announcer := search.Announcer{All: c.Failures}
	observe := func(outcome *search.Outcome) error {
		if line := announcer.Line(&plan, outcome); line != "" && !c.JSON { // that prints every run at once
			bar.Clear()
			s.note(line)
		}
		bar.add(outcome)
		return recorder.Add(outcome)
	}
	result := search.Search{Subject: subject, Strategy: strategy, Controls: controls, Plan: plan, Observe: observe}.Run(ctx)
	bar.Finish()
	if result.Exhausted {
		s.note(search.TooManyHangs)
	}

	summary := &search.Summary{Tally: result.Tally, Saved: subject.saveFailures(ctx, controls, result.Failures)}
	for seed, path := range summary.Saved {
		recorder.AddSaved(seed, path)
	}
	if err := cmp.Or(result.Err, recorder.Close(result.Wall, result.Err)); err != nil {
		return err
	}
	if controls.Shard.Count > 1 {
		summary.Plan.Demands = nil // the report command checks them across shards
	}
	s.exit = exitOf(summary)
	if c.JSON {
		return nil
	}
	c.print(s, summary)
	if exploration, ok := strategy.(*search.Exploration); ok {
		printFinds(s, &plan, exploration.Finds())
	}
	return c.printAbsentFaults(s, result)
}

func (c *sweepCommand) controls() (*search.Controls, error) {
	flags := search.Texts{
		search.Seeds: string(c.Seeds), search.Jobs: string(c.Jobs), search.ShardControl: string(c.Shard),
		search.Save: string(c.Save), search.ShrinkFor: string(c.ShrinkFor), search.Budget: string(c.Budget),
	}
	if c.For > 0 {
		flags[search.For] = c.For.String()
	}
	if c.StopOnFailure {
		flags[search.KeepGoing] = "false"
	} else if c.KeepGoing != nil {
		flags[search.KeepGoing] = strconv.FormatBool(*c.KeepGoing)
	}
	controls, err := search.Resolve(search.Controls{Endless: true, Fresh: true, AutoShard: true, KeepGoing: true}, flags)
	if err == nil && controls.Endless && controls.For == 0 {
		return nil, errors.New("sweep needs --seeds A..B or a duration such as --for 10m")
	}
	return controls, err
}

// explainControls says what the user may not expect of the controls.
func (c *sweepCommand) explainControls(s *Session, controls *search.Controls) {
	s.note(controls.Refusal(search.Replay, "a sweep replays nothing: use the command run or replay"))
	if controls.Save == "" {
		s.note(controls.Refusal(search.ShrinkFor, "a sweep shrinks only with --save"))
	}
	if seed, err := strconv.ParseUint(string(c.Seeds), 10, 64); err == nil && seed > 1 {
		s.note(fmt.Sprintf("--seeds %d is one seed; for %[1]d seeds, write --seeds 1..%[1]d", seed))
	}
	switch {
	case controls.Scheduler == "":
	case controls.Shard.Count > 1:
		s.note(fmt.Sprintf("this is shard %v of a %s", controls.Shard, controls.Scheduler))
	default: // schedulers report a rerun of one task in the same way
		s.note(fmt.Sprintf("this %s has one process, which runs all seeds; to rerun one of several shards, set %s to the number of shards",
			controls.Scheduler, search.ShardsVariable))
	}
	if controls.Fresh && !c.JSON {
		s.note(fmt.Sprint("fresh seeds from ", controls.Seeds.First))
	}
}

func (c *sweepCommand) strategy(controls *search.Controls) (search.Strategy, error) {
	if !c.Explore {
		return search.Consecutive(controls), nil
	}
	kinds, err := faultKinds(c.Settings)
	return search.Explore(controls, kinds), err
}

func (c *sweepCommand) plan(s *Session, controls *search.Controls, scenario *Scenario) search.Plan {
	plan := controls.Plan(scenario.Name, s.reproduceAny(c.Settings))
	plan.Marks, plan.Demands, plan.Features = scenario.Marks, scenario.Demands, scenario.Features
	if c.RequireMarks {
		plan.Demands = scenario.Reachable
	}
	return plan
}

// printAbsentFaults explains, with the last seed, why a kind of fault occurred in no run.
func (c *sweepCommand) printAbsentFaults(s *Session, result *search.Result) error {
	report := &sim.Report{VirtualTime: result.Latest.Virtual, Faults: result.Faults}
	lines, err := explainAbsentFaults(c.Settings, result.Latest.Seed, report)
	for _, line := range lines {
		fmt.Fprintf(s.Out, "a requested fault never occurred: %s\n", line)
	}
	return err
}

// sweepBar shows the progress of a sweep.
type sweepBar struct {
	Bar
	began   time.Time
	failed  int
	virtual time.Duration
}

func newSweepBar(s *Session, controls *search.Controls) *sweepBar {
	runs := int64(0) // unknown
	if !controls.Endless {
		runs = int64(controls.Shard.Size(controls.Seeds))
	}
	return &sweepBar{Bar: s.NewBar("sweeping", runs), began: time.Now()}
}

func (b *sweepBar) add(outcome *search.Outcome) {
	if outcome.Failed() {
		b.failed++
	}
	b.virtual += outcome.Virtual
	b.Step()
	b.Describe(fmt.Sprintf("sweeping, %d failed, %.0f times real time", b.failed, float64(b.virtual)/float64(max(time.Since(b.began), 1))))
}
