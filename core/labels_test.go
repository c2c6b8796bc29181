package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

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

func TestTakeoverWhileLoadingKeepsKeys(t *testing.T) {
	g := missedMigration(t)
	g.promoteUninformed()
	data := slices.Clone(g.nodes[3].data)
	h := g.restart(3)
	g.uninformed, g.prompt = false, false
	g.waitFor("it learns of its promotion", h.node.BootRegistered)
	h.load(data)
	g.prompt = true
	g.awaitReply(3, "INCR {b}n", ":1")
	g.expect(3, "GET a", "$1\r\n2\r\n")
}

func TestTakeoverKeepsKeysOfAnUnassignedSlot(t *testing.T) {
	g := missedMigration(t)
	g.ask(0, 5, "CLUSTER DELSLOTS 15495")
	g.promoteUninformed()
	g.uninformed = false
	g.waitFor("it serves", func() bool { return g.nodes[3].node.HoldsLease(0) })
	g.expect(3, "CLUSTER COUNTKEYSINSLOT 15495", ":1\r\n")
}

// missCommit migrates the slot of a, and cuts off its source before it learns of the commit.
func (g *testGroup) missCommit(source, target int) {
	g.t.Helper()
	g.nodes[source].send(0, migrateA+nodeName(target)+"\r\n")
	g.stepUntil("the slot migrates", func() bool {
		g.uninformed = g.nodes[source].node.migration.Frozen.Contains(slotOfA)
		return g.nodes[target].node.slots.Owned.Contains(slotOfA)
	})
	g.mute[source], g.uninformed = true, false
	g.nodes[source].take(0)
}

func TestDeletedKeyDoesNotReturnWithAnUnassignedSlot(t *testing.T) {
	const former = 3
	g := newGroupWithA(t, settings.FsyncAlways, former)
	g.missCommit(former, 0)
	g.must(0, "DEL a", ":1\r\n")
	g.ask(0, 5, "CLUSTER DELSLOTS 15495")
	g.unmute(former)
	g.pass(5)
	if got := g.ask(former, 7, "CLUSTER ADDSLOTS 15495"); got != replyOK {
		t.Fatalf("ADDSLOTS: %q", got)
	}
	g.expect(former, "GET a", "$-1\r\n")
}

// The former owner learns in one update that the slot has left, was opened and has returned.
func TestDeletedKeyDoesNotReturnAtAFailedTarget(t *testing.T) {
	const former = 3
	g := newGroupWithA(t, settings.FsyncAlways, former)
	g.missCommit(former, 0)
	g.must(0, "DEL a", ":1\r\n")
	g.fail(former)
	g.must(0, "CLUSTER SETSLOT 15495 MIGRATING "+nodeName(former), replyOK)
	g.uninformed = true
	g.unmute(former)
	g.waitFor("it is back", func() bool { return g.nodes[0].node.Health(g.nodes[former].node.ID()) == topology.Alive })
	if got := g.ask(0, 6, "CLUSTER SETSLOT 15495 NODE "+nodeName(former)); got != replyOK {
		t.Fatalf("SETSLOT NODE: %q", got)
	}
	g.uninformed = false
	g.pass(15)
	g.nodes[former].take(0)
	g.expect(former, "GET a", "$-1\r\n")
}

func TestReplicaDoesNotBlockAddSlotsAtItsPrimary(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.must(0, "SET a 1", replyOK)
	g.must(0, "CLUSTER DELSLOTS 15495", replyOK)
	g.pass(1)
	g.expect(0, "CLUSTER ADDSLOTS 15495", replyOK)
	g.expect(0, "GET a", "$1\r\n1\r\n")
}

