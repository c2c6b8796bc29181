package durability

import (
	"errors"
	"testing"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/datalog"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/cluster/internal/tap"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// start boots the nodes of a run with their configurations on disk.
func start(run *factstest.Run) (*factstest.Run, *monitor.Cluster) {
	cluster := monitor.Watch(&run.Run)
	Watch(cluster)
	for _, n := range run.Start().Fakes {
		save(n, n.Config)
	}
	return run, cluster
}

// save writes a configuration to the node log, and syncs that.
func save(n *factstest.Node, state *topology.State) {
	n.Records[core.NodeLog]++
	record := core.Record{Node: n.ID(), Boot: n.Number, State: state}
	n.Facts.NodeLogWritten.Emit(&core.Effect{Position: n.Records[core.NodeLog], Bytes: record.Append(nil)})
	n.Facts.NodeLogSynced.Emit(n.Records[core.NodeLog])
}

// restart starts the first node again, with a configuration.
func restart(run *factstest.Run, state *topology.State) {
	run.Initial = state
	run.Boot(0).Facts.StepReturns.Emit(&facts.Step{Event: &core.Start{}})
}

func newer(run *factstest.Run, state *topology.State) *topology.State {
	return run.Apply(state, topology.SetBoot{Node: run.IDs[0], Epoch: state.Shards()[0].Epoch, Boot: state.Version + 1})
}

func inAnotherCluster(state *topology.State) *topology.State {
	other := *state
	other.Cluster[0]++
	return &other
}

func TestRestartForgetsOnlyAnUnsyncedConfiguration(t *testing.T) {
	run, _ := start(factstest.New(t, 1))
	run.Fakes[0].Config = newer(run, run.Initial)
	run.Fakes[0].Tick()
	restart(run, run.Initial)
	run.ExpectOK()

	n := run.Fakes[0]
	n.Config = newer(run, run.Initial)
	save(n, n.Config)
	n.Tick()
	restart(run, run.Initial)
	run.Expect("restart", "but restarted with version")
}

// A node's log may fail just as it enters another cluster. It must restart with the durable
// version, not an older one.
func TestRestartInTheClusterThatWasEnteredLast(t *testing.T) {
	for _, want := range []string{"", "restart"} {
		run, _ := start(factstest.New(t, 1))
		n, entered := run.Fakes[0], inAnotherCluster(run.Initial)
		n.Tick()
		save(n, entered)
		if want != "" {
			save(n, newer(run, entered))
		}
		restart(run, entered)
		run.Expect(want, "")
	}
}

func TestAnotherClusterOnDiskIsFound(t *testing.T) {
	run, _ := start(factstest.New(t, 1))
	n := run.Fakes[0]
	n.Tick()
	run.ExpectOK()
	save(n, inAnotherCluster(n.Config))
	n.Tick()
	run.Expect("durable configuration", "but its disk has version")
}

// A node that entered a cluster while its log had failed is exempt until the next sync, even if it
// applies later versions.
func TestUnloggedConfigurationIsExemptUntilTheNextSync(t *testing.T) {
	run, cluster := start(factstest.New(t, 1))
	n := run.Fakes[0]
	n.Config = inAnotherCluster(n.Config)
	n.Facts.NodeLogRepaired.Emit(cluster.Monitors[0].NodeLog.Memory)
	n.Config = newer(run, n.Config)
	n.Tick()
	run.ExpectOK()
	n.Facts.NodeLogSynced.Emit(1)
	n.Tick()
	run.Expect("durable configuration", "but its disk has version")
}

func TestDataThatDifferFromTheLogAreFound(t *testing.T) {
	run, _ := start(factstest.New(t, 1))
	n := run.Fakes[0]
	n.Load()
	n.Write(factstest.Set("a", "1"))
	run.ExpectOK()
	n.Apply(0, factstest.Set("a", "2"))
	n.Tick()
	run.Expect("recoverable", "or other contents")
}

func TestRecordThatOnlyTheNodeTakesForSyncedIsFound(t *testing.T) {
	run, _ := start(factstest.New(t, 1))
	n := run.Fakes[0]
	n.Load()
	n.Log.Synced = 1
	n.Write(factstest.Set("a", "1"))
	run.Expect("synced records", "the disk has synced 0")
	n.Sync()
	run.ExpectOK()
}

func TestAcknowledgedEntryMustBeSyncedUnderAlways(t *testing.T) {
	for policy, want := range map[string]string{settings.FsyncAlways: "stored entry", settings.FsyncNever: ""} {
		run, cluster := start(factstest.New(t, 2).Replicate())
		run.Policy = policy
		run.Fakes[1].Load()
		cluster.Monitors[1].Stores.Emit(monitor.StoredEntry{Verb: "acknowledged", Entry: replication.Position{Epoch: 1, Number: 1}})
		run.Expect(want, "")
	}
}

func TestFirstInSyncSetAwaitsTheBootRecordUnderAlways(t *testing.T) {
	for policy, want := range map[string]string{settings.FsyncAlways: "intact log", settings.FsyncNever: ""} {
		run, _ := start(factstest.New(t, 2))
		run.Policy = policy
		run.Fakes[0].Load()
		run.Fakes[0].Facts.Proposes.Emit(factstest.InSync(run.Initial, run.IDs[0]))
		run.Expect(want, "")
	}
}

func TestFirstInSyncSetOfAnotherShardNeedsNoBootRecord(t *testing.T) {
	run, _ := start(factstest.New(t, 2, 1))
	run.Policy = settings.FsyncAlways
	other := run.Fakes[2]
	other.Load()
	other.Facts.Proposes.Emit(factstest.InSync(run.Initial, run.IDs[0]))
	run.Expect("", "")
}

func TestOnlyADamagedDiskExcusesRefusedData(t *testing.T) {
	run := factstest.New(t, 1).Start(WatchBoots)
	refusal := core.Effect{Kind: core.Stop, Err: errors.New("bad record")}
	run.Fakes[0].Tick(refusal)
	run.Expect("refused data", "bad record")
	run.GrantFromNow(spec.DamagedDisk, 0, "a test")
	run.Fakes[0].Tick(refusal)
	run.ExpectOK()
}

func TestOldCopyIsNotDeniedToARestartedPrimary(t *testing.T) {
	run, cluster := start(factstest.New(t, 2).Replicate())
	n, m := run.Fakes[1], cluster.Monitors[1]
	n.Load()
	n.Write(factstest.Set("a", "1"))
	const hasGap, fullSync = 1, 1
	begin := datalog.Record{Kind: datalog.KindRewriteBegin, First: 2, Body: []byte{hasGap, fullSync}}
	n.Log.Appended++
	n.StepWith(&core.DeadlineReached{}, func() {
		n.Repl.InFullSync = true
		n.Data.Apply(*factstest.Delete("a"))
		run.Marks.Hit(marks.FullSyncErased)
	}, core.Effect{Kind: core.Append, Log: core.DataLog, Position: n.Log.Appended, Bytes: begin.Append(nil)})
	answerYieldOf := func(boot uint64) {
		m.Received = []tap.Message{{Kind: tap.Yield, Sender: run.IDs[0], Boot: boot, Epoch: m.Now.Shard.Epoch}}
		m.ToShard.Emit(&tap.Message{Kind: tap.State})
	}
	answerYieldOf(1)
	run.ExpectOK()
	answerYieldOf(2)
	run.Expect("old copy", "has no data")
}
