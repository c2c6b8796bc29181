package main

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
)

func TestBenchReportsMedians(t *testing.T) {
	r := benchResult{Events: 1000, Virtual: time.Minute}
	r.summarize([]time.Duration{3 * time.Second, time.Second, 2 * time.Second}, []float64{40, -10, 30})
	if r.Wall != 2*time.Second || r.EventsPerSecond != 500 || r.TimesRealTime != 30 || r.Fastest != 60 || r.Checking != 30 {
		t.Errorf("got %+v", r)
	}
	unchecked := benchResult{}
	unchecked.summarize([]time.Duration{time.Second}, nil)
	if unchecked.Checking != 0 {
		t.Errorf("checks took %v%% of a run without checks", unchecked.Checking)
	}
}

func TestBenchSelectsWorkloads(t *testing.T) {
	longtest.Costly(t)
	code, out, errors := execute("bench", "bare", "--repeats", "1")
	if code != 0 || !strings.Contains(out, "| bare | ") || strings.Contains(out, "| idle | ") {
		t.Errorf("exit %d, %s\n%s", code, errors, out)
	}
	if code, _, errors = execute("bench", "bear"); code != 1 || !strings.Contains(errors, `unknown workload "bear"`) {
		t.Errorf("exit %d, %s", code, errors)
	}
}
