package core

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
	"github.com/ember-cluster/ember/core/wire"
)

// newReplicatedGroup returns three nodes. Node 0 has all slots, node 1 is its in-sync replica, and
// node 2 is empty.
func newReplicatedGroup(t testing.TB, optionsOfEach func() Options) *testGroup {
	t.Helper()
	g := newUnreplicatedGroup(t, optionsOfEach)
	g.expect(1, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String(), "+OK\r\n")
	g.awaitInSync(2)
	return g
}

// newUnreplicatedGroup returns three nodes. Node 0 has all slots and one key, and the others are
// empty.
func newUnreplicatedGroup(t testing.TB, optionsOfEach func() Options) *testGroup {
	t.Helper()
	return newUnreplicatedGroupOf(t, 3, optionsOfEach)
}

func newUnreplicatedGroupOf(t testing.TB, size int, optionsOfEach func() Options) *testGroup {
	t.Helper()
	specs := make([]topology.ShardSpec, size)
	for i := range specs {
		specs[i] = topology.ShardSpec{ID: topology.ShardID{byte(i + 1)}, Epoch: uint64(i + 1), Nodes: []topology.Node{{
			ID: wire.NodeID{byte(i + 1)}, Host: "127.0.0.1", ClientPort: uint16(7001 + i), BusPort: uint16(17001 + i),
		}}}
	}
	specs[0].Slots = slots.All()
	g := newTestGroupFrom(t, specs, optionsOfEach)
	g.prompt = true
	g.expect(0, "SET before 1", "+OK\r\n")
	return g
}

// awaitInSync advances time until node 0's shard has that many in-sync members.
func (g *testGroup) awaitInSync(members int) {
	g.t.Helper()
	for range 400 {
		shard, _ := g.nodes[0].node.State().ShardOf(g.nodes[0].node.ID())
		if len(shard.InSync) == members {
			return
		}
		g.advance(50 * time.Millisecond)
	}
	g.t.Fatalf("not in sync: %v\n%v", g.nodes[0].node.store.Replication(), g.nodes[1].node.store.Replication())
}

// awaitReply repeats a command until its reply contains a text. An executed INCR must match at
// once, because repeating it would reach any number.
func (g *testGroup) awaitReply(node int, words, part string) {
	g.t.Helper()
	var got string
	for try := range 200 {
		if try > 0 && got == "" { // the command waits
			got = g.nodes[node].take(0)
		} else {
			got = g.do(node, words)
		}
		if strings.HasPrefix(words, "INCR ") && strings.HasPrefix(got, ":") && strings.TrimSpace(got) != strings.TrimSpace(part) {
			break
		}
		if strings.Contains(got, part) {
			return
		}
		g.advance(50 * time.Millisecond)
	}
	g.t.Fatalf("node %d: %s: got %q, want %q in it\n%v", node, words, got, part, g.nodes[node].node.store.Replication())
}

// eachLog runs a test with and without data logs.
func eachLog(t *testing.T, test func(*testing.T, func() Options)) {
	t.Run("memory", func(t *testing.T) { test(t, testOptions) })
	for _, fsync := range []string{settings.FsyncEverySecond, settings.FsyncAlways} {
		t.Run(fsync, func(t *testing.T) { test(t, func() Options { return dataOptions(fsync) }) })
	}
}

func TestReplicaTakesOver(t *testing.T) {
	eachLog(t, func(t *testing.T, options func() Options) { replicaTakesOver(t, newReplicatedGroup(t, options)) })
}

func replicaTakesOver(t *testing.T, g *testGroup) {
	g.expect(0, "SET a 1", "+OK\r\n")
	g.expect(0, "INCR a", ":2\r\n")
	g.expect(1, "GET a", "-MOVED 15495 127.0.0.1:7001\r\n")
	g.expect(1, "READONLY", "+OK\r\n")
	g.advance(300 * time.Millisecond)
	g.expect(1, "GET a", "$1\r\n2\r\n")
	g.expect(1, "GET before", "$1\r\n1\r\n")

	g.mute[0] = true
	g.awaitReply(1, "SET b 1", "+OK")
	g.expect(1, "GET a", "$1\r\n2\r\n")
	g.expect(1, "GET before", "$1\r\n1\r\n")
	g.expect(2, "GET a", "-MOVED 15495 127.0.0.1:7002\r\n")
}

