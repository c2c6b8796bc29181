package liveness

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/sim/cluster/internal/check/monitor"
	"github.com/ember-cluster/ember/sim/cluster/internal/expectation"
	"github.com/ember-cluster/ember/sim/cluster/internal/facts/factstest"
)

// start boots the nodes of a run under the package's checks.
func start(run *factstest.Run) (*factstest.Run, *Checks) {
	c := New(&expectation.Tracker{Run: &run.Run})
	c.Watch(monitor.Watch(&run.Run))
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

func TestTimeForExpiryCountsFromAJumpOfTheClock(t *testing.T) {
	run, c := start(factstest.New(t, 1))
	n, set := run.Fakes[0], factstest.Set("a", "1")
	set.ExpireAt = factstest.Epoch + time.Minute.Milliseconds()
	n.Write(set)
	run.Clock = 10 * time.Second
	run.WallOffset = time.Hour
	c.expiries[0].check(time.Second)
	n.Tick()
	run.Clock += time.Second
	c.expiries[0].check(time.Second)
	run.ExpectOK()
	run.Clock++
	c.expiries[0].check(time.Second)
	run.Expect("expiry", "still has a key that expired")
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

func TestUpgradeMustEndUnlessANodeHoldsIt(t *testing.T) {
	run, c := start(factstest.New(t, 1))
	goal := &expectation.Goal{State: run.Initial}
	expectProblem(t, c.unfinishedUpgrade(goal), "old format level")
	run.Nodes[0].Settings.HoldUpgrade = true
	expectProblem(t, c.unfinishedUpgrade(goal), "")
}

func TestTimeForExpiryCountsFromTheEndOfAMigration(t *testing.T) {
	run, c := start(factstest.New(t, 1))
	n, set := run.Fakes[0], factstest.Set("a", "1")
	set.ExpireAt = factstest.Epoch + 1
	n.Write(set)
	c.expiries[0].hid = true
	run.Clock = 10 * time.Second
	n.Tick()
	run.Clock += time.Second
	c.expiries[0].check(time.Second)
	run.ExpectOK()
	run.Clock++
	c.expiries[0].check(time.Second)
	run.Expect("expiry", "still has a key that expired")
}
