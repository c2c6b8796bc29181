package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// The keys of a slot that was taken from its owner stay where they are, and nobody else gets the slot while they do.
func TestASlotGoesWhereItsKeysAre(t *testing.T) {
	g := newTestGroup(t, 3)
	key := slotKey(t, 5)
	g.expect(0, "SET "+key+" 1", replyOK)
	g.expect(0, "CLUSTER DELSLOTS 5", replyOK)
	refusal := "-" + errHeldElsewhere(5, g.nodes[0].node.ID()).Error() + "\r\n"
	g.expect(1, "CLUSTER ADDSLOTS 5", refusal)
	g.expect(1, "CLUSTER ADDSLOTSRANGE 5 5", refusal)
	g.expect(1, "CLUSTER SETSLOT 5 NODE "+nodeName(2), refusal)
	g.expect(0, "CLUSTER SETSLOT 5 NODE "+nodeName(2), refusal)
	for _, words := range []string{"MULTI", "CLUSTER DELSLOTS 5", "CLUSTER ADDSLOTS 5", "CLUSTER BUMPEPOCH"} {
		g.do(1, words)
	}
	if got := g.do(1, "EXEC"); strings.Count(got, refusal) != 2 || !strings.HasPrefix(got, "*3\r\n-ERR Slot 5 is already unassigned\r\n") {
		t.Errorf("in a transaction: %q", got)
	}
	g.expect(0, "CLUSTER ADDSLOTS 5", replyOK)
	g.expect(0, "GET "+key, "$1\r\n1\r\n")

	g.expect(0, "CLUSTER DELSLOTS 5", replyOK)
	g.expect(0, "CLUSTER FLUSHSLOT 5", replyOK)
	g.expect(1, "CLUSTER ADDSLOTS 5", replyOK)
}

// A member that is suspected may live: it is asked too, so that nobody gets a slot while it holds keys of it.
func TestASuspectIsAskedForItsKeys(t *testing.T) {
	g := newTestGroup(t, 3)
	g.expect(0, "SET "+slotKey(t, 5)+" 1", replyOK)
	g.expect(0, "CLUSTER DELSLOTS 5", replyOK)
	holder := g.nodes[0].node.ID()
	g.mute[0] = true
	for range 1000 {
		if g.nodes[1].node.Health(holder) == topology.Suspected {
			break
		}
		g.advance(10 * time.Millisecond)
	}
	if health := g.nodes[1].node.Health(holder); health != topology.Suspected {
		t.Fatalf("the silent node is taken for %v", health)
	}
	g.mute[0] = false
	g.expect(1, "CLUSTER ADDSLOTS 5", "-"+errHeldElsewhere(5, holder).Error()+"\r\n")
}

// A node that hears nobody takes all others for dead. It may hear them again before its change is decided, so that says nothing of what they hold.
func TestWhoIsCutOffGetsNoSlots(t *testing.T) {
	g := newTestGroup(t, 3)
	g.expect(0, "SET "+slotKey(t, 5)+" 1", replyOK)
	g.expect(0, "CLUSTER DELSLOTS 5", replyOK)
	others := func(health topology.Health) {
		for range 10_000 {
			if g.nodes[1].node.Health(g.nodes[0].node.ID()) == health && g.nodes[1].node.Health(g.nodes[2].node.ID()) == health {
				return
			}
			g.advance(10 * time.Millisecond)
		}
		t.Fatalf("the others are not taken for %v", health)
	}
	g.mute[0], g.mute[2] = true, true
	others(topology.Failed)
	g.expect(1, "CLUSTER ADDSLOTS 5", "-"+errHoldersSilent.Error()+"\r\n")
	g.unmute(0)
	g.unmute(2)
	others(topology.Alive)
	g.expect(1, "CLUSTER ADDSLOTS 5", "-"+errHeldElsewhere(5, g.nodes[0].node.ID()).Error()+"\r\n")
}

