package migration

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/ember-cluster/ember/core/store/keyspace"
)

// unlogged is a node without a data log, whose deletions of expired keys seal the open record.
type unlogged struct{ *end }

func (u unlogged) ExpireHidden() bool {
	u.sync()
	return true
}

func TestRemovalMayBecomeDurableDuringAdvance(test *testing.T) {
	withEnds(test, func(t *rapid.T, w *world, from, _ *end) {
		w.toggle()
		from.node = unlogged{from}
		from.Apply(&keyspace.Mutation{Kind: keyspace.Set, Slot: testSlot, Key: []byte("{k}sent")})
		from.Apply(&keyspace.Mutation{Kind: keyspace.Delete, Slot: testSlot, Key: []byte("{k}expired")})
		openSlot, _ := w.state.OpenSlotOf(testSlot)
		from.MigrateKeys(Clock{}, openSlot, [][]byte{tagged("sent")}, 0, func(error) {})
		from.transfers[0].phase = transferSending // as after the target's first answer
		from.Advance(Clock{})
		if !from.Departed(testSlot) {
			t.Fatal("the removal is not durable")
		}
		if from.Advance(Clock{}); from.Doubtful.Contains(testSlot) {
			t.Fatal("misses still wait after the next Advance")
		}
	})
}
