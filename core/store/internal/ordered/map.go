package ordered

import "iter"

// Key is what a Map can hash.
type Key interface{ int64 | string }

// Map is a map that iterates in insertion order. Lookup, insertion and removal take amortized
// constant time. The zero value is an empty map.
//
// The entries are linked by their positions, which count from 1 so that 0 means none. A removal
// therefore moves no other entry.
type Map[K Key, V any] struct {
	// index is nil until there are more than unindexed entries, because most maps have one, and an
	// index would be most of their memory.
	index *index[K]
	// entries include the free ones. Invariant: itemCount(entries) <= sparseness*(count+1).
	entries paged[entry[K, V]]
	// first and last are the oldest and the newest entry. free begins the chain of free entries.
	first, last, free uint32
	// count is the number of keys.
	count uint32
}

// index maps a key to its position. Its maps are never ranged over.
type index[K Key] struct {
	// byHash has no pointers, so it is small and the garbage collector skips it.
	byHash map[uint32]uint32
	// collided has the keys whose hash was taken. So a client gains nothing by choosing such keys.
	collided map[K]uint32
}

func addToIndex[K Key](x *index[K], key K, at uint32) {
	hash := hashOf(key)
	if x.byHash[hash] != 0 {
		x.collided[key] = at
	} else {
		x.byHash[hash] = at
	}
}

func removeFromIndex[K Key](x *index[K], key K, at uint32) {
	if hash := hashOf(key); x.byHash[hash] == at {
		delete(x.byHash, hash)
	} else {
		delete(x.collided, key)
	}
}

// hashedBytes is how much of the end of a string hashOf reads.
const hashedBytes = 64

// hashOf returns the lower half of a number, and hashes a string with FNV-1a.
func hashOf[K Key](key K) uint32 {
	hash := uint32(2166136261)
	switch key := any(key).(type) {
	case int64:
		return uint32(key)
	case string:
		for i := max(len(key)-hashedBytes, 0); i < len(key); i++ {
			hash = (hash ^ uint32(key[i])) * 16777619
		}
	}
	return hash
}

type entry[K Key, V any] struct {
	key            K
	value          V
	previous, next uint32
}

const (
	// sparseness is the number of entries for each key above which a map is rebuilt to free memory.
	// It is high because the node serves no client meanwhile.
	sparseness = 32
	// unindexed is the most entries that are searched one by one.
	unindexed = 8
)

// Len returns the number of keys.
func Len[K Key, V any](m *Map[K, V]) int { return int(m.count) }

func entryAt[K Key, V any](m *Map[K, V], at uint32) *entry[K, V] {
	return itemAt(&m.entries, int(at-1))
}

// find returns the position of a key, or 0.
func find[K Key, V any](m *Map[K, V], key K) uint32 {
	if x := m.index; x != nil {
		if at := x.byHash[hashOf(key)]; at != 0 && entryAt(m, at).key == key {
			return at
		}
		return x.collided[key]
	}
	at := m.first
	for at != 0 && entryAt(m, at).key != key {
		at = entryAt(m, at).next
	}
	return at
}

// Get returns the value of a key.
func Get[K Key, V any](m *Map[K, V], key K) (value V, ok bool) {
	at := find(m, key)
	if at == 0 {
		return value, false
	}
	return entryAt(m, at).value, true
}

// Has reports whether the map has a key.
func Has[K Key, V any](m *Map[K, V], key K) bool { return find(m, key) != 0 }

// Put sets the value of a key. An existing key keeps its position.
func Put[K Key, V any](m *Map[K, V], key K, value V) {
	if at := find(m, key); at != 0 {
		entryAt(m, at).value = value
		return
	}
	Add(m, key, value)
}

// Add is Put for a key that is not in the map.
func Add[K Key, V any](m *Map[K, V], key K, value V) {
	if m.index == nil && m.count == unindexed {
		m.index = &index[K]{byHash: map[uint32]uint32{}, collided: map[K]uint32{}}
		for at := m.first; at != 0; at = entryAt(m, at).next {
			addToIndex(m.index, entryAt(m, at).key, at)
		}
	}
	if m.free == 0 {
		appendItem(&m.entries, entry[K, V]{})
		m.free = uint32(itemCount(&m.entries))
	}
	at, e := m.free, entryAt(m, m.free)
	m.free = e.next
	*e = entry[K, V]{key: key, value: value}
	link(m, m.last, at)
	m.last = at
	m.count++
	if m.index != nil {
		addToIndex(m.index, key, at)
	}
}

// link makes two entries neighbors. A position of 0 stands for that end of the map.
func link[K Key, V any](m *Map[K, V], previous, next uint32) {
	if previous == 0 {
		m.first = next
	} else {
		entryAt(m, previous).next = next
	}
	if next == 0 {
		m.last = previous
	} else {
		entryAt(m, next).previous = previous
	}
}

// Remove removes a key and reports whether it was present.
func Remove[K Key, V any](m *Map[K, V], key K) bool {
	at := find(m, key)
	if at == 0 {
		return false
	}
	if m.index != nil {
		removeFromIndex(m.index, key, at)
	}
	e := entryAt(m, at)
	link(m, e.previous, e.next)
	*e = entry[K, V]{next: m.free}
	m.free = at
	m.count--
	if itemCount(&m.entries)/sparseness > Len(m) {
		rebuild(m)
	}
	return true
}

// rebuild drops the free entries. It also replaces the index, because a Go map never shrinks.
func rebuild[K Key, V any](m *Map[K, V]) {
	var rebuilt Map[K, V]
	for key, value := range All(m) {
		Add(&rebuilt, key, value)
	}
	*m = rebuilt
}

// Oldest returns the entry that was inserted first.
func Oldest[K Key, V any](m *Map[K, V]) (key K, value V, ok bool) {
	if m.first == 0 {
		return key, value, false
	}
	e := entryAt(m, m.first)
	return e.key, e.value, true
}

// All iterates over the entries, oldest first. The map must not be modified during the iteration.
func All[K Key, V any](m *Map[K, V]) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for at := m.first; at != 0; {
			e := entryAt(m, at)
			at = e.next
			if !yield(e.key, e.value) {
				return
			}
		}
	}
}

// Keys returns a copy of the keys, oldest first.
func Keys[K Key, V any](m *Map[K, V]) []K {
	keys := make([]K, 0, Len(m))
	for key := range All(m) {
		keys = append(keys, key)
	}
	return keys
}

// Clear removes everything.
func Clear[K Key, V any](m *Map[K, V]) { *m = Map[K, V]{} }
