package expectation

import (
	"errors"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/random"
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

// noState is a replicated state that is always empty.
type noState struct{}

func (noState) Apply(uint64, []byte) []byte   { return nil }
func (noState) AppendState(dst []byte) []byte { return dst }
func (noState) CheckState([]byte) error       { return nil }
func (noState) Restore([]byte)                {}

// The only voter is lost just after it has first written to a new learner.
func TestALearnerWithoutItsSnapshotIsNoQuorum(t *testing.T) {
	run := factstest.New(t, 2).Start()
	config := consensus.DefaultConfig()
	voter := consensus.Bootstrap(config, 0, run.IDs[0], noState{}, random.New(0))
	learner, err := consensus.New(config, 0, run.IDs[1], noState{}, random.New(1), nil)
	if err != nil {
		t.Fatal(err)
	}
	voter.SetPeers(run.IDs)
	learner.SetPeers(run.IDs)
	voter.SetVoters(run.IDs)
	for now := time.Duration(0); now < time.Minute && learner.Role() == consensus.Observer; now += 10 * time.Millisecond {
		voter.Advance(now)
		out := voter.Take()
		for _, record := range out.Records {
			voter.Persisted(now, record.Position)
		}
		for _, send := range out.Sends {
			if err := learner.Receive(now, run.IDs[0], send.Payload); err != nil {
				t.Fatal(err)
			}
		}
		learner.Take()
	}
	if status := learner.Status(); status.Role == consensus.Observer || len(status.Voters) > 0 {
		t.Fatalf("the learner has %+v", status)
	}
	run.Fakes[0].Raft = voter
	run.Fakes[1].Raft = learner
	goals := &Tracker{Run: &run.Run}
	if !goals.HasQuorum(&Goal{Nodes: []bool{true, true}, Together: []bool{true, true}}) {
		t.Error("there is no quorum although the voter runs")
	}
	if goals.HasQuorum(&Goal{Nodes: []bool{false, true}, Together: []bool{false, true}}) {
		t.Error("there is a quorum without the voter")
	}
}