// FLUSHALL at the target cancels a migration, or waits for it if it may be committed. A FLUSHALL at
// the source then leaves no key, however late it comes.
func TestFlushAllLeavesNoKeyOfAMigratingSlot(t *testing.T) {
	const target = 3
	for _, ready := range []bool{false, true} {
		g := newUnreplicatedGroupOf(t, 4, func() Options { return dataOptions(settings.FsyncAlways) })
		g.must(0, "SET a 1", replyOK)
		g.nodes[0].send(0, migrateA+nodeName(target)+"\r\n")
		g.stepUntil("the key is staged", func() bool {
			n := g.nodes[target].node
			return n.space.Count(slotOfA) > 0 && n.migration.Awaited.Contains(slotOfA) == ready
		})
		if got := g.ask(target, 1, "FLUSHALL"); got != replyOK {
			t.Fatalf("ready %t: FLUSHALL: %q", ready, got)
		}
		g.pass(5)
		g.nodes[0].take(0)
		g.must(0, "FLUSHALL", replyOK)
		for i, h := range g.nodes {
			if h.node.space.Len() > 0 || len(h.node.State().Migrations()) > 0 {
				t.Errorf("ready %t: node %d has %d keys in\n%v", ready, i, h.node.space.Len(), h.node.State())
			}
		}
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

// recoveredGroup returns a group whose configuration says that node 2 owns the slot of a, although
// the slot has migrated to node 3.
func recoveredGroup(t *testing.T) *testGroup {
	g := newGroupWithA(t, settings.FsyncAlways, 2)
	before := g.nodes[1].node.State()
	g.must(2, migrateA+nodeName(3), replyOK)
	g.awaitReply(3, "INCR a", ":2")
	g.recoverFrom(1, before)
	for i := range g.nodes {
		g.must(i, "CONFIG SET cluster-require-full-coverage no", replyOK)
	}
	return g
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

func TestRecoverKeepsAnOrphanUntilItIsAdopted(t *testing.T) {
	t.Parallel()
	for _, commands := range []map[int]string{
		{2: "CLUSTER SETSLOT 15495 NODE " + nodeName(3)},
		{2: "CLUSTER DELSLOTS 15495", 3: "CLUSTER ADDSLOTS 15495"},
	} {
		g := recoveredGroup(t)
		g.expect(2, "GET a", "-"+string(errCopyMissing)+"\r\n")
		g.expectInfo(2, "cluster_missing_slots:15495")
		g.expect(3, "DBSIZE", ":0\r\n")
		g.expect(3, "FLUSHALL", replyOK)
		g.expect(3, "BGREWRITEAOF", "+Background append only file rewriting started\r\n")
		g.pass(1)
		g.reload(3)
		g.pass(3)
		g.expectInfo(3, "cluster_orphaned_slots:15495", "cluster_orphaned_keys:1")
		for node := 2; node <= 3; node++ {
			if commands[node] != "" {
				g.must(node, commands[node], replyOK)
			}
		}
		g.expect(3, "GET a", "$1\r\n2\r\n")
		g.expectInfo(3, "cluster_orphaned_slots:", "cluster_orphaned_keys:0")
		g.expectInfo(2, "cluster_missing_slots:")
	}
}

// A replica receives an orphan by full sync, hides it too, and can adopt it after a failover.
func TestOrphanIsReplicated(t *testing.T) {
	g := recoveredGroup(t)
	g.must(1, "CLUSTER REPLICATE "+nodeName(3), replyOK)
	g.pass(3)
	g.expectInfo(1, "cluster_orphaned_keys:1")
	g.expect(1, "DBSIZE", ":0\r\n")
	g.must(1, "CLUSTER FAILOVER", replyOK)
	g.pass(3)
	g.must(2, "CLUSTER SETSLOT 15495 NODE "+nodeName(1), replyOK)
	g.awaitReply(1, "INCR a", ":3")
	g.pass(1)
	g.expect(3, "DBSIZE", ":1\r\n")
}

func TestOrphanIsGivenUpOnlyByFlushSlot(t *testing.T) {
	g := recoveredGroup(t)
	g.must(2, migrateA+nodeName(0), replyOK)
	g.pass(1)
	if got := g.do(2, "CLUSTER GETSLOTMIGRATIONS"); !strings.Contains(got, "does not have the keys") {
		t.Errorf("a migration of the missing slot: %q", got)
	}
	g.must(2, "CLUSTER DELSLOTS 15495", replyOK)
	g.expect(2, "CLUSTER ADDSLOTS 15495", fmt.Sprintf("-%v\r\n", errHeldElsewhere(slotOfA, g.nodes[3].node.ID())))
	g.must(3, "CLUSTER FLUSHSLOT 15495", replyOK)
	g.must(2, "CLUSTER ADDSLOTS 15495", replyOK)
	g.expect(2, "INCR a", ":1\r\n")
	g.must(2, migrateA+nodeName(3), replyOK)
	g.awaitReply(3, "INCR a", ":2")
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

func TestLostProbeDelaysTheUpgradeOnlyBriefly(t *testing.T) {
	g := newTestGroupOf(t, 3, heldOptions)
	cutOff := slices.IndexFunc(g.nodes, func(h *harness) bool { return h.node.Consensus().Leader() != h.node.ID() })
	g.mute[cutOff] = true
	for node := range g.nodes {
		g.must(node, "CONFIG SET cluster-hold-upgrade no", replyOK)
	}
	g.advance(100 * time.Millisecond)
	g.unmute(cutOff)
	g.pass(6)
	g.expectInfo(cutOff, "cluster_format_level:8")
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
