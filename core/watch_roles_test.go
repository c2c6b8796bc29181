package core

import (
	"strings"
	"testing"
)

// A transaction without keys is not routed, so only its watch can stop it.
var publishInTransaction = request("MULTI") + request("PUBLISH", "orders", "mine") + request("EXEC")

func TestWatchFailsAtADeposedPrimary(t *testing.T) {
	g := newReplicatedGroup(t, slicedScripts)
	h := g.nodes[0]
	g.must(0, "SET a mine", replyOK)
	g.must(0, "WATCH a", replyOK)
	g.mute[0] = true
	g.awaitReply(1, "SET a theirs", "OK")
	h.send(0, publishInTransaction)
	g.unmute(0)
	g.pass(5)
	if got := h.take(0); !strings.HasSuffix(got, "*-1\r\n") {
		t.Errorf("the transaction returned %q", got)
	}
}

func TestWatchFailsAtATargetThatReturnsItsKeys(t *testing.T) {
	g := newUnreplicatedGroup(t, slicedScripts)
	h := g.nodes[2]
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
	g.expectAsking(2, "SET a mine", replyOK)
	g.expectAsking(2, "WATCH a", replyOK)
	h.open(1)
	h.send(1, request("CLUSTER", "SETSLOT", "15495", "STABLE"))
	h.send(0, publishInTransaction)
	if got := h.take(0); !strings.HasSuffix(got, "*-1\r\n") {
		t.Errorf("the transaction returned %q", got)
	}
}
