package service

import (
	"fmt"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

const ms = time.Millisecond

// write returns a write to slot 0. Its times are in milliseconds.
func write(call, end time.Duration, answered bool) facts.Operation {
	return facts.Operation{Keyed: true, Call: call * ms, Return: end * ms, Answered: answered}
}

func measure(t *testing.T, faults []sim.Fault, operations ...facts.Operation) Service {
	run := factstest.New(t, 2, 2).Replicate().Start()
	run.Plan.Faults = faults
	run.ProbeInterval = 20 * ms // the operations stand for its writes
	meter := NewMeter(&run.Run)
	run.Clock = time.Minute
	return meter.Measure(&facts.History{Operations: operations}, func(topology.ShardID) string { return "shard" })
}

func TestOutages(t *testing.T) {
	read := write(1000, 5000, true)
	read.ReadOnly = true
	blocked := write(1000, 5000, true)
	blocked.Blocking = true
	for name, test := range map[string]struct {
		operations []facts.Operation
		want       string
	}{
		"idle clients":   {[]facts.Operation{write(9000, 9001, true)}, ""},
		"a short wait":   {[]facts.Operation{write(1000, 1099, true)}, ""},
		"a long wait":    {[]facts.Operation{write(1000, 2500, true)}, "1s+1.5s "},
		"no write waits": {[]facts.Operation{read, blocked}, ""},
		"no reply yet":   {[]facts.Operation{write(50_000, 0, false)}, "50s+10s "},
		"refused and again": {[]facts.Operation{write(1000, 1001, false), write(1500, 1501, false), write(2000, 2001, true)},
			"1s+1.001s "},
		"refused, then idle": {[]facts.Operation{write(1000, 1001, false), write(9000, 9001, true)}, ""},
		"one client hangs":   {[]facts.Operation{write(1000, 1150, false), write(1080, 1081, true)}, ""},
		"a trickle":          {[]facts.Operation{write(1000, 4000, true), write(1001, 7000, true)}, "1s+3s 4s+3s "},
	} {
		got := ""
		for _, outage := range measure(t, nil, append(test.operations, write(1, 2, true))...).Outages {
			got += fmt.Sprintf("%v+%v ", outage.Start, outage.Length)
		}
		if got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestStartIsNoOutageUntilAFault(t *testing.T) {
	if s := measure(t, nil, write(0, 900, true)); len(s.Outages) > 0 {
		t.Errorf("without a fault: %v", s.Outages)
	}
	crash := sim.Fault{At: 500 * ms, Kind: sim.FaultCrash, Hosts: []string{"node-1"}}
	if s := measure(t, []sim.Fault{crash}, write(0, 900, true)); s.LongestOutage != 400*ms {
		t.Errorf("with a fault: %v", s.Outages)
	}
}

func TestCausesAreTheFaultsOfTheShard(t *testing.T) {
	fault := func(at time.Duration, kind sim.FaultKind, host string) sim.Fault {
		return sim.Fault{At: at * ms, For: 500 * ms, Kind: kind, Hosts: []string{host}}
	}
	faults := []sim.Fault{
		fault(100, sim.FaultKill, "node-1"), fault(4900, sim.FaultCrash, "node-1"),
		fault(5000, sim.FaultPause, "node-3"), fault(5500, sim.FaultClog, "node-1"),
	}
	s := measure(t, faults, write(1, 2, true), write(5000, 6500, true), write(20_000, 21_000, true))
	const want = "[shard accepts no write for 1.5s from 5s, after crash of node-1 and clog of node-1 " +
		"shard accepts no write for 1s from 20s, for no known cause]"
	if got := fmt.Sprint(s.Outages); got != want || s.Downtime != 2500*ms {
		t.Errorf("got %s, and %v in all", got, s.Downtime)
	}
}

func TestRequests(t *testing.T) {
	redirected := write(0, 3000, false)
	redirected.Attempts = []facts.Attempt{{Refusal: "MOVED 0 a:1"}, {Refusal: "ASK 0 b:1"}, {Refusal: "TRYAGAIN"}}
	operations := []facts.Operation{redirected}
	for latency := range time.Duration(200) {
		operations = append(operations, write(0, 1+latency, true))
	}
	s := measure(t, nil, operations...)
	got := fmt.Sprint(s.Requests, s.Failed, s.Redirects, s.MedianLatency, s.P99Latency, s.MaxLatency)
	if got != "201 1 2 100ms 198ms 200ms" {
		t.Errorf("got %s", got)
	}
}
