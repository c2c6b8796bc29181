package core

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/internal/clients"
	"github.com/ember-cluster/ember/core/internal/publish"
	"github.com/ember-cluster/ember/core/step"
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
	g.kill(0)
	g.pass(1)
	g.do(0, "PUBLISH news restarted")
	expectPushed(t, g, request("message", "news", "second")+request("message", "news", "third")+request("message", "news", "restarted"))
	if dropped := receiver.node.Counters().Bus.PublishesOvertaken; dropped != 1 {
		t.Errorf("%d messages count as overtaken", dropped)
	}
}

// replicaWithDoubtedStream returns a shard, and the stream to the primary that its replica uses and doubts.
func replicaWithDoubtedStream(t *testing.T) (*testGroup, StreamID) {
	t.Helper()
	g := subscribedReplica(t, "SUBSCRIBE news")
	g.pass(2)
	primary, replica := g.nodes[0], g.nodes[1]
	primary.do(0, "PUBLISH news hello")
	// The replica doubts its streams once the primary has opened another.
	const other = InboundStream | 1000
	replica.step(&StreamOpened{Stream: other, Peer: peerAddress})
	replica.step(&StreamData{Stream: other, Bytes: primary.streams[0].Bytes})
	replica.step(&StreamClosed{Stream: other})
	return g, replica.node.cluster.StreamTo(primary.node.ID())
}

// A message on a new stream would overtake those that are still under way on the old one.
func TestPlannedFailoverKeepsADoubtedStream(t *testing.T) {
	g, before := replicaWithDoubtedStream(t)
	g.expect(1, "CLUSTER FAILOVER", "+OK\r\n")
	g.waitFor("the failover", func() bool { return g.isPrimary(1) })
	if after := g.nodes[1].node.cluster.StreamTo(g.nodes[0].node.ID()); after != before {
		t.Errorf("messages move from stream %d to %d", before, after)
	}
}

// The member may still publish on the stream that a new primary leaves.
func TestTakeoverGoesOnReadingADoubtedStream(t *testing.T) {
	g, before := replicaWithDoubtedStream(t)
	g.mute[0] = true
	g.waitFor("the failover", func() bool { return g.isPrimary(1) })
	if _, open := g.links[streamEnd{1, before}]; !open {
		t.Errorf("stream %d is closed", before)
	}
}

// subscribedGroup returns two nodes. Client 1 of node 1 has subscribed to "news".
func subscribedGroup(t *testing.T) *testGroup {
	g := newTestGroup(t, 2)
	g.nodes[1].open(1)
	g.nodes[1].do(1, "SUBSCRIBE news")
	return g
}

// publishAll publishes on node 0 without letting the nodes talk, and returns what a subscriber
// gets.
func publishAll(g *testGroup, messages ...string) (pushed string) {
	for _, message := range messages {
		g.nodes[0].send(0, request("PUBLISH", "news", message))
		pushed += request("message", "news", message)
	}
	return pushed
}

func numbered(size int) string {
	var b strings.Builder
	for i := 0; b.Len() < size; i++ {
		fmt.Fprint(&b, i, " ")
	}
	return b.String()[:size]
}

func expectPushed(t *testing.T, g *testGroup, want string) {
	t.Helper()
	if got := g.nodes[1].take(1); got != want {
		t.Errorf("the subscriber got %d bytes, want %d: %.60q", len(got), len(want), got)
	}
}

func TestLargeMessagesArriveInOrder(t *testing.T) {
	t.Parallel()
	g := subscribedGroup(t)
	want := publishAll(g, "first", numbered(3<<20), "second", numbered(publish.MaxWhole-6), numbered(publish.MaxWhole-5), "last")
	g.settle()
	expectPushed(t, g, want)
}

// Neither one large message nor a burst of smaller ones may overflow the queue of the stream.
func TestPublishingKeepsToItsWindow(t *testing.T) {
	t.Parallel()
	g := subscribedGroup(t)
	publishAll(g, numbered(publish.PartBytes))
	g.settle()
	g.nodes[1].take(1)
	for _, size := range []int{900 << 10, 3 << 20} {
		message := numbered(size)
		want, unacknowledged := publishAll(g, message, message, message, message), 0
		for _, effect := range g.nodes[0].streams {
			unacknowledged += len(effect.Bytes)
		}
		if unacknowledged > publish.Window+wire.MaxFrame {
			t.Errorf("%d bytes were sent without an acknowledgement", unacknowledged)
		}
		g.settle()
		expectPushed(t, g, want)
	}
}

func TestAMessageThatLacksAPartIsDropped(t *testing.T) {
	t.Parallel()
	g := subscribedGroup(t)
	publishAll(g, numbered(2<<20))
	want := publishAll(g, numbered(2<<20+1), "last")
	g.nodes[0].streams = g.nodes[0].streams[:len(g.nodes[0].streams)-1]
	g.settle()
	expectPushed(t, g, want)

	publishAll(g, numbered(2<<20))
	want = publishAll(g, "after a whole window was lost")
	g.nodes[0].streams = nil
	g.advance(publish.ProbeInterval)
	expectPushed(t, g, want)
}

