package migration

import (
	"testing"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
)

// start boots the nodes of a run under the package's checks.
func start(run *factstest.Run) (*factstest.Run, *monitor.Cluster) {
	cluster := monitor.Watch(&run.Run)
	Watch(cluster)
	return run.Start(), cluster
}

func TestKeyAtBothEndsIsFound(t *testing.T) {
	run, _ := start(factstest.New(t, 1, 1))
	set := factstest.Set("a", "1")
	run.Open(set.Slot)
	run.Fakes[1].Import(set.Slot)
	run.Fakes[0].Apply(1, set)
	run.Fakes[0].Tick()
	run.ExpectOK()
	run.Fakes[1].Apply(1, set)
	run.Expect("sole copy", "node-2 lets a client write")
	run.Fakes[1].Tick()
	run.Expect("sole copy", "node-1 would let a client write")
}

func TestKeyOfAnEarlierCopyIsNotAtBothEnds(t *testing.T) {
	run, _ := start(factstest.New(t, 1, 1))
	set := factstest.Set("a", "1")
	run.Fakes[1].Data.Apply(*set)
	run.Open(set.Slot)
	run.Fakes[0].Apply(1, set)
	run.Fakes[0].Tick()
	run.ExpectOK()
}

// register records the boot of the first node in the configuration.
func register(run *factstest.Run) {
	run.Decide(topology.SetBoot{Node: run.IDs[0], Epoch: run.Initial.Shards()[0].Epoch, Boot: 1})
}

func TestKeyIsAbsentOnceItsDeletionIsDurable(t *testing.T) {
	run, cluster := start(factstest.New(t, 1, 1))
	n, m, set := run.Fakes[0], cluster.Monitors[0], factstest.Set("a", "1")
	denies := func(lookup uint64) {
		m.FromMigration.Emit(&tap.Message{Kind: tap.Lookup, Number: lookup, Slot: set.Slot, Key: "a"})
		m.ToMigration.Emit(monitor.Outgoing{Message: &tap.Message{Kind: tap.LookupReply, Number: lookup, Code: tap.Absent}})
	}
	register(run)
	n.Load()
	n.Write(set)
	run.Open(set.Slot)
	denies(1)
	run.Expect("absent key", "but has it")
	n.Write(factstest.Delete("a"))
	run.Expect("durable keys", "would say that the key")
	denies(2)
	run.Expect("durable keys", "told the target")
	n.Sync()
	denies(3)
	run.ExpectOK()
}

func TestTargetIsReadyOnceItsKeysAreDurable(t *testing.T) {
	for _, want := range []string{"", "durable keys"} {
		run, cluster := start(factstest.New(t, 1))
		n, m := run.Fakes[0], cluster.Monitors[0]
		register(run)
		n.Load()
		n.Write(factstest.Set("a", "1"))
		m.FromMigration.Emit(&tap.Message{Kind: tap.MigrationData, Offset: 1})
		if want == "" {
			n.Sync()
		}
		m.ToMigration.Emit(monitor.Outgoing{Message: &tap.Message{Kind: tap.MigrationState, Code: tap.Ready}})
		run.Expect(want, "")
	}
}

func TestCommitWithoutTheTargetIsFound(t *testing.T) {
	run, _ := start(factstest.New(t, 1))
	run.Commit(&facts.Change{Command: topology.CommitMigration{}, Before: run.Initial, After: run.Initial})
	run.Expect("durable keys", "has not said that it is ready")
}

func TestKeysInADroppedSlotAreFound(t *testing.T) {
	run, _ := start(factstest.New(t, 1))
	n := run.Fakes[0]
	var change keyspace.LabelChange
	change.Set(facts.AllSlots, keyspace.Label{Epoch: slots.Epoch{Generation: 1, Number: 1}, State: keyspace.Dropped})
	n.Data.Apply(change.Mutation())
	n.Apply(0, factstest.Set("a", "1"))
	n.Tick()
	run.Expect("labels", "has keys in slot")
}

func TestReplicaJoinsOnceItHasSyncedMigratedKeys(t *testing.T) {
	run := factstest.New(t, 2).Replicate()
	monitors := monitor.Watch(&run.Run)
	run.Start()
	replica, m := run.Fakes[1], monitors.Monitors[1]
	entry := replication.Position{Epoch: replica.Facts.Shard().Epoch, Number: 1}
	replica.Load()
	m.History.Begin(entry.Epoch, replication.Position{})
	m.History.Newest = *replica.Facts.Shard()
	m.Now.End = entry
	c := &cluster{Cluster: monitors, confirmed: map[*monitor.ShardHistory]replication.Position{m.History: entry}}
	joins := &monitor.ShardChange{History: m.History}
	c.checkJoined(joins)
	run.Expect("durable keys", "has not synced the migrated keys")
	m.Disk.Log.Synced.End = entry
	c.checkJoined(joins)
	run.ExpectOK()
}
