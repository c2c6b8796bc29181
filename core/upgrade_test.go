package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/rdb"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// Labels are enabled once no member objects. Until then no migration begins, and every record is
// one that an earlier release can read.
func TestLabelsAreEnabledWhenAllMembersConfirm(t *testing.T) {
	g := newReplicatedGroup(t, heldOptions)
	g.must(0, "SET a 1", replyOK)
	g.must(0, "CLUSTER DELSLOTS 15495", replyOK)
	g.must(0, "CLUSTER ADDSLOTS 15495", replyOK)
	for node := range g.nodes {
		g.pass(3)
		if got := g.do(0, migrateA+nodeName(2)); !strings.Contains(got, "has cluster-hold-upgrade set") ||
			g.nodes[0].node.State().Labeled() {
			t.Fatalf("while node %d holds the upgrade: %q", node, got)
		}
		if !g.nodes[node].node.space.Labels().IsZero() {
			t.Fatalf("node %d has written labels", node)
		}
		g.must(node, "CONFIG SET cluster-hold-upgrade no", replyOK)
	}
	g.pass(6)
	for i, h := range g.nodes {
		g.expectInfo(i, "cluster_slot_labels:1")
		g.expectInfo(i, "cluster_format_level:8")
		guarded := slices.ContainsFunc(h.records, func(data string) bool {
			record, err := DecodeRecord([]byte(data))
			return err == nil && record.State.Format() == topology.NewestFormat()
		})
		if !guarded {
			t.Errorf("an earlier release would open the node log of node %d", i)
		}
	}
	g.must(0, migrateA+nodeName(2), replyOK)
	g.awaitReply(2, "INCR a", ":2")
}

// A slot that an earlier release has left half migrated can be finished or aborted, with its keys.
func TestOpenSlotIsClosedBeforeLabelsAreEnabled(t *testing.T) {
	for owner, end := range map[int]string{0: "STABLE", 2: "NODE " + nodeName(2)} {
		g := newUnreplicatedGroup(t, heldOptions)
		g.must(0, "SET a 1", replyOK)
		own, _ := g.nodes[0].node.State().ShardOf(g.nodes[0].node.ID())
		open := topology.MarkMigrating{Source: own.ID, Epoch: own.Epoch, Target: topology.ShardID{3}, Slots: onlySlot(slotOfA)}
		g.nodes[0].node.proposer.ProposeUnless(nil, open, func(topology.Result, error) {})
		g.pass(1)
		g.must(0, "MIGRATE 127.0.0.1 7003 a 0 1000", replyOK)
		g.kill(2)
		for node := range g.nodes {
			g.must(node, "CONFIG SET cluster-hold-upgrade no", replyOK)
		}
		g.pass(3)
		g.expectInfo(0, "cluster_slot_labels:0")
		g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
		g.awaitReply(0, "CLUSTER SETSLOT 15495 "+end, "OK")
		g.pass(3)
		g.expectInfo(0, "cluster_slot_labels:1")
		g.expect(owner, "GET a", "$1\r\n1\r\n")
		g.expect(2-owner, "CLUSTER COUNTKEYSINSLOT 15495", ":0\r\n")
	}
}

// The second command sees the slot as open, but only in the transaction's draft.
func TestRefusedMigrationIsRefusedAgainInOneTransaction(t *testing.T) {
	g := newUnreplicatedGroup(t, heldOptions)
	open := "CLUSTER SETSLOT 15495 MIGRATING " + nodeName(2)
	g.must(0, "MULTI", replyOK)
	g.must(0, open, "+QUEUED\r\n")
	g.must(0, open, "+QUEUED\r\n")
	if got := g.await(0, "EXEC"); strings.Count(got, "No slot migration can begin") != 2 {
		t.Errorf("EXEC answers %q", got)
	}
}

// newGroupAtLevel5 returns an unreplicated group that holds its upgrade at format level 5.
func newGroupAtLevel5(t *testing.T) *testGroup {
	g := newUnreplicatedGroup(t, heldOptions)
	for level := topology.Format3; level <= topology.Format5; level++ {
		node := g.nodes[0].node
		raise := topology.RaiseFormat{To: level, Version: node.State().Version}
		if err := node.cluster.ProposeOwn(raise, func(topology.Result, error) {}); err != nil {
			t.Fatal(err)
		}
		g.pass(1)
	}
	if level := g.nodes[2].node.State().Format(); level != topology.Format5 {
		t.Fatalf("the format level is %d", level)
	}
	return g
}

