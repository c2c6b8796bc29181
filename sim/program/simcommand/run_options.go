package simcommand

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/internal/watchdog"
	"github.com/ember-cluster/ember/sim/search"
)

// runOptions are the flags that control how a run is checked, traced and printed.
type runOptions struct {
	Check   bool   `help:"Run twice and compare the runs event by event."`
	Trace   string `help:"Write a line per event to this file, or to standard output if FILE is -." placeholder:"FILE"`
	Hashes  bool   `help:"Prefix each trace line with the hash of the run so far, for diverge."`
	JSON    bool   `help:"Print one JSON object instead of text." name:"json"`
	Verbose bool   `help:"Print all statistics, every outage, and how many cases each check has judged or excused."`
	// duration is the virtual time at which the run's faults end, or 0 if that is not known.
	duration time.Duration
	// showsHash adds the hash to a brief report, so that the user can see that a saved run has repeated.
	showsHash bool
}

// runFunc executes a run. Every call executes the same run.
type runFunc func(watch Watch) (*Outcome, error)

// execute executes a run with a trace and a progress bar. With --check it executes it twice.
// The scenario and the seed are for the report of a run that is given up.
func (o *runOptions) execute(s *Session, scenario string, seed uint64, run runFunc) (*Outcome, error) {
	if o.Trace == "-" && o.JSON {
		return nil, errors.New("--trace - and --json both need standard output: write the trace to a file")
	}
	stepLimit, err := search.StepLimitFromEnvironment()
	if err != nil {
		return nil, err
	}
	trace, closeTrace, err := openTrace(o.Trace, s.Out)
	if err != nil {
		return nil, err
	}
	var bar runBar
	if o.Trace != "-" { // on a terminal, the bar would overwrite lines of the trace
		bar = newRunBar(s, o.duration)
	}
	watch := o.watch(trace)
	watch.Progress = bar.progress
	begun := time.Now()
	outcome, err := watchdog.Run(stepLimit, func() (*Outcome, error) { return o.repeat(watch, run) })
	if report := search.ReportOfHang(err, scenario, seed); report != nil {
		outcome, err = &Outcome{Report: report, Object: report}, nil
	}
	bar.Finish()
	if closed := closeTrace(); err == nil {
		err = closed
	}
	if err != nil {
		return nil, err
	}
	outcome.WallTime = time.Since(begun)
	if !o.JSON && outcome.needsStory() {
		outcome.story, err = tell(run)
	}
	return outcome, err
}

// watch returns the Watch that writes the trace.
func (o *runOptions) watch(trace io.Writer) Watch {
	if !o.Hashes || trace == nil {
		return Watch{Trace: trace}
	}
	hash := uint64(0)
	return Watch{Observe: func(r *sim.Record) {
		if r.Host != nil {
			hash = r.Host.World().Hash()
		}
		_, _ = fmt.Fprintf(trace, "%016x %v\n", hash, r) // Flush reports errors
	}}
}

// repeat calls run once, or with --check twice, and compares the runs. Only the first is traced.
func (o *runOptions) repeat(watch Watch, run runFunc) (outcome *Outcome, err error) {
	if !o.Check {
		return run(watch)
	}
	divergence := sim.Twice(func(journal *sim.Journal) {
		watch.Journal = journal
		if err == nil {
			outcome, err = run(watch)
		}
		watch.Trace, watch.Observe = nil, nil
	})
	if err == nil && divergence != nil {
		outcome.Verdict, outcome.Check = sim.Nondeterministic, "determinism"
		outcome.Detail = fmt.Sprintf("event %d differs: %s in one run, %s in the other",
			divergence.Event, divergence.First, divergence.Second)
	}
	return outcome, err
}

// report prints the outcome of a run and sets the exit code.
func (o *runOptions) report(s *Session, outcome *Outcome, summary, reproduce string) error {
	s.exit = exitCodes[outcome.Verdict]
	if o.JSON {
		for _, line := range outcome.Absent {
			fmt.Fprintf(s.Err, "%s: %s\n", s.simulator.Name, line)
		}
		return json.NewEncoder(s.Out).Encode(outcome.Object)
	}
	o.print(s.Out, outcome, summary, reproduce)
	return nil
}

// openTrace creates the trace file and returns it with a function that closes it. The writer is nil
// if path is empty, and writes to stdout if path is "-".
func openTrace(path string, stdout io.Writer) (io.Writer, func() error, error) {
	switch path {
	case "":
		return nil, func() error { return nil }, nil
	case "-":
		buffered := bufio.NewWriter(stdout)
		return buffered, buffered.Flush, nil
	}
	file, err := os.Create(path)
	if err != nil {
		return nil, nil, err
	}
	buffered := bufio.NewWriterSize(file, 1<<20)
	return buffered, func() error {
		err := buffered.Flush()
		if closed := file.Close(); err == nil {
			err = closed
		}
		return err
	}, nil
}

func indent(text string) string {
	return "  " + strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n  ")
}
