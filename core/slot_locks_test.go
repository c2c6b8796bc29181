package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

const replyLocked = "-" + string(errSlotLocked) + "\r\n"

// The key a is in slot 15495.
func TestLockedSlotStaysLockedThroughAFailover(t *testing.T) {
	g := newReplicatedGroup(t, alwaysSynced)
	g.expect(0, "CLUSTER LOCKSLOTSRANGE 15495 15496", replyOK)
	g.expect(0, "INCR a", replyLocked)
	g.expect(0, "SET b 1", replyOK)
	g.expect(0, "ASKING", replyOK)
	g.expect(0, "SET a 41000", replyOK)
	g.advance(time.Second)
	g.expect(1, "READONLY", replyOK)
	g.expect(1, "GET a", replyLocked)

	if got := g.awaitOutcome(1, "CLUSTER FAILOVER"); got != replyOK {
		t.Fatal(got)
	}
	g.expect(1, "INCR a", replyLocked)
	if info := g.do(1, "INFO cluster"); !strings.Contains(info, "cluster_locked_slots:15495-15496\r\n") {
		t.Error(info)
	}
	g.expect(1, "CLUSTER UNLOCKSLOTSRANGE 0 16383", replyOK)
	g.expect(1, "INCR a", ":41001\r\n")
}

func TestSlotLockLastsUntilFlushAll(t *testing.T) {
	g := newTestGroupOf(t, 1, func() Options { return dataOptions(settings.FsyncEverySecond) })
	h := g.nodes[0]
	h.open(1)
	h.send(1, request("BLPOP", "a", "0"))
	g.expect(0, "CLUSTER LOCKSLOTSRANGE 15495 15495", replyOK)
	if got := h.take(1); got != replyLocked {
		t.Errorf("the blocked client got %q", got)
	}
	g.reload(0)
	g.awaitReply(0, "GET a", replyLocked)
	g.expect(0, "FLUSHALL", replyOK)
	g.expect(0, "SET a 1", replyOK)
}
