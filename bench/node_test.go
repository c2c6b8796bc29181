package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

// TestEmbernode runs the suites that need no redis-benchmark on two real nodes.
func TestEmbernode(t *testing.T) {
	longtest.Costly(t)
	longtest.StartsPrograms(t)
	binary := filepath.Join(t.TempDir(), "embernode")
	build := exec.CommandContext(t.Context(), "go", "build", "-pgo=off", "-ldflags=-w", "-o", binary, "../cmd/embernode")
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	t.Run("memory", func(t *testing.T) { checkMemory(t, runSuites(t, binary, "memory", "1")) })
	t.Run("offered", func(t *testing.T) { checkOffered(t, runSuites(t, binary, "offered", "0.1")) })
	t.Run("selections", func(t *testing.T) {
		checkSelections(t, runSuites(t, binary, "types", "0.02", "--servers", "ember"))
	})
	t.Run("production", func(t *testing.T) {
		r := runSuites(t, binary, "headline", "0.02", "--servers", "ember", "--client", "generator", "--rows", "tls-connect,everything")
		measured := slices.DeleteFunc(r.Rows, func(r row) bool { return r.Figure != rate || r.Values[0].Median <= 0 })
		if len(measured) != 2 {
			t.Errorf("the rates are %+v", measured)
		}
	})
	t.Run("persistence", func(t *testing.T) {
		r := runSuites(t, binary, "synced,defaults", "0.02", "--servers", "ember", "--client", "generator")
		measured := slices.DeleteFunc(r.Rows, func(r row) bool { return r.Figure != rate || r.Values[0].Median <= 0 })
		if len(measured) != 18 {
			t.Errorf("the rates are %+v", measured)
		}
	})
	t.Run("zones", func(t *testing.T) {
		r := runSuites(t, binary, "headline", "0.1", "--servers", "ember", "--client", "generator", "--rows", "zones-one")
		if perSecond := r.Rows[0].Values[0].Median; perSecond <= 0 || perSecond > 500 || r.Rows[0].Limit.Median > 500 {
			t.Errorf("%v writes a second and a limit of %v, although each must cross a link of 2 ms", perSecond, r.Rows[0].Limit)
		}
	})
	t.Run("soak", func(t *testing.T) {
		checkSoak(t, runSuites(t, binary, "soak", "0.3", "--servers", "ember", "--rate", "500"))
	})
}

// runSuites runs suites on two nodes, and reads the result as JSON.
func runSuites(t *testing.T, binary, suites, seconds string, more ...string) (r result) {
	var out, log bytes.Buffer
	err := run(t.Context(), append([]string{"--ember", binary, "--servers", "ember,ember", "--suite", suites, "--keys", "1000",
		"--seconds", seconds, "--repeats", "1", "--json"}, more...), &out, &log)
	if err != nil {
		t.Fatalf("%v\n%s", err, log.String())
	}
	if err := json.Unmarshal(out.Bytes(), &r); err != nil {
		t.Fatal(err)
	}
	return r
}

func checkSoak(t *testing.T, r result) {
	positive := []figure{peakDisk, peakMemory, rate, p99, loadTime, inSyncTime}
	found, shares := 0, 0.0
	if !slices.ContainsFunc(r.Rows, func(r row) bool { return r.Figure == failovers }) {
		t.Error("failovers are not reported")
	}
	for _, row := range r.Rows {
		switch {
		case row.Figure == slowShare:
			shares += row.Values[0].Median
		case row.Figure == p99 && row.Test != testSoakWrites: // a phase may be too short to have a request
		case slices.Contains(positive, row.Figure) && row.Values[0].Median > 0:
			found++
		}
	}
	if shares < 99.9 || shares > 100.1 {
		t.Errorf("the phases have %v%% of the slowest requests", shares)
	}
	if want := len(positive) + 2; found != want { // both restarts have the last two
		t.Errorf("%d figures were measured, want %d: %+v", found, want, r.Rows)
	}
}

func checkOffered(t *testing.T, r result) {
	var latencies []string
	for _, row := range r.Rows {
		if row.Figure == p50 || row.Figure == p99 {
			latencies = append(latencies, row.Test+": "+string(row.Figure))
		}
		if row.Values[0] == nil || row.Values[1] == nil {
			t.Errorf("%s, %s: nothing was measured", row.Test, row.Figure)
		}
	}
	if len(latencies) != 12 || latencies[0] != "SET at 10% of the maximum: p50 ms" || latencies[11] != "GET at 80% of the maximum: p99 ms" {
		t.Errorf("the rows with a latency are %q", latencies)
	}
}

// checkSelections checks that each workload of some suites has a rate.
func checkSelections(t *testing.T, r result) {
	rates := map[string]int{}
	for _, row := range r.Rows {
		if row.Figure == rate && row.Values[0].Median > 0 {
			rates[row.Suite]++
		}
	}
	if want := map[string]int{"types": 20}; !maps.Equal(rates, want) {
		t.Errorf("the suites have %v rates, want %v", rates, want)
	}
}

func checkMemory(t *testing.T, r result) {
	if len(r.Servers) != 2 || r.Servers[1].Name != "ember (2)" || r.Servers[1].Version == "" {
		t.Errorf("the servers are %+v", r.Servers)
	}
	figures := map[figure]int{}
	for _, row := range r.Rows {
		figures[row.Figure]++
		if row.Values[0] == nil {
			t.Errorf("%s, %s: nothing was measured", row.Test, row.Figure)
		}
	}
	if figures[residentPerKey] != 3 {
		t.Errorf("the figures are %v", figures)
	}
}