// The failed primary was also the raft leader. Its replica does not vote and sees no election, but
// still takes over as soon as the grace period and the election end, because it finds the new
// leader.
func TestReplicaOfLeaderTakesOver(t *testing.T) {
	g := newUnreplicatedGroupOf(t, 4, testOptions)
	replica := g.nonVoter()
	if leader := g.nodes[0].node.Consensus().Leader(); leader != g.nodes[0].node.ID() || replica < 0 {
		t.Fatalf("%v leads, node %d does not vote", leader, replica)
	}
	g.expect(replica, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String(), "+OK\r\n")
	g.awaitInSync(2)
	g.mute[0] = true
	leads := func(h *harness) bool { return h.node.Consensus().Leader() == h.node.ID() }
	var took, election time.Duration
	for ; !strings.Contains(g.do(replica, "SET a 1"), "+OK"); took += 10 * time.Millisecond {
		if !slices.ContainsFunc(g.nodes[1:], leads) {
			election = took
		}
		if took > 10*time.Second {
			t.Fatalf("no write is accepted\n%v", g.nodes[replica].node.store.Replication())
		}
		g.advance(10 * time.Millisecond)
	}
	if most := max(replication.DefaultOptions().Grace, election) + 400*time.Millisecond; took > most {
		t.Errorf("a write is accepted after %v, want at most %v", took, most)
	}
}

// With a silent replica, a write is acknowledged once the primary has removed it from the in-sync
// set. The replica catches up when it returns.
func TestWriteWaitsForReplica(t *testing.T) {
	eachLog(t, func(t *testing.T, options func() Options) { writeWaitsForReplica(t, newReplicatedGroup(t, options)) })
}

func writeWaitsForReplica(t *testing.T, g *testGroup) {
	t.Helper()
	g.mute[1] = true
	if got := g.do(0, "SET a 1"); got != "" {
		t.Errorf("got %q although the replica lacks the write", got)
	}
	g.nodes[0].open(1)
	g.nodes[0].send(1, "GET a\r\n")
	g.nodes[0].send(1, "GET before\r\n")
	g.settle()
	if got := g.nodes[0].take(1); got != "" {
		t.Errorf("%q reveals a write that a failover could lose", got)
	}
	g.awaitInSync(1)
	g.settle()
	if got := g.nodes[0].take(0) + g.nodes[0].take(1); got != "+OK\r\n$1\r\n1\r\n$1\r\n1\r\n" {
		t.Errorf("without the replica: %q", got)
	}
	g.unmute(1)
	g.awaitInSync(2)
	g.mute[0] = true
	g.awaitReply(1, "INCR a", ":2")
}

// A primary is cut off and deposed with a write in flight. The outcome is unknown, so the client
// gets no reply.
func TestDeposedPrimaryClosesConnections(t *testing.T) {
	eachLog(t, func(t *testing.T, options func() Options) {
		deposedPrimaryClosesConnections(t, newReplicatedGroup(t, options))
	})
}

func deposedPrimaryClosesConnections(t *testing.T, g *testGroup) {
	t.Helper()
	g.mute[0] = true
	g.do(0, "SET a lost")
	g.nodes[0].open(1)
	g.awaitReply(1, "SET a 1", "+OK")
	g.nodes[0].send(1, "GET a\r\n")
	g.settle()
	if got := g.nodes[0].take(1); strings.HasPrefix(got, "$") {
		t.Errorf("the deposed primary replied %q", got)
	}
	g.unmute(0)
	for range 60 {
		g.advance(100 * time.Millisecond)
	}
	if h := g.nodes[0]; !h.closed[0] || h.replies[0] != "" {
		t.Errorf("closed: %v, with %q", h.closed[0], h.replies[0])
	}
	if got := g.nodes[0].take(1); got != "-MOVED 15495 127.0.0.1:7002\r\n" {
		t.Errorf("a read that waited for the outcome: %q", got)
	}
	g.nodes[0].send(1, "READONLY\r\nGET a\r\n")
	if got := g.nodes[0].take(1); got != "+OK\r\n$1\r\n1\r\n" {
		t.Errorf("the former primary has %q", got)
	}
}

