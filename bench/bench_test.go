package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/bench/load"
)

func TestRows(t *testing.T) {
	r := newRow("GET P=16", rate, [][]float64{{5, 9, 1}, nil, {7, 20}})
	want := []*value{{Median: 5, Lowest: 1, Highest: 9, Ratio: 1}, nil, {Median: 13.5, Lowest: 7, Highest: 20, Ratio: 2.7}}
	for i, v := range r.Values {
		if (v == nil) != (want[i] == nil) || v != nil && *v != *want[i] {
			t.Errorf("server %d has %+v, want %+v", i, v, want[i])
		}
	}
	if r := newRow("GET P=16", rate, [][]float64{{0}, {7}}); r.Values[1].Ratio != 0 {
		t.Errorf("a ratio to nothing is %v", r.Values[1].Ratio)
	}
	if r := newRow("a test", longestPause, [][]float64{nil, {0.5}}); r.Values[1].Ratio != 0 || r.Target == nil || !r.Target.Absolute {
		t.Errorf("without a baseline: %+v", r)
	}
	samples := sampleRows("t", [][]load.Sample{{{Rate: 1, Processor: 2 * time.Microsecond, P50: 3e6, P99: 4e6}}})
	for i, want := range []float64{1, 2, 3, 4} {
		if got := samples[i].Values[0].Median; got != want {
			t.Errorf("%s is %v, want %v", samples[i].Figure, got, want)
		}
	}
}

// TestTargets checks each kind of target, and that only embernode is judged.
func TestTargets(t *testing.T) {
	for _, test := range []struct {
		target target
		v      value
		want   bool
	}{
		{atLeast(3), value{Median: 1, Ratio: 3}, true},
		{atLeast(3), value{Median: 9, Ratio: 2.99}, false},
		{atMost(0.8), value{Median: 9, Ratio: 0.8}, true},
		{atMost(0.8), value{Median: 0, Ratio: 0.81}, false},
		{below(1), value{Median: 1, Ratio: 9}, true},
		{below(1), value{Median: 1.01}, false},
	} {
		if got := test.target.isMetBy(test.v); got != test.want {
			t.Errorf("%v is met by %+v: %v", test.target, test.v, got)
		}
	}
	servers := []serverResult{{Kind: "redis"}, {Kind: "valkey"}, {Kind: "ember"}}
	r := newRow("GET P=16", rate, [][]float64{{1}, {9}, {2}})
	if got := r.judge(servers); !slices.Equal(got, []bool{false}) {
		t.Errorf("judged %v", got)
	}
	r = newRow("GET P=16", p50, [][]float64{{1}, {9}, {2}})
	if got := r.judge(servers); got != nil {
		t.Errorf("without a bar, judged %v", got)
	}
	r = newRow("GET P=16", rate, [][]float64{{2}})
	if got := r.judge(servers[2:]); got != nil {
		t.Errorf("beside itself, judged %v", got)
	}
	r = newRow("GET P=16", processor, [][]float64{nil, {9}, {2}})
	if got := r.judge(servers); got != nil {
		t.Errorf("beside nothing, judged %v", got)
	}
}

// TestReport pins the form of the table, which the documentation quotes.
func TestReport(t *testing.T) {
	r := result{
		System: "linux/amd64", Processors: 2, Connections: 50, ValueSize: 64, Keys: 1_000_000, Repeats: 3,
		Servers: []serverResult{{"redis", "redis", "7.0.15"}, {"ember", "ember", "0.1.0"}},
		Rows: []row{
			newRow("GET P=16", rate, [][]float64{{531_000.4, 499_001, 540_022}, {2_315_160, 2_000_007, 2_400_000}}),
			newRow("GET P=16", processor, [][]float64{{1.9}, {0.76}}),
			newRow("GET P=16", p50, [][]float64{{1.2}, {0.3}}),
			newRow("SET P=16 with 5,000,000 keys", longestPause, [][]float64{nil, {0.0327, 0.0410, 0.0327}}),
		},
	}
	const want = `linux/amd64, 2 processors; 50 connections, 64-byte values, 1,000,000 random keys; medians of interleaved runs, 3 each (lowest–highest); ratios and bars marked × are to redis.

| test | figure | redis 7.0.15 | ember 0.1.0 | ratio | bar | met |
|---|---|--:|--:|--:|--:|---|
| GET P=16 | requests/s | 531,000 (499,001–540,022) | 2,315,160 (2,000,007–2,400,000) | 4.36 | ≥ 3.00× | yes |
| GET P=16 | server CPU µs/request | 1.90 | 0.76 | 0.40 | ≤ 0.33× | **no** |
| GET P=16 | p50 ms | 1.20 | 0.30 | 0.25 | – | – |
| SET P=16 with 5,000,000 keys | longest pause ms | – | 0.033 (0.033–0.041) | – | ≤ 1 | yes |
`
	var out bytes.Buffer
	if err := r.writeMarkdown(&out); err != nil {
		t.Fatal(err)
	}
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", out.String(), want)
	}
}