// Below format level 6, a purge gives an adopted key back to the source.
func TestKeyPurgedBeforeTheUpgradeIsNotClaimed(t *testing.T) {
	for name, keys := range map[string]string{"one key": "a old {a}left old", "whole slot": "a old"} {
		t.Run(name, func(t *testing.T) {
			g := newGroupAtLevel5(t)
			g.must(0, "MSET "+keys, replyOK)
			unmigrated := len(g.nodes[0].data)
			g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(2), replyOK)
			g.ask(0, 1, toNode2+"a 0 1000")
			g.expectAsking(2, "GET a", "$3\r\nold\r\n")
			g.crash(0, len(g.nodes[0].data)-unmigrated)
			g.pass(10)
			g.must(0, "SET a new", replyOK)
			for node := range g.nodes {
				g.must(node, "CONFIG SET cluster-hold-upgrade no", replyOK)
			}
			g.waitFor("the upgrade is complete", func() bool { return g.nodes[2].node.State().Format() >= topology.Format6 })
			g.pass(1)
			g.kill(0)
			g.pass(10)
			g.expect(0, "GET a", "$3\r\nnew\r\n")
		})
	}
}

func TestClocksAreNotSentToEarlierReleases(t *testing.T) {
	g := newUnreplicatedGroup(t, func() Options {
		options := heldOptions()
		options.ShareClocks = true
		return options
	})
	h := g.nodes[0]
	for range 20 {
		h.clock.Now += 100 * time.Millisecond
		h.step(&DeadlineReached{})
		for _, datagram := range h.datagrams {
			if wire.KindOf(datagram.Bytes) == wire.KindClock {
				t.Fatal("the node has sent its time below format level 7")
			}
		}
	}
}

func TestPasswordIsRequiredWhileTheUpgradeIsHeld(t *testing.T) {
	g := newUnreplicatedGroup(t, heldOptions)
	g.must(0, withPassword, replyOK)
	if !g.nodes[0].node.BusRequiresPassword() {
		t.Error("the password is not required")
	}
}

// Earlier releases can read only a log that has the value again.
func TestMoveAndCopyLogTheValueOnlyBelowFormat5(t *testing.T) {
	value := strings.Repeat("v", 1000)
	for held, want := range map[bool]int{false: 1, true: 4} {
		options := standaloneOptions()
		options.Settings.HoldUpgrade = held
		h := standaloneHarness(t, options)
		h.converse("0 SET a " + value + ", COPY a b, COPY a c DB 1, MOVE a 1 => +OK :1 :1 :1")
		h.persistData()
		if got := strings.Count(fmt.Sprintf("%s", h.data), value); got != want {
			t.Errorf("upgrade held %v: the log has the value %d times, want %d", held, got, want)
		}
		again := h.restart(options)
		again.persist()
		again.open(0)
		again.loadFrom(h.data, h.dataReleased)
		again.converse("0 STRLEN a, STRLEN b, SELECT 1, STRLEN a, STRLEN c => :0 :1000 +OK :1000 :1000")
	}
}

func TestChangeOfLibraryLogsTheOthersOnlyBelowFormat5(t *testing.T) {
	for held, want := range map[bool]int{false: 1, true: 4} {
		options := standaloneOptions()
		options.Settings.HoldUpgrade = held
		h := standaloneHarness(t, options)
		for _, name := range []string{"one", "two", "three"} {
			h.send(0, request("FUNCTION", "LOAD", libraryNamed(name)))
		}
		h.do(0, "FUNCTION DELETE two")
		h.persistData()
		if got := strings.Count(fmt.Sprintf("%s", h.data), libraryNamed("one")); got != want {
			t.Errorf("upgrade held %v: the log has the library %d times, want %d", held, got, want)
		}
		again := h.restart(options)
		again.persist()
		again.loadFrom(h.data, h.dataReleased)
		got, _ := rdb.Libraries(again.node.Space().Libraries())
		if !slices.Equal(got, []string{libraryNamed("one"), libraryNamed("three")}) {
			t.Errorf("upgrade held %v: a restart finds %q", held, got)
		}
	}
}

// A replica of an earlier release could not run such a library after its promotion.
func TestQuotedLibraryHeaderNeedsFormat5(t *testing.T) {
	code := strings.Replace(libraryNamed("one"), "name=one", "name='one'", 1)
	for held, want := range map[bool]string{false: "$3\r\none", true: "-ERR Until the cluster is upgraded"} {
		options := standaloneOptions()
		options.Settings.HoldUpgrade = held
		h := standaloneHarness(t, options)
		h.send(0, request("FUNCTION", "LOAD", code))
		if got := h.take(0); !strings.HasPrefix(got, want) {
			t.Errorf("upgrade held %v: got %q, want %q", held, got, want)
		}
	}
}
