package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/ember-cluster/ember/sim/program/simcommand"
	"github.com/ember-cluster/ember/sim/scenarios"
)

// benchCommand is `embersim bench`.
type benchCommand struct {
	simcommand.Simulating
	Loads   []string `arg:"" optional:"" help:"Workloads to measure (default: all)."`
	Repeats int      `help:"Number of runs of each workload. The table shows the median and the fastest." default:"5"`
	JSON    bool     `help:"Print one JSON object per workload instead of a table." name:"json"`
}

// benchResult is the simulation speed of one workload.
type benchResult struct {
	Load string `json:"load"`
	// Events and Virtual are the same in every run. Wall is the median.
	Events  uint64        `json:"events"`
	Virtual time.Duration `json:"virtual_ns"`
	Wall    time.Duration `json:"wall_ns"`
	// Checking is the percentage of Wall that the checks take, or 0 without checks. It is the
	// median saving of an unchecked run over the checked run just before it.
	Checking float64 `json:"checking_percent"`
	// EventsPerSecond and TimesRealTime are based on Wall.
	EventsPerSecond float64 `json:"events_per_second"`
	TimesRealTime   float64 `json:"times_real_time"`
	// Fastest is TimesRealTime for the fastest run. Other processes can only add time, so this is
	// the most reliable figure on a shared machine.
	Fastest float64 `json:"fastest_times_real_time"`
}

// Run executes the command. It alternates between the workloads, so that a slowdown of the machine
// affects all of them equally.
func (c *benchCommand) Run(s *simcommand.Session) error {
	if c.Repeats < 1 {
		return fmt.Errorf("--repeats must be at least 1")
	}
	loads, err := c.choose(scenarios.Benchmarks())
	if err != nil {
		return err
	}
	results := make([]benchResult, len(loads))
	walls, shares := make([][]time.Duration, len(loads)), make([][]float64, len(loads))
	bar := s.NewBar("measuring", int64(c.Repeats*len(loads)))
	for range c.Repeats {
		for i, load := range loads {
			bar.Describe(load.Name)
			wall, err := results[i].measure(load, false)
			walls[i] = append(walls[i], wall)
			if err == nil && load.Checked {
				var bare time.Duration
				bare, err = results[i].measure(load, true)
				shares[i] = append(shares[i], 100-100*float64(bare)/float64(max(wall, 1)))
			}
			if err != nil {
				bar.Finish()
				return err
			}
			bar.Step()
		}
	}
	bar.Finish()
	for i := range results {
		results[i].summarize(walls[i], shares[i])
	}
	return c.print(s, loads, results)
}

// choose returns the workloads that the command line selects.
func (c *benchCommand) choose(all []scenarios.Benchmark) ([]scenarios.Benchmark, error) {
	for _, name := range c.Loads {
		if !slices.ContainsFunc(all, func(load scenarios.Benchmark) bool { return load.Name == name }) {
			return nil, fmt.Errorf("unknown workload %q", name)
		}
	}
	return slices.DeleteFunc(all, func(load scenarios.Benchmark) bool { return len(c.Loads) > 0 && !slices.Contains(c.Loads, load.Name) }), nil
}

// measure runs a workload once and returns how long it took.
func (r *benchResult) measure(load scenarios.Benchmark, unchecked bool) (time.Duration, error) {
	begun := time.Now()
	events, virtual, err := load.Run(unchecked)
	wall := time.Since(begun)
	if err == nil && r.Events > 0 && events != r.Events {
		err = fmt.Errorf("%s is not deterministic: %d events in one run, %d in another", load.Name, events, r.Events)
	}
	r.Load, r.Events, r.Virtual = load.Name, events, virtual
	return wall, err
}

// summarize computes the result from each run's wall time and percentage spent on checks.
func (r *benchResult) summarize(walls []time.Duration, shares []float64) {
	r.Wall = max(median(walls), 1)
	if len(shares) > 0 {
		r.Checking = max(median(shares), 0)
	}
	r.EventsPerSecond = float64(r.Events) / r.Wall.Seconds()
	r.TimesRealTime = float64(r.Virtual) / float64(r.Wall)
	r.Fastest = float64(r.Virtual) / float64(max(slices.Min(walls), 1))
}

func median[T cmp.Ordered](values []T) T {
	slices.Sort(values)
	return values[len(values)/2]
}

func (c *benchCommand) print(s *simcommand.Session, loads []scenarios.Benchmark, results []benchResult) error {
	if c.JSON {
		encoder := json.NewEncoder(s.Out)
		for i := range results {
			if err := encoder.Encode(&results[i]); err != nil {
				return err
			}
		}
		return nil
	}
	fmt.Fprintf(s.Out, "| load | events | events/s | times real time | fastest | checking | |\n|---|---:|---:|---:|---:|---:|---|\n")
	for i, r := range results {
		checking := ""
		if loads[i].Checked {
			checking = fmt.Sprintf("%.0f%%", r.Checking)
		}
		fmt.Fprintf(s.Out, "| %s | %d | %.0f | %.0f | %.0f | %s | %s |\n",
			r.Load, r.Events, r.EventsPerSecond, r.TimesRealTime, r.Fastest, checking, loads[i].Summary)
	}
	return nil
}
