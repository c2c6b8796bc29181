package keyspace

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
)

// drawText draws a string of any encoding. Most are short.
func drawText(draws *random.Stream) []byte {
	if draws.IntN(10) == 0 {
		sizes := []int{0, 1, longPrefixFrom - 1, longPrefixFrom, maxShortText, maxShortText + 1, maxElementText - 10, maxElementText, maxElementText + 1}
		return bytes.Repeat([]byte{'x'}, sizes[draws.IntN(len(sizes))])
	}
	return fmt.Append(nil, []string{"", "-", "0", "item ", "item "}[draws.IntN(5)], draws.IntN(1<<draws.IntN(30)))
}

// Appending many elements or entries in one mutation gives the same data as appending each, in no
// more memory.
func TestAppendingManyMatchesAppendingEach(t *testing.T) {
	key := []byte("key")
	slot := slots.Of(key)
	for seed := range uint64(8) {
		draws, many, each := random.New(seed), New(1), New(1)
		if seed&2 != 0 {
			many.SetSmallCollections()
			each.SetSmallCollections()
		}
		both := func(e Mutation) { many.Apply(e); each.Apply(e) }
		e, count := Mutation{Kind: Insert, Slot: slot, Key: key}, 0
		if seed&1 != 0 {
			var change StreamChange
			// as a copy does
			change.State(StreamState{LastID: StreamID{Milliseconds: seed / 4 << 40}})
			e.Kind, e.Value = ChangeStream, change
			both(e)
		}
		for range 20 {
			all := e
			all.Value, all.Offset = nil, uint32(count)
			for range 1 + draws.IntN(600) {
				e.Value, e.Offset = AppendElement(nil, drawText(draws)), uint32(count)
				if count++; e.Kind == ChangeStream {
					e.Value = drawEntry(draws, count)
				}
				each.Apply(e)
				all.Value = append(all.Value, e.Value...)
			}
			if many.Apply(all); draws.IntN(4) == 0 { // shares the last leaf
				both(Mutation{Kind: Copy, Slot: slot, Key: key, Value: []byte("{key}copy")})
			}
			if err := many.Check(); err != nil || many.Digest() != each.Digest() {
				t.Fatalf("seed %d, %d rows: the digests differ, or %v", seed, count, err)
			}
		}
		if many.Bytes() > each.Bytes()+each.Bytes()/50 {
			t.Errorf("seed %d: %d bytes instead of %d", seed, many.Bytes(), each.Bytes())
		}
	}
}

// drawEntry draws a change that adds an entry, nearly always after the others and with their field.
func drawEntry(draws *random.Stream, number int) (change StreamChange) {
	id, field := StreamID{1 + uint64(number/300), uint64(number % 300)}, "field"
	switch draws.IntN(100) {
	case 0:
		id.Sequence /= 2
	case 1:
		field = "other"
	case 2:
		change.Group([]byte("group"), id, 1)
	}
	change.Entry(id, [][]byte{[]byte(field), drawText(draws)})
	return change
}

// A table that ExpectKeys has presized does not grow, and shrinks if its keys do not come.
func TestExpectKeysPresizesTables(t *testing.T) {
	s, set := New(1), func(s *Space, tag string, count int) *table {
		for i := range count {
			key := fmt.Appendf(nil, "{%s}%d", tag, i)
			s.Apply(Mutation{Kind: Set, Slot: slots.Of(key), Key: key})
		}
		return s.tables[slots.Of([]byte(tag))]
	}
	s.ExpectKeys(40 * slots.Count)
	first := set(s, "a", 1).homes
	if full := set(s, "b", 40).homes; first != full {
		t.Errorf("a table has grown from %d to %d buckets", first, full)
	}
	s.ExpectKeys(0)
	set(s, "c", 1)
	if err := s.Check(); err != nil {
		t.Error(err)
	}
}
