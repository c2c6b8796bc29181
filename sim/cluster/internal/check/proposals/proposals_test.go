package proposals

import (
	"testing"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

func watch(run *facts.Run) { Watch(monitor.Watch(run)) }

func TestWaitWithoutAProposalIsFound(t *testing.T) {
	run := factstest.New(t, 1).Start(watch)
	run.Fakes[0].Awaits = true
	run.Fakes[0].Tick()
	run.Expect("pending proposal", "has none pending")
}

func TestSourceHasNoKeysWhileItsTransferCanCommit(t *testing.T) {
	run := factstest.New(t, 1, 1).Start(watch)
	n, set, shards := run.Fakes[0], factstest.Set("a", "1"), run.Initial.Shards()
	run.Open(set.Slot)
	transfer := topology.TransferSlots{
		Source: shards[0].ID, SourceEpoch: shards[0].Epoch, Target: shards[1].ID, TargetEpoch: shards[1].Epoch,
		Version: n.Config.Version, Slots: factstest.SlotSet(set.Slot),
	}
	n.Facts.Proposes.Emit(transfer)
	n.Tick()
	run.ExpectOK()
	n.Apply(0, set)
	n.Tick()
	run.Expect("pending proposal", "can still commit")
	run.Decide(transfer)
	n.Tick()
	run.ExpectOK()
}

func TestOwnerServesNoSlotWhileItsReleaseCanCommit(t *testing.T) {
	for name, end := range map[string]func(*factstest.Run, topology.Batch){
		"committed": func(run *factstest.Run, release topology.Batch) { run.Decide(release) },
		"cancelled": func(run *factstest.Run, _ topology.Batch) { run.Fakes[0].Facts.Proposes.Emit(topology.Batch{}) },
	} {
		t.Run(name, func(t *testing.T) {
			run := factstest.New(t, 1).Start(watch)
			n, shard := run.Fakes[0], run.Initial.Shards()[0]
			release := run.Initial.Guard(topology.DeleteSlots{Shard: shard.ID, Epoch: shard.Epoch, Slots: factstest.SlotSet(5)})
			n.Facts.Proposes.Emit(release)
			n.Tick()
			run.Expect("pending proposal", "serves the slots 5")
			end(run, release)
			n.Tick()
			run.ExpectOK()
		})
	}
}

func TestTargetAcceptsNoKeysWhileItsImportCanClose(t *testing.T) {
	const source, target = 0, 1
	for _, test := range []struct {
		name                     string
		proposer                 int
		forgotten, loads, passes bool
	}{
		{name: "its own abort", proposer: target},
		{name: "its own abort while it is forgotten", proposer: target, forgotten: true},
		{name: "its own abort while it loads", proposer: target, loads: true, passes: true},
		{name: "another node's proposal", proposer: source},
		{name: "another node forgets it", proposer: source, forgotten: true, passes: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			run := factstest.New(t, 1, 1).Start(watch)
			n, slot := run.Fakes[target], factstest.Set("a", "1").Slot
			run.Open(slot)
			run.Leaving[target] = test.forgotten
			n.Importing.Add(slot)
			n.IsLoading = test.loads
			shard := n.Config.Shards()[target]
			primary, _ := n.Config.Node(shard.Primary)
			run.Fakes[test.proposer].Facts.Proposes.Emit(topology.CloseImports{
				Target: shard.ID, Epoch: shard.Epoch, Boot: primary.Boot, Version: n.Config.Version, Slots: factstest.SlotSet(slot),
			})
			n.Tick()
			if test.passes {
				run.ExpectOK()
			} else {
				run.Expect("pending proposal", "accepts keys")
			}
		})
	}
}
