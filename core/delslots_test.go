package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/slots"
)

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
		g.nodes[0].step(&StreamOpened{Stream: stream, Peer: h.address})
		g.nodes[0].step(&StreamData{Stream: stream, Bytes: late})
		g.nodes[0].step(&StreamClosed{Stream: stream})
		g.settle()
	}
}

func TestCancelledDelSlotsHasNoEffect(t *testing.T) {
	g := newTestGroupOf(t, 3, testOptions)
	deliver := g.proposalOf(1, "CLUSTER DELSLOTS 6000")
	g.unmute(1)
	g.awaitReply(1, "GET "+slotKey(6000), "$-1")
	deliver()
	g.pass(1)
	g.expect(1, "GET "+slotKey(6000), "$-1\r\n")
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
