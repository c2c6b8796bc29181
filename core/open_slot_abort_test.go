package core

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// Until the configuration has its boot, a target accepts no keys and agrees to no abort, because it
// could not learn the outcome.
func TestTargetWithUnregisteredBootRefusesAbort(t *testing.T) {
	g := newTestGroup(t, 6) // one does not vote, and keeps its configuration in a node record
	target := slices.IndexFunc(g.nodes, func(h *harness) bool { return !slices.Contains(h.node.State().Voters(), h.node.ID()) })
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(target), replyOK)
	g.advance(time.Second)
	options := testOptions()
	options.Announce.ClientPort, options.Announce.BusPort = uint16(7001+target), uint16(17001+target)
	h := g.nodes[target].restart(options)
	h.persist()
	h.open(0)
	h.step(&LogFailed{Reason: "the disk is gone"})
	h.send(0, request("CLUSTER", "SETSLOT", "5", "STABLE"))
	if got := h.take(0); !strings.Contains(got, "boot") || h.node.Assigns(5) {
		t.Errorf("got %q; the slot is being closed: %v", got, h.node.Assigns(5))
	}
}

// The refusal of one abort does not reopen the import while a later one can still commit.
func TestRefusedAbortLeavesALaterOnePending(t *testing.T) {
	g := newTestGroup(t, 3)
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(1), replyOK)
	h := g.nodes[1]
	abort := func(client ClientID) (proposal []Effect) {
		h.open(client)
		h.send(client, request("CLUSTER", "SETSLOT", "5", "STABLE"))
		proposal, h.streams = h.streams, nil
		return proposal
	}
	first := abort(1)
	g.expect(1, "CLUSTER BUMPEPOCH", "+BUMPED 4\r\n")
	abort(2)
	h.streams = first
	g.settle()
	if got := h.take(1); !strings.Contains(got, "epoch") {
		t.Fatalf("the first abort got %q", got)
	}
	if h.node.Imports(5) {
		t.Error("the target accepts keys again")
	}
}

// The refusal of one abort does not reopen the import while a later one returns the keys. The later
// one does that because a purge has begun to arrive in between.
func TestRefusedAbortLeavesALaterOneReturningKeys(t *testing.T) {
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
	// The purge of this key takes several messages.
	g.expect(1, "SET "+slotKey(6000)+strings.Repeat("x", 200<<10)+" 1", replyOK)
	g.expect(1, "CLUSTER SETSLOT 6000 MIGRATING "+nodeName(2), replyOK)
	g.persistData()
	h := g.nodes[2]
	var first []Effect
	g.heard = func(from, _ int, bytes []byte) {
		if from == 1 && wire.KindOf(bytes) == wire.KindMigration && len(bytes) > 1<<10 {
			h.open(1)
			h.send(1, request("CLUSTER", "SETSLOT", "6000", "STABLE"))
			first, h.streams = h.streams, nil
			g.mute[1] = true // after this first part of the purge
		}
	}
	g.crash(1, 0)
	for i := 0; first == nil; i++ {
		if i == 1000 {
			t.Fatal("the source sends no purge")
		}
		g.advance(10 * time.Millisecond)
	}
	g.do(2, "CLUSTER BUMPEPOCH")
	h.open(2)
	h.send(2, request("CLUSTER", "SETSLOT", "6000", "STABLE"))
	h.streams = append(h.streams, first...)
	g.settle()
	if got := h.take(1); !strings.Contains(got, "epoch") {
		t.Fatalf("the first abort got %q", got)
	}
	if h.node.Imports(6000) {
		t.Error("the target accepts keys again")
	}

	g.heard = nil
	g.unmute(1)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	if got := h.take(2); got != replyOK {
		t.Errorf("the second abort got %q", got)
	}
}