// An out-of-sync replica takes over.
func TestTakeoverLogsPossibleLoss(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[1] = true
	g.awaitInSync(1)
	g.expect(0, "SET a lost", "+OK\r\n")
	g.mute[0] = true
	g.unmute(1)
	g.pass(4)
	g.awaitReply(1, "INFO replication", "ember_unclean_takeovers:0\r\n")
	g.expect(1, "CLUSTER FAILOVER TAKEOVER", "+OK\r\n")
	g.awaitReply(1, "GET a", "$-1")
	g.awaitReply(1, "INFO replication", "ember_unclean_takeovers:1\r\nember_takeover_lost_changes:0\r\nember_takeover_unheard_ms:5")
}

func TestCoordinatedFailover(t *testing.T) {
	eachLog(t, func(t *testing.T, options func() Options) { coordinatedFailover(t, newReplicatedGroup(t, options)) })
}

func coordinatedFailover(t *testing.T, g *testGroup) {
	t.Helper()
	g.expect(0, "CLUSTER FAILOVER", "-ERR You should send CLUSTER FAILOVER to a replica\r\n")
	g.expect(0, "SET a 1", "+OK\r\n")
	start := g.nodes[0].clock.Now
	g.expect(1, "CLUSTER FAILOVER", "+OK\r\n")
	g.awaitReply(1, "INCR a", ":2")
	if took := g.nodes[0].clock.Now - start; took > 500*time.Millisecond {
		t.Errorf("a coordinated failover has taken %v", took)
	}
	g.awaitReply(0, "GET a", "-MOVED 15495 127.0.0.1:7002")
	g.awaitInSync(2)
	g.expect(0, "CLUSTER FAILOVER FORCE", "+OK\r\n")
	g.awaitReply(0, "INCR a", ":3")
}

// A client that is redirected to the successor before that knows of its promotion waits there,
// instead of being sent back.
func TestClientsWaitForTheSuccessor(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.nodes[1].send(0, "CLUSTER FAILOVER\r\n")
	for !g.nodes[1].node.store.Replication().TakesOver() {
		if !g.round() {
			t.Fatal("no node takes over")
		}
	}
	g.nodes[1].take(0)
	g.nodes[1].open(1)
	g.nodes[1].send(1, "GET before\r\n")
	early := g.nodes[1].take(1)
	g.settle()
	if got := g.nodes[1].take(1); early != "" || got != "$1\r\n1\r\n" {
		t.Errorf("during the promotion its client got %q, and then %q", early, got)
	}
}

// Values, and one step's changes, exceed a bus frame, both before and after the replica joins.
func TestLargeValuesReachReplica(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.expect(1, "CLUSTER FAILOVER", "+OK\r\n")
	g.awaitReply(1, "SET {x}a 1", "+OK")
	large := strings.Repeat("v", 3<<20)
	g.nodes[1].send(0, request("SET", "{x}b", large)+request("SET", "{x}c", large))
	g.settle()
	if got := g.nodes[1].take(0); got != "+OK\r\n+OK\r\n" {
		t.Fatalf("%.100q", got)
	}
	g.expect(2, "CLUSTER REPLICATE "+g.nodes[1].node.ID().String(), "+OK\r\n")
	g.awaitInSync(3)
	g.expect(1, "APPEND {x}c 1", ":3145729\r\n")
	g.advance(300 * time.Millisecond)
	for _, node := range []int{0, 2} {
		g.expect(node, "READONLY", "+OK\r\n")
		g.expect(node, "STRLEN {x}b", ":3145728\r\n")
		g.expect(node, "STRLEN {x}c", ":3145729\r\n")
		if got, want := g.nodes[node].node.Space().Digest(), g.nodes[1].node.Space().Digest(); got != want {
			t.Errorf("node %d has other data than the primary", node)
		}
	}
}

// reload kills a node and restarts it from its data log.
func (g *testGroup) reload(node int) {
	g.t.Helper()
	data := g.nodes[node].data
	g.restart(node).load(data)
	g.settle()
}

