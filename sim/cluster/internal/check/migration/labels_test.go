package migration

import (
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/marks"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

// A primary restarts from a dump with a key whose slot has left the shard since, and keeps the key
// under the label of the slot's newest copy.
func TestOnlyKeysOfAForeignDumpJoinALaterCopy(t *testing.T) {
	const kept = "labels"
	for _, test := range []struct {
		name string
		// hasOrigin describes the dump. importing is set if the slot's return is not complete.
		hasOrigin, importing bool
		// served and synced say what has happened to the node since it loaded the dump.
		served, synced bool
		want           string
	}{
		{name: "foreign dump"},
		{name: "own dump", hasOrigin: true, want: kept},
		{name: "incoming copy", importing: true, want: kept},
		{name: "after serving", served: true, want: kept},
		{name: "after a full sync", synced: true, want: kept},
	} {
		t.Run(test.name, func(t *testing.T) {
			run, set := factstest.New(t, 2, 1).Replicate(), factstest.Set("a", "1")
			run.Initial = run.Initial.WithFormat(topology.Format6)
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
			if !test.importing {
				transfer(other, own)
			}
			cluster := monitor.Watch(&run.Run)
			cluster.Watched.Subscribe(watchLabels)
			run.Start()

			n := run.Fakes[0]
			n.Facts.Dump = &facts.Dump{Shard: own.ID, Foreign: !test.hasOrigin}
			n.Apply(0, set)
			cluster.Monitors[0].Loaded.Emit(monitor.LoadedData{})
			n.Repl.Serving = test.served
			n.StepWith(&core.DeadlineReached{}, func() { run.Marks.HitIf(test.synced, marks.FullSyncErased) })
			run.ExpectOK()

			change := keyspace.LabelChange{Cluster: run.Initial.Cluster}
			change.Set(slots.Range{First: set.Slot, Last: set.Slot}, keyspace.Label{Epoch: newest})
			n.Data.Apply(change.Mutation())
			n.Repl.Serving = true
			n.Tick()
			if test.want == "" {
				run.ExpectOK()
			} else {
				run.Expect(test.want, "and kept key")
			}
		})
	}
}
