package core

import (
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/command"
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
