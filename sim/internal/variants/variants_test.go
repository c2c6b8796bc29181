package variants

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/sim"
)

func TestVariants(t *testing.T) {
	script := sim.Script{Seed: 7, Plan: sim.Plan{
		Faults: []sim.Fault{{At: time.Second, Kind: sim.FaultKill, Hosts: []string{"a"}}},
		Inputs: []sim.Input{{At: time.Second, Host: "b", Args: []string{"GET"}}},
	}}
	script.Hosts = []sim.Setting{{Name: "a", Values: []sim.Value{{Key: "disk-latency", Text: "1ms"}}}}
	text := script.String()
	if first := Of(script, 0); first.String() != text {
		t.Errorf("variant 0 is\n%s", first.String())
	}
	seeds := map[uint64]bool{}
	var faultMoves, inputMoves, latencyChanges bool
	for number := range Limit {
		v := Of(script, number)
		seeds[v.Seed] = true
		faultMoves = faultMoves || v.Plan.Faults[0].At != time.Second
		inputMoves = inputMoves || v.Plan.Inputs[0].At != time.Second
		latencyChanges = latencyChanges || v.Hosts[0].Values[0].Text != "1ms"
	}
	if len(seeds) != Limit || !faultMoves || !inputMoves || !latencyChanges {
		t.Errorf("the variants have %d seeds; a fault moves: %t; an input moves: %t; a latency changes: %t",
			len(seeds), faultMoves, inputMoves, latencyChanges)
	}
	if script.String() != text {
		t.Error("the script has changed")
	}
}
