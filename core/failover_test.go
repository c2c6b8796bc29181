package core

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/store/command"
	"github.com/ember-cluster/ember/core/store/settings"
)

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

// stall makes a node's last Step take a while: its messages leave at the end, and meanwhile its
// driver sends the busy signal.
func (g *testGroup) stall(node int, d time.Duration) {
	g.t.Helper()
	h := g.nodes[node]
	signal, streams, clock := h.node.BusySignal(), h.streams, h.clock
	h.streams, g.mute[node] = nil, true
	for took := time.Duration(0); took < d; took += signal.Interval {
		h.clock.Now, h.clock.Wall = clock.Now-signal.Interval, clock.Wall-signal.Interval.Milliseconds()
		g.advance(signal.Interval)
		for _, effect := range signal.Datagrams {
			g.nodes[g.nodeAt(effect.To)].step(&Datagram{From: h.address, Bytes: effect.Bytes})
		}
	}
	h.clock.Now, h.clock.Wall, h.streams = clock.Now+d, clock.Wall+d.Milliseconds(), streams
	g.unmute(node)
}

func TestBusyPrimaryIsNotReplaced(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	unchanged := g.expectSameShard()
	g.nodes[0].send(0, request("SET", "a", "slow"))
	g.stall(0, 4*time.Second)
	if g.nodes[0].node.HoldsLease(g.nodes[0].clock.Now) {
		t.Error("the primary still has its lease")
	}
	g.crawlToReply("+OK\r\n")
	unchanged()
}

// The primary waits for a busy replica, but its signal is no lease.
func TestBusyReplicaStaysInSync(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	unchanged := g.expectSameShard()
	g.stall(1, 4*time.Second)
	if got := g.nodes[0].do(0, "GET before"); got != "" {
		t.Errorf("a read is answered with %q without a lease", got)
	}
	g.crawlToReply("$1\r\n1\r\n")
	unchanged()
}

// A primary that dies in a long step is replaced as soon as any other.
func TestFailoverAfterBusySignal(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.stall(0, 3*time.Second)
	g.mute[0] = true
	most := testOptions().Replication.Grace + 400*time.Millisecond
	for took := time.Duration(0); !strings.Contains(g.do(1, "SET a 1"), "+OK"); took += 10 * time.Millisecond {
		if took > most {
			t.Fatalf("no write is taken after %v", most)
		}
		g.advance(10 * time.Millisecond)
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
