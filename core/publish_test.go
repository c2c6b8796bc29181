package core

import (
	"net/netip"
	"testing"

	"github.com/ember-cluster/ember/core/wire"
)

// sealed returns a message from node 2 as it arrives on a stream.
func sealed(kind wire.Kind, payload []byte) []byte {
	envelope := wire.Envelope{Kind: kind, Cluster: wire.ClusterID{9}, Sender: wire.NodeID{2}, Boot: 1, Payload: payload}
	return envelope.Append(nil)
}

// A message goes to every other node once. A message from another node goes to the local
// subscribers and no further.
func TestPublishedMessagesCrossTheBus(t *testing.T) {
	h := bootTwoNodes(t, testOptions())
	h.open(1)
	h.do(1, "SUBSCRIBE news")
	h.expect(0, "PUBLISH news hello", ":1\r\n")
	if got, want := h.take(1), "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$5\r\nhello\r\n"; got != want {
		t.Fatalf("here: %q", got)
	}
	if len(h.streams) != 2 || h.streams[0].Kind != OpenStream || h.streams[0].To != peerAddress || h.streams[1].Kind != SendStream {
		t.Fatalf("effects: %v", h.streams)
	}
	envelope, _, err := wire.Open(h.streams[1].Bytes, wire.MaxFrame)
	if err != nil || envelope.Kind != wire.KindPublish {
		t.Fatalf("sent %v, %v", envelope, err)
	}
	h.streams = nil
	h.step(&StreamOpened{Stream: InboundStream, Peer: netip.MustParseAddrPort("127.0.0.1:40000")})
	data := sealed(wire.KindPublish, envelope.Payload)
	h.step(&StreamData{Stream: InboundStream, Bytes: data[:50]})
	h.step(&StreamData{Stream: InboundStream, Bytes: data[50:]})
	if got, want := h.take(1), "*3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$5\r\nhello\r\n"; got != want {
		t.Fatalf("from there: %q", got)
	}
	if len(h.streams) != 0 {
		t.Fatalf("sent on: %v", h.streams)
	}
}

func TestInvalidPublishIsDropped(t *testing.T) {
	h := bootTwoNodes(t, testOptions())
	h.step(&Datagram{From: peerAddress, Bytes: sealed(wire.KindPublish, []byte{0, 1, 'a'})})
	if h.node.Counters().Bus.UnknownKind != 1 {
		t.Error("a datagram was accepted as a message")
	}
	h.step(&StreamOpened{Stream: InboundStream, Peer: peerAddress})
	h.step(&StreamData{Stream: InboundStream, Bytes: sealed(wire.KindPublish, []byte{7})})
	if h.node.Counters().Bus.Unreadable != 1 || h.streams[len(h.streams)-1].Kind != CloseStream {
		t.Error("a malformed message was accepted")
	}
}

// SPUBLISH stays within the shard, which is one node here.
func TestShardMessagesStayInTheShard(t *testing.T) {
	options := testOptions()
	options.RequireFullCoverage = false
	h := bootTwoNodes(t, options)
	h.expect(0, "SPUBLISH bar x", ":0\r\n")
	h.expect(0, "SPUBLISH foo x", "-MOVED 12182 127.0.0.1:7002\r\n")
	h.expect(0, "SSUBSCRIBE foo", "-MOVED 12182 127.0.0.1:7002\r\n")
	h.expect(0, "SSUBSCRIBE foo bar", "-CROSSSLOT Keys in request don't hash to the same slot\r\n")
	if len(h.streams) != 0 {
		t.Errorf("sent: %v", h.streams)
	}
}

// Until its identity is durable, a node does not even forward published messages.
func TestNothingIsPublishedBeforeTheBootRecord(t *testing.T) {
	record := twoNodes(t)
	h := bootHarness(t, testOptions(), Recovered{Position: 7, Records: [][]byte{record.Append(nil)}})
	h.open(0)
	h.send(0, request("PUBLISH", "news", "hello"))
	if len(h.streams) != 0 || h.take(0) != "" {
		t.Fatalf("sent %v", h.streams)
	}
	h.persist()
	if got := h.take(0); got != ":0\r\n" {
		t.Fatalf("got %q", got)
	}
}

// subscribedReplica returns a shard whose replica's client 1 has sent a subscription.
func subscribedReplica(t *testing.T, subscription string) *testGroup {
	t.Helper()
	g := newReplicatedGroup(t, func() Options { return dataOptions("always") })
	g.nodes[1].open(1)
	g.nodes[1].do(1, subscription)
	return g
}

func TestMessageOnASupersededStreamIsDropped(t *testing.T) {
	g := subscribedReplica(t, "SUBSCRIBE news")
	sender, receiver := g.nodes[0], g.nodes[1]
	sender.do(0, "PUBLISH news first")
	delayed := sender.streams
	sender.streams = nil
	sender.node.cluster.Redial(receiver.node.ID())
	g.do(0, "PUBLISH news second")
	sender.streams = delayed
	g.do(0, "PUBLISH news third")
	g.reload(0)
	g.pass(1)
	g.do(0, "PUBLISH news restarted")
	expectPushed(t, g, request("message", "news", "second")+request("message", "news", "third")+request("message", "news", "restarted"))
	if dropped := receiver.node.Counters().Bus.PublishesOvertaken; dropped != 1 {
		t.Errorf("%d messages count as overtaken", dropped)
	}
}
