package core

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// importedKey returns a cluster led by node 0 in which slot 6000 is open from node 1 to node 2,
// which has its only key.
func importedKey(t *testing.T) (g *testGroup, key string) {
	t.Helper()
	g, key = newTestGroup(t, 3), slotKey(6000)
	for i := range g.nodes {
		g.expect(i, "CONFIG SET cluster-require-full-coverage no", replyOK)
	}
	g.expect(2, "CLUSTER SETSLOT 6000 IMPORTING "+nodeName(1), replyOK)
	g.expect(1, "CLUSTER SETSLOT 6000 MIGRATING "+nodeName(2), replyOK)
	g.expect(2, "ASKING", replyOK)
	g.expect(2, "SET "+key+" 1", replyOK)
	if got := g.nodes[1].node.Consensus().Leader(); got != g.nodes[0].node.ID() {
		t.Fatalf("%v leads", got)
	}
	return g, key
}

// An assignment proposed before a crash could be committed much later. By then the target may have
// returned the keys and treated its copies as stale, and it may learn of the assignment only
// together with the slot's unassignment.
func TestEarlierBootCannotAssignASlot(t *testing.T) {
	for _, bumped := range []int{1, 2} { // the node whose shard has the highest epoch
		g, key := importedKey(t)
		g.do(bumped, "CLUSTER BUMPEPOCH")
		now := g.nodes[1].node.State()
		source, target := now.Shards()[1], now.Shards()[2]
		late := topology.TransferSlots{
			Source: source.ID, SourceEpoch: source.Epoch, Target: target.ID, TargetEpoch: target.Epoch, Version: now.Version, Slots: onlySlot(6000),
		}
		g.restart(1)
		for range 10 {
			g.advance(100 * time.Millisecond)
		}
		g.nodes[2].send(0, request("CLUSTER", "SETSLOT", "6000", "STABLE"))
		for range 1000 {
			if g.nodes[1].node.space.Count(6000) > 0 {
				break
			}
			if !g.round() {
				for _, h := range g.nodes {
					h.clock.Now += time.Millisecond
				}
			}
		}
		g.mute[0] = true // so that the abort is not committed yet
		g.settle()
		if !g.nodes[2].node.reshard.Returned(6000) || g.nodes[0].node.Consensus().Leader() != g.nodes[0].node.ID() {
			t.Fatal("the target has not returned its keys, or the leader has changed")
		}
		if err := g.nodes[0].node.cluster.Propose(late, func(topology.Result, error) {}); err != nil {
			t.Fatal(err)
		}
		g.mute[2] = true
		g.unmute(0)
		for range 100 {
			g.advance(100 * time.Millisecond)
		}
		g.do(1, "CLUSTER DELSLOTS 6000") // refused while the slot is open
		g.unmute(2)
		for range 100 {
			g.advance(100 * time.Millisecond)
		}
		g.do(1, "CLUSTER ADDSLOTS 6000")
		g.expect(1, "GET "+key, "$1\r\n1\r\n")
	}
}
