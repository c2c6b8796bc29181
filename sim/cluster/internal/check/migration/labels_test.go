package migration

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

// A primary restarts from a dump with a key whose slot has left the shard since, and keeps the key
// under the label of the slot's newest copy.
func TestKeyOfADumpInALaterCopyIsFound(t *testing.T) {
	run, set := factstest.New(t, 2, 1).Replicate(), factstest.Set("a", "1")
	own, other := run.Initial.Shards()[0], run.Initial.Shards()[1]
	slot := factstest.SlotSet(set.Slot)
	open := func(from, to topology.Shard) {
		run.Initial = run.Apply(run.Initial, topology.MarkMigrating{Source: from.ID, Epoch: from.Epoch, Target: to.ID, Slots: slot})
	}
	transfer := func(from, to topology.Shard) {
		run.Initial = run.Apply(run.Initial, topology.TransferSlots{
			Source: from.ID, SourceEpoch: from.Epoch, Target: to.ID, TargetEpoch: to.Epoch,
			Version: run.Initial.Version, Slots: slot,
		})
	}
	open(own, other)
	transfer(own, other)
	open(other, own)
	newest := run.Initial.Placement(set.Slot).Incoming.Epoch
	transfer(other, own)
	cluster := monitor.Watch(&run.Run)
	cluster.Watched.Subscribe(watchLabels)
	run.Start()

	n := run.Fakes[0]
	n.Facts.Dump = &facts.Dump{Shard: own.ID}
	n.Apply(0, set)
	cluster.Monitors[0].Loaded.Emit(monitor.LoadedData{})
	n.Tick()
	run.ExpectOK()

	change := keyspace.LabelChange{Cluster: run.Initial.Cluster}
	change.Set(slots.Range{First: set.Slot, Last: set.Slot}, keyspace.Label{Epoch: newest})
	n.Data.Apply(change.Mutation())
	n.Repl.Serving = true
	n.Tick()
	run.Expect("labels", "and kept key")
}
