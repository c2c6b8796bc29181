package core

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// The keys of an unassigned slot stay where they are, and no other node gets the slot while they
// do.
func TestUnassignedSlotGoesWhereItsKeysAre(t *testing.T) {
	g := newTestGroup(t, 3)
	key := slotKey(5)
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

// A suspected member may be alive and hold keys, so it is asked too.
func TestSuspectIsAskedForItsKeys(t *testing.T) {
	g := newTestGroup(t, 3)
	g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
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
		t.Fatalf("the silent node's health is %v", health)
	}
	g.mute[0] = false
	g.expect(1, "CLUSTER ADDSLOTS 5", "-"+errHeldElsewhere(5, holder).Error()+"\r\n")
}

// A cut-off node sees all others as failed, which says nothing about their keys. They may return
// before its change is committed.
func TestCutOffNodeGetsNoSlots(t *testing.T) {
	g := newTestGroup(t, 3)
	g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
	g.expect(0, "CLUSTER DELSLOTS 5", replyOK)
	others := func(health topology.Health) {
		for range 10_000 {
			if g.nodes[1].node.Health(g.nodes[0].node.ID()) == health && g.nodes[1].node.Health(g.nodes[2].node.ID()) == health {
				return
			}
			g.advance(10 * time.Millisecond)
		}
		t.Fatalf("the others' health is not %v", health)
	}
	g.mute[0], g.mute[2] = true, true
	others(topology.Failed)
	g.expect(1, "CLUSTER ADDSLOTS 5", "-"+errHoldersSilent.Error()+"\r\n")
	g.unmute(0)
	g.unmute(2)
	others(topology.Alive)
	g.expect(1, "CLUSTER ADDSLOTS 5", "-"+errHeldElsewhere(5, g.nodes[0].node.ID()).Error()+"\r\n")
}

