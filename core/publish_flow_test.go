package core

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core/internal/publish"
	"github.com/ember-cluster/ember/core/step"
	"github.com/ember-cluster/ember/core/wire"
)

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
