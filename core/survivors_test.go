package core

import (
	"slices"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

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
	n := foundedNetwork(t, 5)
	voters := func() int { return len(n.nodes[0].node.Consensus().Status().Voters) }
	if n.run(3 * time.Second); voters() != 5 {
		t.Fatalf("%d voters before the recovery", voters())
	}
	n.cut[0] = true
	n.run(4 * time.Second)
	h := n.nodes[0]
	for _, record := range FoundingLog(h.node.ID(), h.node.Boot(), h.node.State().NextGeneration(h.node.ID())) {
		h.records = append(h.records, string(record))
	}
	n.restart(0)
	n.cut[0], n.slow = false, map[int]bool{1: true, 2: true, 3: true, 4: true}
	n.run(time.Second)
	n.slow = nil
	if n.run(10 * time.Second); voters() != 5 {
		t.Errorf("%d voters after the recovery", voters())
	}
}
