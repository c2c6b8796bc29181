package cluster

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

// probedPairs returns two shards of two members, with a probe.
func probedPairs(seed uint64) Config {
	config := DefaultConfig(seed, 4, 0)
	for i := range 2 {
		config.Nodes[2+i].Share = 0
		config.Nodes[2+i].Follows = 1 + i
	}
	config.AppendFsync = FsyncEverySecond
	config.Chaos = 10 * time.Second
	config.ProbeInterval = 20 * time.Millisecond
	return config
}

func TestProbeShowsAFailover(t *testing.T) {
	crash := sim.Fault{At: 4 * time.Second, Kind: sim.FaultCrash, Hosts: []string{"node-2"}}
	r, err := Run("test", probedPairs(1), sim.Plan{Faults: []sim.Fault{crash}})
	if err != nil {
		t.Fatal(err)
	}
	s := r.Service
	if r.Verdict != sim.OK || len(s.Outages) != 1 || s.PrimaryChanges != 1 {
		t.Fatalf("%s %s: %+v", r.Verdict, r.Detail, s)
	}
	outage := s.Outages[0]
	onTime := (outage.Start-crash.At).Abs() <= 20*time.Millisecond && time.Second < outage.Length && outage.Length < 3*time.Second
	if !onTime || outage.Shard != "shard 2" || outage.Fault.String() != crash.String() {
		t.Errorf("got %+v", outage)
	}
	if page, err := r.ViewMeta(); err != nil || len(page.Milestones) != 1 || page.Milestones[0].End != outage.Start+outage.Length {
		t.Errorf("the page has %+v, %v", page.Milestones, err)
	}
}

func TestProbeDoesNotTryEachDeadConnection(t *testing.T) {
	config := probedPairs(1)
	config.PowerLoss = sim.PowerLossSilent
	config.AppendFsync = FsyncAlways
	plan, err := sim.ParsePlan("2s pause hosts=node-3 for=900ms\n6s crash hosts=node-1 for=100ms")
	if err != nil {
		t.Fatal(err)
	}
	r, err := Run("test", config, plan)
	if err != nil {
		t.Fatal(err)
	}
	if last := r.Service.Outages[len(r.Service.Outages)-1]; r.Verdict != sim.OK || last.Length > 600*time.Millisecond {
		t.Errorf("%s %s: %+v", r.Verdict, r.Detail, r.Service)
	}
}

// judgedCases returns how many cases a check has judged.
func judgedCases(r *Result, check string) int {
	for _, count := range r.Audit.Checks {
		if count.Check == check {
			return count.Judged
		}
	}
	return 0
}

func TestEachSingleFaultOnAHealthyClusterIsJudged(t *testing.T) {
	for faults, want := range map[string]int{
		"4s crash hosts=node-1":                                  1,
		"4s partition hosts=node-3 for=1s":                       1,
		"1ms crash hosts=node-1 for=5s":                          0, // no replica is in sync yet
		"4s crash hosts=node-1,node-3":                           0, // a whole shard
		"4s crash hosts=node-1\n4s pause hosts=node-4":           0,
		"4s loss hosts=node-1 amount=500000ppm":                  0,
		"3s pause hosts=node-3 for=100ms\n6s crash hosts=node-1": 2,
		"3s pause hosts=node-3 for=4s\n6s crash hosts=node-2":    1,
	} {
		plan, err := sim.ParsePlan(faults)
		if err != nil {
			t.Fatal(err)
		}
		r, err := Run("test", probedPairs(1), plan)
		if err != nil {
			t.Fatal(err)
		}
		if got := judgedCases(r, "outage"); r.Verdict != sim.OK || got != want {
			t.Errorf("%q: %s %s, with %d cases instead of %d", faults, r.Verdict, r.Detail, got, want)
		}
	}
}

// runWithHiddenFault runs a plan, and one more fault that the checks know nothing of.
func runWithHiddenFault(t *testing.T, plan sim.Plan, hidden sim.Fault) *Result {
	t.Helper()
	c, err := New(probedPairs(1), plan)
	if err != nil {
		t.Fatal(err)
	}
	c.env.Load(sim.Plan{Faults: []sim.Fault{hidden}})
	c.chaos()
	if !c.World.Ended() {
		c.heal()
		c.settle()
	}
	return c.result("test")
}