// A node of an earlier version takes parts for ordinary shard messages and acknowledges nothing.
func TestSilentPeerGetsTheSmallMessages(t *testing.T) {
	h := bootTwoNodes(t, testOptions())
	h.send(0, request("PUBLISH", "news", numbered(2<<20))+request("PUBLISH", "news", "small"))
	h.clock.Now += publish.Timeout + time.Millisecond
	h.step(&DeadlineReached{})
	var last []byte
	for _, effect := range h.streams {
		if effect.Kind == step.SendStream && wire.KindOf(effect.Bytes) == wire.KindPublish {
			last = effect.Bytes[wire.Overhead:]
		}
	}
	if dropped := h.node.Counters().Bus.PublishesTooLarge; !strings.HasSuffix(string(last), "\x04newssmall") || dropped != 1 {
		t.Errorf("%d messages were dropped, and the last one sent is %.20q", dropped, last)
	}
}

func TestLargeShardMessagesReachTheReplica(t *testing.T) {
	t.Parallel()
	g := newReplicatedGroup(t, func() Options { return dataOptions("everysec") })
	g.nodes[1].open(1)
	for _, sent := range [][2]string{{"news", numbered(2 << 20)}, {publish.ControlChannel, "\x03\x01"}} {
		channel, message := sent[0], sent[1]
		g.nodes[1].send(1, request("SSUBSCRIBE", channel))
		g.nodes[1].take(1)
		g.nodes[0].send(0, request("SPUBLISH", channel, message))
		g.settle()
		expectPushed(t, g, request("smessage", channel, message))
		// its next command waits until it has read the push
		g.nodes[1].step(&ClientDrained{Client: 1})
	}
}

// A subscriber gets nothing but the end of a control message.
func FuzzPublishControl(f *testing.F) {
	const part, ack = 1, 3
	f.Add([]byte{part, 4, 4, 0, 0, 1, 'a', 'b'})
	f.Add([]byte{part, 3, 2, 1, 'a', 'b'})
	f.Add([]byte{ack, 9})
	f.Fuzz(func(t *testing.T, control []byte) {
		h := bootTwoNodes(t, testOptions())
		h.do(0, "PSUBSCRIBE *")
		payload := append(wire.AppendPrefixed([]byte{1}, []byte(publish.ControlChannel)), control...)
		h.step(&StreamOpened{Stream: InboundStream, Peer: peerAddress})
		h.step(&StreamData{Stream: InboundStream, Bytes: sealed(wire.KindPublish, payload)})
		got := h.take(0)
		for i := range len(control) + 1 {
			if got == "" || strings.HasSuffix(got, fmt.Sprintf("$%d\r\n%s\r\n", len(control)-i, control[i:])) {
				return
			}
		}
		t.Fatalf("%x yields %q", control, got)
	})
}

// The node limits the pushes queued after a parked reply. The driver limits what has been sent, and
// the node counts those overruns.
func TestSubscriberWithParkedReplyIsClosed(t *testing.T) {
	options := testOptions()
	options.Limits.ParkedReplies, options.Limits.ParkedPushes = 100, 1000
	h := openHarness(t, options)
	h.open(1)
	h.open(2)
	for _, client := range []ClientID{1, 2} {
		h.do(client, "HELLO 3")
		h.do(client, "SUBSCRIBE news")
	}
	h.send(1, request("CLUSTER", "DELSLOTS", "5"))
	for range 20 {
		h.do(0, "PUBLISH news "+strings.Repeat("x", 80))
	}
	if !h.closed[1] || h.closed[2] || h.node.Counters().OutputOverruns != 1 {
		t.Fatalf("closed: %v", h.closed)
	}
	h.expect(0, "PUBLISH news x", ":1\r\n")
	h.step(&ClientClosed{Client: 2, Overrun: true})
	if got := h.do(0, "INFO stats"); !strings.Contains(got, "client_output_buffer_limit_disconnections:2\r\n") {
		t.Errorf("INFO: %q", got)
	}
}

// A step sends at most clients.MaxFanOut pushes, plus those of one command. The remaining commands
// run in the next step.
func TestFanOutIsSpreadOverSteps(t *testing.T) {
	h := openHarness(t, testOptions())
	const subscribers = 300
	for client := range ClientID(subscribers) {
		h.open(client + 1)
		h.do(client+1, "SUBSCRIBE news")
	}
	h.send(0, strings.Repeat(request("PUBLISH", "news", "x"), 100)+request("PING"))
	first := strings.Count(h.replies[0], ":300\r\n")
	if first*subscribers < clients.MaxFanOut || first*subscribers > clients.MaxFanOut+subscribers {
		t.Fatalf("%d messages in one Step", first*subscribers)
	}
	steps := 0
	for ; h.node.NextDeadline() <= h.clock.Now; steps++ {
		h.step(&DeadlineReached{})
	}
	if got := h.take(0); got != strings.Repeat(":300\r\n", 100)+"+PONG\r\n" || steps != 2 {
		t.Fatalf("after %d more Steps: %d replies", steps, strings.Count(got, ":300"))
	}
	if got := strings.Count(h.take(7), "message"); got != 100 {
		t.Fatalf("a subscriber got %d messages", got)
	}
}
