package core

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// backUp copies a node's logs as embernode backup does, and returns a function that restarts the
// node from the copy.
func (g *testGroup) backUp(node int) (restore func()) {
	records, data := slices.Clone(g.nodes[node].records), slices.Clone(g.nodes[node].data)
	var newest Record
	for _, encoded := range records {
		if record, err := DecodeRecord([]byte(encoded)); err == nil {
			newest = record
		}
	}
	newest.Boot += 1000
	return func() {
		g.nodes[node].records, g.nodes[node].data = append(slices.Clone(records), string(newest.Append(nil))), slices.Clone(data)
		g.reload(node)
	}
}

func TestRestoredVoterDoesNotElectAnOutdatedReplica(t *testing.T) {
	t.Run("first restore", func(t *testing.T) { restoreBesideOutdatedReplica(t, false) })
	t.Run("second restore", func(t *testing.T) { restoreBesideOutdatedReplica(t, true) })
}

func restoreBesideOutdatedReplica(t *testing.T, restoredBefore bool) {
	g := newReplicatedGroup(t, alwaysSync)
	restore := g.backUp(2)
	if restoredBefore {
		restore()
		g.waitFor("the node is readmitted", g.nodes[2].node.BootRegistered)
		g.pass(5)
	}
	g.dropReplica()
	g.writeKeys("v")
	g.mute[0] = true
	restore()
	g.unmute(1)
	for range 2 { // a restart does not make the node forget that it is restored
		if g.pass(10); g.nodes[1].node.store.Status.Primary {
			t.Fatal("the outdated replica has taken over")
		}
		g.reload(2)
	}
	g.awaitReply(2, "CLUSTER INFO", "restored from a backup")
	g.unmute(0)
	g.expectKeys(101)
}

func TestRestoredVoterVotesOnceItIsReadmitted(t *testing.T) {
	g := newReplicatedGroup(t, alwaysSync)
	restore := g.backUp(2)
	g.dropReplica()
	g.unmute(1)
	g.awaitInSync(2)
	restore()
	g.waitFor("the node is readmitted", g.nodes[2].node.BootRegistered)
	g.mute[0] = true
	g.awaitReply(1, "INCR before", ":2")
}

func TestAllNodesAreRestored(t *testing.T) {
	for _, size := range []int{1, 2, 3, 6} {
		g := newUnreplicatedGroupOf(t, size, alwaysSync)
		var restores []func()
		for node := range size { // at different times
			restores = append(restores, g.backUp(node))
			g.do(node, "CLUSTER BUMPEPOCH")
		}
		for node, restore := range restores {
			g.mute[node] = true
			restore()
		}
		for node := range size {
			g.unmute(node)
		}
		g.awaitReply(0, "INCR before", ":2")

		g.pass(5)
		g.mute[2] = true // a majority suffices again
		for node := range size {
			g.reload(node)
			g.advance(300 * time.Millisecond) // they draw the same election timeouts
		}
		g.awaitReply(0, "INCR before", ":3")
	}
}

// newSavingLoggedGroup is newSavingGroup with data logs.
func newSavingLoggedGroup(t *testing.T, logged func() Options) (*testGroup, *int) {
	saves := new(int)
	return newReplicatedGroup(t, func() Options {
		options := logged()
		options.SaveDiscarded = func() { *saves++ }
		return options
	}), saves
}

// A recovery from an outdated replica loses an epoch for each restart of the primary.
func TestPrimarySavesTheWritesThatAnOutdatedSuccessorLacks(t *testing.T) {
	for _, restarts := range []int{0, 5} {
		g, saves := newSavingLoggedGroup(t, alwaysSync)
		g.dropReplica()
		for range restarts {
			g.reload(0)
			g.pass(12)
		}
		g.writeKeys("v")
		g.mute[0] = true
		h := g.nodes[1]
		survivors := []topology.InSyncReplica{{Node: h.node.ID(), Boot: h.node.Boot()}}
		recovered := h.node.State().NextGeneration(h.node.ID()).PromoteSurvivors(survivors)
		for _, record := range FoundingLog(h.node.ID(), h.node.Boot(), recovered) {
			h.records = append(h.records, string(record))
		}
		g.reload(1)
		g.unmute(1)
		g.pass(15)
		g.awaitReply(1, "INCR before", ":2")
		g.reload(0)
		g.unmute(0)
		g.pass(20)
		if keys := g.nodes[0].node.Space().Len(); *saves != 1 || keys != 101 {
			t.Errorf("after %d restarts, the former primary has %d keys and has begun %d saves", restarts, keys, *saves)
		}
	}
}
