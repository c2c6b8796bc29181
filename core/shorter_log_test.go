package core

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/store/settings"
)

// writeKeys writes 100 keys at node 0, which then has 101.
func (g *testGroup) writeKeys(value string) {
	g.t.Helper()
	for i := range 100 {
		g.must(0, fmt.Sprintf("SET k%d %s", i, value), replyOK)
	}
	g.pass(1)
}

// expectKeys checks the number of keys at the first two nodes, and that one of them serves.
func (g *testGroup) expectKeys(want int) {
	g.t.Helper()
	g.pass(5)
	g.awaitInSync(2)
	for node := range 2 {
		g.expect(node, "DBSIZE", fmt.Sprintf(":%d\r\n", want))
	}
}

// dropReplica cuts node 1 off until node 0 is the only member in sync.
func (g *testGroup) dropReplica() {
	g.t.Helper()
	g.mute[1] = true
	g.awaitInSync(1)
}

// newGroupWithLongestLogInMemory returns a shard whose primary has restarted with 101 keys. The
// replica has 102, but its disk has failed with only one.
func newGroupWithLongestLogInMemory(t *testing.T) (g *testGroup, replicasDisk []string) {
	g = newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncNever) })
	g.dropReplica()
	g.writeKeys("v")
	synced := slices.Clone(g.nodes[0].data)
	replicasDisk = slices.Clone(g.nodes[1].data)
	g.prompt, g.slow = false, true
	g.must(0, "SET late 1", replyOK)
	g.unmute(1)
	for g.nodes[1].node.space.Len() < 102 {
		g.advance(10 * time.Millisecond)
	}
	g.nodes[1].step(&LogFailed{Log: DataLog, Reason: "gone"})
	g.nodes[0].data = synced
	g.prompt, g.slow = true, false
	g.kill(0)
	return g, replicasDisk
}

// The chosen member restarts before it has passed on its data, while the other is away.
func TestPrimaryChosenWithAFailedDiskWaitsForAllAfterARestart(t *testing.T) {
	g, disk := newGroupWithLongestLogInMemory(t)
	g.pass(5)
	g.heard = func(int, int, []byte) { g.unreplicated = g.ownShard(1).Primary == g.nodes[1].node.ID() }
	g.waitFor("the replica is chosen", func() bool { return g.ownShard(1).Primary == g.nodes[1].node.ID() })
	g.mute[0] = true
	g.heard, g.unreplicated = nil, false
	g.nodes[1].data = disk
	g.kill(1)
	g.pass(60)
	g.expect(1, "GET k1", "-CLUSTERDOWN The cluster is down\r\n")
	g.unmute(0)
	g.expectKeys(101)
}

// An older copy of the primary's directory claims to have lost nothing.
func TestRestoredPrimaryYieldsToItsReplica(t *testing.T) {
	t.Parallel()
	for _, restarts := range []int{0, 1, 2} {
		for _, inSync := range []bool{true, false} {
			t.Run(fmt.Sprintf("%d restarts since the copy, replica in sync %t", restarts, inSync), func(t *testing.T) {
				g := newReplicatedGroup(t, alwaysSync)
				records, data := slices.Clone(g.nodes[0].records), slices.Clone(g.nodes[0].data)
				for range restarts {
					g.kill(0)
					g.pass(12) // restarts in quick succession would cost it its role
				}
				g.writeKeys("v")
				if !inSync {
					g.dropReplica()
				}
				g.nodes[0].records, g.nodes[0].data = records, data
				g.kill(0)
				g.pass(1)
				g.unmute(1)
				for range 150 {
					if g.advance(100 * time.Millisecond); errors.Is(g.nodes[0].refusal, ErrBootReused) {
						g.kill(0)
					}
				}
				g.expectKeys(101)
			})
		}
	}
}