// All nodes are killed at once. No write is lost, because the operating systems keep running.
func TestAllNodesRestart(t *testing.T) {
	options := func() Options {
		options := dataOptions(settings.FsyncEverySecond)
		options.System = 7
		return options
	}
	g := newReplicatedGroup(t, options)
	g.expect(0, "SET a 1", "+OK\r\n")
	for node := range g.nodes {
		g.reload(node)
	}
	g.awaitReply(0, "INCR a", ":2")
	g.awaitInSync(2)
	g.mute[0] = true
	g.awaitReply(1, "INCR a", ":3")
}

// The primary restarts after its system may have lost unsynced writes.
func TestPrimaryWithLostTailYields(t *testing.T) {
	options := func() Options { return dataOptions(settings.FsyncEverySecond) }
	g := newReplicatedGroup(t, options)
	g.expect(0, "SET a 1", "+OK\r\n")
	old := g.nodes[0]
	old.data = old.data[:len(old.data)-1]
	g.reload(0)
	g.awaitReply(1, "INCR a", ":2")
	g.awaitInSync(2)
	g.expect(0, "READONLY", "+OK\r\n")
	g.expect(0, "GET a", "$1\r\n2\r\n")
}

// The primary's host is suspended for longer than the lease, during which its monotonic clock
// stands still.
func TestSuspendedHostDropsItsLease(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[1] = true
	g.expect(0, "GET before", "$1\r\n1\r\n")
	g.nodes[0].clock.Wall += 5000
	if got := g.do(0, "GET before"); got != "" {
		t.Errorf("got %q although another node may have served since", got)
	}
	g.unmute(1)
	g.advance(300 * time.Millisecond)
	if got := g.nodes[0].take(0); got != "$1\r\n1\r\n" {
		t.Errorf("once the replica has answered: %q", got)
	}
}

// Slots migrate with their keys to another shard and back, while both shards have replicas.
func TestSlotsMigrateBetweenReplicatedShards(t *testing.T) {
	eachLog(t, func(t *testing.T, options func() Options) {
		g := newReplicatedGroup(t, options)
		g.expect(0, "SET a 1", "+OK\r\n")
		g.expect(0, "CLUSTER MIGRATESLOTS SLOTSRANGE 15000 16383 NODE "+nodeName(2), replyOK)
		g.awaitReply(2, "INCR a", ":2")
		// once the first migration has ended
		g.awaitReply(2, "CLUSTER MIGRATESLOTS SLOTSRANGE 15000 16383 NODE "+nodeName(0), "OK")
		g.awaitReply(0, "INCR a", ":3")
		g.mute[0] = true
		g.awaitReply(1, "INCR a", ":4")
	})
}

// A migration attempt cannot commit after a failover on either side. The next attempt starts
// without waiting for a timeout.
func TestMigrationRestartsAfterAFailover(t *testing.T) {
	for name, ends := range map[string]struct{ from, to, driver int }{"source": {0, 2, 1}, "target": {2, 0, 2}} {
		t.Run(name, func(t *testing.T) {
			g := newReplicatedGroup(t, testOptions)
			const move = "CLUSTER MIGRATESLOTS SLOTSRANGE 15000 16383 NODE "
			g.expect(0, "SETRANGE a 999999 x", ":1000000\r\n")
			if ends.from == 2 {
				g.expect(0, move+nodeName(2), replyOK)
				g.awaitReply(2, "STRLEN a", ":1000000")
			}
			g.expect(ends.from, "CONFIG SET cluster-slot-migration-max-bandwidth 100kb", replyOK)
			g.awaitReply(ends.from, move+nodeName(ends.to), "OK")
			g.expect(1, "CLUSTER FAILOVER", replyOK)
			g.awaitReply(1, "ROLE", "master")
			g.expect(ends.from, "CONFIG SET cluster-slot-migration-max-bandwidth 0", replyOK)
			for range 100 {
				g.advance(20 * time.Millisecond)
			}
			if state := g.stateOf(ends.driver); state != "success" {
				t.Errorf("two seconds after the failover the state is %s", state)
			}
		})
	}
}
