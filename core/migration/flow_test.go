package migration

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// TestOutboundKeepsItsBytes writes to a stream that is acknowledged at intervals, and compares the
// buffer with what was written.
func TestOutboundKeepsItsBytes(t *testing.T) {
	source := rand.New(rand.NewPCG(1, 2))
	var o outbound
	var written []byte
	grown := 0
	for range 10_000 {
		chunk := make([]byte, source.IntN(100))
		for i := range chunk {
			chunk[i] = byte(source.Uint32())
		}
		before := cap(o.memory)
		o.bytes, written = append(o.bytes, chunk...), append(written, chunk...)
		if !o.received(o.acknowledged + uint64(source.IntN(len(o.bytes)+1))) {
			t.Fatal("an acknowledgement was rejected")
		}
		if cap(o.memory) != before {
			grown++
		}
		if want := written[o.acknowledged:]; !bytes.Equal(o.bytes, want) {
			t.Fatalf("%d bytes after %d are not what was written: want %d", len(o.bytes), o.acknowledged, len(want))
		}
	}
	if grown > 20 {
		t.Errorf("the stream has needed new memory %d times", grown)
	}
}

// An item stays open between steps, and a peer cannot acknowledge bytes of it, which were not sent.
func TestOpenItemIsNotAcknowledged(t *testing.T) {
	var o outbound
	o.begin(itemPagesEnd)
	o.begin(itemMutations)
	if o.received(itemHeader+1) || !o.received(itemHeader) {
		t.Error("the acknowledgements must end where the open item begins")
	}
}
