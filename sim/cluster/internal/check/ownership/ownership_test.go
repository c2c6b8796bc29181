package ownership

import (
	"testing"

	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

// transferred returns the configurations in which slot 5 is open, and has moved to the second node.
func transferred(run *factstest.Run) (opened, moved *topology.State) {
	source, target, slot := run.Initial.Shards()[0], run.Initial.Shards()[1], factstest.SlotSet(5)
	opened = run.Apply(run.Initial, topology.MarkMigrating{Source: source.ID, Epoch: source.Epoch, Target: target.ID, Slots: slot})
	return opened, run.Apply(opened, topology.TransferSlots{
		Source: source.ID, SourceEpoch: source.Epoch, Target: target.ID, TargetEpoch: target.Epoch, Version: opened.Version, Slots: slot,
	})
}

func TestTwoServersOfASlotAreFound(t *testing.T) {
	run := factstest.New(t, 1, 1).Start(Watch)
	source, target := run.Fakes[0], run.Fakes[1]
	source.Config, target.Config = transferred(run)
	source.Tick()
	target.Tick()
	run.ExpectOK()
	source.Config = run.Initial
	source.Tick()
	run.Expect("one server per slot", "both serve the slots 5,")
}

func TestWriteInAForeignSlotIsFound(t *testing.T) {
	run := factstest.New(t, 1, 1).Start(Watch)
	run.Fakes[0].Apply(1, factstest.Set("k", "v"))
	run.Fakes[1].Apply(0, factstest.Set("k", "v"))
	run.ExpectOK()
	run.Fakes[1].Apply(1, factstest.Set("k", "v"))
	run.Expect("slot written", "neither owns nor imports")
}

func TestWriteToAKeyInTransitIsFound(t *testing.T) {
	run := factstest.New(t, 1, 1).Start(Watch)
	run.Fakes[0].InTransit = map[string]bool{"k": true}
	run.Fakes[0].Apply(1, factstest.Set("k", "v"))
	run.Expect("slot written", "which it is sending")
}

func TestImportOfAnUnregisteredBootIsFound(t *testing.T) {
	run := factstest.New(t, 1, 1).Start(Watch)
	target := run.Fakes[1]
	target.Config, _ = transferred(run)
	target.Importing.Add(5)
	target.Tick()
	run.Expect("import", "in boot 1, but the configuration has boot 0")
}

func TestDifferentDigestIsFound(t *testing.T) {
	run := factstest.New(t, 1).Start(Watch)
	run.Marks.Hit(marks.MigrationDiffers)
	run.Fakes[0].Tick()
	run.Expect("staging", "differ from the source's")
}
