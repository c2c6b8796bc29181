package simcommand

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"syscall"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/sweep"
)

// sweepCommand runs many seeds.
type sweepCommand struct {
	Simulating
	Seeds         *sweep.Range  `help:"Seeds to run, such as 1..500." placeholder:"A..B"`
	For           time.Duration `help:"Stop after this time. Without --seeds, start at a random seed." placeholder:"10m"`
	Settings      Settings      `embed:""`
	Jobs          int           `help:"Number of parallel runs (0: one per core)." default:"0"`
	Shard         *sweep.Shard  `help:"Run only every n-th seed, starting with the i-th (default: from the job scheduler's environment variables)." placeholder:"i/n"`
	StopOnFailure bool          `help:"Start no more runs after the first failure."`
	RequireMarks  bool          `help:"Fail unless the sweep hits every mark (rare path) in the ${marked} that the scenario is known to reach."`
	Marks         bool          `help:"List the marks, with the number of runs that hit each."`
	Gaps          bool          `help:"List the commands, settings, faults and other features that no run produced, and the pairs that never met."`
	Explore       bool          `help:"Vary the fault mix between runs, favouring mixes that reached rare paths. To reproduce a run, use the printed command: the seed alone is not enough."`
	JSON          bool          `help:"Print a line of JSON per run, for report." name:"json"`
}

// Run executes the command.
func (c *sweepCommand) Run(s *Session) error {
	if c.Seeds == nil && c.For <= 0 {
		return errors.New("sweep needs --seeds A..B or a duration such as --for 10m")
	}
	scenario, err := c.Settings.Resolve()
	if err != nil {
		return err
	}
	shard, err := c.shard(s, os.LookupEnv)
	if err != nil {
		return err
	}
	return c.sweep(s, scenario, shard)
}

// shard returns this process's share of the seeds, from --shard or else from the environment
// variables of a job scheduler.
func (c *sweepCommand) shard(s *Session, lookup func(string) (string, bool)) (sweep.Shard, error) {
	if c.Shard != nil {
		return *c.Shard, nil
	}
	shard, scheduler, err := sweep.ShardFromEnvironment(lookup)
	switch {
	case err != nil || scheduler == "":
	case shard.Count > 1:
		fmt.Fprintf(s.Err, "%s: this is shard %v of a %s\n", s.simulator.Name, shard, scheduler)
	default: // schedulers report a rerun of one task in the same way
		fmt.Fprintf(s.Err, "%s: this %s has one process, which runs all seeds; to rerun one of several shards, set %s to the number of shards\n",
			s.simulator.Name, scheduler, sweep.ShardsVariable)
	}
	return shard, err
}

// plan returns the plan of the sweep.
func (c *sweepCommand) plan(s *Session, scenario *Scenario, shard sweep.Shard) sweep.Plan {
	p := sweep.Plan{
		Scenario: scenario.Name, Seeds: c.Seeds, Shard: shard, Reproduce: s.reproduceAny(c.Settings), Marks: scenario.Marks, Demands: scenario.Demands,
		Features: scenario.Features,
	}
	if c.RequireMarks {
		p.Demands = scenario.Reachable
	}
	return p
}

// sweeper is the state of a running sweep.
type sweeper struct {
	command  *sweepCommand
	session  *Session
	scenario Scenario
	explore  *exploration // nil without --explore
	bar      Bar
	begun    time.Time

	mutex   sync.Mutex
	ended   *sync.Cond // signalled when a run ends or the sweep stops
	tally   *sweep.Tally
	seeds   sweep.Range
	next    uint64 // number of the shard's seeds handed out
	stopped bool
	err     error
	latest  sim.Report // the last run, with the fault counts of all runs
}

// sweep runs the scenario on all seeds of the shard and prints the totals.
func (c *sweepCommand) sweep(s *Session, scenario Scenario, shard sweep.Shard) error {
	w := &sweeper{command: c, session: s, scenario: scenario, begun: time.Now(), tally: sweep.NewTally(c.plan(s, &scenario, shard))}
	size := int64(0) // unknown
	if c.Seeds != nil {
		w.seeds, size = *c.Seeds, int64(shard.Size(*c.Seeds))
	} else {
		w.seeds.First = pickSeed()
		w.seeds.Last = w.seeds.First + 1<<40
	}
	if c.Explore {
		explore, err := newExploration(c.Settings, w.seeds.First)
		if err != nil {
			return err
		}
		w.explore = explore
	}
	if c.JSON {
		w.encode(sweep.PlanLine(&w.tally.Plan))
	}
	w.ended = sync.NewCond(&w.mutex)
	w.bar = s.NewBar("sweeping", size)
	w.run()
	w.bar.Finish()
	if w.err != nil {
		return w.err
	}
	w.tally.Wall = time.Since(w.begun)
	if c.JSON {
		w.encode(sweep.EndLine(w.tally.Wall))
	}
	if shard.Count > 1 || w.stopped || c.For > 0 {
		w.tally.Plan.Seeds = nil // missing seeds are expected
	}
	if shard.Count > 1 {
		w.tally.Plan.Demands = nil // the report command checks them across shards
	}
	if !c.JSON {
		lines, err := explainAbsentFaults(c.Settings, w.latest.Seed, &w.latest)
		if err != nil {
			return err
		}
		printTally(s, w.tally, c.Marks, c.Gaps)
		for _, line := range lines {
			fmt.Fprintf(s.Out, "a requested fault never occurred: %s\n", line)
		}
		w.explore.print(s, w.tally)
	}
	s.exit = exitOf(w.tally)
	return w.err
}

