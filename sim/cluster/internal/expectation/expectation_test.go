package expectation

import (
	"errors"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

func TestOnlyADamagedDiskExcusesARefusalToStart(t *testing.T) {
	run := factstest.New(t, 1, 1).Start()
	goals := &Tracker{Run: &run.Run}
	run.StartErrors[0] = facts.BadDataError{Reason: errors.New("bad record")}
	if goal := goals.Goal(); !goal.Nodes[0] || goal.Served.Len() != slots.Count {
		t.Errorf("without a fault: nodes %v must serve %v", goal.Nodes, goal.Served)
	}
	run.GrantFromNow(spec.DamagedDisk, 0, "a test")
	if goal := goals.Goal(); goal.Nodes[0] || !goal.Nodes[1] || goal.Serving {
		t.Errorf("with a damaged disk: nodes %v must serve %v", goal.Nodes, goal.Served)
	}
}

func TestAMemberThatWasToldToLeaveMustHaveTheConfigurationToo(t *testing.T) {
	run := factstest.New(t, 1, 1).Start()
	goals := &Tracker{Run: &run.Run}
	run.Leaving[1] = true
	run.Open(0)
	newest := run.Fakes[0].Config
	if !goals.AllMembersHave(newest) {
		t.Error("a member seems to lack the configuration that all have")
	}
	run.Fakes[1].Config = run.Initial
	run.Fakes[1].Tick()
	if goals.AllMembersHave(newest) {
		t.Error("the leaving member's older configuration is ignored")
	}
}

// The voter has pulled a configuration with its boot, but has missed the result of its proposal.
func TestARestoredVoterAbstainsUntilItLearnsOfItsReadmission(t *testing.T) {
	for _, c := range []struct {
		name                                 string
		restored, awaits, oneIsLost, excused bool
	}{
		{name: "a voter is lost", restored: true, awaits: true, oneIsLost: true, excused: true},
		{name: "all voters run", restored: true, awaits: true},
		{name: "it is readmitted", restored: true, oneIsLost: true},
		{name: "no operator has restored it", awaits: true, oneIsLost: true},
	} {
		run := factstest.New(t, 3).Start()
		goals := &Tracker{Run: &run.Run}
		run.RestoredVoters[0] = c.restored
		run.Fakes[0].Restored = c.awaits
		goal := &Goal{Nodes: []bool{true, true, !c.oneIsLost}}
		if got := goals.mayAbstain(goal, 0); got != c.excused {
			t.Errorf("%s: the voter may abstain: %v, want %v", c.name, got, c.excused)
		}
	}
}
