package migration

import (
	"testing"

	"github.com/ember-cluster/ember/core/keyspace"
)

func TestArrivingEffectsLeaveNoGarbage(t *testing.T) {
	var m Machine
	var body []byte
	for range 100 {
		body = (&keyspace.Effect{Kind: keyspace.Set, Slot: testSlot, Key: []byte("k"), Value: []byte("v")}).Append(body)
	}
	if allocations := testing.AllocsPerRun(5, func() {
		if effects, err := m.decodeEffects(body, func(*keyspace.Effect) bool { return true }); err != nil || len(effects) != 100 {
			t.Fatalf("%d effects, %v", len(effects), err)
		}
	}); allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
