package liveness

import (
	"strconv"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/expectation"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
	"github.com/ember-cluster/ember/sim/internal/spec"
)

// start boots the nodes of a run under the package's checks.
func start(run *factstest.Run) (*factstest.Run, *Checks) {
	c := New(&expectation.Tracker{Run: &run.Run})
	return run.Start(), c
}

func expectProblem(t *testing.T, problem, words string) {
	t.Helper()
	if !strings.Contains(problem, words) || (problem == "") != (words == "") {
		t.Errorf("got %q, want %q", problem, words)
	}
}

func TestDivergedReplicaIsFound(t *testing.T) {
	run, c := start(factstest.New(t, 2).Replicate())
	run.Fakes[0].Apply(0, factstest.Set("a", "1"))
	run.Fakes[1].Apply(0, factstest.Set("a", "2"))
	expectProblem(t, c.DivergedReplica(), "node-2 has different data")
	run.Fakes[1].Apply(0, factstest.Set("a", "1"))
	expectProblem(t, c.DivergedReplica(), "")
}

func TestKeysOfAnotherShardAreStaleUnlessTheirSlotIsOpen(t *testing.T) {
	run, c := start(factstest.New(t, 1, 1))
	set := factstest.Set("a", "1")
	run.Fakes[1].Apply(0, set)
	expectProblem(t, c.staleKeys(run.Nodes[1]), "1 stale keys")
	run.Open(set.Slot)
	expectProblem(t, c.staleKeys(run.Nodes[1]), "")
}

func TestVotersInOneZoneAreFound(t *testing.T) {
	run := factstest.New(t, 4)
	state := run.Apply(run.Initial, topology.SetVoters{Epoch: run.Initial.VotersEpoch(), Voters: run.IDs[:3]})
	expectProblem(t, crowdedZone(state), "")
	for i, node := range state.Nodes() {
		state = run.Apply(state, topology.SetAddress{
			Node: node.ID, Host: node.Host, ClientPort: node.ClientPort, BusPort: node.BusPort, Zone: strconv.Itoa(i / 3),
		})
	}
	expectProblem(t, crowdedZone(state), "sees 3 voters in")
}

func TestReplicaMustGetInSyncAndApplyAllEntries(t *testing.T) {
	run, _ := start(factstest.New(t, 2).Replicate())
	primary, replica := run.Fakes[0], run.Fakes[1]
	expectProblem(t, unfinishedReplication(primary.Facts), "does not serve")
	primary.Repl.Serving = true
	expectProblem(t, unfinishedReplication(primary.Facts), "")
	primary.Repl.Commit.Number++
	expectProblem(t, unfinishedReplication(replica.Facts), "has not applied all entries")
	replica.Repl.Commit.Number++
	expectProblem(t, unfinishedReplication(replica.Facts), "")
	run.Decide(factstest.InSync(primary.Config, run.IDs[0]))
	expectProblem(t, unfinishedReplication(replica.Facts), "is not in sync")
}

func TestDataLogMustHaveNoGapAndCommitAllWrites(t *testing.T) {
	run, _ := start(factstest.New(t, 2).Replicate())
	primary, replica := run.Fakes[0], run.Fakes[1]
	replica.HasGap = true
	expectProblem(t, unfinishedLog(replica.Facts), "")
	run.Policy = "always"
	expectProblem(t, unfinishedLog(replica.Facts), "has a gap")
	expectProblem(t, unfinishedLog(primary.Facts), "")
	primary.Log.Pending = 1
	expectProblem(t, unfinishedLog(primary.Facts), "is not committed")
}

func TestAtomicMigrationMustEndUnlessItIsThrottled(t *testing.T) {
	run, c := start(factstest.New(t, 1, 1))
	source, target := run.Nodes[0], run.Nodes[1]
	name := topology.MigrationName{1}
	run.Decide(topology.SetBoot{Node: source.ID(), Epoch: source.Shard().Epoch, Boot: 1})
	run.Decide(topology.BeginMigration{
		Name: name, Attempt: 1, Slots: factstest.SlotSet(1),
		Source: source.Shard().ID, SourceEpoch: source.Shard().Epoch, SourceBoot: 1,
		Target: target.Shard().ID, TargetEpoch: target.Shard().Epoch,
	})
	expectProblem(t, c.unfinishedMigration(target), "")
	source.Settings.MoveBandwidth = 1
	expectProblem(t, c.unfinishedMigration(source), "")
	source.Settings.MoveBandwidth = 0
	expectProblem(t, c.unfinishedMigration(source), "neither committed nor ended")
	run.Decide(topology.EndMigration{Name: name, Attempt: 1})
	expectProblem(t, c.unfinishedMigration(source), "")
}

func TestVoterNeedsALeaderUnlessADiskHasLostRecords(t *testing.T) {
	run, c := start(factstest.New(t, 1))
	observer, err := consensus.New(consensus.DefaultConfig(), 0, run.IDs[0], nil, random.New(1), nil)
	if err != nil {
		t.Fatal(err)
	}
	run.Fakes[0].Raft = observer
	expectProblem(t, c.unfinishedRaft(run.Nodes[0]), "")
	run.Decide(topology.SetVoters{Epoch: run.Initial.VotersEpoch(), Voters: run.IDs})
	expectProblem(t, c.unfinishedRaft(run.Nodes[0]), "has not caught up")
	run.GrantFromNow(spec.LostRecords, 0, "a restored directory")
	expectProblem(t, c.unfinishedRaft(run.Nodes[0]), "")
}

func TestRaftMustHaveTheConfiguredVoters(t *testing.T) {
	ids := []topology.NodeID{{1}, {2}, {3}}
	for _, c := range []struct {
		group consensus.Status
		want  string
	}{
		{consensus.Status{Voters: []topology.NodeID{ids[1], ids[0]}}, ""},
		{consensus.Status{Voters: ids[:1]}, "with 1 voters"},
		{consensus.Status{Voters: ids[1:]}, "with 2 voters"},
		{consensus.Status{Voters: ids[:2], Outgoing: ids}, "3 outgoing voters"},
		{consensus.Status{Voters: ids[:2], Learners: ids[2:]}, "1 learners"},
	} {
		expectProblem(t, unfinishedVoterChange(c.group, ids[:2]), c.want)
	}
}

func TestMissingMemberIsACountedExcuseForUnfinishedWork(t *testing.T) {
	run, c := start(factstest.New(t, 1, 1))
	run.Leaving[1] = true
	if problem := c.unfinishedWork(c.Goal(), run.Nodes[0]); problem != "" {
		t.Error(problem)
	}
	counts := run.Oracle.Counts()
	if len(counts) != 1 || counts[0].Judged != 0 || len(counts[0].Excused) != 1 {
		t.Errorf("the counts are %+v", counts)
	}
}

func TestClusterMustLeaveAnOldFormatEvenIfANodeHoldsIt(t *testing.T) {
	run, c := start(factstest.New(t, 1))
	run.Nodes[0].Settings.HoldUpgrade = true
	expectProblem(t, c.unfinishedUpgrade(&expectation.Goal{State: run.Unlabeled}), "old format level")
	expectProblem(t, c.unfinishedUpgrade(&expectation.Goal{State: run.Unlabeled.WithFormat(topology.LowestServedFormat)}), "")
}
