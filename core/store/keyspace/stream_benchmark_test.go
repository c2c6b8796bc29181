package keyspace

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// streamOf returns a Space with one stream of the given length.
func streamOf(key []byte, entries int) *Space {
	s := New(1)
	for i := range entries {
		var c StreamChange
		id := StreamID{1_700_000_000_000 + uint64(i)/30, uint64(i) % 30}
		c.State(StreamState{LastID: id, Added: uint64(i + 1)})
		c.Entry(id, [][]byte{[]byte("field"), fmt.Appendf(nil, "v:%08d", i)})
		s.Apply(Mutation{Kind: ChangeStream, Slot: slots.Of(key), Key: key, Value: c})
	}
	return s
}

// BenchmarkStreams measures the cost per entry of adding, copying and bulk trimming.
func BenchmarkStreams(b *testing.B) {
	key, copied := []byte("s"), []byte("{s}2")
	b.Run("add", func(b *testing.B) { streamOf(key, b.N) })
	b.Run("copy", func(b *testing.B) {
		s := streamOf(key, b.N)
		b.ResetTimer()
		for cursor, more := []byte(nil), true; more; more = cursor != nil {
			value, _ := s.Peek(slots.Of(key), key)
			var page StreamChange
			page, cursor = value.Stream().StreamPage(nil, cursor, 64<<10)
			s.Apply(Mutation{Kind: ChangeStream, Slot: slots.Of(key), Key: copied, Value: page})
		}
	})
	b.Run("trim", func(b *testing.B) {
		s := streamOf(key, b.N)
		b.ResetTimer()
		var c StreamChange
		c.Trim(MaxStreamID)
		s.Apply(Mutation{Kind: ChangeStream, Slot: slots.Of(key), Key: key, Value: c})
	})
}
