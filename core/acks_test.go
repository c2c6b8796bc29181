package core

import "testing"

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