func TestLongOutageIsFound(t *testing.T) {
	crash := sim.Fault{At: 4 * time.Second, Kind: sim.FaultCrash, Hosts: []string{"node-2"}}
	successorStalls := sim.Fault{At: crash.At, For: 4 * time.Second, Kind: sim.FaultPause, Hosts: []string{"node-4"}}
	if r := runWithHiddenFault(t, sim.Plan{Faults: []sim.Fault{crash}}, successorStalls); r.Check != "outage" {
		t.Errorf("got %s %s", r.Verdict, r.Detail)
	}
}

func TestSlowRecoveryIsFound(t *testing.T) {
	loss := sim.Fault{At: 3 * time.Second, For: time.Second, Kind: sim.FaultLoss, Amount: 1000, Hosts: []string{"node-2"}}
	noWrites := sim.Fault{At: loss.At, For: 4 * time.Second, Kind: sim.FaultPartition, Hosts: []string{"probe"}}
	if r := runWithHiddenFault(t, sim.Plan{Faults: []sim.Fault{loss}}, noWrites); r.Check != "recovery" {
		t.Errorf("got %s %s", r.Verdict, r.Detail)
	}
}

func TestFailoverWithoutAFaultIsFound(t *testing.T) {
	pause := sim.Fault{At: 4 * time.Second, For: 4 * time.Second, Kind: sim.FaultPause, Hosts: []string{"node-2"}}
	if r := runWithHiddenFault(t, sim.Plan{}, pause); r.Check != "needless failover" {
		t.Errorf("got %s %s", r.Verdict, r.Detail)
	}
}

// The faults are those of the two tests above, but reach the world as they do from the live page.
func TestChecksAllowForFaultsFromOutside(t *testing.T) {
	const at = 4 * time.Second
	crash := sim.Fault{At: at, Kind: sim.FaultCrash, Hosts: []string{"node-2"}}
	for paused, planned := range map[string][]sim.Fault{"node-2": nil, "node-4": {crash}} {
		c, err := New(probedPairs(1), sim.Plan{Faults: planned})
		if err != nil {
			t.Fatal(err)
		}
		pause := sim.Fault{At: at, Kind: sim.FaultPause, Hosts: []string{paused}}
		c.World.Run(at)
		if err := c.World.Load(sim.Plan{Faults: []sim.Fault{pause}}); err != nil {
			t.Fatal(err)
		}
		c.World.Run(2 * at)
		if err := c.World.Lift(pause); err != nil {
			t.Fatal(err)
		}
		if r := finish(c); r.Verdict != sim.OK {
			t.Errorf("with %s paused: got %s %s", paused, r.Verdict, r.Detail)
		}
		if got := c.Plan().Faults[len(planned)]; got.At != at || got.For != at {
			t.Errorf("the plan has %q", got)
		}
	}
}

func TestOutageNeedsNoWaitingWrite(t *testing.T) {
	config := probedPairs(1)
	config.ProbeInterval = 0
	config.Operators = 1
	plan, err := sim.ParsePlan("4s input operator-1 node-2 CLIENT PAUSE 1000 WRITE\n4500ms kill hosts=node-2 for=5s")
	if err != nil {
		t.Fatal(err)
	}
	r, err := Run("test", config, plan)
	if err != nil {
		t.Fatal(err)
	}
	const want = `^\[shard 2 accepts no write for 2(\.\d+)?s from 4s, after CLIENT PAUSE at node-2 and kill of node-2\]$`
	if got := fmt.Sprint(r.Service.Outages); r.Service.Requests > 0 || !regexp.MustCompile(want).MatchString(got) {
		t.Errorf("with %d requests, the outages are %s", r.Service.Requests, got)
	}
}

// A primary keeps its lease for a while, but can commit nothing without its replica.
func TestOutageBeginsWhenThePrimaryIsCutOff(t *testing.T) {
	for _, fault := range []string{"partition hosts=node-2", "clog hosts=node-2", "partition-one-way hosts=node-4 peers=node-2"} {
		config := probedPairs(1)
		config.ProbeInterval = 0
		plan, err := sim.ParsePlan("4s " + fault + " for=3s")
		if err != nil {
			t.Fatal(err)
		}
		r, err := Run("test", config, plan)
		if err != nil {
			t.Fatal(err)
		}
		if outages := r.Service.Outages; len(outages) != 1 || outages[0].Start != 4*time.Second {
			t.Errorf("after %s, the outages are %v", fault, outages)
		}
	}
}
