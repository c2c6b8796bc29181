package main

import (
	"testing"

	"github.com/ember-cluster/ember/sim"
	"github.com/ember-cluster/ember/sim/simtest"
)

func TestCounterIsDeterministicAndLinearizable(t *testing.T) {
	options := simtest.Options{Seeds: simtest.Seeds{First: 1, Last: 60}, Scenario: "counter"}
	simtest.Run(t, scenario("counter", "", false).Simulation, options)
}

func TestSendingBeforeSyncingIsCaught(t *testing.T) {
	hasty := scenario("hasty", "", true).Simulation
	for seed := range uint64(200) {
		script := hasty.Draw(seed)
		script.Seed = seed
		if report, err := hasty.Attempt(script, 0); err != nil {
			t.Fatal(err)
		} else if report.Verdict == sim.Violation || report.Verdict == sim.Crashed {
			t.Logf("seed %d: %s", seed, report.Signature())
			return
		}
	}
	t.Error("no seed fails")
}
