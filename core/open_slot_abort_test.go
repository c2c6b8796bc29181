package core

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// A target that does not learn the outcome of its abort proposes it again, through another node if
// its node log has failed. Until then no node serves the keys that the source lacks.
func TestAbortWithUnknownOutcomeIsRetried(t *testing.T) {
	for _, broken := range []bool{false, true} {
		g := newTestGroup(t, 3)
		key := slotKey(5)
		g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
		h := g.nodes[2]
		h.open(1)
		g.mute[2] = true
		h.send(0, request("CLUSTER", "SETSLOT", "5", "STABLE"))
		if broken {
			h.step(&LogFailed{Reason: "the disk is gone"})
		} else {
			for range 10 * int(testOptions().Consensus.ProposalTimeout/time.Second) {
				g.advance(100 * time.Millisecond)
			}
		}
		if got := h.take(0); !strings.HasPrefix(got, "-") {
			t.Fatalf("without a log %t: %q", broken, got)
		}
		h.expect(1, "ASKING", replyOK)
		h.expect(1, "SET "+key+" 1", "-MOVED 5 127.0.0.1:7001\r\n")
		g.mute[2] = false
		for range 200 {
			g.advance(100 * time.Millisecond)
		}
		for i := range g.nodes {
			if mark, marked := g.nodes[i].node.State().OpenSlotOf(5); marked {
				t.Errorf("failed log %t: node %d still has the open slot %v", broken, i, mark)
			}
		}
		g.expect(0, "GET "+key, "$-1\r\n")
	}
}

// Whichever node gets the command, the source proposes the abort for a target whose node log has
// failed.
func TestAbortWorksWhenTheTargetsLogHasFailed(t *testing.T) {
	for _, told := range []int{0, 2} {
		g := newTestGroup(t, 3)
		g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
		g.nodes[2].step(&LogFailed{Reason: "the disk is gone"})
		for range 50 {
			g.advance(100 * time.Millisecond)
		}
		g.expect(told, "CLUSTER SETSLOT 5 STABLE", replyOK)
		if mark, marked := g.nodes[told].node.State().OpenSlotOf(5); marked {
			t.Errorf("sent to node %d: the open slot is %v", told, mark)
		}
	}
}

// A node whose node log has failed can still publish its own details, such as its address.
func TestNodeWithFailedLogIsAnnounced(t *testing.T) {
	g := newTestGroup(t, 3)
	h := g.nodes[2]
	h.step(&LogFailed{Reason: "the disk is gone"})
	g.expect(2, "CONFIG SET cluster-announce-hostname node.example", replyOK)
	for range 50 {
		g.advance(100 * time.Millisecond)
	}
	for i := range g.nodes {
		if known, _ := g.nodes[i].node.State().Node(h.node.ID()); known.Hostname != "node.example" {
			t.Errorf("node %d has %q", i, known.Hostname)
		}
	}
}

// A node with a failed log forwards to one member after another, because their logs may have failed
// too.
func TestProposalIsForwardedToAnotherMember(t *testing.T) {
	g := newTestGroup(t, 5)
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(4), replyOK)
	for _, broken := range []int{0, 4} {
		g.nodes[broken].step(&LogFailed{Reason: "the disk is gone"})
	}
	g.do(4, "CLUSTER SETSLOT 5 STABLE")
	for range 100 {
		g.advance(100 * time.Millisecond)
	}
	if mark, marked := g.nodes[4].node.State().OpenSlotOf(5); marked {
		t.Errorf("the open slot is %v", mark)
	}
}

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

func TestAbortIsRefusedAtTheSourcesMaxmemory(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2")
	g.expect(0, toNode2+key+" 0 100", replyOK)
	g.expect(0, "CONFIG SET maxmemory 1", replyOK)
	g.expect(2, "CLUSTER SETSLOT 5 STABLE", "-ERR The slot's source does not take its keys back: "+outOfMemory[1:])
	g.expect(2, "ASKING", replyOK)
	g.expect(2, "GET "+key, "$1\r\n1\r\n")
}

// The source keeps the keys of an abandoned return until its script ends. The target has the only
// other copy, so the source must not make it purge them, even once the script has been aborted.
func TestAbandonedReturnIsNotPurgedWhenAScriptIsAborted(t *testing.T) {
	g := newTestGroupOf(t, 3, slicedScripts)
	key := slotKey(5)
	g.must(0, "MSET "+key+" moved "+key+"2 kept", replyOK)
	g.must(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
	g.must(0, toNode2+key+" 0 100", replyOK)
	g.persistData()
	g.crash(0, 0) // from now on, the source purges each new boot of the target
	g.pass(3)

	// The script uses an empty slot that node 0 imports from a failed node.
	g.must(0, "CONFIG SET cluster-require-full-coverage no", replyOK)
	g.must(1, "CLUSTER SETSLOT 6000 MIGRATING "+nodeName(0), replyOK)
	g.persistData()
	g.must(0, "ASKING", replyOK)
	g.must(0, "GET "+slotKey(6000), "$-1\r\n")
	g.fail(1)

	g.slow = true // so that the source does not confirm the return
	g.do(2, "CLUSTER SETSLOT 5 STABLE")
	g.must(0, "CLUSTER COUNTKEYSINSLOT 5", ":2\r\n")
	g.suspend(0, request("ASKING")+request("EVAL_RO", busyScript, "1", slotKey(6000)))
	g.slow = false
	g.crash(2, 0)
	g.pass(3)

	g.must(2, "CLUSTER DELSLOTS 6000", replyOK)
	g.must(2, "CLUSTER ADDSLOTS 6000", replyOK)
	if got := g.scriptOutcome(0); !strings.Contains(got, "-TRYAGAIN The script was stopped") {
		t.Fatalf("the script returned %q", got)
	}
	g.must(2, "CLUSTER SETSLOT 5 STABLE", replyOK)
	g.expect(0, "GET "+key, "$5\r\nmoved\r\n")
}
