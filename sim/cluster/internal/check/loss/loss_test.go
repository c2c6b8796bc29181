package loss

import (
	"testing"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

// start boots the nodes of a run under the package's checks.
func start(run *factstest.Run) (*factstest.Run, *monitor.Cluster) {
	cluster := monitor.Watch(&run.Run)
	Watch(cluster)
	return run.Start(), cluster
}

func TestInSyncReplicaHasEveryCommittedEntry(t *testing.T) {
	run, _ := start(factstest.New(t, 2).Replicate())
	primary := run.Fakes[0]
	primary.Repl.Commit = replication.Position{Epoch: primary.Repl.InEpoch, Number: 1}
	run.Fakes[1].Repl.Commit = primary.Repl.Commit
	primary.Tick()
	run.ExpectOK()
	primary.Repl.Commit.Number++
	primary.Tick()
	run.Expect("copies in sync", "lacks the committed entry")
}

func TestInSyncReplicaHasNothingThatThePrimaryLacks(t *testing.T) {
	run, _ := start(factstest.New(t, 2).Replicate())
	run.Fakes[1].Repl.Tail = 1
	run.Fakes[1].Tick()
	run.ExpectOK()
	run.Fakes[0].Lease = true
	run.Fakes[1].Tick()
	run.Expect("copies in sync", "the serving primary node-1 lacks")
}

func TestPrimarysStepComparesItsReplicas(t *testing.T) {
	run, _ := start(factstest.New(t, 2).Replicate())
	run.Fakes[1].Repl.Tail = 1
	run.Fakes[1].Tick()
	run.ExpectOK()
	run.Fakes[0].Lease = true
	run.Fakes[0].Tick()
	run.Expect("copies in sync", "the serving primary node-1 lacks")
}

func TestRestartAllowsALossOnlyWithoutAnotherCopy(t *testing.T) {
	for name, test := range map[string]struct {
		run    *factstest.Run
		policy string
		want   bool
	}{
		"in memory":      {factstest.New(t, 1), facts.FsyncOff, true},
		"on disk":        {factstest.New(t, 1), settings.FsyncAlways, false},
		"with a replica": {factstest.New(t, 2).Replicate(), facts.FsyncOff, false},
	} {
		run, cluster := start(test.run)
		run.Policy = test.policy
		allowed := false
		run.Boot(0).Facts.LossAllowed.Call(func() { allowed = true })
		cluster.Monitors[0].Loaded.Emit(monitor.LoadedData{})
		if allowed != test.want {
			t.Errorf("%s: a loss is allowed: %t", name, allowed)
		}
	}
}
