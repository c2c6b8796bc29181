package cluster

import (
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
}
