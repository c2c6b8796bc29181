package configuration

import (
	"errors"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

var first, second = topology.ShardID{1}, topology.ShardID{2}

func epochOf(state *topology.State, id topology.ShardID) uint64 {
	shard, _ := state.Shard(id)
	return shard.Epoch
}

func withoutSlot(run *factstest.Run, slot slots.Slot) *topology.State {
	return run.Apply(run.Initial, topology.DeleteSlots{Shard: first, Epoch: epochOf(run.Initial, first), Slots: factstest.SlotSet(slot)})
}

func TestDivergedVersionsAreFound(t *testing.T) {
	for _, rolledBack := range []bool{false, true} {
		run := factstest.New(t, 1, 1).Start(func(run *facts.Run) { watchVersions(run) })
		a, b := run.Fakes[0], run.Fakes[1]
		a.Config, b.Config = withoutSlot(run, 1), withoutSlot(run, 2)
		a.Tick()
		if rolledBack {
			run.RolledBack.Emit(0)
			b.Tick()
			run.ExpectOK()
			continue
		}
		b.Tick()
		run.Expect("configuration versions", "differs between node-1 and node-2")
		a.Config = run.Initial
		a.Tick()
		run.Expect("configuration versions", "node-1: ")
	}
}

func TestReusedRaftIDIsFound(t *testing.T) {
	ids, one, other := raftIDs{highest: map[facts.Group]uint64{}}, facts.Group{Generation: 1}, facts.Group{Generation: 2}
	if err := errors.Join(ids.check(one, 2), ids.check(one, 2), ids.check(other, 1)); err != nil {
		t.Error(err)
	}
	if ids.check(one, 2) == nil {
		t.Error("a node has returned to a group with its old ID")
	}
}

func TestWrongChangesAreFound(t *testing.T) {
	run := factstest.New(t, 1, 1)
	state, slot := run.Initial, factstest.SlotSet(5)
	source, target := epochOf(state, first), epochOf(state, second)
	opened := run.Apply(state, topology.MarkMigrating{Source: first, Epoch: source, Target: second, Slots: slot})
	transfer := topology.TransferSlots{
		Source: first, SourceEpoch: source, Target: second, TargetEpoch: target, Version: opened.Version, Slots: slot,
	}
	moved, old := run.Apply(opened, transfer), transfer
	old.Version = state.Version
	forget := topology.Forget{Node: run.IDs[1], Epoch: target}
	unassigned := run.Apply(opened, topology.DeleteSlots{Shard: first, Epoch: source, Slots: slot, Abandon: true})
	members := []consensus.Member{{ID: 2, Node: run.IDs[1]}}
	voters := topology.SetVoters{Epoch: state.VotersEpoch()}
	for name, test := range map[string]struct {
		change        topology.Command
		before, after *topology.State
		check         string
	}{
		"a transfer":           {transfer, opened, moved, ""},
		"an old transfer":      {old, opened, moved, "expected epoch"},
		"another epoch":        {topology.BumpEpoch{Shard: first, Epoch: source + 1}, state, state, "expected epoch"},
		"another voter epoch":  {topology.SetVoters{Epoch: state.VotersEpoch() + 1}, state, state, "expected epoch"},
		"another revision":     {topology.Reconfigure{Shard: first, Epoch: source, Revision: 7}, state, state, "expected epoch"},
		"a copy that returns":  {voters, moved, state, "placements"},
		"an open slot is lost": {topology.DeleteSlots{}, opened, unassigned, "open slot"},
		"a voter is forgotten": {forget, state, run.Apply(state, forget), "forgotten voter"},
	} {
		if check, err := checkChange(test.change, test.before, test.after, members); check != test.check {
			t.Errorf("%s: got %q: %v", name, check, err)
		}
	}
	if err := checkLate([]topology.Command{forget}, state, members); err == nil {
		t.Error("a proposal that would forget a voter if it committed late was not reported")
	}
	if err := checkRepair(state.Guard(forget), state, run.Apply(state, forget)); err == nil {
		t.Error("self-repair has forgotten a node without a namesake")
	}
}

func TestKeysThatAChangeLosesAreFound(t *testing.T) {
	run := factstest.New(t, 1, 1).Start()
	n, slot := run.Fakes[1], factstest.SlotSet(slots.Of([]byte("k")))
	n.Apply(0, factstest.Set("k", "v"))
	n.IsJoining = true
	join := topology.Join{Node: topology.Node{ID: run.IDs[1]}, Shard: second, Claims: slot}
	checkJoin(&facts.Change{By: run.Nodes[0], Command: join, After: run.Initial})
	run.Expect("joined keys", "loses by joining")
}

// operate starts a run in which an operator has sent the pieces of its input to the first node.
func operate(t *testing.T, state func(*factstest.Run) *topology.State, pieces ...string) (*factstest.Run, *factstest.Node) {
	run := factstest.New(t, 1, 1)
	run.Initial = state(run)
	n := run.Start(func(run *facts.Run) { watchReplies(run, watchVersions(run)) }).Fakes[0]
	n.Facts.StepBegins.Emit(&facts.Step{Event: &core.ClientOpened{}, Operator: true})
	for _, piece := range pieces {
		n.Step(&core.ClientBatch{Inputs: []core.ClientInput{{Bytes: []byte(piece)}}})
	}
	return run, n
}

func reply(text string) core.Effect {
	return core.Effect{Kind: core.Reply, Bytes: []byte(text + "\r\n")}
}

func TestChangeThatIsAcknowledgedTooEarlyIsFound(t *testing.T) {
	self, other := topology.NodeID{1}.String(), topology.NodeID{2}.String()
	for _, test := range []struct {
		command, reply string
		holds          bool
	}{
		{"CLUSTER ADDSLOTS 0 1", "+OK", true},
		{"CLUSTER ADDSLOTS 0 9", "+OK", false},
		{"CLUSTER ADDSLOTSRANGE 0 10", "+OK", false},
		{"CLUSTER ADDSLOTSRANGE 0 10", "-ERR no", true},
		{"CLUSTER ADDSLOTS 9", facts.NotAppliedError, false},
		{"CLUSTER DELSLOTS 0", "+OK", false},
		{"CLUSTER FORGET " + other, "+OK", false},
		{"CLUSTER FORGET " + strings.Repeat("0", 40), "+OK", true},
		{"CLUSTER SETSLOT 0 NODE " + self, "+OK", true},
		{"CLUSTER SETSLOT 0 NODE " + other, "+OK", false},
		{"CLUSTER SETSLOT 0 MIGRATING " + other, "+OK", false},
		{"CLUSTER SETSLOT 0 STABLE", "+OK", true},
		{"CLUSTER BUMPEPOCH", "+BUMPED 999", false},
		{"SET k v", "+OK", true},
	} {
		run, n := operate(t, func(run *factstest.Run) *topology.State { return withoutSlot(run, 9) }, test.command+"\r\n")
		n.Tick(reply(test.reply))
		if test.holds {
			run.ExpectOK()
		} else {
			run.Expect("acknowledged change", test.command)
		}
	}
}

// A command that is pipelined after a change must see it.
func TestChangeThatIsOvertakenIsFound(t *testing.T) {
	for _, behind := range []string{"too early", ""} {
		run, n := operate(t, func(run *factstest.Run) *topology.State { return run.Initial }, "CLUSTER DELSL", "OTS 0\r\nPI", "NG\r\n")
		changed := withoutSlot(run, 0)
		n.Facts.Executes.Emit(&facts.Execution{Ordinal: 1})
		if behind != "too early" {
			n.Config = changed
		}
		n.Facts.Executes.Emit(&facts.Execution{Ordinal: 2})
		n.Config = changed
		n.Tick(reply("+OK"))
		if behind == "" {
			run.ExpectOK()
		} else {
			run.Expect("acknowledged change", behind)
		}
	}
}

func TestServingAtAnOldFormatIsFound(t *testing.T) {
	run := factstest.New(t, 1).Start(watchFormat)
	n := run.Fakes[0]
	n.Tick()
	n.Apply(1, factstest.Set("k", "v"))
	run.ExpectOK()

	n.Config = run.Unlabeled.WithFormat(topology.LowestServedFormat - 1)
	n.Tick()
	run.Expect("old format", "registered its boot")
	n.Apply(2, factstest.Set("k", "v"))
	run.Expect("old format", "changed a key")
}
