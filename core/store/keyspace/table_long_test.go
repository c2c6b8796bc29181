package keyspace

import (
	"testing"
)

// Growth must never stall a Step for a millisecond, so no mutation may move more than a few hundred
// entries.
func TestNoInsertionMovesManyKeys(t *testing.T) {
	s := New(1)
	const keys = 1_000_000
	key := make([]byte, 8)
	most, total := uint64(0), uint64(0)
	for i := range keys {
		for place := range 4 {
			key[place] = byte(i >> (8 * place))
		}
		before := s.store.touched
		s.Apply(Mutation{Kind: Set, Key: key}) // all into one slot
		moved := s.store.touched - before
		most, total = max(most, moved), total+moved
	}
	// The worst case is splitting a full segment.
	if limit := uint64(MaxTableHomes * lanesPerBucket); most > limit {
		t.Errorf("one mutation moved %d entries, want at most %d", most, limit)
	}
	if s.Count(0) != keys || total > 6*keys {
		t.Errorf("%d keys were moved %d times", s.Count(0), total)
	}
}
