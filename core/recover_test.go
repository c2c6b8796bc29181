package core

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/topology"
)

// recoverFrom does what `embernode recover` does to a node whose log ends with state.
func (g *testGroup) recoverFrom(node int, state *topology.State) {
	old := g.nodes[node]
	records := FoundingLog(old.node.ID(), old.node.Boot(), state.NextGeneration(old.node.ID()))
	options := old.node.options
	options.Random = random.New(99)
	g.restart(node)
	h := bootHarness(g.t, options, Recovered{Position: uint64(len(records)), Records: records})
	h.clock, h.address, g.nodes[node] = old.clock, old.address, h
	h.persist()
	h.open(0)
	h.load(old.data)
	g.pass(10)
}

// A primary whose log may be short waits for every in-sync replica, even a failed one.
func TestRecoveryTakesLostReplicasOutOfTheInSyncSet(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	before := g.ownShard(0)
	own, _ := before.InSyncReplica(before.Primary)
	survivors := []topology.InSyncReplica{{Node: own.Node, Boot: own.Boot + 1}}
	next := g.nodes[0].node.State().NextGeneration(own.Node).PromoteSurvivors(survivors)
	if err := next.Check(); err != nil {
		t.Fatal(err)
	}
	after, _ := next.ShardOf(own.Node)
	if len(before.InSync) != 2 || !slices.Equal(after.InSync, []topology.NodeID{own.Node}) || after.Starts[0] != own.Boot {
		t.Errorf("before: %+v, after: %+v", before, after)
	}
}

// The running nodes send the recovered one raft messages of the old generation. The new generation
// gives them the same raft IDs again, which they learn only from a message that names them.
func TestRecoveryBesideRunningNodesRegainsItsVoters(t *testing.T) {
	g := newJoinedGroup(t, 5, hostOptions)
	voters := func() int { return len(g.nodes[0].node.Consensus().Status().Voters) }
	if g.advance(3 * time.Second); voters() != 5 {
		t.Fatalf("%d voters before the recovery", voters())
	}
	g.mute[0] = true
	g.advance(4 * time.Second)
	h := g.nodes[0]
	for _, record := range FoundingLog(h.node.ID(), h.node.Boot(), h.node.State().NextGeneration(h.node.ID())) {
		h.records = append(h.records, string(record))
	}
	g.restart(0)
	g.unmute(0)
	g.stuck = map[int]bool{1: true, 2: true, 3: true, 4: true}
	g.advance(time.Second)
	clear(g.stuck)
	if g.advance(10 * time.Second); voters() != 5 {
		t.Errorf("%d voters after the recovery", voters())
	}
}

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
		g.kill(node)
	}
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
			g.kill(node)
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
			g.kill(0)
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
		g.kill(1)
		g.unmute(1)
		g.pass(15)
		g.awaitReply(1, "INCR before", ":2")
		g.kill(0)
		g.unmute(0)
		g.pass(20)
		if keys := g.nodes[0].node.Space().Len(); *saves != 1 || keys != 101 {
			t.Errorf("after %d restarts, the former primary has %d keys and has begun %d saves", restarts, keys, *saves)
		}
	}
}
