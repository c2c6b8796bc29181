package core

import (
	"slices"
	"strings"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// missedMigration returns a group whose replica, node 3, has received the key a from its primary,
// node 0, but not the configuration in which its shard owns the slot.
func missedMigration(t *testing.T) *testGroup {
	g := newGroupWithA(t, settings.FsyncAlways, 2)
	g.must(3, "CLUSTER REPLICATE "+nodeName(0), replyOK)
	g.awaitInSync(2)
	g.pass(1)
	g.uninformed = true
	g.awaitReply(2, migrateA+nodeName(0), "OK")
	g.awaitReply(0, "INCR a", ":2")
	g.pass(1)
	return g
}

// promoteUninformed cuts off node 0, and waits until node 2 knows that node 3 has replaced it.
func (g *testGroup) promoteUninformed() {
	g.mute[0] = true
	g.waitFor("the replica is promoted", func() bool {
		shard, _ := g.nodes[2].node.State().ShardOf(g.nodes[3].node.ID())
		return shard.Primary == g.nodes[3].node.ID()
	})
}

func TestTakeoverKeepsKeysAfterACrashAtAnyRecord(t *testing.T) {
	t.Parallel()
	for extra, more := 0, true; more; extra++ {
		g := missedMigration(t)
		g.promoteUninformed()
		before := len(g.nodes[3].data)
		g.uninformed, g.prompt, g.slow = false, false, true
		g.waitFor("the replica learns of it", func() bool { return g.nodes[3].node.store.Status.Primary })
		data := g.nodes[3].data
		more = before+extra < len(data)
		g.restart(3).load(slices.Clone(data[:before+extra]))
		g.prompt, g.slow = true, false
		g.awaitReply(3, "INCR {b}n", ":1")
		g.expect(3, "GET a", "$1\r\n2\r\n")
	}
}

// recoverFrom does what `embernode recover` does to a node whose log ends with state.
func (g *testGroup) recoverFrom(node int, state *topology.State) {
	old := g.nodes[node]
	records := FoundingLog(old.node.ID(), old.node.Boot(), state.NextGeneration(old.node.ID()))
	options := old.node.options
	options.Random = random.New(99)
	g.restart(node)
	h := bootHarness(g.t, options, Recovered{Position: uint64(len(records)), Records: records})
	h.clock, g.nodes[node] = old.clock, h
	h.persist()
	h.open(0)
	h.load(old.data)
	g.pass(10)
}

func (g *testGroup) expectInfo(node int, lines ...string) {
	g.t.Helper()
	got := g.do(node, "INFO cluster")
	for _, line := range lines {
		if !strings.Contains(got, line+"\r\n") {
			g.t.Errorf("node %d: INFO lacks %q: %s", node, line, got)
		}
	}
}

func heldOptions() Options {
	options := dataOptions(settings.FsyncAlways)
	options.Settings.HoldUpgrade = true
	return options
}

// Labels are enabled once no member objects. Until then no migration begins, and every record is
// one that an earlier release can read.
func TestLabelsAreEnabledWhenAllMembersConfirm(t *testing.T) {
	g := newReplicatedGroup(t, heldOptions)
	g.must(0, "SET a 1", replyOK)
	g.must(0, "CLUSTER DELSLOTS 15495", replyOK)
	g.must(0, "CLUSTER ADDSLOTS 15495", replyOK)
	for node := range g.nodes {
		g.pass(3)
		if got := g.do(0, migrateA+nodeName(2)); !strings.Contains(got, "has cluster-hold-upgrade set") || g.nodes[0].node.State().Labeled() {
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
		g.reload(2)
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
