package core

import (
	"strings"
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

// The source gets SETSLOT NODE while the target gets SETSLOT STABLE, and one of them wins. The
// target fails before it learns which, and the slot is unassigned. The keys must be there when its
// last owner gets it again.
func TestKeysSurviveAssignRacingWithAbort(t *testing.T) {
	for _, stableFirst := range []bool{false, true} {
		g, key := importedKey(t)
		g.mute[0] = true // so that nothing is committed yet
		assign := func() {
			g.nodes[1].send(0, request("CLUSTER", "SETSLOT", "6000", "NODE", nodeName(2)))
			g.settle()
		}
		stabilize := func() {
			g.nodes[2].send(0, request("CLUSTER", "SETSLOT", "6000", "STABLE"))
			g.settle()
		}
		last, replies := 2, replyOK
		if stableFirst {
			last, replies = 1, "-"+errHoldsKeys(6000).Error()+"\r\n"
			stabilize()
			assign()
		} else {
			assign()
			stabilize()
		}
		g.unmute(0)
		if !stableFirst {
			g.mute[2] = true
		}
		for range 100 {
			g.advance(100 * time.Millisecond)
		}
		if got := g.nodes[1].take(0); got != replies {
			t.Errorf("STABLE first %t: the source replied %q", stableFirst, got)
		}
		g.expect(last%2, "CLUSTER DELSLOTS 6000", replyOK)
		g.unmute(2)
		for range 100 {
			g.advance(100 * time.Millisecond)
		}
		if got := g.nodes[2].take(0); got != replyOK {
			t.Errorf("STABLE first %t: the target replied %q", stableFirst, got)
		}
		g.expect(last, "CLUSTER ADDSLOTS 6000", replyOK)
		g.expect(last, "GET "+key, "$1\r\n1\r\n")
	}
}

// A source that does not learn the outcome of an assignment proposes it again, so that a return of
// the keys does not wait forever.
func TestAssignWithUnknownOutcomeIsRetried(t *testing.T) {
	g, key := importedKey(t)
	g.mute[1] = true
	g.nodes[1].send(0, request("CLUSTER", "SETSLOT", "6000", "NODE", nodeName(2)))
	for range 10 * int(testOptions().Consensus.ProposalTimeout/time.Second) {
		g.advance(100 * time.Millisecond)
	}
	if got := g.nodes[1].take(0); !strings.HasSuffix(got, "its outcome is unknown\r\n") || !g.nodes[1].node.Assigns(6000) {
		t.Fatalf("the source replied %q", got)
	}
	g.unmute(1)
	g.nodes[2].send(0, request("CLUSTER", "SETSLOT", "6000", "STABLE"))
	for range 100 {
		g.advance(100 * time.Millisecond)
	}
	if got := g.nodes[2].take(0) + g.owners(6000); got != replyOK+"222" {
		t.Errorf("the target's reply and the owners are %q", got)
	}
	g.expect(2, "GET "+key, "$1\r\n1\r\n")
}

// A slot is assigned only once no crash can restore its migrated keys. A source that had them again
// would make the target delete its copies just as it became the owner.
func TestAssignWaitsUntilDeletionsAreDurable(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1")
	g.slow = true
	h := g.nodes[0]
	h.send(0, request(strings.Fields(toNode2+key+" 0 60000")...))
	for range 10 {
		g.advance(100 * time.Millisecond)
		g.nodes[2].persistData()
	}
	if got := h.take(0); got != replyOK {
		t.Fatalf("MIGRATE says %q", got)
	}
	h.send(0, request("CLUSTER", "SETSLOT", "5", "NODE", nodeName(2)))
	for range 10 {
		g.advance(100 * time.Millisecond)
	}
	if got := h.take(0) + g.owners(5); got != "000" {
		t.Errorf("before the deletion was durable: %q", got)
	}
	h.persistData()
	g.settle()
	if got := h.take(0) + g.owners(5); got != replyOK+"222" {
		t.Errorf("then: %q", got)
	}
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
