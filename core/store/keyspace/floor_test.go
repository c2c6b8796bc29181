package keyspace

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// A FlushSlot has the same effect on the floor whether or not other slots have keys.
func TestFlushSlotKeepsTheFloor(t *testing.T) {
	s, key := New(1), []byte("key")
	s.Apply(Mutation{Kind: SetFloor, ExpireAt: 7})
	s.Apply(Mutation{Kind: Set, Slot: slots.Of(key), Key: key})
	s.Apply(Mutation{Kind: FlushSlot, Slot: slots.Of(key)})
	if s.Floor() != 7 {
		t.Errorf("the floor is %d", s.Floor())
	}
}
