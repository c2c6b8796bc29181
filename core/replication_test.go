package core

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// newReplicatedGroup returns three nodes. Node 0 has all slots, node 1 is its in-sync replica, and
// node 2 is empty.
func newReplicatedGroup(t testing.TB, optionsOfEach func() Options) *testGroup {
	t.Helper()
	g := newUnreplicatedGroup(t, optionsOfEach)
	g.expect(1, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String(), "+OK\r\n")
	g.awaitInSync(2)
	return g
}

// newUnreplicatedGroup returns three nodes. Node 0 has all slots and one key, and the others are
// empty.
func newUnreplicatedGroup(t testing.TB, optionsOfEach func() Options) *testGroup {
	t.Helper()
	return newUnreplicatedGroupOf(t, 3, optionsOfEach)
}

func newUnreplicatedGroupOf(t testing.TB, size int, optionsOfEach func() Options) *testGroup {
	t.Helper()
	specs := make([]topology.ShardSpec, size)
	for i := range specs {
		specs[i] = topology.ShardSpec{ID: topology.ShardID{byte(i + 1)}, Epoch: uint64(i + 1), Nodes: []topology.Node{{
			ID: wire.NodeID{byte(i + 1)}, Host: "127.0.0.1", ClientPort: uint16(7001 + i), BusPort: uint16(17001 + i),
		}}}
	}
	specs[0].Slots = slots.All()
	g := newTestGroupFrom(t, specs, optionsOfEach)
	g.prompt = true
	g.expect(0, "SET before 1", "+OK\r\n")
	return g
}

// awaitInSync advances time until node 0's shard has that many in-sync members.
func (g *testGroup) awaitInSync(members int) {
	g.t.Helper()
	for range 400 {
		shard, _ := g.nodes[0].node.State().ShardOf(g.nodes[0].node.ID())
		if len(shard.InSync) == members {
			return
		}
		g.advance(50 * time.Millisecond)
	}
	g.t.Fatalf("not in sync: %v\n%v", g.nodes[0].node.store.Replication(), g.nodes[1].node.store.Replication())
}

// awaitReply repeats a command until its reply contains a text. An executed INCR must match at
// once, because repeating it would reach any number.
func (g *testGroup) awaitReply(node int, words, part string) {
	g.t.Helper()
	var got string
	for try := range 200 {
		if try > 0 && got == "" { // the command waits
			got = g.nodes[node].take(0)
		} else {
			got = g.do(node, words)
		}
		if strings.HasPrefix(words, "INCR ") && strings.HasPrefix(got, ":") && strings.TrimSpace(got) != strings.TrimSpace(part) {
			break
		}
		if strings.Contains(got, part) {
			return
		}
		g.advance(50 * time.Millisecond)
	}
	g.t.Fatalf("node %d: %s: got %q, want %q in it\n%v", node, words, got, part, g.nodes[node].node.store.Replication())
}

// The failed primary was also the raft leader. Its replica does not vote and sees no election, but
// still takes over as soon as the grace period and the election end, because it finds the new
// leader.
func TestReplicaOfLeaderTakesOver(t *testing.T) {
	g := newUnreplicatedGroupOf(t, 4, testOptions)
	replica := g.nonVoter()
	if leader := g.nodes[0].node.Consensus().Leader(); leader != g.nodes[0].node.ID() || replica < 0 {
		t.Fatalf("%v leads, node %d does not vote", leader, replica)
	}
	g.expect(replica, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String(), "+OK\r\n")
	g.awaitInSync(2)
	g.mute[0] = true
	leads := func(h *harness) bool { return h.node.Consensus().Leader() == h.node.ID() }
	var took, election time.Duration
	for ; !strings.Contains(g.do(replica, "SET a 1"), "+OK"); took += 10 * time.Millisecond {
		if !slices.ContainsFunc(g.nodes[1:], leads) {
			election = took
		}
		if took > 10*time.Second {
			t.Fatalf("no write is accepted\n%v", g.nodes[replica].node.store.Replication())
		}
		g.advance(10 * time.Millisecond)
	}
	if most := max(replication.DefaultOptions().Grace, election) + 400*time.Millisecond; took > most {
		t.Errorf("a write is accepted after %v, want at most %v", took, most)
	}
}

// reload kills a node and restarts it from its data log.
func (g *testGroup) reload(node int) {
	g.t.Helper()
	data := g.nodes[node].data
	g.restart(node).load(data)
	g.settle()
}
