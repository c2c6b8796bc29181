package keyspace

import "github.com/ember-cluster/ember/core/slots"

// windowKeys is the number of keys that a window prefetches. Further keys work normally, without
// prefetching.
const windowKeys = 64

// window prefetches the keys of a batch of commands and caches their hashes. A cache miss costs
// more than the rest of a command, so the loads for the whole batch start before the first command
// runs. Each load's address depends on the previous load, so they proceed in passes over all keys:
//
//	Expect      hash the key
//	Prefetch    prefetch the slot's table, unless there are few keys
//	            prefetch the home bucket
//	            match the tag, and prefetch the entry
//	            do the same in the next bucket for keys that overflowed
//	            descend the trees of large collections (pathCache)
//	commands    run in order, without cache misses
//	EndWindow
//
// Most of these loads also miss the TLB, and the CPU cannot run far ahead of a page walk. A tight
// pass lets it overlap several walks.
//
// A key is recognized by its address, so callers must not move or modify its bytes. A key that is
// not recognized is hashed again. Results never depend on the window.
type window struct {
	keys  [windowKeys]expectedKey
	count int
	// elements lists the fields and members that will be looked up in some of the keys.
	elements []expectedElement
	// displaced lists the indexes of the keys that appear to have overflowed their homes.
	displaced      [windowKeys]uint8
	displacedCount int
	// next is the index after the furthest recognized key.
	next int
	// lengths has the lengthBit of each key, or is 0 until numberOfOther needs it. It spares most
	// searches for the keys that a script makes up.
	lengths uint64
	// moved has the bit of each slot in which a key has been added or removed during the window,
	// which invalidates the candidates of the slot's keys. Slots share bits; see slotBit.
	moved uint64
	// found caches the place of keys[foundKey-1], if foundKey is not 0, so that a read followed by
	// a write searches once. Adding or removing a key clears foundKey.
	found    place
	foundKey int
}

// expectedKey is a key in the window. It keeps the key's memory alive until the window ends.
type expectedKey struct {
	first  *byte
	length int
	slot   slots.Slot
	hash   uint64
	// home is the key's home bucket, or nil if there is none. If no tag there matches and the
	// bucket has overflowed, it is the next bucket instead. candidates is the set of its lanes with
	// the key's tag. Both are valid until window.moved has the slot.
	home       *bucket
	candidates lanes
}

// Expect announces that a key will be used before the next EndWindow. Until then the caller must
// not move or modify key's bytes. It must not call Apply between Expect and Prefetch.
func (s *Space) Expect(slot slots.Slot, key []byte) {
	w := &s.window
	if len(key) == 0 || w.count == windowKeys {
		return
	}
	k := &w.keys[w.count]
	k.first, k.length, k.slot, k.hash = &key[0], len(key), slot, s.store.hash(key)
	w.count++
}

// WindowFull reports whether Expect will ignore further keys until EndWindow.
func (s *Space) WindowFull() bool { return s.window.count == windowKeys }

// WindowRoom returns how many more keys Expect accepts until EndWindow.
func (s *Space) WindowRoom() int { return windowKeys - s.window.count }

// Prefetch prefetches the buckets and entries of the expected keys.
func (s *Space) Prefetch() {
	w := &s.window
	keys := w.keys[:w.count]
	if s.Len() >= s.store.scale.Of(manyKeys) {
		s.fetchTables(keys)
	}
	s.fetchBuckets(keys)
	s.findCandidates(keys)
	s.fetchEntries(keys)
	for _, i := range w.displaced[:w.displacedCount] {
		k := &keys[i]
		k.candidates = k.home.match(tagOf(k.hash))
		s.fetchEntries(keys[i : i+1])
	}
	if len(w.elements) > 0 {
		s.fetchElements()
	}
}

// manyKeys is the number of keys at which most slots have a table, and those leave the CPU cache.
const manyKeys = slots.Count

// fetchTables prefetches the tables of keys, and then the keys' segments in those that have a branch.
func (s *Space) fetchTables(keys []expectedKey) {
	for i := range keys {
		if t := s.tables[keys[i].slot]; t != nil {
			prefetchSegment(&t.segment)
		}
	}
	for i := range keys {
		if t := s.tables[keys[i].slot]; t != nil && t.branch != nil {
			prefetchSegment(t.branch.at(keys[i].hash))
		}
	}
}

