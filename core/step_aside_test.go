package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/command"
	"github.com/ember-cluster/ember/core/consensus"
	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/topology"
)

// ownShard returns a node's shard in its own configuration.
func (g *testGroup) ownShard(node int) topology.Shard {
	shard, _ := g.nodes[node].node.State().ShardOf(g.nodes[node].node.ID())
	return shard
}

func (g *testGroup) isPrimary(node int) bool {
	return g.ownShard(node).Primary == g.nodes[node].node.ID()
}

// within advances time until a condition holds, which must take no longer than limit.
func (g *testGroup) within(limit time.Duration, what string, holds func() bool) {
	g.t.Helper()
	const tick = 50 * time.Millisecond
	g.settle()
	for took := time.Duration(0); !holds(); took += tick {
		if took >= limit {
			g.t.Fatalf("not within %v: %s\n%v", limit, what, g.nodes[0].logLines)
		}
		g.advance(tick)
	}
}

// watchStops returns which nodes have stopped. stopNodes must follow each step that may stop one.
func (g *testGroup) watchStops() (stopped []bool, stopNodes func()) {
	stopped = make([]bool, len(g.nodes))
	for i, h := range g.nodes {
		h.stopped = func(command.StopOptions) { stopped[i] = true }
	}
	return stopped, func() {
		for i, h := range g.nodes {
			if stopped[i] && !g.mute[i] {
				h.step(&Shutdown{})
				g.round()
				g.mute[i] = true
			}
		}
	}
}

// awaitOutcome sends a command and returns its reply, however long that takes.
func (g *testGroup) awaitOutcome(node int, words string) string {
	g.t.Helper()
	reply := g.do(node, words)
	g.within(10*time.Second, "a reply to "+words, func() bool {
		reply += g.nodes[node].take(0)
		return reply != ""
	})
	return reply
}

// Node 0 is both the primary and the raft leader. No timer is involved in passing on the first
// role.
func TestStoppingPrimaryHandsOver(t *testing.T) {
	eachLog(t, func(t *testing.T, options func() Options) {
		g := newReplicatedGroup(t, options)
		stopped, _ := g.watchStops()
		g.nodes[0].step(&End{HandOver: true})
		g.settle()
		g.expect(1, "SET a 1", "+OK\r\n")
		g.expect(0, "SET a 1", "-MOVED 15495 127.0.0.1:7002\r\n")
		if stopped[0] {
			t.Fatal("the former primary does not stay to redirect its clients")
		}
		g.within(500*time.Millisecond, "node 0 stops", func() bool { return stopped[0] })
		if inSync := g.ownShard(1).InSync; len(inSync) != 1 {
			t.Errorf("in sync: %v", inSync)
		}
		if leader := g.nodes[1].node.Consensus().Leader(); leader.IsZero() || g.nodes[0].node.Consensus().Role() == consensus.Leader {
			t.Errorf("the raft leader is %v", leader)
		}
	})
}

func TestStoppingReplicaLeaves(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	stopped, stopNodes := g.watchStops()
	g.expect(1, "SHUTDOWN", "")
	g.expect(0, "SET a 1", "+OK\r\n")
	g.within(250*time.Millisecond, "the replica stops", func() bool { return stopped[1] })
	stopNodes()
	g.expect(0, "SET a 2", "+OK\r\n")
}

// A signal to the whole cluster reaches one member of a shard before the other. Each must be able
// to serve without the other afterwards.
func TestShardThatStopsWithinAMomentStaysInSync(t *testing.T) {
	for first := range 2 {
		g := newReplicatedGroup(t, testOptions)
		stopped, stopNodes := g.watchStops()
		g.nodes[first].step(&End{HandOver: true})
		g.settle()
		g.advance(100 * time.Millisecond)
		g.nodes[1-first].step(&End{HandOver: true})
		g.within(2*time.Second, "both stop", func() bool {
			stopNodes()
			return stopped[0] && stopped[1]
		})
		shard, _ := g.nodes[2].node.State().ShardOf(g.nodes[0].node.ID())
		if len(shard.InSync) != 2 {
			t.Errorf("node %d stops first: in sync: %v", first, shard.InSync)
		}
	}
}

