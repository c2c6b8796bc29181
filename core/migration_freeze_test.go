package core

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/redirect"
)

// A freeze never times out, but commands wait for the node timeout at most, because their clients
// may have other slots to use.
func TestCommandsOnAFrozenSlotTimeOut(t *testing.T) {
	g := newTestGroup(t, 3)
	h, key := g.nodes[0], slotKey(5)
	g.expect(0, "CONFIG SET cluster-node-timeout 3000", replyOK)
	g.expect(0, "SET "+key+" 1", replyOK)
	h.open(1)
	h.send(1, "CLUSTER MIGRATESLOTS SLOTSRANGE 5 5 NODE "+nodeName(1)+"\r\n")
	for rounds := 0; !h.node.migration.Frozen.Contains(5); rounds++ {
		if rounds == 10_000 {
			t.Fatal("the slot is not frozen")
		}
		if !g.round() {
			h.clock.Now += time.Millisecond
		}
	}
	g.mute[0] = true
	h.send(0, "INCR "+key+"\r\nINCR "+key+"\r\nEXISTS "+slotKey(6)+"\r\n")
	g.pass(2)
	if got := h.take(0); got != "" {
		t.Errorf("before the timeout: %q", got)
	}
	g.pass(2)
	refusal := "-" + redirect.ClusterDown.Error() + "\r\n"
	if got := h.take(0); got != refusal+refusal+":0\r\n" {
		t.Errorf("after the timeout: %q", got)
	}
	g.unmute(0)
	g.pass(20)
	g.awaitReply(1, "INCR "+key, ":2")
}
