package tap

import (
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/replication"
	"github.com/ember-cluster/ember/core/resp"
	"github.com/ember-cluster/ember/core/wire"
)

func TestAStreamMayBeCutAnywhere(t *testing.T) {
	var stream []byte
	for _, frame := range [][]byte{
		{0, byte(Beacon), 7, 100, 42},       // whole: epoch, stamp, committed
		{1, 3, 1, 6},                        // the size of message 1
		{1, 1, 1, 0, byte(Page), 7, 101, 0}, // its first part
		{1, 2, 1, 1, 5, 2, 7, 42, 1, 'x'},   // its last part: sync, pages, after, last, data
	} {
		stream = (&wire.Envelope{Kind: wire.KindReplication, Boot: 3, Payload: frame}).Append(stream)
	}
	want := []Message{
		{Kind: Beacon, Boot: 3, Epoch: 7, Stamp: 100, Committed: 42},
		{Kind: Page, Boot: 3, Epoch: 7, Stamp: 101, SyncID: 5, Pages: 2, After: replication.Position{Epoch: 7, Number: 42}, Last: true},
	}
	for size := 1; size <= len(stream); size += 7 {
		var s Stream
		var got []Message
		for piece := range slices.Chunk(stream, size) {
			got = s.Feed(got, piece)
		}
		if !slices.Equal(got, want) {
			t.Fatalf("in pieces of %d bytes: %+v", size, got)
		}
	}
}

func TestPushesAreNotReplies(t *testing.T) {
	var c Connection
	var got []int64
	for piece := range slices.Chunk([]byte(":1\r\n>1\r\n:2\r\n:3\r\n"), 3) {
		c.Replies(piece, func(reply *resp.Value) { got = append(got, reply.Int) })
	}
	if !slices.Equal(got, []int64{1, 3}) {
		t.Errorf("got the replies %v", got)
	}
}