func TestSuccessorRespectsPriority(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.expect(1, "CONFIG SET replica-priority 0", "+OK\r\n")
	stopped, _ := g.watchStops()
	if g.expect(0, "SHUTDOWN", ""); !stopped[0] || g.isPrimary(1) {
		t.Errorf("stopped: %t, handed over: %t", stopped[0], g.isPrimary(1))
	}

	g = newReplicatedGroup(t, testOptions)
	g.expect(2, "CLUSTER REPLICATE "+g.nodes[0].node.ID().String(), "+OK\r\n")
	g.awaitInSync(3)
	g.expect(1, "CONFIG SET replica-priority 200", "+OK\r\n")
	if g.expect(0, "SHUTDOWN", ""); !g.isPrimary(2) {
		t.Errorf("the primary is %v", g.ownShard(2).Primary)
	}
}

func TestWholeClusterStopsAtOnce(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	stopped, stopNodes := g.watchStops()
	for _, h := range g.nodes {
		h.step(&End{HandOver: true})
	}
	g.within(500*time.Millisecond, "all nodes stop", func() bool {
		stopNodes()
		return stopped[0] && stopped[1] && stopped[2]
	})
}

// The primary waits for a replica that never gets its messages.
// The other nodes have stopped unnoticed, so the replica's takeover cannot commit.
func TestStoppingReplicaDoesNotWaitLongForTheVoters(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	stopped, _ := g.watchStops()
	g.mute[1] = true
	if err := g.nodes[1].node.Replication().Force(); err != nil {
		t.Fatal(err)
	}
	g.nodes[1].step(&End{HandOver: true})
	g.within(7*time.Second, "the replica stops", func() bool { return stopped[1] })
}

func TestShutdownIsBounded(t *testing.T) {
	begin := func() (*testGroup, []bool) {
		g := newReplicatedGroup(t, testOptions)
		stopped, _ := g.watchStops()
		g.expect(0, "CONFIG SET shutdown-timeout 1", "+OK\r\n")
		g.unreplicated = true
		g.nodes[0].open(1)
		g.nodes[0].send(1, request("SHUTDOWN"))
		if g.settle(); stopped[0] {
			t.Fatal("the primary did not wait")
		}
		return g, stopped
	}
	g, stopped := begin()
	g.within(time.Second, "the timeout ends it", func() bool { return stopped[0] })

	g, stopped = begin()
	if g.expect(0, "SHUTDOWN NOW", ""); !stopped[0] {
		t.Error("SHUTDOWN NOW waits")
	}

	g, stopped = begin()
	g.expect(0, "SHUTDOWN ABORT", "+OK\r\n")
	g.expect(0, "SHUTDOWN ABORT", "-ERR No shutdown in progress.\r\n")
	g.advance(2 * time.Second)
	if got := g.nodes[0].take(1); stopped[0] || got != "-"+string(command.ErrShutdown)+"\r\n" {
		t.Errorf("after ABORT: stopped: %t, reply %q", stopped[0], got)
	}
}

// Node 0 is also the raft leader, and a write is in flight when its disk fails.
func TestFailedDiskHandsOver(t *testing.T) {
	for _, fsync := range []string{settings.FsyncEverySecond, settings.FsyncAlways} {
		for _, logs := range [][]LogID{{DataLog}, {NodeLog, DataLog}} {
			g := newReplicatedGroup(t, func() Options { return dataOptions(fsync) })
			h := g.nodes[0]
			h.open(1)
			h.send(1, request("SET", "a", "1"))
			for _, log := range logs {
				h.step(&LogFailed{Log: log, Reason: diskFull})
			}
			g.within(100*time.Millisecond, "the replica takes over", func() bool { return g.isPrimary(1) })
			g.expect(1, "INCR a", ":2\r\n")
			g.within(time.Second, "the old primary follows", func() bool { return !g.isPrimary(0) })
			g.expect(0, "SET a 1", "-MOVED 15495 127.0.0.1:7002\r\n")
			if !h.closed[1] && h.take(1) != "+OK\r\n" {
				t.Errorf("%s, %v: the write hangs", fsync, logs)
			}
		}
	}
}

func TestReplicaWithFailedDiskLeaves(t *testing.T) {
	g := newReplicatedGroup(t, alwaysSynced)
	g.nodes[1].step(&LogFailed{Log: DataLog, Reason: diskFull})
	g.expect(0, "SET a 1", "+OK\r\n")
	g.expect(1, "CLUSTER FAILOVER FORCE", "-ERR This replica is not in sync. Wait until it is, or accept the loss of writes with CLUSTER FAILOVER TAKEOVER\r\n")
}

