package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/bench/internal/load"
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
	if r := newRow("a test", longestWait, [][]float64{nil, {0.5}}); r.Values[1].Ratio != 0 {
		t.Errorf("without a baseline: %+v", r)
	}
	samples := sampleRows("t", [][]load.Sample{{{Rate: 1, Processor: 2 * time.Microsecond, P50: 3e6, P99: 4e6}}})
	for i, want := range []float64{1, 2, 3, 4} {
		if got := samples[i].Values[0].Median; got != want {
			t.Errorf("%s is %v, want %v", samples[i].Figure, got, want)
		}
	}
}

// TestReport pins the form of the table. Redis has the better rate and Valkey the better CPU time,
// and each ratio is to the better one.
func TestReport(t *testing.T) {
	r := result{
		System: "linux/amd64", Processors: 2, Model: "AMD EPYC", Client: "valkey-benchmark 9.1.0",
		Connections: 50, ValueSize: 64, Keys: 1000, Repeats: 3,
		Servers: []serverResult{{"redis", "redis", "8.8.0"}, {"valkey", "valkey", "9.1.0"}, {"ember", "ember", "0.1.0"}},
		Rows: []row{
			newRow("SET", rate, [][]float64{{18_000, 20_040, 22_000}, {999}, {30_060}}),
			newRow("SET", processor, [][]float64{{123.4}, {0.5}, {12.34}}),
			newRow("SET", p50, [][]float64{{1}, {1}, {1}}),
			newRow("GET", longestWait, [][]float64{nil, nil, {0.0327}}),
			newRow("GET", errorReplies, [][]float64{{0}, nil, {0, 0, 7}}),
		},
	}
	r.Rows[0].Limit = summarize([]float64{60_120})
	r.Rows[2].jsonOnly = true
	const want = `redis 8.8.0, valkey 9.1.0, ember 0.1.0; linux/amd64, 2 cores (AMD EPYC).
The load comes from valkey-benchmark 9.1.0.
50 connections, --value-size 64, --keys 1000. Medians of 3 interleaved runs, ± half their range.
A ratio is the figure of ember divided by the best of the others.

| Test | Figure | redis | valkey | ember | Ratio |
|---|---|--:|--:|--:|--:|
| SET | requests/s | 20,000 ±10% | 999 | 30,100 | **1.50** |
| the same, against the round trip's limit of 60,100 | requests/s | – | – | 30,100 | **0.50** |
| SET | server CPU µs/request | 123 | 0.500 | 12.3 | **24.68** |
| GET | longest wait ms | – | – | 0.0327 | – |
| GET | error replies | 0 | – | 0 (0 to 7) | – |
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
		"--suite synced,defaults --short": "synced 0.4 3", "--short --repeats 1": "headline 0.4 1",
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
		{"more"}, {"--nonsense"}, {"--suite", "speed"}, {"--suite", ""}, {"--seconds", "0"}, {"--large-value", "513"},
		{"--servers", "memcached", "--client", "generator"}, {"--rate", "100"}, {"--suite", "soak", "--rate", "0"},
		{"--scale", "2"}, {"--suite", "commands", "--scale", "0"}, {"--suite", "commands", "--rows", "("},
		{"--rows", "get,put"}, {"--rows", "get", "--suite", "memory"}, {"--peers", t.TempDir()}, {"--client", "no-such-benchmark"},
	} {
		var out bytes.Buffer
		if err := run(context.Background(), arguments, &out, &out); err == nil {
			t.Errorf("%q is accepted", arguments)
		}
	}
	for list, want := range map[string]int{"full": 11, "memory": 1, "types,offered": 2} {
		if got, err := findSuites(strings.Split(list, ",")); err != nil || len(got) != want {
			t.Errorf("%s: %d suites, %v; want %d", list, len(got), err, want)
		}
	}
}
