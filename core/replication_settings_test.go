package core

import "testing"

// A write waits for replicas, but by the end of the step no replica's ack is needed.
func TestRepliesDoNotWaitForADroppedReplica(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[1] = true
	g.awaitInSync(1)
	h := g.nodes[0]
	h.node.store.Log().SetNeedsAcks(true) // as while a joining replica needed each write
	h.send(0, request("SET", "a", "1"))
	g.settle()
	if got := h.take(0); got != replyOK {
		t.Errorf("with no ack needed, the client got %q", got)
	}
}
