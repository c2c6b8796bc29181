package keyspace

import "github.com/ember-cluster/ember/core/slots"

// windowKeys is how many keys a window remembers; more are served as well, only not ahead of time.
const windowKeys = 64

// window remembers the hashes of keys that are about to be used. A load from memory takes longer than all else that a
// command does, so the loads for a window of commands are begun before the first is executed. Where each leads is known only
// when the one before has come, so they are begun in rounds over all keys:
//
//	Expect      its hash
//	Prefetch    its bucket is on its way: the directory tells where it is, or, as long as keys are few, its table, which is near then
//	            the bucket is near; its entry is on its way, by its tag
//	            the same with the next bucket, for those that are not in their homes
//	            down the trees of large collections (descents)
//	commands    in order; all is near
//	EndWindow
//
// Most of these loads lead to a page that the processor has not seen lately, and it goes on only a little way before it has found
// out where that is. In a round it looks for several at once.
//
// A key is recognised by where it lies in memory, so this works only while the callers leave their bytes as they are;
// what is not recognised is hashed again. Results never depend on it.
type window struct {
	keys  [windowKeys]expectedKey
	count int
	// elements are the fields and members that will be looked for in some of the keys.
	elements []expectedElement
	// displaced are the numbers of the keys that are not in their homes, as it seems.
	displaced      [windowKeys]uint8
	displacedCount int
	// next is the place of the key behind the one that was recognised last. Those before that one are not recognised any more.
	next int
	// moved says that a key has been added to a table, or taken from one, since the window began: candidates may be elsewhere.
	moved bool
	// found is where key number foundKey-1 was found, if foundKey is not 0: who looks before he writes searches once.
	// Invariant: no key has been added to a table since, or taken from one.
	found    place
	foundKey int
}

// expectedKey is a key of the window. It keeps the key's memory alive until the end of the window.
type expectedKey struct {
	first  *byte
	length int
	slot   slots.Slot
	hash   uint64
	// home is the bucket at which the search begins, nil if there is none, and candidates are those of its lanes that have the key's tag.
	// If it has no such lane, and keys that had no room there, home is the bucket behind it.
	// Both count until the window has moved.
	home       *bucket
	candidates lanes
}

// Expect announces that a key will be used before the next EndWindow. Until then the bytes of key must stay where and
// what they are, and nothing may be applied before Prefetch.
func (s *Space) Expect(slot slots.Slot, key []byte) {
	w := &s.window
	if len(key) == 0 || w.count == windowKeys {
		return
	}
	k := &w.keys[w.count]
	k.first, k.length, k.slot, k.hash = &key[0], len(key), slot, s.store.hash(key)
	w.count++
}

// WindowFull reports whether no further key will be remembered before the next EndWindow.
func (s *Space) WindowFull() bool { return s.window.count == windowKeys }

// WindowRoom returns how many further keys will be remembered before the next EndWindow.
func (s *Space) WindowRoom() int { return windowKeys - s.window.count }

// Prefetch has all that leads to the expected keys brought near, and their entries.
func (s *Space) Prefetch() {
	w := &s.window
	keys := w.keys[:w.count]
	if s.directory == nil {
		s.fetchBuckets(keys)
	} else {
		s.fetchByDirectory(keys)
	}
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

// fetchByDirectory has the buckets of expected keys brought near. Those of divided tables take two rounds more: the table, and the array
// that its fork has for the key.
func (s *Space) fetchByDirectory(keys []expectedKey) {
	var divided [windowKeys]uint8
	count := 0
	for i := range keys {
		k := &keys[i]
		if k.home = s.directory.bucket(k.slot, k.hash); k.home != nil {
			prefetchBucket(k.home)
		} else if t := s.tables[k.slot]; t != nil {
			prefetchArray(&t.array)
			divided[count] = uint8(i)
			count++
		}
	}
	for _, i := range divided[:count] {
		if t := s.tables[keys[i].slot]; t.fork != nil {
			prefetchArray(t.fork.at(keys[i].hash))
		}
	}
	for _, i := range divided[:count] {
		s.fetchBuckets(keys[i : i+1])
	}
}

// fetchBuckets has the buckets of expected keys brought near, once their tables are.
func (s *Space) fetchBuckets(keys []expectedKey) {
	for i := range keys {
		k := &keys[i]
		t := s.tables[k.slot]
		if t != nil && t.fork == nil { // as nearly all are
			if home := t.home(k.hash); home < len(t.buckets) {
				k.home = &t.buckets[home]
				prefetchBucket(k.home)
			}
		} else if k.home = t.homeBucket(k.hash); k.home != nil {
			prefetchBucket(k.home)
		}
	}
}

// findCandidates finds which lanes of their homes may have the expected keys. If there is none with a key's tag in its home, the next bucket is brought
// near instead.
func (s *Space) findCandidates(keys []expectedKey) {
	w := &s.window
	for i := range keys {
		k := &keys[i]
		if k.home == nil {
			continue
		}
		if k.candidates = k.home.match(tagOf(k.hash)); k.candidates != 0 || k.home.overflow == 0 {
			continue
		}
		if k.home = s.tables[k.slot].secondBucket(k.hash); k.home != nil {
			prefetchBucket(k.home)
			w.displaced[w.displacedCount] = uint8(i)
			w.displacedCount++
		}
	}
}

// fetchEntries has the entries brought near that may be those of expected keys.
func (s *Space) fetchEntries(keys []expectedKey) {
	for i := range keys {
		for rest := keys[i].candidates; rest != 0; rest = rest.rest() {
			prefetchEntry(s.store.arena.address(keys[i].home.references[rest.first()]))
		}
	}
}

// tablesChange tells that a key is added to a table, or taken from one.
func (w *window) tablesChange() { w.moved, w.foundKey = true, 0 }

// EndWindow forgets the expected keys.
func (s *Space) EndWindow() {
	w := &s.window
	clear(w.keys[:w.count])
	clear(w.elements)
	w.elements = w.elements[:0]
	w.count, w.displacedCount, w.next, w.moved, w.foundKey = 0, 0, 0, false, 0
}

// find returns the hash of a key and, if the key is there, its place.
func (s *Space) find(slot slots.Slot, key []byte) (hash uint64, at place, found bool) {
	w := &s.window
	number := w.next + 1
	if w.next < w.count && w.keys[w.next].is(key) { // keys are used in the order in which they were expected, or nearly so
		w.next++
	} else if w.foundKey != 0 && w.keys[w.foundKey-1].is(key) { // or several times by one command
		return w.keys[w.foundKey-1].hash, w.found, true
	} else if number = w.numberOfOther(key); number == 0 {
		hash = s.store.hash(key)
		at, found = s.tables[slot].find(&s.store, hash, key)
		return hash, at, found
	}
	if number == w.foundKey {
		return w.keys[number-1].hash, w.found, true
	}
	k := &w.keys[number-1]
	if !w.moved { // the key may still be where its tag was seen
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

// numberOfOther returns the number of an expected key that is not the next, from 1: that of the one before, which is used again, or of a later one. It is 0 if
// the key was not expected.
func (w *window) numberOfOther(key []byte) int {
	for i := max(w.next-1, 0); i < w.count; i++ {
		if w.keys[i].is(key) {
			w.next = i + 1
			return w.next
		}
	}
	return 0
}

// is reports whether this is the key that lies there. None is empty.
func (k *expectedKey) is(key []byte) bool { return k.length == len(key) && k.first == &key[0] }