// A failed node's slot can be given to another node. Its keys are stale from then on, even if it
// gets the slot back.
func TestFailedNodesKeysDoNotComeBack(t *testing.T) {
	g := newTestGroup(t, 3)
	for i := range g.nodes {
		g.expect(i, "CONFIG SET cluster-require-full-coverage no", replyOK)
	}
	key := slotKey(16000)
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

// A transaction can forget a voter along with other changes.
func TestForgetInATransaction(t *testing.T) {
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

// fail mutes a node until the others see it as failed.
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

// An open slot is not stuck if its source or target is lost, and no keys are given up without an
// operator's command: DELSLOTS for a lost source, FORGET for a lost target.
func TestOpenSlotSurvivesTheLossOfANode(t *testing.T) {
	for _, lost := range []int{0, 2} {
		g := newTestGroup(t, 3)
		for i := range g.nodes {
			g.expect(i, "CONFIG SET cluster-require-full-coverage no", replyOK)
		}
		key, dead := slotKey(5), g.nodes[lost].node.ID()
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

// A node refuses a slot while its DELSLOTS may have committed, and cancels a lost one.
func TestSlotIsRefusedUntilItsReleaseIsDecided(t *testing.T) {
	g := newTestGroupOf(t, 3, testOptions)
	h := g.nodes[0]
	g.mute[0] = true
	h.send(0, request("CLUSTER", "DELSLOTS", "5"))
	g.within(time.Minute, "the outcome is unknown", func() bool { return strings.Contains(h.take(0), "unknown") })
	g.expect(0, "GET "+slotKey(5), "-CLUSTERDOWN Hash slot not served\r\n")
	g.unmute(0)
	g.awaitReply(0, "GET "+slotKey(5), "$-1")
}

// proposalOf sends a node a command while it is cut off, until the outcome is unknown. It returns a
// function that lets the proposal arrive at last.
func (g *testGroup) proposalOf(node int, words string) (deliver func()) {
	h := g.nodes[node]
	h.send(0, request(strings.Fields(words)...))
	h.step(&DeadlineReached{})
	var late []byte
	for _, effect := range h.streams {
		late = append(late, effect.Bytes...)
	}
	if len(late) == 0 {
		g.t.Fatal("the node has sent no proposal")
	}
	g.mute[node] = true
	g.within(time.Minute, "the outcome is unknown", func() bool { return strings.Contains(h.take(0), "unknown") })
	return func() {
		const stream = InboundStream | 1<<40
		g.nodes[0].step(&StreamOpened{Stream: stream, Peer: netip.MustParseAddrPort(fmt.Sprint("127.0.0.1:", 17001+node))})
		g.nodes[0].step(&StreamData{Stream: stream, Bytes: late})
		g.nodes[0].step(&StreamClosed{Stream: stream})
		g.settle()
	}
}

func TestCancelledDelSlotsHasNoEffect(t *testing.T) {
	for _, options := range []func() Options{testOptions, heldOptions} {
		g := newTestGroupOf(t, 3, options)
		deliver := g.proposalOf(1, "CLUSTER DELSLOTS 6000")
		g.unmute(1)
		g.awaitReply(1, "GET "+slotKey(6000), "$-1")
		deliver()
		g.pass(1)
		g.expect(1, "GET "+slotKey(6000), "$-1\r\n")
	}
}

// The operator repeats a DELSLOTS that has timed out, and the second one times out too. The first
// then commits. The node returns at various times, because that decides what it submits first.
func TestTimedOutDelSlotsDoesNotUndoAnAssignment(t *testing.T) {
	for delay := time.Duration(0); delay < time.Second; delay += 100 * time.Millisecond {
		g := newTestGroupOf(t, 3, testOptions)
		h := g.nodes[1]
		deliver := g.proposalOf(1, "CLUSTER DELSLOTS 6000")
		g.advance(delay)
		h.send(0, request("CLUSTER", "DELSLOTS", "6000"))
		g.within(time.Minute, "the outcome is unknown", func() bool { return strings.Contains(h.take(0), "unknown") })
		deliver()
		g.unmute(1)
		g.waitFor("the slot is unassigned", func() bool { return !h.node.slots.Owned.Contains(6000) })
		g.awaitReply(1, "CLUSTER ADDSLOTS 6000", "OK")
		g.expect(1, "SET "+slotKey(6000)+" 1", replyOK)
		g.pass(15)
		g.expect(1, "GET "+slotKey(6000), "$1\r\n1\r\n")
	}
}

// Each DELSLOTS voids the attempts of the other nodes, and one pipeline needs several attempts.
func TestConcurrentDelSlotsAllSucceedInOrder(t *testing.T) {
	g := newTestGroupOf(t, 3, testOptions)
	const count = 50
	for _, h := range g.nodes {
		first, _ := h.node.slots.Owned.Next(0)
		var pipeline string
		for i := range count {
			pipeline += request("CLUSTER", "DELSLOTS", fmt.Sprint(int(first)+i))
		}
		h.send(0, pipeline+request("CLUSTER", "ADDSLOTS", fmt.Sprint(int(first)+count-1)))
	}
	g.pass(2)
	for i, h := range g.nodes {
		if got := h.take(0); got != strings.Repeat(replyOK, count+1) {
			t.Errorf("node %d replied %q", i, got)
		}
	}
	if got := g.nodes[0].node.State().AssignedSlots(); got != slots.Count-len(g.nodes)*(count-1) {
		t.Errorf("%d slots are assigned", got)
	}
}

// A node that does not vote learns that its DELSLOTS has committed, but gets no configuration. It
// must not take the answer to a later attempt for a refusal.
func TestSlotIsRefusedUntilItsReleaseIsApplied(t *testing.T) {
	g := newTestGroupOf(t, 4, testOptions)
	observer := slices.IndexFunc(g.nodes, func(h *harness) bool { return !slices.Contains(h.node.State().Voters(), h.node.ID()) })
	h := g.nodes[observer]
	slot, _ := h.node.slots.Owned.Next(0)
	g.uninformed = true
	h.send(0, request("CLUSTER", "DELSLOTS", fmt.Sprint(slot)))
	g.within(time.Minute, "the change is committed", func() bool { return strings.Contains(h.take(0), "has not applied") })
	g.pass(25)
	g.expect(observer, "GET "+slotKey(int(slot)), "-CLUSTERDOWN Hash slot not served\r\n")
	g.uninformed = false
	g.within(time.Minute, "the release ends", func() bool { return Inspect(h.node).Releasing().Empty() })
}

// The node does not know that the other slot of its ADDSLOTS has an owner, so it expects to keep the
// slot of its DELSLOTS, and goes on serving it.
func TestDelSlotsOfAnOutdatedNodeHasNoEffect(t *testing.T) {
	g := newTestGroupOf(t, 4, testOptions)
	observer := g.nonVoter()
	voter := (observer + 1) % len(g.nodes)
	h := g.nodes[observer]
	slot, _ := h.node.slots.Owned.Next(0)
	released, taken := fmt.Sprint(slot), fmt.Sprint(slot+1)
	for node := range g.nodes {
		g.expect(node, "CONFIG SET cluster-require-full-coverage no", replyOK)
	}
	g.awaitReply(observer, "CLUSTER DELSLOTS "+taken, "OK")
	g.uninformed = true
	g.awaitReply(voter, "CLUSTER ADDSLOTS "+taken, "OK")
	changes := request("CLUSTER", "DELSLOTS", released) + request("CLUSTER", "ADDSLOTS", released, taken)
	h.send(0, request("MULTI")+changes+request("EXEC"))
	g.within(time.Minute, "the change is refused", func() bool { return strings.Contains(h.take(0), "was made for version") })
	if _, assigned := g.nodes[voter].node.State().Owner(slot); !assigned {
		t.Error("the node serves a slot that is unassigned")
	}
	g.expect(observer, "SET "+slotKey(int(slot))+" kept", replyOK)
}

// A replica has no slots of its own. Its primary would not know that it must refuse them.
func TestFlushSlotsAtAReplicaChangesNothing(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.awaitReply(0, "DEL before", ":1")
	g.pass(1)
	g.awaitReply(1, "CLUSTER FLUSHSLOTS", "OK")
	g.expect(0, "GET before", "$-1\r\n")
}

// Beyond raft's window, the cancellation of a DELSLOTS succeeds although the DELSLOTS has committed.
func TestSlotIsRefusedAfterRaftHasForgottenItsRelease(t *testing.T) {
	g := newTestGroupOf(t, 4, testOptions)
	observer := g.nonVoter()
	voter := (observer + 1) % len(g.nodes)
	h := g.nodes[observer]
	slot, _ := h.node.slots.Owned.Next(0)
	for node := range g.nodes {
		g.expect(node, "CONFIG SET cluster-require-full-coverage no", replyOK)
	}
	g.uninformed = true
	h.send(0, request("CLUSTER", "DELSLOTS", fmt.Sprint(slot)))
	g.within(time.Minute, "the change is committed", func() bool { return strings.Contains(h.take(0), "has not applied") })
	g.fail(observer)
	g.awaitReply(voter, fmt.Sprint("CLUSTER ADDSLOTS ", slot), "OK")
	for range consensus.Window {
		g.do(voter, "CLUSTER BUMPEPOCH")
	}
	g.unmute(observer)
	g.pass(60)
	g.expect(observer, "SET "+slotKey(int(slot))+" lost", "-CLUSTERDOWN Hash slot not served\r\n")
	g.uninformed = false
	g.within(time.Minute, "the release ends", func() bool { return Inspect(h.node).Releasing().Empty() })
}

// A failover takes the epoch that a cut-off primary has expected from its BUMPEPOCH. The new primary
// would not know that it must refuse the slot.
func TestDelSlotsAfterBumpEpochDoesNotOutliveAFailover(t *testing.T) {
	changes := request("CLUSTER", "BUMPEPOCH") + request("CLUSTER", "DELSLOTS", "5")
	for name, requests := range map[string]string{"pipeline": changes, "transaction": request("MULTI") + changes + request("EXEC")} {
		newGroup := func(t *testing.T) *testGroup {
			g := newReplicatedGroup(t, testOptions)
			g.awaitReply(2, "CLUSTER BUMPEPOCH", "BUMPED")
			return g
		}
		t.Run(name+" with a failover", func(t *testing.T) {
			g := newGroup(t)
			g.mute[0] = true
			g.nodes[0].send(0, requests)
			g.pass(30)
			g.expect(1, "SET "+slotKey(5)+" 1", replyOK)
			g.unmute(0)
			g.pass(30)
			g.expect(1, "GET "+slotKey(5), "$1\r\n1\r\n")
		})
		t.Run(name+" without one", func(t *testing.T) {
			g := newGroup(t)
			g.nodes[0].send(0, requests)
			g.pass(3)
			if got := g.nodes[0].take(0); !strings.Contains(got, "BUMPED") || !strings.HasSuffix(got, replyOK) {
				t.Errorf("got %q", got)
			}
			g.expect(0, "GET "+slotKey(5), "-CLUSTERDOWN Hash slot not served\r\n")
		})
	}
}

// A cut-off replica sees its primary as failed. If it repeated its DELSLOTS, it would take the slot
// from that primary whenever it returns.
func TestReplicaDoesNotRepeatDelSlots(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	h := g.nodes[1]
	g.mute[1] = true
	g.within(5*time.Minute, "the primary seems failed", func() bool { return h.node.Health(g.nodes[0].node.ID()) == topology.Failed })
	h.send(0, request("CLUSTER", "DELSLOTS", "5"))
	g.within(time.Minute, "the outcome is unknown", func() bool { return strings.Contains(h.take(0), "unknown") })
	g.pass(30)
	g.unmute(1)
	g.pass(30)
	g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
}

// A cut-off primary sees the others as failed. If it repeated a DELSLOTS that names their slots
// too, it would take those whenever it returns.
func TestPrimaryDoesNotRepeatDelSlotsOfOthers(t *testing.T) {
	g := newTestGroupOf(t, 3, testOptions)
	h := g.nodes[0]
	g.mute[0] = true
	g.within(5*time.Minute, "the owner seems failed", func() bool { return h.node.Health(g.nodes[1].node.ID()) == topology.Failed })
	h.send(0, request("CLUSTER", "DELSLOTS", "5", "6000"))
	g.within(time.Minute, "the outcome is unknown", func() bool { return strings.Contains(h.take(0), "unknown") })
	g.pass(30)
	if !Inspect(h.node).Releasing().Contains(5) {
		t.Error("the release has ended without an outcome")
	}
	g.unmute(0)
	g.pass(30)
	g.expect(1, "SET "+slotKey(6000)+" 1", replyOK)
	g.expect(0, "SET "+slotKey(5)+" 1", replyOK)
}

// The transaction is guarded like a change of self-repair, to which such a member would object.
func TestFailedDataLogDoesNotRefuseAGuardedTransaction(t *testing.T) {
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncAlways) })
	g.nodes[2].step(&LogFailed{Log: DataLog, Reason: "gone"})
	for _, words := range []string{"MULTI", "CLUSTER BUMPEPOCH", "CLUSTER DELSLOTS 5", "CLUSTER ADDSLOTS 5"} {
		g.do(0, words)
	}
	got := g.do(0, "EXEC")
	g.pass(3)
	if got += g.nodes[0].take(0); got != "*3\r\n+BUMPED 4\r\n"+replyOK+replyOK {
		t.Errorf("got %q", got)
	}
}
