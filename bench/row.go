package main

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/ember-cluster/ember/bench/internal/commands"
)

// result is everything that one invocation measured.
type result struct {
	System      string         `json:"system"`
	Processors  int            `json:"processors"`
	Model       string         `json:"processor_model"`
	Client      string         `json:"client,omitempty"` // of the workloads
	Connections int            `json:"connections"`
	ValueSize   int            `json:"value_bytes"`
	Keys        int            `json:"keys"`
	Repeats     int            `json:"repeats"`
	Servers     []serverResult `json:"servers"` // the baseline first
	Rows        []row          `json:"rows"`
	// Commands has the results of the commands suite, for the numbers of elements in Sizes.
	Commands       []commands.Result `json:"commands,omitempty"`
	Sizes          []int             `json:"sizes,omitempty"`
	commandOptions commands.Options
}

type serverResult struct {
	Name    string `json:"name"` // unique
	Kind    string `json:"kind"`
	Version string `json:"version"`
}

// newResult returns a result without rows.
func (o *options) newResult() result {
	r := result{
		System: runtime.GOOS + "/" + runtime.GOARCH, Processors: runtime.NumCPU(), Model: processorModel(),
		Connections: o.connections, ValueSize: o.valueSize, Keys: o.keys, Repeats: o.repeats,
		Sizes: o.commandOptions.Sizes, commandOptions: o.commandOptions,
	}
	for i, kind := range o.servers {
		name := kind
		if slices.Contains(o.servers[:i], kind) {
			name = fmt.Sprintf("%s (%d)", kind, i+1)
		}
		r.Servers = append(r.Servers, serverResult{Name: name, Kind: kind})
	}
	return r
}

// processorModel returns the name of the CPU, or "unknown".
func processorModel() string {
	info, _ := os.ReadFile("/proc/cpuinfo")
	for line := range strings.Lines(string(info)) {
		if name, model, _ := strings.Cut(line, ":"); strings.TrimSpace(name) == "model name" {
			return strings.TrimSpace(model)
		}
	}
	return "unknown"
}

// row is one figure of one test, for every server.
type row struct {
	Suite  string `json:"suite"`
	Test   string `json:"test"`
	Figure figure `json:"figure"`
	// Values are in the order of the servers; nil where nothing was measured.
	Values []*value `json:"values"`
	// Limit is the rate if each request took only one round trip to a distant replica, or nil.
	Limit *value `json:"limit,omitempty"`
	// jsonOnly is set if the Markdown table leaves the row out.
	jsonOnly bool
}

// value summarizes one server's samples.
type value struct {
	Median  float64 `json:"median"`
	Lowest  float64 `json:"lowest"`
	Highest float64 `json:"highest"`
	// Ratio is Median divided by the baseline's, or 0 if the baseline has none.
	Ratio float64 `json:"ratio"`
}

// newRow takes the median of each server's samples, and its ratio to the first server's.
func newRow(test string, f figure, samples [][]float64) row {
	r := row{Test: test, Figure: f}
	for _, s := range samples {
		r.Values = append(r.Values, summarize(s))
	}
	if baseline := r.Values[0]; baseline != nil {
		for _, v := range r.Values {
			if v != nil {
				v.Ratio = ratio(v.Median, baseline.Median)
			}
		}
	}
	return r
}

func summarize(samples []float64) *value {
	if len(samples) == 0 {
		return nil
	}
	sorted := slices.Sorted(slices.Values(samples))
	return &value{Median: median(sorted), Lowest: sorted[0], Highest: sorted[len(sorted)-1]}
}

// median returns the median of sorted values.
func median(values []float64) float64 {
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

// ratio returns value/baseline, or 0 if the baseline is 0, as in a run shorter than a clock tick.
func ratio(value, baseline float64) float64 {
	if baseline == 0 {
		return 0
	}
	return value / baseline
}
