package core

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/random"
)

// restart crashes a node and starts it again.
func (g *testGroup) restart(node int) *harness {
	g.t.Helper()
	h := g.nodes[node]
	options := h.node.options
	options.Random = random.New(h.node.Boot() + 100)
	again := h.restart(options)
	again.clock.Wall = h.clock.Wall
	g.nodes[node] = again
	for end, other := range g.links {
		if end.node == node {
			delete(g.links, end)
			delete(g.links, other)
			g.nodes[other.node].step(&StreamClosed{Stream: other.stream})
		}
	}
	again.persist()
	again.open(0)
	return again
}

const clusterDown = "-CLUSTERDOWN The cluster is down\r\n"

// A restarted node serves nothing until the configuration has its boot, not even with
// cluster-allow-reads-when-down, because its slots may have been reassigned. Clients wait briefly
// for that.
func TestRestartServesNoReassignedSlot(t *testing.T) {
	for _, pause := range []time.Duration{0, time.Second} {
		g := newTestGroup(t, 3)
		g.expect(0, "CLUSTER SETSLOT 5 NODE "+nodeName(2), replyOK)
		g.expect(0, "GET "+slotKey(5), "-MOVED 5 127.0.0.1:7003\r\n")
		g.advance(pause)
		g.mute[0] = true
		g.restart(0)
		g.expect(0, "CONFIG SET cluster-allow-reads-when-down yes", replyOK)
		g.expect(0, "GET "+slotKey(5), "")
		g.advance(bootTimeout)
		if got := g.nodes[0].take(0); got != clusterDown {
			t.Errorf("after %v: %q", bootTimeout, got)
		}
		g.expect(0, "GET "+slotKey(6), clusterDown)
		g.unmute(0)
		for range 40 {
			g.advance(100 * time.Millisecond)
		}
		g.expect(0, "GET "+slotKey(5), "-MOVED 5 127.0.0.1:7003\r\n")
		g.expect(0, "GET "+slotKey(6), "$-1\r\n")
	}
}

// An operator reassigns a slot while its owner is down, as redis-cli --cluster fix does. The old
// owner never serves it again.
func TestSlotReassignedWhileItsOwnerIsDown(t *testing.T) {
	g := newTestGroup(t, 3)
	key := slotKey(5)
	g.mute[0] = true
	for range 200 {
		g.advance(100 * time.Millisecond)
	}
	g.expect(1, "CONFIG SET cluster-require-full-coverage no", replyOK)
	g.expect(1, "CLUSTER DELSLOTS 5", replyOK)
	g.expect(1, "CLUSTER ADDSLOTS 5", replyOK)
	g.expect(1, "SET "+key+" new", replyOK)
	h := g.restart(0)
	h.expect(0, "SET "+key+" old", "")
	if h.node.Serving() {
		t.Error("it serves by the configuration of its previous boot")
	}
	g.unmute(0)
	for range 10 {
		g.advance(100 * time.Millisecond)
	}
	if got := h.take(0); got != "-MOVED 5 127.0.0.1:7002\r\n" {
		t.Errorf("it says %q", got)
	}
}

// A restart of any node, or of all at once, delays clients briefly but causes no error.
func TestClientsWaitForARestart(t *testing.T) {
	const moment = 400 * time.Millisecond
	for _, nodes := range [][]int{{0}, {1}, {2}, {0, 1, 2}} {
		g := newTestGroup(t, 3)
		for _, node := range nodes {
			g.mute[node] = true
		}
		for _, node := range nodes {
			g.restart(node)
		}
		for _, node := range nodes {
			g.unmute(node)
		}
		for _, node := range nodes {
			owned := g.nodes[node].node.Owned()
			slot, _ := owned.Next(0)
			g.nodes[node].send(0, request("GET", slotKey(int(slot))))
		}
		for range moment / (10 * time.Millisecond) {
			g.advance(10 * time.Millisecond)
		}
		for _, node := range nodes {
			if got := g.nodes[node].take(0); got != "$-1\r\n" {
				t.Errorf("after restarting %v: node %d replied %q", nodes, node, got)
			}
		}
	}
}