// The copy's boot number catches up with the one that the voters know, and passes it.
func TestOldCopyIsNotIntactAfterIdleBoots(t *testing.T) {
	for node := range 2 {
		for _, boots := range []int{2, 3, 4} {
			t.Run(fmt.Sprintf("node %d, %d boots", node, boots), func(t *testing.T) {
				g := newReplicatedGroup(t, alwaysSync)
				records, data := slices.Clone(g.nodes[node].records), slices.Clone(g.nodes[node].data)
				for range 2 {
					g.kill(node)
					g.pass(12) // restarts in quick succession would cost a primary its role
				}
				g.must(0, "SET a 1", replyOK)
				g.mute[0], g.mute[1] = true, true
				g.nodes[node].records, g.nodes[node].data = records, data
				for range boots {
					g.kill(node)
				}
				g.unmute(node)
				for range 150 {
					if g.advance(100 * time.Millisecond); errors.Is(g.nodes[node].refusal, ErrBootReused) {
						g.kill(node)
					}
				}
				g.expect(node, "GET a", clusterDown)
				g.unmute(1 - node)
				g.pass(5)
				g.expectKeys(2)
			})
		}
	}
}

// newSyncingGroup returns a cluster in which node 1 has received a full sync that is not on its
// disk.
func newSyncingGroup(t *testing.T) *testGroup {
	g := newUnreplicatedGroup(t, func() Options { return dataOptions(settings.FsyncNever) })
	g.writeKeys(strings.Repeat("v", 10_000))
	g.prompt, g.slow = false, true
	g.must(1, "CLUSTER REPLICATE "+nodeName(0), replyOK)
	g.pass(3)
	g.must(1, "DBSIZE", ":101\r\n")
	return g
}

func TestIncompleteFullSyncNeverServes(t *testing.T) {
	g := newSyncingGroup(t)
	g.slow = false
	g.awaitInSync(2)
	g.mute[0] = true
	g.waitFor("the replica takes over", func() bool { return g.nodes[1].node.store.Status.Primary })
	data := g.nodes[1].data // the disk loses what it had synced
	g.restart(1).load(slices.Clone(data[:len(data)/2]))
	g.prompt = true
	g.pass(20)
	g.expect(1, "GET k1", "-CLUSTERDOWN The cluster is down\r\n")
	g.unmute(0)
	g.pass(5)
	g.expectKeys(101)
}

func TestTakeoverWithPartOfAFullSyncServesOnlyWholeKeys(t *testing.T) {
	g := newUnreplicatedGroup(t, func() Options { return dataOptions(settings.FsyncNever) })
	g.must(0, "SETRANGE a 300000 end", ":300003\r\n") // its slot is after that of the other key
	g.must(1, "CLUSTER REPLICATE "+nodeName(0), replyOK)
	g.awaitInSync(2)
	g.mute[0] = true
	g.waitFor("the replica takes over", func() bool { return g.nodes[1].node.store.Status.Primary })
	data := g.nodes[1].data // the disk loses what it had synced
	firstPart := slices.IndexFunc(data, func(record string) bool { return len(record) > 20_000 })
	g.restart(1).load(slices.Clone(data[:firstPart+2]))
	g.pass(20)
	g.awaitReply(1, "CLUSTER FAILOVER TAKEOVER", "OK")
	g.awaitReply(1, "GET before", "$1\r\n1")
	g.expect(1, "STRLEN a", ":0\r\n")
	g.expectNothingStaged(1)
}

// A replica must not acknowledge under a weaker policy while a restart would still find the old
// one.
func TestWeakerPersistenceIsLoggedBeforeItApplies(t *testing.T) {
	for _, setting := range []string{"appendfsync everysec", "appendfsync no", "appendonly no"} {
		t.Run(setting, func(t *testing.T) {
			g := newReplicatedGroup(t, alwaysSync)
			g.must(0, "CONFIG SET appendfsync everysec", replyOK)
			g.pass(2)
			h := g.nodes[1]
			data, records := slices.Clone(h.data), slices.Clone(h.records)
			g.prompt, g.slow, g.stuck[1] = false, true, true
			h.do(0, "CONFIG SET "+setting)
			acknowledged := g.do(0, "SET a 1") == replyOK
			g.mute[0] = true
			h.data, h.records = data, records // the replica loses power
			g.prompt, g.slow, g.stuck[1] = true, false, false
			g.kill(1)
			g.awaitReply(1, "INCR {b}n", ":1")
			if got := g.do(1, "GET a"); acknowledged && got != "$1\r\n1\r\n" {
				t.Errorf("an acknowledged write is lost: GET a returned %q", got)
			}
		})
	}
}
