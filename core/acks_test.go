package core

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// told checks the replies that client 0 of node 0 has received.
func (g *testGroup) told(want string) {
	g.t.Helper()
	if got := g.nodes[0].take(0); got != want {
		g.t.Errorf("got %q, want %q", got, want)
	}
}

// WAIT follows a write, first with a healthy replica and then with one that is about to leave the
// in-sync set.
func TestWaitCountsReplicas(t *testing.T) {
	for _, ack := range []string{settings.AckInSync, settings.AckAsync} {
		t.Run(ack, func(t *testing.T) {
			g := newReplicatedGroup(t, testOptions)
			g.expect(0, "CONFIG SET replication-ack "+ack, replyOK)
			g.nodes[0].send(0, "SET a 1\r\nWAIT 1 0\r\nWAIT 2 0\r\n")
			g.settle()
			g.told("+OK\r\n:1\r\n:1\r\n")
			g.mute[1] = true
			g.nodes[0].send(0, "SET a 2\r\nWAIT 1 0\r\n")
			g.awaitInSync(1)
			g.told("+OK\r\n:0\r\n")
		})
	}
}

func TestWaitTimesOut(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.expect(0, "CONFIG SET replication-ack async", replyOK)
	g.mute[1] = true
	g.nodes[0].send(0, "MULTI\r\nSET a 1\r\nWAIT 1 0\r\nEXEC\r\nWAIT 1 100\r\n")
	g.advance(99 * time.Millisecond)
	g.told("+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n:0\r\n")
	g.advance(time.Millisecond)
	g.told(":0\r\n")
}

// The replica has the write, but syncs it only later.
func TestWaitAOFWaitsForReplicaSync(t *testing.T) {
	for _, fsync := range []string{settings.FsyncEverySecond, settings.FsyncNever} {
		t.Run(fsync, func(t *testing.T) {
			g := newReplicatedGroup(t, func() Options { return dataOptions(fsync) })
			g.prompt, g.slow = false, true
			g.nodes[0].send(0, "SET a 1\r\nWAITAOF 0 1 0\r\n")
			g.pass(1)
			g.told("+OK\r\n")
			if asked := g.nodes[1].syncRequested; asked != (fsync == settings.FsyncNever) {
				t.Errorf("the replica requested a sync: %t", asked)
			}
			g.nodes[1].persistData()
			g.settle()
			g.told("*2\r\n:0\r\n:1\r\n")
			g.expect(0, "WAITAOF 1 1 0", "")
			g.nodes[0].persistData()
			g.told("*2\r\n:1\r\n:1\r\n")
		})
	}
}

func TestWaitAOFIgnoresReplicaWithoutLog(t *testing.T) {
	g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncEverySecond) })
	g.expect(1, "CONFIG SET appendonly no", replyOK)
	g.nodes[0].send(0, "SET a 1\r\nWAITAOF 1 1 1500\r\n")
	g.pass(1)
	g.told("+OK\r\n")
	g.pass(1)
	g.told("*2\r\n:1\r\n:0\r\n")
}

// One waiting client disconnects, and the other one's primary is replaced.
func TestWaitEndsOnDisconnectOrFailover(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	h := g.nodes[0]
	h.open(1)
	if h.send(1, "WAITAOF 0 1 100000\r\n"); h.node.store.Acks.Deadline() == Never {
		t.Fatal("the client does not wait")
	}
	if h.step(&ClientClosed{Client: 1}); h.node.store.Acks.Deadline() != Never {
		t.Error("the closed client still waits")
	}
	g.expect(0, "WAITAOF 0 1 0", "")
	g.expect(1, "CLUSTER FAILOVER", replyOK)
	g.pass(1)
	g.told("*2\r\n:0\r\n:0\r\n")
}
