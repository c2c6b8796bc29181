package core

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// newUnevenGroup returns five nodes. Nodes 1 and 2 are replicas of node 0, and node 4 of node 3.
func newUnevenGroup(t *testing.T) *testGroup {
	t.Helper()
	specs := make([]topology.ShardSpec, 5)
	for i := range specs {
		specs[i] = topology.ShardSpec{ID: topology.ShardID{byte(i + 1)}, Epoch: uint64(i + 1), Nodes: []topology.Node{{
			ID: wire.NodeID{byte(i + 1)}, Host: "127.0.0.1", ClientPort: uint16(7001 + i), BusPort: uint16(17001 + i),
		}}}
	}
	specs[0].Slots.AddRange(slots.Range{First: 0, Last: 9999})
	specs[3].Slots.AddRange(slots.Range{First: 10000, Last: slots.Count - 1})
	g := newTestGroupFrom(t, specs, testOptions)
	g.prompt = true
	for _, pair := range [][2]int{{1, 0}, {2, 0}, {4, 3}} {
		g.expect(pair[0], "CLUSTER REPLICATE "+g.nodes[pair[1]].node.ID().String(), replyOK)
	}
	g.awaitInSync(3)
	g.expect(3, "SET a 1", replyOK)
	return g
}

// replicasOf returns a node's replicas as another node sees them.
func (g *testGroup) replicasOf(node, asked int) (replicas []int) {
	shard, _ := g.nodes[asked].node.State().ShardOf(g.nodes[node].node.ID())
	for i, h := range g.nodes {
		if member, _ := g.nodes[asked].node.State().Node(h.node.ID()); i != node && member.Shard == shard.ID {
			replicas = append(replicas, i)
		}
	}
	return replicas
}

// pass advances time by some seconds.
func (g *testGroup) pass(seconds int) {
	for range seconds * 10 {
		g.advance(100 * time.Millisecond)
	}
}

// A primary's only replica fails. The first of another primary's two replicas takes its place, and
// later replaces the primary.
func TestReplicaMigratesToOrphan(t *testing.T) {
	t.Parallel()
	g := newUnevenGroup(t)
	g.mute[4] = true
	g.pass(4)
	if replicas := g.replicasOf(3, 3); len(replicas) != 1 {
		t.Fatalf("shortly after the replica failed, the replicas are %v", replicas)
	}
	g.pass(30)
	if replicas := g.replicasOf(3, 0); len(replicas) != 2 || replicas[0] != 1 {
		t.Fatalf("the primary has the replicas %v", replicas)
	}
	if replicas := g.replicasOf(0, 0); len(replicas) != 1 || replicas[0] != 2 {
		t.Fatalf("the other primary has the replicas %v", replicas)
	}
	g.expect(3, "INCR a", ":2\r\n")
	g.mute[3] = true
	g.awaitReply(1, "INCR a", ":3")
	g.pass(30)
	if replicas := g.replicasOf(0, 0); len(replicas) != 1 {
		t.Errorf("the other primary has the replicas %v, but could not spare another", replicas)
	}
}

// The same failure, where no replica may migrate.
func TestReplicaStaysWhereItIsNeeded(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"cluster-allow-replica-migration no", "cluster-migration-barrier 2", "min-in-sync 3", "min-replicas-to-write 2"} {
		g := newUnevenGroup(t)
		for node := range g.nodes[:3] {
			g.expect(node, "CONFIG SET "+setting, replyOK)
		}
		g.mute[4] = true
		g.pass(30)
		if replicas := g.replicasOf(0, 0); len(replicas) != 2 {
			t.Errorf("%s: the primary has the replicas %v", setting, replicas)
		}
	}
}
