package keyspace

import (
	"fmt"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// Copies share their leaves until a leaf has maxSharers, and each can be changed or deleted alone.
func TestManyCopiesShareLeaves(t *testing.T) {
	const elements, copies = 1000, maxSharers + 2
	s, original := New(1), []byte("{k}")
	slot := slots.Of(original)
	name := func(i int) []byte { return fmt.Appendf(nil, "{k}%d", i) }
	digest := func(key []byte) uint64 {
		value, _ := s.Peek(slot, key)
		return value.digest(hashKey{})
	}
	add(s, string(original), PlainSet, 0, elements)
	size, want := s.Memory().Live, digest(original)
	for i := range copies {
		s.Apply(Mutation{Kind: Copy, Slot: slot, Key: original, Value: name(i)})
	}
	if each := s.Memory().Live / copies; each > size/10 {
		t.Errorf("a copy of %d bytes takes %d", size, each)
	}
	add(s, string(name(0)), PlainSet, elements, elements+100)
	s.Apply(Mutation{Kind: Delete, Slot: slot, Key: original})
	for i := 2; i < copies-1; i++ {
		s.Apply(Mutation{Kind: Delete, Slot: slot, Key: name(i)})
	}
	for s.Working() {
		s.Work()
	}
	if digest(name(0)) == want || digest(name(1)) != want || digest(name(copies-1)) != want {
		t.Error("a change of one copy is lost, or has changed another")
	}
	if err := s.Check(); err != nil {
		t.Error(err)
	}
}
