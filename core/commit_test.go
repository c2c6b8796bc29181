package core

import (
	"strings"
	"testing"
)

// writeUncommitted cuts the primary off, and gives it a library and a key that cannot commit.
func (g *testGroup) writeUncommitted() {
	g.mute[0] = true
	library := "#!lua name=lib\nredis.register_function{function_name='f', callback=function() return 1 end, flags={'no-writes'}}"
	g.nodes[0].send(0, request("FUNCTION", "LOAD", library)+request("SET", "a", "uncommitted"))
}

// The argument by which CLUSTERSCAN is routed is not a key that it reads.
func TestClusterScanWaitsForTheCommit(t *testing.T) {
	g := newReplicatedGroup(t, everySecondSync)
	cursor := strings.Split(g.do(0, "CLUSTERSCAN 0 SLOT 15495"), "\r\n")[2]
	g.mute[0] = true
	h := g.nodes[0]
	h.send(0, request("SET", "a", "uncommitted"))
	h.open(1)
	if got := h.do(1, "CLUSTERSCAN "+cursor+" SLOT 15495"); got != "" {
		t.Errorf("CLUSTERSCAN is answered %q before the commit", got)
	}
}

// told checks the replies that client 0 of node 0 has received.
func (g *testGroup) told(want string) {
	g.t.Helper()
	if got := g.nodes[0].take(0); got != want {
		g.t.Errorf("got %q, want %q", got, want)
	}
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

// A write waits for replicas, but by the end of the step no replica's ack is needed.
func TestRepliesDoNotWaitForADroppedReplica(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	g.mute[1] = true
	g.awaitInSync(1)
	h := g.nodes[0]
	h.node.store.Log().SetNeedsAcks(true) // as while a joining replica needed each write
	h.send(0, request("SET", "a", "1"))
	g.settle()
	if got := h.take(0); got != replyOK {
		t.Errorf("with no ack needed, the client got %q", got)
	}
}
