package keyspace

import (
	"strconv"
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// With small chunks, a few hundred keys trigger compaction, and the moved keys are unchanged.
func TestSmallChunksAreCompacted(t *testing.T) {
	s := New(1)
	s.SetChunkUnits(MinChunkUnits)
	slot := func(key string) slots.Slot { return slots.Of([]byte(key)) }
	key := func(i int) string { return "{k}" + strconv.Itoa(i) }
	for i := range 400 {
		s.Apply(Mutation{Kind: Set, Slot: slot(key(i)), Key: []byte(key(i)), Value: []byte("value of " + key(i)), ExpireAt: int64(1000 + i)})
	}
	for i := range 400 {
		if i%4 > 0 {
			s.Apply(Mutation{Kind: Delete, Slot: slot(key(i)), Key: []byte(key(i))})
		}
	}
	if len(s.store.arena.vacant) == 0 {
		t.Error("no chunk was released")
	}
	for i := 0; i < 400; i += 4 {
		value, found := s.Peek(slot(key(i)), []byte(key(i)))
		if text := string(value.Append(nil)); !found || text != "value of "+key(i) || value.ExpireAt() != int64(1000+i) {
			t.Errorf("%s is %q and expires at %d", key(i), text, value.ExpireAt())
		}
	}
}