func TestFailedDiskWithoutSuccessor(t *testing.T) {
	g := newUnreplicatedGroup(t, alwaysSynced)
	h := g.nodes[0]
	h.open(1)
	h.send(1, request("SET", "a", "1"))
	h.step(&LogFailed{Log: DataLog, Reason: diskFull})
	g.expect(0, "GET before", "$1\r\n1\r\n")
	if got := g.do(0, "GET a"); !strings.HasPrefix(got, "-MISCONF") {
		t.Errorf("a read of the uncommitted key: %q", got)
	}
	if got := g.do(0, "CLUSTER INFO"); !strings.Contains(got, "cluster_state:fail") || !strings.Contains(got, diskFull) {
		t.Errorf("CLUSTER INFO: %q", got)
	}
	g.within(7*time.Second, "the writer's connection is closed", func() bool { return h.closed[1] })
}

// Automatic failover is off, so only FORCE can promote the replica.
func TestForceNeedsNoPrimary(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.expect(1, "CONFIG SET cluster-replica-no-failover yes", "+OK\r\n")
	g.mute[0] = true
	if got := g.awaitOutcome(1, "CLUSTER FAILOVER"); !strings.Contains(got, "use CLUSTER FAILOVER FORCE") {
		t.Errorf("CLUSTER FAILOVER: %q", got)
	}
	if got := g.awaitOutcome(1, "CLUSTER FAILOVER FORCE"); got != "+OK\r\n" || !g.isPrimary(1) {
		t.Errorf("CLUSTER FAILOVER FORCE: %q", got)
	}
}

// The first attempt times out. By the second, the node knows that the other voters have failed.
func TestTakeoverWithoutMajorityNamesRecover(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[0], g.mute[2] = true, true
	if got := g.awaitOutcome(1, "CLUSTER FAILOVER TAKEOVER"); !strings.Contains(got, "embernode recover") {
		t.Errorf("got %q", got)
	}
	g.within(time.Minute, "a voter is declared failed", func() bool { return !g.nodes[1].node.store.HasQuorum() })
	if got := g.do(1, "CLUSTER FAILOVER TAKEOVER"); !strings.Contains(got, "embernode recover") {
		t.Errorf("got %q", got)
	}
}

// The replica never takes over, so the shard counts as down after the node timeout.
func TestFailoverKeepsCoverage(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.expect(1, "CONFIG SET cluster-replica-no-failover yes", "+OK\r\n")
	g.nodes[0].step(&Shutdown{})
	g.round()
	g.mute[0] = true
	other := g.nodes[2].node
	if g.advance(2 * time.Second); other.Health(g.nodes[0].node.ID()) != topology.Failed || !other.Serving() {
		t.Fatalf("the primary is %v, serving: %t", other.Health(g.nodes[0].node.ID()), other.Serving())
	}
	g.within(5*time.Second, "the cluster is down", func() bool { return !other.Serving() })
}

// The replica is cut off when it gets the command, and the primary goes on without it. Another
// attempt after that would give the shard two primaries, and lose the writes since.
func TestTakeoverEndsWhenTheShardMovesOn(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[1] = true
	g.expect(1, "CLUSTER FAILOVER TAKEOVER", "")
	g.awaitInSync(1)
	g.unmute(1)
	reply := ""
	g.within(5*time.Second, "a reply", func() bool {
		reply += g.nodes[1].take(0)
		return reply != ""
	})
	if g.advance(time.Second); !strings.HasPrefix(reply, "-ERR") || !g.isPrimary(0) {
		t.Errorf("got %q, and the primary is %v", reply, g.ownShard(0).Primary)
	}
}

func TestFailoverOfReplicaThatHasJustStarted(t *testing.T) {
	g := newReplicatedGroup(t, alwaysSynced)
	g.mute[0], g.mute[2] = true, true
	g.reload(1)
	if got := g.do(1, "CLUSTER FAILOVER"); !strings.HasPrefix(got, "-ERR This replica has just started") {
		t.Errorf("got %q", got)
	}
}

