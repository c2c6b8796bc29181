package core

import (
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// libraryNamed returns a library with one function of the same name, which returns 1.
func libraryNamed(name string) string {
	return "#!lua name=" + name + "\nredis.register_function('" + name + "', function() return 1 end)"
}

// A node sends a library that it got as a replica on a stream that has carried its earlier ones.
func TestLibrariesFromAFormerPrimaryMigrate(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	for slot, name := range []string{"one", "two"} {
		g.expect(1, "CLUSTER FAILOVER", replyOK)
		g.awaitReply(1, "GET before", "$1\r\n1")
		g.nodes[1].send(0, request("FUNCTION", "LOAD", libraryNamed(name)))
		g.advance(300 * time.Millisecond)
		g.nodes[1].take(0)
		g.expect(0, "CLUSTER FAILOVER", replyOK)
		g.awaitReply(0, "GET before", "$1\r\n1")
		g.expect(0, "CLUSTER SETSLOT "+[]string{"5", "6"}[slot]+" NODE "+nodeName(2), replyOK)
		g.awaitReply(2, "FCALL "+name+" 1 "+slotKey(5), ":1\r\n")
	}
}

// A restarted primary logs a library from a migration only once it has an epoch of its own.
func TestARecoveringPrimaryDefersLibraries(t *testing.T) {
	g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncAlways) })
	g.mute[0] = true
	g.reload(0)
	n := g.nodes[0].node
	if n.scripts.ReceiveLibrary([]byte(libraryNamed("one")), n.State().Stamp()); len(n.Space().Libraries()) > 0 {
		t.Fatal("the library was stored under the old epoch")
	}
	g.unmute(0)
	g.awaitReply(0, "FCALL one 1 a", ":1\r\n")
	g.waitFor("the replica has the library", func() bool { return len(g.nodes[1].node.Space().Libraries()) > 0 })
}

// The target of an empty slot has the libraries on its disk before it owns the slot.
func TestAnEmptySlotWaitsForLibraries(t *testing.T) {
	g := openGroup(t)
	g.nodes[0].send(0, request("FUNCTION", "LOAD", libraryNamed("one")))
	g.nodes[0].take(0)
	g.slow = true
	g.expect(0, "CLUSTER SETSLOT 5 NODE "+nodeName(2), "")
	g.persistData()
	if got := g.nodes[0].take(0); got != replyOK {
		t.Fatalf("SETSLOT: %q", got)
	}
	g.expect(2, "FCALL one 1 "+slotKey(5), ":1\r\n")
}

// SETSLOT NODE fails if the target does not confirm the libraries, and can be repeated.
func TestSetSlotReportsASilentTarget(t *testing.T) {
	g := openGroup(t)
	g.nodes[0].send(0, request("FUNCTION", "LOAD", libraryNamed("one")))
	g.nodes[0].take(0)
	g.mute[2] = true
	g.awaitReply(0, "CLUSTER SETSLOT 5 NODE "+nodeName(2), "has not confirmed")
	g.unmute(2)
	g.crash(2, 0) // this ends the stream on which the messages were lost
	g.awaitReply(0, "CLUSTER SETSLOT 5 NODE "+nodeName(2), replyOK)
	g.awaitReply(2, "FCALL one 1 "+slotKey(5), ":1\r\n")
}

// The sender does not repeat a library, so a node keeps one that arrives while it loads.
func TestALoadingNodeDefersLibraries(t *testing.T) {
	g := openGroup(t)
	data := g.nodes[2].data
	h := g.restart(2)
	h.node.scripts.ReceiveLibrary([]byte(libraryNamed("one")), h.node.State().Stamp())
	h.load(data)
	g.awaitReply(2, "FCALL one 0", ":1\r\n")
}

// A replica keeps a library whose sender already knows that the replica is promoted.
func TestALibraryMayPrecedeThePromotion(t *testing.T) {
	g := newReplicatedGroup(t, testOptions)
	n := g.nodes[1].node
	stamp := n.State().Stamp()
	stamp.Version++
	n.scripts.ReceiveLibrary([]byte(libraryNamed("one")), stamp)
	g.expect(1, "CLUSTER FAILOVER TAKEOVER", replyOK)
	g.awaitReply(1, "FCALL one 1 a", ":1\r\n")
}

// Libraries that could not be sent to one node are still sent to another on a new stream.
func TestLibrariesFollowAFailedSend(t *testing.T) {
	g := openGroup(t)
	h, peer := g.nodes[0], g.nodes[2].node.ID()
	h.send(0, request("FUNCTION", "LOAD", libraryNamed("one")))
	h.node.scripts.SendLibraries(wire.NodeID{0xff}) // it has no address
	for stream := h.node.cluster.StreamTo(peer); stream != 0; stream = h.node.cluster.StreamTo(peer) {
		h.node.cluster.StreamClosed(stream)
	}
	if h.node.scripts.SendLibraries(peer); h.node.cluster.StreamTo(peer) == 0 {
		t.Error("the libraries were not sent")
	}
}
