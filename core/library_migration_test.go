package core

import (
	"testing"

	"github.com/ember-cluster/ember/core/store/settings"
	"github.com/ember-cluster/ember/core/wire"
)

// libraryNamed returns a library with one function of the same name, which returns 1.
func libraryNamed(name string) string {
	return "#!lua name=" + name + "\nredis.register_function('" + name + "', function() return 1 end)"
}

// A restarted primary logs a library from a migration only once it has an epoch of its own.
func TestARecoveringPrimaryDefersLibraries(t *testing.T) {
	g := newReplicatedGroup(t, func() Options { return dataOptions(settings.FsyncAlways) })
	g.mute[0] = true
	g.kill(0)
	n := g.nodes[0].node
	if n.scripts.ReceiveLibrary([]byte(libraryNamed("one")), n.State().Stamp()); len(n.Space().Libraries()) > 0 {
		t.Fatal("the library was stored under the old epoch")
	}
	g.unmute(0)
	g.awaitReply(0, "FCALL one 1 a", ":1\r\n")
	g.waitFor("the replica has the library", func() bool { return len(g.nodes[1].node.Space().Libraries()) > 0 })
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
