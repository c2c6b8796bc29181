package core

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
)

// openGroup returns a cluster with data logs in which slot 5 is open from node 0 to node 2.
func openGroup(t *testing.T, keys ...string) *testGroup {
	t.Helper()
	g := newTestGroupOf(t, 3, func() Options { return dataOptions(settings.FsyncEverySecond) })
	for _, words := range keys {
		if got := g.do(0, words); strings.HasPrefix(got, "-") {
			t.Fatalf("%s: %q", words, got)
		}
	}
	g.expect(2, "CLUSTER SETSLOT 5 IMPORTING "+nodeName(0), replyOK)
	g.expect(0, "CLUSTER SETSLOT 5 MIGRATING "+nodeName(2), replyOK)
	return g
}

// persistData makes all data logs durable, including the records that this causes.
func (g *testGroup) persistData() {
	g.t.Helper()
	for range 3 {
		for _, h := range g.nodes {
			h.persistData()
		}
		g.settle()
	}
}

// crash restarts a node, optionally without the newest records of its data log.
func (g *testGroup) crash(node, lost int) {
	g.t.Helper()
	data := g.nodes[node].data
	g.restart(node).load(data[:len(data)-lost])
	g.settle()
}

// deliver delivers one node's messages and no others.
func (g *testGroup) deliver(node int) {
	g.t.Helper()
	h := g.nodes[node]
	streams := h.streams
	h.streams = nil
	for i := range streams {
		g.stream(node, &streams[i])
	}
}

const toNode2 = "MIGRATE 127.0.0.1 7003 "

// Nor is it sent the expiry of a key. It would wait forever for the rest of that key, and never
// return the slot.
func TestSilentTargetGetsNoDeletion(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1 PX 20")
	h, target := g.nodes[0], g.nodes[2]
	h.send(0, request(strings.Fields(toNode2+key+" 0 300")...))
	for range 11 {
		h.clock.Now, h.clock.Wall = h.clock.Now+30*time.Millisecond, h.clock.Wall+30
		h.step(&DeadlineReached{})
		g.deliver(0)
		target.streams = nil // the answer is lost
	}
	if got := h.take(0); got != "-"+string(errMigrateReading)+"\r\n" {
		t.Errorf("it says %q", got)
	}
	if target.node.migration.Unresolved(5) {
		t.Error("the target waits for a key that the source reported as not sent")
	}
}

// A retransmission that arrives long after its transfer ended changes nothing.
func TestLateTransferIsIgnored(t *testing.T) {
	key := slotKey(5)
	g := openGroup(t, "SET "+key+" 1", "SET "+key+"2 2", "SET "+key+"3 3")
	g.expect(0, toNode2+key+"2 0 100", replyOK) // connects the two nodes
	source := g.nodes[0]
	source.send(0, request(strings.Fields(toNode2+key+" 0 100")...))
	late := slices.Clone(source.streams)
	for i := range late {
		late[i].Bytes = slices.Clone(late[i].Bytes)
	}
	g.persistData()
	if got := source.take(0); got != replyOK {
		t.Fatalf("it says %q", got)
	}
	g.expect(0, toNode2+key+"3 0 100", replyOK)
	g.expect(2, "ASKING", replyOK)
	g.expect(2, "DEL "+key, ":1\r\n")
	for i := range late {
		g.stream(0, &late[i])
	}
	if got := g.nodes[2].node.space.Count(5); got != 2 {
		t.Errorf("the target has %d keys", got)
	}
}

// The transaction is answered even if its node applies the migration's beginning and end at once.
func TestTransactionLearnsOfAMigrationThatItsNodeMissed(t *testing.T) {
	g := newTestGroup(t, 3)
	h := g.nodes[2]
	g.expect(2, "MULTI", replyOK)
	g.expect(2, "CLUSTER DELSLOTS 5", "+QUEUED\r\n")
	g.expect(2, "CLUSTER ADDSLOTS 5", "+QUEUED\r\n")
	// The node is cut off once it has sent its proposal.
	g.heard = func(from, _ int, _ []byte) { g.mute[2] = g.mute[2] || from == 2 }
	got := g.do(2, "EXEC")
	g.heard = nil
	g.do(0, "CLUSTER CANCELSLOTMIGRATIONS")
	g.unmute(2)
	for range 100 {
		g.advance(100 * time.Millisecond)
	}
	if got += h.take(0); got != "*2\r\n+OK\r\n-ERR The owner of the slots has kept them\r\n" {
		t.Errorf("it says %q", got)
	}
}
