package cluster

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/internal/testing/longtest"
	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/layout"
)

// crashingRun returns a run whose nodes frequently lose power or are killed.
func crashingRun(seed uint64, appendFsync string) (Config, sim.Plan) {
	config, plan := smallRun(seed)
	config.AppendFsync = appendFsync
	for at := time.Second; at < config.Chaos; at += 700 * time.Millisecond {
		host := layout.NodeName(1 + int(at/time.Millisecond)%3)
		f := sim.Fault{At: at, Kind: sim.FaultCrash, Hosts: []string{host}, For: 50 * time.Millisecond}
		if at%(3*time.Second) == 0 {
			f.Kind = sim.FaultKill
		}
		plan.Faults = append(plan.Faults, f)
	}
	return config, plan
}

// After a power loss, nodes have the data that their appendfsync policy guarantees.
func TestKeysSurvive(t *testing.T) {
	for _, policy := range fsyncPolicies[1:] {
		for seed := range uint64(longtest.Pick(2, 5)) {
			config, plan := crashingRun(seed, policy)
			r, err := Run("test", config, plan)
			if err != nil {
				t.Fatal(err)
			}
			if r.Verdict != sim.OK {
				t.Errorf("%s, seed %d: %s: %s: %s", policy, seed, r.Verdict, r.Check, r.Detail)
			}
			if lost := r.Audit.Lost.Total(); policy == FsyncAlways && lost > 0 || policy == FsyncOff && lost == 0 || lost > r.Audit.Acknowledged {
				t.Errorf("%s, seed %d: %+v", policy, seed, r.Audit)
			}
		}
	}
}

// After a power loss at any point, a node recovers the data as of one record.
func TestDataSurviveEveryCrashPoint(t *testing.T) {
	for _, policy := range fsyncPolicies[1:longtest.Pick(2, 4)] {
		config, plan := smallRun(3)
		config.Nodes, config.Chaos = config.Nodes[:1], 1500*time.Millisecond
		plan.Inputs = slices.DeleteFunc(plan.Inputs, func(in sim.Input) bool { return in.At >= config.Chaos })
		config.AppendFsync, config.Rehearse, config.LogSegment = policy, true, 3000
		c, err := New(config, plan)
		if err != nil {
			t.Fatal(err)
		}
		crashes := 0
		c.facts.Booted.Subscribe(func(n *facts.Node) { n.Revived.Call(func() { crashes++ }) })
		if r := finish(c); r.Verdict != sim.OK || crashes < 100 {
			t.Errorf("%s: %d crashes: %s: %s", policy, crashes, r.Verdict, r.Detail)
		}
	}
}
