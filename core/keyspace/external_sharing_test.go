package keyspace

import (
	"bytes"
	"testing"

	"github.com/ember-cluster/ember/core/random"
)

// Strings that share their memory after a Copy behave like strings that were set one by one.
func TestSharedStringsAgreeWithSeparateOnes(t *testing.T) {
	shared, separate, source, most := New(1), New(1), random.New(1), 0
	keys := [][]byte{[]byte("a"), []byte("b"), []byte("c"), []byte("d")}
	apply := func(e Mutation) {
		e.Standalone = true
		shared.Apply(e)
		separate.Apply(e)
	}
	for i := range 1500 {
		key, other := keys[source.IntN(len(keys))], keys[source.IntN(len(keys))]
		text := bytes.Repeat([]byte{byte(i)}, []int{0, 1, 100, sharedFrom, sharedFrom}[source.IntN(5)])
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
		most = max(most, len(shared.store.outside.sharers))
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
