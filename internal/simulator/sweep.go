package simulator

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"sync"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/sweep"
)

// sweepCommand runs many seeds.
type sweepCommand struct {
	Simulating
	Seeds         *sweep.Range  `help:"Seeds to run, such as 1..500." placeholder:"A..B"`
	For           time.Duration `help:"Run for so long; without --seeds, seeds from a random one on." placeholder:"10m"`
	Settings      Settings      `embed:""`
	Jobs          int           `help:"Runs at the same time; one per core if 0." default:"0"`
	Shard         *sweep.Shard  `help:"Run only every n-th seed, from the i-th on. Left out, a scheduler's variables are asked." placeholder:"i/n"`
	StopOnFailure bool          `help:"Begin no further run after one that did not end well."`
	RequireMarks  bool          `help:"Fail if a rare path of the ${marked} that runs of the scenario are known to take was never taken."`
	Explore       bool          `help:"Choose the mix of faults for each run: come back to what has led to rare paths. The seeds alone do not repeat the runs then, the lines printed do."`
	JSON          bool          `help:"Print a line of JSON per run, for report." name:"json"`
}

// Run executes the command.
func (c *sweepCommand) Run(s *Session) error {
	if c.Seeds == nil && c.For <= 0 {
		return errors.New("sweep needs --seeds A..B or --for a time such as 10m")
	}
	story, err := c.Settings.Story()
	if err != nil {
		return err
	}
	shard, err := c.shard(s, os.LookupEnv)
	if err != nil {
		return err
	}
	return c.sweep(s, story, shard)
}

// shard returns this process's part, which the command line or else a scheduler says.
func (c *sweepCommand) shard(s *Session, lookup func(string) (string, bool)) (sweep.Shard, error) {
	if c.Shard != nil {
		return *c.Shard, nil
	}
	shard, scheduler, err := sweep.ShardFromEnvironment(lookup)
	switch {
	case err != nil || scheduler == "":
	case shard.Count > 1:
		fmt.Fprintf(s.Err, "%s: this is shard %v of a %s\n", s.simulator.Name, shard, scheduler)
	default: // it may also be one of many that is repeated, which the scheduler does not tell
		fmt.Fprintf(s.Err, "%s: this %s has one process, which runs all seeds; to repeat one of several, set %s to their number\n",
			s.simulator.Name, scheduler, sweep.ShardsVariable)
	}
	return shard, err
}

// plan says what the sweep sets out to do.
func (c *sweepCommand) plan(s *Session, story *Story, shard sweep.Shard) sweep.Plan {
	p := sweep.Plan{
		Scenario: story.Name, Seeds: c.Seeds, Shard: shard, Reproduce: s.reproduceAny(c.Settings), Marks: story.Marks, Demands: story.Demands,
	}
	if c.RequireMarks {
		p.Demands = story.Reachable
	}
	return p
}

// sweeper is a sweep under way.
type sweeper struct {
	command *sweepCommand
	session *Session
	story   Story
	explore *exploration // nil unless the user wants that
	bar     Bar
	begun   time.Time

	mutex   sync.Mutex
	ended   *sync.Cond // a run has ended, or the sweep
	tally   *sweep.Tally
	seeds   sweep.Range
	next    uint64 // how many seeds of the shard were given out
	stopped bool
	err     error
	latest  sim.Report // with all faults that came in any run
}

// sweep runs the story on all seeds of the shard and prints the sum.
func (c *sweepCommand) sweep(s *Session, story Story, shard sweep.Shard) error {
	w := &sweeper{command: c, session: s, story: story, begun: time.Now(), tally: sweep.NewTally(c.plan(s, &story, shard))}
	size := int64(0) // not known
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
		w.tally.Plan.Seeds = nil // seeds are missing on purpose
	}
	if shard.Count > 1 {
		w.tally.Plan.Demands = nil // report asks for them
	}
	if !c.JSON {
		lines, err := absent(c.Settings, w.latest.Seed, &w.latest)
		if err != nil {
			return err
		}
		printTally(s, w.tally)
		for _, line := range lines {
			fmt.Fprintf(s.Out, "no run had a fault that was asked for: %s\n", line)
		}
		w.explore.print(s, w.tally)
	}
	s.exit = exitOf(w.tally)
	return w.err
}

// run lets workers run seeds until none is left, or until the user has had enough.
func (w *sweeper) run() {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	defer signal.Stop(interrupts)
	done := make(chan struct{})
	go func() {
		select {
		case <-interrupts:
			signal.Stop(interrupts) // another one ends the program, also if a run never ends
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

// stop lets no further run begin.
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
		watchdog := time.AfterFunc(longRun, func() { w.tellLong(seed) })
		outcome, err := w.explore.story(w.story, mix).Run(seed, Watch{})
		watchdog.Stop()
		w.record(number, outcome, mix, err)
	}
}

// longRun is how long a run takes before the user is told of it. A test shortens it.
var longRun = 2 * time.Minute

// tellLong names a seed whose run does not end. Nothing else would: the simulation has no say while a process handles an event.
func (w *sweeper) tellLong(seed uint64) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	fmt.Fprintf(w.session.Err, "%s: seed %d has been running for %v: a process may be in an endless loop. SIGQUIT (Ctrl-\\) shows where\n", w.session.simulator.Name, seed, longRun)
}

// take gives out the next seed with its number in the sweep, and what is decided about its faults.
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

// record adds a run to the sum.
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
		Virtual: outcome.VirtualTime, Events: outcome.Events, Marks: outcome.Marks, Mix: mix,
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
