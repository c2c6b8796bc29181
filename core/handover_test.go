package core

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/topology"
)

// until runs the group until a condition holds.
func (g *testGroup) until(what string, so func() bool) {
	g.t.Helper()
	for range 1000 {
		if so() {
			return
		}
		g.round()
	}
	g.t.Fatalf("never: %s", what)
}

func (g *testGroup) marked(node int) bool {
	_, marked := g.nodes[node].node.State().OpenSlotOf(5)
	return marked
}

func (g *testGroup) owns(node int, shard byte) bool {
	owner, _ := g.nodes[node].node.State().Owner(5)
	return owner.ID == topology.ShardID{shard}
}

// However late the target learns of a change, it serves a client that the source redirected to it.
func TestHandoverDoesNotBounceClients(t *testing.T) {
	g := newTestGroup(t, 3)
	key, source, target := slotKey(5), g.nodes[0], g.nodes[2]
	target.open(1)
	g.expect(2, "CLUSTER SETSLOT 5 IMPORTING "+nodeName(0), replyOK)

	source.send(0, request("CLUSTER", "SETSLOT", "5", "MIGRATING", nodeName(2)))
	g.until("the source knows the mark", func() bool { return g.marked(0) })
	if g.marked(2) {
		t.Fatal("the target is not late")
	}
	source.open(1)
	source.expect(1, "GET "+key, "-ASK 5 127.0.0.1:7003\r\n")
	target.send(1, request("ASKING")+request("SET", key, "1")+request("GET", key))
	if got := target.take(1); got != replyOK {
		t.Errorf("the target replied %q", got)
	}
	g.settle()
	if got := target.take(1); got != replyOK+"-MOVED 5 127.0.0.1:7001\r\n" {
		t.Errorf("the target replied %q once it knew of the open slot", got)
	}
	g.nodes[0].take(0)

	target.send(0, request("CLUSTER", "SETSLOT", "5", "NODE", nodeName(2)))
	g.until("the source has given the slot away", func() bool { return g.owns(0, 3) })
	if g.owns(2, 3) {
		t.Fatal("the target is not late")
	}
	// A message that the target sends before it knows of the change does not end the handover.
	clusterHost{source.node}.Heard(target.node.cluster.ID(), target.node.State().Stamp())
	source.expect(1, "GET "+key, "-ASK 5 127.0.0.1:7003\r\n")
	source.expect(1, "SSUBSCRIBE "+key, "-MOVED 5 127.0.0.1:7003\r\n")
	target.expect(1, "ASKING", replyOK)
	target.expect(1, "GET "+key, "$1\r\n1\r\n")
	g.settle()
	target.expect(1, "GET "+key, "$1\r\n1\r\n")
	g.advance(2 * time.Second) // the target has announced its version by now
	source.expect(1, "GET "+key, "-MOVED 5 127.0.0.1:7003\r\n")
}
