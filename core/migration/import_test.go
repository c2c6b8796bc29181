package migration

import (
	"testing"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

func TestDecodingMutationsDoesNotAllocate(t *testing.T) {
	var m Machine
	var body []byte
	for range 100 {
		body = (&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: []byte("k"), Value: []byte("v")}).Append(body)
	}
	if allocations := testing.AllocsPerRun(5, func() {
		if mutations, err := m.decodeMutations(body, func(*keyspace.Mutation) bool { return true }); err != nil || len(mutations) != 100 {
			t.Fatalf("%d mutations, %v", len(mutations), err)
		}
	}); allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