// fetchBuckets prefetches the home buckets of keys whose tables are already in cache.
func (s *Space) fetchBuckets(keys []expectedKey) {
	for i := range keys {
		k := &keys[i]
		t := s.tables[k.slot]
		if t != nil && t.branch == nil { // the common case
			if home := t.home(k.hash); home < len(t.buckets) {
				k.home = &t.buckets[home]
				prefetchBucket(k.home)
			}
		} else if k.home = t.homeBucket(k.hash); k.home != nil {
			prefetchBucket(k.home)
		}
	}
}

// findCandidates finds the lanes that match each key's tag. If there are none and the home bucket
// has overflowed, it prefetches the next bucket.
func (s *Space) findCandidates(keys []expectedKey) {
	w := &s.window
	for i := range keys {
		k := &keys[i]
		if k.home == nil {
			continue
		}
		if k.candidates = k.home.match(tagOf(k.hash)); k.candidates != 0 {
			continue
		}
		if t := s.tables[k.slot]; k.home.overflow == 0 {
			prefetchSegment(&t.segment) // the key is missing, and likely to be added
		} else if k.home = t.secondBucket(k.hash); k.home != nil {
			prefetchBucket(k.home)
			w.displaced[w.displacedCount] = uint8(i)
			w.displacedCount++
		}
	}
}

// fetchEntries prefetches the entries in each key's candidate lanes.
func (s *Space) fetchEntries(keys []expectedKey) {
	for i := range keys {
		for rest := keys[i].candidates; rest != 0; rest = rest.rest() {
			prefetchEntry(s.store.arena.address(keys[i].home.references[rest.first()]))
		}
	}
}

// slotBit returns a slot's bit in window.moved.
func slotBit(slot slots.Slot) uint64 { return 1 << (slot % 64) }

// onTableChanged invalidates cached positions when a key is added to or removed from a slot.
func (w *window) onTableChanged(slot slots.Slot) { w.moved, w.foundKey = w.moved|slotBit(slot), 0 }

// onTablesChanged invalidates all cached positions.
func (w *window) onTablesChanged() { w.moved, w.foundKey = ^uint64(0), 0 }

// EndWindow forgets the expected keys.
func (s *Space) EndWindow() {
	w := &s.window
	clear(w.keys[:w.count])
	clear(w.elements)
	w.elements = w.elements[:0]
	w.count, w.displacedCount, w.next, w.moved, w.foundKey = 0, 0, 0, 0, 0
	w.lengths = 0
}

// find returns a key's hash and, if the key exists, its place.
func (s *Space) find(slot slots.Slot, key []byte) (hash uint64, at place, found bool) {
	w := &s.window
	number := w.next + 1
	if w.next < w.count && w.keys[w.next].is(key) { // keys are usually used in the expected order
		w.next++
	} else if w.foundKey != 0 && w.keys[w.foundKey-1].is(key) { // or repeatedly by one command
		return w.keys[w.foundKey-1].hash, w.found, true
	} else if number = w.numberOfOther(slot, key); number == 0 {
		hash = s.store.hash(key)
		at, found = s.tables[slot].find(&s.store, hash, key)
		return hash, at, found
	}
	if number == w.foundKey {
		return w.keys[number-1].hash, w.found, true
	}
	k := &w.keys[number-1]
	if w.moved&slotBit(k.slot) == 0 { // the candidates are still valid
		for rest := k.candidates; rest != 0; rest = rest.rest() {
			at = place{bucket: k.home, lane: rest.first()}
			if s.store.holds(*at.reference(), key) {
				w.found, w.foundKey = at, number
				return k.hash, at, true
			}
		}
	}
	if at, found = s.tables[slot].find(&s.store, k.hash, key); found {
		w.found, w.foundKey = at, number
	}
	return k.hash, at, found
}

// recentKeys is how many used keys the window still recognizes, because a command with several keys
// often returns to its first.
const recentKeys = 4

// numberOfOther searches the recent keys and all later keys of the window. It returns the key's
// index plus one, or 0 if it is not among them.
func (w *window) numberOfOther(slot slots.Slot, key []byte) int {
	if w.lengths == 0 {
		for i := range w.count {
			w.lengths |= lengthBit(w.keys[i].length)
		}
	}
	if w.lengths&lengthBit(len(key)) == 0 {
		return 0
	}
	for i := max(w.next-recentKeys, 0); i < w.count; i++ {
		if k := &w.keys[i]; k.is(key) && k.slot == slot {
			w.next = max(w.next, i+1)
			return i + 1
		}
	}
	return 0
}

func lengthBit(length int) uint64 { return 1 << (uint(length) % 64) }

// is reports whether key is the same slice as the expected key, which is never empty.
func (k *expectedKey) is(key []byte) bool { return k.length == len(key) && k.first == &key[0] }
