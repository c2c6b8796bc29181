package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ember-cluster/ember/core"
	"github.com/ember-cluster/ember/core/wire"
)

// batchTest records the writes of a publishBatch, each as its stream and the first bytes of its payloads.
type batchTest struct {
	*testing.T
	publishBatch
	writes []string
}

func (b *batchTest) send(stream core.StreamID, data []byte) {
	write := fmt.Sprintf("%d:", stream)
	for len(data) > 0 {
		envelope, size, err := wire.Open(data, wire.MaxFrame)
		if size == 0 {
			b.Fatalf("a write has a damaged message: %v", err)
		}
		write += string(envelope.Payload[:1])
		data = data[size:]
	}
	b.writes = append(b.writes, write)
}

// emit passes a message that a reply follows, and then reuses its bytes as the node does.
func (b *batchTest) emit(kind wire.Kind, stream core.StreamID, payload string) {
	message := (&wire.Envelope{Kind: kind, Payload: []byte(payload)}).Append(nil)
	effects := []core.Effect{{Kind: core.SendStream, Stream: stream, Bytes: message}, {Kind: core.Reply}}
	if rest := b.sendLeading(effects, b.send); len(rest) != 1 {
		b.Fatalf("%d effects are left, want the reply", len(rest))
	}
	clear(message)
}

// publish runs a step that publishes each letter on the streams.
func (b *batchTest) publish(now time.Duration, letters string, streams ...core.StreamID) {
	for _, letter := range letters {
		for _, stream := range streams {
			b.emit(wire.KindPublish, stream, string(letter))
		}
	}
	b.sendDue(now, b.send)
}

func (b *batchTest) expect(writes ...string) {
	b.Helper()
	if !slices.Equal(b.writes, writes) {
		b.Errorf("wrote %q, want %q", b.writes, writes)
	}
	b.writes = nil
}

func TestFewPublishedMessagesLeaveWithTheirStep(t *testing.T) {
	b := batchTest{T: t}
	for now := range time.Duration(3) {
		b.publish(now, "ab", 1, 2, 3)
		b.expect("1:ab", "2:ab", "3:ab")
	}
	if b.deadline() != core.Never {
		t.Error("an empty batch has a deadline")
	}
}

func TestPublishedMessagesWaitAfterManyOthers(t *testing.T) {
	b := batchTest{T: t}
	b.publish(0, "abcd", 1)
	b.expect("1:abcd")
	b.publish(1, "e", 1)
	b.publish(publishDelay-1, "f", 1)
	b.expect()
	if b.deadline() != publishDelay {
		t.Errorf("the deadline is %v, want %v", b.deadline(), publishDelay)
	}
	b.sendDue(publishDelay, b.send)
	b.expect("1:ef")
	b.publish(publishDelay+1, "g", 1)
	b.expect("1:g")
}

func TestOtherMessagesTakePublishedOnesAlong(t *testing.T) {
	b := batchTest{T: t}
	b.sendAt = time.Hour
	b.publish(0, "ab", 1, 2)
	b.emit(wire.KindReplication, 1, "R")
	b.expect("1:abR", "2:ab")
	b.emit(wire.KindConsensus, 1, "C")
	b.expect("1:C")
	b.publish(0, "c", 1)
	b.emit(wire.KindPublish, 1, strings.Repeat("L", maxJoined))
	b.expect("1:c", "1:L")
}

func TestPublishBatchIsBounded(t *testing.T) {
	b := batchTest{T: t}
	for range maxPublishBatch / 1000 {
		b.emit(wire.KindPublish, 1, strings.Repeat("m", 1000))
	}
	if len(b.writes) == 0 || len(b.buffer) > maxPublishBatch {
		t.Errorf("%d bytes wait after %d writes", len(b.buffer), len(b.writes))
	}
}