// The slot of a node that has failed can be given to another. What the node still holds of it is void from then on, also when it gets the slot
// back.
func TestAFailedNodesKeysDoNotComeBack(t *testing.T) {
	g := newTestGroup(t, 3)
	for i := range g.nodes {
		g.expect(i, "CONFIG SET cluster-require-full-coverage no", replyOK)
	}
	key := slotKey(t, 16000)
	g.expect(2, "SET "+key+" old", replyOK)
	g.expect(0, "CLUSTER DELSLOTS 16000", replyOK) // it is not asked
	g.expect(0, "CLUSTER ADDSLOTS 16000", "-ERR Slot 16000 is already busy\r\n")
	g.fail(2)
	g.expect(0, "CLUSTER SETSLOT 5 NODE "+nodeName(2), "-"+errDeadTarget(g.nodes[2].node.ID(), 5).Error()+"\r\n")
	g.expect(0, "CLUSTER DELSLOTS 16000", replyOK)
	g.expect(0, "CLUSTER ADDSLOTS 16000", replyOK)
	g.expect(0, "SET "+key+" new", replyOK)
	g.expect(0, "DEL "+key, ":1\r\n")
	g.unmute(2)
	for range 100 {
		g.advance(100 * time.Millisecond)
	}
	g.expect(2, "CLUSTER COUNTKEYSINSLOT 16000", ":0\r\n")
	g.expect(0, "CLUSTER SETSLOT 16000 NODE "+nodeName(2), replyOK)
	g.expect(2, "GET "+key, "$-1\r\n")
}

// A node that votes is forgotten in a transaction too, beside other changes.
func TestForgettingInATransaction(t *testing.T) {
	g := newTestGroup(t, 3)
	g.expect(2, "CLUSTER FLUSHSLOTS", replyOK)
	for _, words := range []string{"MULTI", "CLUSTER FORGET " + nodeName(2), "CLUSTER DELSLOTS 5"} {
		g.do(0, words)
	}
	got := g.do(0, "EXEC")
	for range 30 {
		g.advance(100 * time.Millisecond)
	}
	if got += g.nodes[0].take(0); got != "*2\r\n"+replyOK+replyOK || len(g.nodes[0].node.State().Nodes()) != 2 {
		t.Errorf("got %q, %d nodes", got, len(g.nodes[0].node.State().Nodes()))
	}
}

// fail silences a node until the others take it for dead.
func (g *testGroup) fail(node int) {
	g.t.Helper()
	g.mute[node] = true
	for range 300 {
		g.advance(100 * time.Millisecond)
	}
	for i, h := range g.nodes {
		if i != node && h.node.Health(g.nodes[node].node.ID()) != topology.Failed {
			g.t.Fatalf("node %d has not failed for node %d", node, i)
		}
	}
}

// A slot on its way is not stuck when one of its two nodes is lost, and nothing is given up before an operator says so: by DELSLOTS of the
// source's slot, which then goes where its keys are, or by FORGET of the target.
func TestASlotOnItsWayOutlivesItsNodes(t *testing.T) {
	for _, lost := range []int{0, 2} {
		g := newTestGroup(t, 3)
		for i := range g.nodes {
			g.expect(i, "CONFIG SET cluster-require-full-coverage no", replyOK)
		}
		key, dead := slotKey(t, 5), g.nodes[lost].node.ID()
		g.expect(0, "SET "+key+" source", replyOK)
		if lost == 2 { // and has no slots of its own
			g.expect(2, "CLUSTER FLUSHSLOTS", replyOK)
		}
		g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
		g.expect(2, "ASKING", replyOK)
		g.expect(2, "SET "+key+"2 target", replyOK)
		g.fail(lost)
		if lost == 2 {
			g.expect(0, "CLUSTER SETSLOT 5 STABLE", "-"+errDeadImporter(dead, 5).Error()+"\r\n")
			got := g.do(0, "CLUSTER FORGET "+nodeName(2))
			for range 30 {
				g.advance(100 * time.Millisecond)
			}
			if got += g.nodes[0].take(0); got != replyOK {
				t.Errorf("forgetting the target: %q", got)
			}
			g.expect(0, "GET "+key, "$6\r\nsource\r\n")
			g.expect(0, "GET "+key+"2", "$-1\r\n")
			continue
		}
		g.expect(2, "CLUSTER SETSLOT 5 NODE "+nodeName(2), "-"+errDeadOwner(dead, 5).Error()+"\r\n")
		g.expect(1, "CLUSTER DELSLOTS 5", replyOK)
		g.expect(1, "CLUSTER ADDSLOTS 5", "-"+errHeldElsewhere(5, g.nodes[2].node.ID()).Error()+"\r\n")
		g.expect(2, "CLUSTER ADDSLOTS 5", replyOK)
		g.expect(2, "GET "+key+"2", "$6\r\ntarget\r\n")
	}
}