// run runs the workers until no seeds are left or the user interrupts.
func (w *sweeper) run() {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt, syscall.SIGTERM)
	defer signal.Stop(interrupts)
	done := make(chan struct{})
	go func() {
		select {
		case <-interrupts:
			signal.Stop(interrupts) // a second interrupt ends the program, even if a run hangs
			w.stop()
		case <-done:
		}
	}()
	jobs := w.command.Jobs
	if jobs <= 0 {
		jobs = runtime.GOMAXPROCS(0)
	}
	var workers sync.WaitGroup
	for range jobs {
		workers.Go(w.work)
	}
	workers.Wait()
	close(done)
}

// stop prevents further runs from starting.
func (w *sweeper) stop() {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.stopped = true
	w.ended.Broadcast()
}

// work runs seeds until none is left.
func (w *sweeper) work() {
	for {
		number, seed, mix, ok := w.take()
		if !ok {
			return
		}
		watchdog := time.AfterFunc(longRun, func() { w.warnLongRun(seed) })
		outcome, err := w.explore.scenario(w.scenario, mix).Run(seed, Watch{})
		watchdog.Stop()
		w.record(number, outcome, mix, err)
	}
}

// longRun is how long a run may take before the sweep warns about it. A test shortens it.
var longRun = 2 * time.Minute

// warnLongRun reports a seed whose run does not end. The simulator cannot detect this itself,
// because it has no control while a process handles an event.
func (w *sweeper) warnLongRun(seed uint64) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	fmt.Fprintf(w.session.Err, "%s: seed %d has been running for %v: a process may be in an endless loop. SIGQUIT (Ctrl-\\) shows where\n", w.session.simulator.Name, seed, longRun)
}

// take hands out the next seed, with its index in the sweep and its fault mix.
func (w *sweeper) take() (number, seed uint64, mix sweep.Mix, ok bool) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	for w.explore != nil && !w.stopped && w.err == nil && !w.explore.ready(w.next) {
		w.ended.Wait()
	}
	if w.stopped || w.err != nil || w.command.For > 0 && time.Since(w.begun) >= w.command.For {
		return 0, 0, nil, false
	}
	number = w.next
	seed, ok = w.tally.Plan.Shard.Seed(w.seeds, number)
	w.next++
	if ok && w.explore != nil {
		mix = w.explore.next(number)
	}
	return number, seed, mix, ok
}

// record adds a run to the tally.
func (w *sweeper) record(number uint64, outcome *Outcome, mix sweep.Mix, err error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	defer w.ended.Broadcast()
	if err != nil {
		w.err = errors.Join(w.err, err)
		return
	}
	run := sweep.Run{
		Seed: outcome.Seed, Verdict: string(outcome.Verdict), Check: outcome.Check, Detail: outcome.Detail,
		Virtual: outcome.VirtualTime, Events: outcome.Events, Marks: outcome.Marks, Features: outcome.Features,
		Checks: outcome.Checks, Mix: mix,
	}
	if w.explore != nil {
		w.explore.ended[number] = exploredRun{mix, run}
	}
	w.tally.Add(run)
	w.latest = sim.Report{Seed: outcome.Seed, VirtualTime: outcome.VirtualTime, Faults: sumFaults(w.latest.Faults, outcome.Faults)}
	if w.command.JSON && mix != nil {
		w.encode(run)
	} else if w.command.JSON {
		w.encode(outcome.Line)
	}
	w.stopped = w.stopped || w.command.StopOnFailure && outcome.Verdict != sim.OK
	w.bar.Step()
	w.bar.Describe(fmt.Sprintf("sweeping, %d failed, %.0f times real time", len(w.tally.Failures),
		float64(w.tally.Virtual)/float64(max(time.Since(w.begun), 1))))
}

// encode prints a line of JSON.
func (w *sweeper) encode(line any) {
	w.err = errors.Join(w.err, json.NewEncoder(w.session.Out).Encode(line))
}