// TestHeadlineReport pins the table that docs/performance.md quotes. Redis has the better rate and
// Valkey the better CPU time, and each ratio is to the better one.
func TestHeadlineReport(t *testing.T) {
	sample := func(rate float64, processor time.Duration) load.Sample {
		return load.Sample{Rate: rate, Processor: processor}
	}
	r := result{
		System: "linux/amd64", Processors: 2, Model: "AMD EPYC", Client: "valkey-benchmark 9.1.0", Repeats: 3,
		Servers: []serverResult{{"redis", "redis", "8.8.0"}, {"valkey", "valkey", "9.1.0"}, {"ember", "ember", "0.1.0"}},
		Rows: sampleRows("SET", [][]load.Sample{
			{sample(18_000, 123_400), sample(20_040, 123_400), sample(22_000, 123_400)}, {sample(999, 500)}, {sample(30_060, 12_340)},
		}),
	}
	for i := range r.Rows {
		r.Rows[i].Suite, r.Rows[i].Floor = headlineSuite, &value{Median: 2, Lowest: 2, Highest: 2}
	}
	r.Rows[0].Floor = summarize([]float64{60_120})
	const want = `Redis 8.8.0, Valkey 9.1.0, Ember 0.1.0, driven by valkey-benchmark 9.1.0.
linux/amd64, 2 cores (AMD EPYC). Medians of 3 interleaved runs, ± half their range.
Each ratio is Ember's figure divided by the best of the others.

| Load | Requests/s: Redis | Valkey | Ember | Ratio | CPU µs: Redis | Valkey | Ember | Ratio |
|---|--:|--:|--:|--:|--:|--:|--:|--:|
| SET | 20,000 ±10% | 999 | 30,100 | **1.50** | 123 | 0.50 | 12.3 | **24.68** |
| the same, against the floor (60,100; CPU 2.00) | – | – | 30,100 | **0.50** | – | – | 12.3 | **6.17** |
`
	var out bytes.Buffer
	if err := r.writeMarkdown(&out); err != nil || out.String() != want {
		t.Errorf("got %v\n%s\nwant\n%s", err, out.String(), want)
	}
}

// TestDefaultSuite checks that the flags of the throughput suites still select those suites.
func TestDefaultSuite(t *testing.T) {
	for arguments, want := range map[string]string{
		"": "headline 0.75 5", "--repeats 2": "headline 0.75 2", "--pipelines 16": "pipelines 5 3", "--suite soak": "soak 600 1",
	} {
		o, err := parse(strings.Fields(arguments), io.Discard)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(o.suites[0].name, " ", o.seconds, o.repeats); got != want {
			t.Errorf("%q: suite, seconds and repeats are %s, want %s", arguments, got, want)
		}
	}
}

// TestOptions checks that invalid flags are reported before any server starts.
func TestOptions(t *testing.T) {
	for _, arguments := range [][]string{
		{"--pipelines", "0"}, {"--pipelines", "1,x"}, {"--pipelines", ""}, {"--tests", ""}, {"--keys", "999"}, {"--repeats", "-1"},
		{"more"}, {"--nonsense"}, {"--servers", "memcached"}, {"--suite", "speed"}, {"--suite", ""}, {"--seconds", "0"}, {"--large-value", "513"},
		{"--rate", "100"}, {"--suite", "soak", "--rate", "0"},
		{"--scale", "2"}, {"--suite", "commands", "--scale", "0"}, {"--suite", "commands", "--rows", "("},
		{"--rows", "get,put"}, {"--rows", "get", "--suite", "memory"}, {"--peers", t.TempDir()}, {"--client", "no-such-benchmark"},
	} {
		var out bytes.Buffer
		if err := run(context.Background(), arguments, &out, &out); err == nil {
			t.Errorf("%q is accepted", arguments)
		}
	}
	for list, want := range map[string]int{"quick": 3, "full": 14, "memory": 1, "growth,offered": 2} {
		if got, err := findSuites(strings.Split(list, ",")); err != nil || len(got) != want {
			t.Errorf("%s: %d suites, %v; want %d", list, len(got), err, want)
		}
	}
}
