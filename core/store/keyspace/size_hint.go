package keyspace

import "github.com/ember-cluster/ember/core/slots"

// sizeHint is the number of keys about to be loaded into an empty slot. Presizing the table avoids
// repeated growth, which saves a fifth to two fifths of the time to store the keys.
type sizeHint struct {
	slot slots.Slot
	keys int
	// everySlot is the number for any slot, while a dump is loaded.
	everySlot int
}

// maxEverySlot limits sizeHint.everySlot, and with it the work of ExpectKeys if the hint was wrong.
const maxEverySlot = 80

// ExpectKeys is a hint that about this many keys will be loaded, spread evenly over all slots. New
// tables are presized for their share, and those that outgrow that take larger steps. In standalone
// mode, one database may get all the keys. The caller must end the load with ExpectKeys(0),
// which shrinks the tables that received too few keys. It does not affect results.
func (s *Space) ExpectKeys(keys int) {
	if s.sizeHint.everySlot > 0 {
		s.window.onTablesChanged()
		for slot := slots.Slot(0); slot.Valid(); slot++ {
			if t := s.tables[slot]; t != nil && t.branch == nil && tooEmpty(t.count, t.homes) {
				s.tableBytes -= t.memory()
				t.resize(&s.store, &t.segment, 0, homesFor(t.count))
				s.tableBytes += t.memory()
			}
		}
	}
	s.sizeHint.everySlot = min(keys/slots.Count, maxEverySlot)
	s.store.expectedKeys = keys
	if !s.Standalone() {
		s.store.expectedKeys /= slots.Count
	}
}

// ExpectRun is a hint for loading a CopyCursor's page. Call it before applying mutations[next],
// when the rest of mutations will follow with nothing in between. If the mutation creates the first
// key of its slot, the table is presized for the keys that follow. It does not affect results.
func (s *Space) ExpectRun(mutations []Mutation, next int) {
	slot := mutations[next].Slot
	if s.tables[slot] != nil {
		return
	}
	s.sizeHint.slot, s.sizeHint.keys = slot, 0
	for i := next; i < len(mutations) && mutations[i].Kind == Set && mutations[i].Slot == slot; i++ {
		s.sizeHint.keys++
	}
}

// presize sizes a slot's new table according to the size hint, and clears the hint for one slot.
func (s *Space) presize(slot slots.Slot, t *table) {
	keys := s.sizeHint.everySlot
	if e := s.sizeHint; e.slot == slot && e.keys > 0 {
		keys = e.keys
	}
	if keys > 0 {
		homes := 1
		for tooFull(keys, homes) && homes < s.store.maxHomes {
			homes++
		}
		t.segment = segment{buckets: make([]bucket, homes), homes: homes}
		t.hold(t.segment.memory())
	}
	s.sizeHint.keys = 0
}

// grownHomes returns the number of homes to which a full segment grows. That is a quarter more, or
// up to twice as many if more keys are expected. A wrong hint thus never leaves it too empty.
func (s *store) grownHomes(a *segment, prefixLen uint) int {
	most := s.maxHomes * lanesPerBucket
	expected := homesFor(min(s.expectedKeys>>prefixLen, most))
	return max(a.homes+max(1, a.homes/4), min(expected, 2*a.homes, s.maxHomes))
}