// The write makes the successor lag so far that it leaves the in-sync set, and cannot take over.
func TestHandoverEndsWhenItsSuccessorIsOutOfSync(t *testing.T) {
	g := newReplicatedGroup(t, func() Options {
		options := dataOptions(settings.FsyncEverySecond)
		options.Replication.Lag = 10_000
		return options
	})
	g.must(0, "CONFIG SET replication-ack async", replyOK) // otherwise the last replica stays
	g.pass(2)
	g.nodes[0].send(0, request("SET", "a", strings.Repeat("x", 20_000)))
	if err := g.nodes[0].node.Replication().HandOver(g.nodes[1].node.ID()); err != nil {
		t.Fatal(err)
	}
	g.advance(time.Second / 2)
	if shard := g.ownShard(0); len(shard.InSync) != 1 || !g.isPrimary(0) {
		t.Fatalf("the shard is %+v", shard)
	}
	g.expect(0, "SET a 1", replyOK+replyOK)
}

// newHangingGroup returns a shard whose primary, node 0, has sent its replica a write of client 1
// that its own disk does not sync. pass advances time while only the replica's disk works.
func newHangingGroup(t *testing.T, setUp func(*testGroup)) (g *testGroup, pass func(time.Duration)) {
	g = newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncAlways) })
	setUp(g)
	g.prompt, g.slow, g.stuck = false, true, g.nodes[0]
	g.nodes[0].open(1)
	g.nodes[0].send(1, request("SET", "a", "1"))
	return g, func(d time.Duration) {
		for range d / (50 * time.Millisecond) {
			g.advance(50 * time.Millisecond)
			g.nodes[1].persistData()
		}
		g.settle()
	}
}

// Node 0 is also the raft leader.
func TestReplicaReplacesAPrimaryWhoseSyncHangs(t *testing.T) {
	g, pass := newHangingGroup(t, func(*testGroup) {})
	pass(1500 * time.Millisecond)
	g.expect(0, "SET a 2", "")
	pass(1500 * time.Millisecond)
	if shard := g.ownShard(1); !g.isPrimary(1) || len(shard.InSync) != 1 {
		t.Fatalf("the shard is %+v", shard)
	}
	g.expect(1, "GET a", "$1\r\n1\r\n")
	if h := g.nodes[0]; !h.closed[1] || !strings.HasPrefix(h.take(0), "-MOVED") {
		t.Errorf("the first write must lose its connection (%t), and the second be redirected", h.closed[1])
	}
}

func TestPrimaryGoesOnIfItsSyncReturnsInTime(t *testing.T) {
	g, pass := newHangingGroup(t, func(*testGroup) {})
	pass(2400 * time.Millisecond)
	g.prompt, g.slow, g.stuck = true, false, nil
	pass(3 * time.Second)
	if got, shard := g.nodes[0].take(1), g.ownShard(1); got != replyOK || !g.isPrimary(0) || len(shard.InSync) != 2 {
		t.Errorf("the write got %q, and the shard is %+v", got, shard)
	}
}

// The writes from before the change have committed without a sync.
func TestIdlePrimaryStaysAfterAChangeToAlways(t *testing.T) {
	g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncEverySecond) })
	g.prompt, g.slow = false, true
	g.expect(0, "SET a 1", replyOK)
	g.nodes[0].send(0, request("CONFIG", "SET", "appendfsync", "always"))
	for range 80 {
		g.advance(50 * time.Millisecond)
	}
	if !g.isPrimary(0) {
		t.Error("the primary was replaced, although no write waited for its disk")
	}
}

func TestPrimaryWhoseSyncHangsServesReadsIfNoReplicaCanReplaceIt(t *testing.T) {
	for name, setUp := range map[string]func(*testGroup){
		"priority":    func(g *testGroup) { g.expect(1, "CONFIG SET replica-priority 0", replyOK) },
		"min-in-sync": func(g *testGroup) { g.expect(0, "CONFIG SET min-in-sync 2", replyOK) },
		"voters": func(g *testGroup) {
			g.expect(0, "CONFIG SET cluster-require-full-coverage no", replyOK)
			g.fail(2)
		},
	} {
		t.Run(name, func(t *testing.T) {
			g, pass := newHangingGroup(t, setUp)
			pass(4 * time.Second)
			g.expect(0, "GET {a}other", "$-1\r\n")
		})
	}
}

func TestPrimaryServesAgainIfItsSuccessorDiesAfterTheYield(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.pass(2)
	g.mute[1] = true
	if err := g.nodes[0].node.Replication().HandOver(g.nodes[1].node.ID()); err != nil {
		t.Fatal(err)
	}
	g.awaitInSync(1)
	g.awaitReply(0, "SET a 1", replyOK)
}
