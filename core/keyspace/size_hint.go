package keyspace

import "github.com/ember-cluster/ember/core/slots"

// sizeHint is the number of keys about to be loaded into an empty slot. Presizing the table avoids
// repeated growth, which otherwise takes a third of the loading time.
type sizeHint struct {
	slot slots.Slot
	keys int
}

// ExpectRun is a hint for loading a CopyCursor's page. Call it before applying mutations[next],
// when the rest of mutations will follow with nothing in between. If the mutation creates the first
// key of its slot, the table is presized for the keys that follow. It does not affect results.
func (s *Space) ExpectRun(mutations []Mutation, next int) {
	slot := mutations[next].Slot
	if s.tables[slot] != nil {
		return
	}
	s.sizeHint = sizeHint{slot: slot}
	for i := next; i < len(mutations) && mutations[i].Kind == Set && mutations[i].Slot == slot; i++ {
		s.sizeHint.keys++
	}
}

// presize sizes a slot's new table according to the size hint, and clears the hint.
func (s *Space) presize(slot slots.Slot, t *table) {
	if e := s.sizeHint; e.slot == slot && e.keys > 0 {
		homes := 1
		for tooFull(e.keys, homes) && homes < s.store.maxHomes {
			homes++
		}
		t.segment = segment{buckets: make([]bucket, homes), homes: homes}
		t.hold(t.segment.memory())
	}
	s.sizeHint = sizeHint{}
}
