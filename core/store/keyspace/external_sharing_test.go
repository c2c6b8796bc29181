package keyspace

import (
	"bytes"
	"slices"
	"testing"

	"github.com/ember-cluster/ember/core/random"
)

// Strings that share their memory after a Copy behave like strings that were set one by one, and a
// frozen text never changes.
func TestSharedStringsAgreeWithSeparateOnes(t *testing.T) {
	shared, separate, source, most := New(1), New(1), random.New(1), 0
	keys := [][]byte{[]byte("a"), []byte("b"), []byte("c"), []byte("d")}
	apply := func(e Mutation) {
		e.Standalone = true
		shared.Apply(e)
		separate.Apply(e)
	}
	var frozen, copies [][]byte
	for i := range 1500 {
		key, other := keys[source.IntN(len(keys))], keys[source.IntN(len(keys))]
		text := bytes.Repeat([]byte{byte(i)}, []int{0, 1, 100, sharedFrom, frozenFrom}[source.IntN(5)])
		switch kind := []MutationKind{Set, Append, Overwrite, Delete, Rename, ExpireAt, Copy, Copy, Copy}[source.IntN(9)]; kind {
		case Copy:
			if value, found := separate.Peek(0, key); found && !bytes.Equal(key, other) {
				separate.Apply(Mutation{Kind: Set, Standalone: true, Key: other, Value: value.Append(nil), ExpireAt: value.ExpireAt()})
				shared.Apply(directed(Copy, 0, key, 0, other))
			}
		case Rename:
			apply(Mutation{Kind: Rename, Key: key, Value: other})
		case ExpireAt:
			apply(Mutation{Kind: ExpireAt, Key: key, ExpireAt: int64(1 + i)})
		default:
			apply(Mutation{Kind: kind, Key: key, Value: text, Offset: uint32(source.IntN(3) * sharedFrom / 2)})
		}
		if shared.Digest() != separate.Digest() || shared.Bytes() != separate.Bytes() {
			t.Fatalf("step %d: the strings or their sizes differ", i)
		}
		if value, _ := shared.Peek(0, other); source.IntN(2) == 0 && value.Frozen() != nil {
			frozen = append(frozen, value.Frozen())
			copies = append(copies, value.Append(nil))
		}
		most = max(most, len(shared.store.outside.sharers))
	}
	if len(frozen) == 0 || !slices.EqualFunc(frozen, copies, bytes.Equal) {
		t.Errorf("one of %d frozen texts has changed", len(frozen))
	}
	if err := shared.Check(); err != nil {
		t.Error(err)
	}
	for _, key := range keys {
		apply(Mutation{Kind: Delete, Key: key})
	}
	if left := len(shared.store.outside.sharers); left > 0 || most < 2 {
		t.Errorf("%d buffers are still shared, and at most %d were", left, most)
	}
}

// Appending to a frozen string needs no copy while its buffer has room.
func TestFrozenStringGrowsInPlace(t *testing.T) {
	s, key := New(1), []byte("k")
	s.Apply(Mutation{Kind: Set, Key: key, Value: make([]byte, frozenFrom)})
	s.Apply(Mutation{Kind: Append, Key: key, Value: []byte("x")})
	before, _ := s.Peek(0, key)
	frozen := before.Frozen()
	s.Apply(Mutation{Kind: Append, Key: key, Value: []byte("y")})
	if after, _ := s.Peek(0, key); &after.text()[0] != &frozen[0] {
		t.Error("the string was copied")
	}
}
