package session

import "iter"

// ordered is a map that iterates in insertion order. Lookup, insertion and removal take amortized
// constant time. The zero value is an empty map.
//
// The entries are linked by their positions, which count from 1 so that 0 means none. A removal
// therefore moves no other entry.
type ordered[K comparable, V any] struct {
	// index is nil until there are more than unindexed entries, because most maps have one, and an
	// index would be most of their memory.
	index *orderedIndex[K]
	// entries include the free ones. Invariant: entries.len() <= sparseness*(count+1).
	entries paged[orderedEntry[K, V]]
	// first and last are the oldest and the newest entry. free begins the chain of free entries.
	first, last, free uint32
	// count is the number of keys.
	count uint32
}

// orderedIndex maps a key to its position. Its maps are never ranged over.
type orderedIndex[K comparable] struct {
	// byHash has no pointers, so it is small and the garbage collector skips it.
	byHash map[uint32]uint32
	// collided has the keys whose hash was taken. So a client gains nothing by choosing such keys.
	collided map[K]uint32
}

func (x *orderedIndex[K]) add(key K, at uint32) {
	hash := hashOf(key)
	if x.byHash[hash] != 0 {
		x.collided[key] = at
	} else {
		x.byHash[hash] = at
	}
}

func (x *orderedIndex[K]) remove(key K, at uint32) {
	if hash := hashOf(key); x.byHash[hash] == at {
		delete(x.byHash, hash)
	} else {
		delete(x.collided, key)
	}
}

// hashedBytes is how much of the end of a string hashOf reads.
const hashedBytes = 64

// hashOf hashes a session, its ID, or a string with FNV-1a.
func hashOf[K comparable](key K) uint32 {
	hash := uint32(2166136261)
	switch key := any(key).(type) {
	case int64:
		return uint32(key)
	case *Session:
		return uint32(key.ID)
	case string:
		for i := max(len(key)-hashedBytes, 0); i < len(key); i++ {
			hash = (hash ^ uint32(key[i])) * 16777619
		}
	}
	return hash
}

type orderedEntry[K comparable, V any] struct {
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

func (o *ordered[K, V]) len() int { return int(o.count) }

func (o *ordered[K, V]) entry(at uint32) *orderedEntry[K, V] { return o.entries.at(int(at - 1)) }

// find returns the position of a key, or 0.
func (o *ordered[K, V]) find(key K) uint32 {
	if x := o.index; x != nil {
		if at := x.byHash[hashOf(key)]; at != 0 && o.entry(at).key == key {
			return at
		}
		return x.collided[key]
	}
	at := o.first
	for at != 0 && o.entry(at).key != key {
		at = o.entry(at).next
	}
	return at
}

func (o *ordered[K, V]) get(key K) (value V, ok bool) {
	at := o.find(key)
	if at == 0 {
		return value, false
	}
	return o.entry(at).value, true
}

func (o *ordered[K, V]) has(key K) bool { return o.find(key) != 0 }

// put sets the value of a key. An existing key keeps its position.
func (o *ordered[K, V]) put(key K, value V) {
	if at := o.find(key); at != 0 {
		o.entry(at).value = value
		return
	}
	o.add(key, value)
}

// add is put for a key that is not in the map.
func (o *ordered[K, V]) add(key K, value V) {
	if o.index == nil && o.count == unindexed {
		o.index = &orderedIndex[K]{byHash: map[uint32]uint32{}, collided: map[K]uint32{}}
		for at := o.first; at != 0; at = o.entry(at).next {
			o.index.add(o.entry(at).key, at)
		}
	}
	if o.free == 0 {
		o.entries.append(orderedEntry[K, V]{})
		o.free = uint32(o.entries.len())
	}
	at, e := o.free, o.entry(o.free)
	o.free = e.next
	*e = orderedEntry[K, V]{key: key, value: value}
	o.link(o.last, at)
	o.last = at
	o.count++
	if o.index != nil {
		o.index.add(key, at)
	}
}

// link makes two entries neighbors. A position of 0 stands for that end of the map.
func (o *ordered[K, V]) link(previous, next uint32) {
	if previous == 0 {
		o.first = next
	} else {
		o.entry(previous).next = next
	}
	if next == 0 {
		o.last = previous
	} else {
		o.entry(next).previous = previous
	}
}

// remove removes a key and reports whether it was present.
func (o *ordered[K, V]) remove(key K) bool {
	at := o.find(key)
	if at == 0 {
		return false
	}
	if o.index != nil {
		o.index.remove(key, at)
	}
	e := o.entry(at)
	o.link(e.previous, e.next)
	*e = orderedEntry[K, V]{next: o.free}
	o.free = at
	o.count--
	if o.entries.len()/sparseness > o.len() {
		o.rebuild()
	}
	return true
}

// rebuild drops the free entries. It also replaces the index, because a Go map never shrinks.
func (o *ordered[K, V]) rebuild() {
	var rebuilt ordered[K, V]
	for key, value := range o.all() {
		rebuilt.add(key, value)
	}
	*o = rebuilt
}

// oldest returns the entry that was inserted first.
func (o *ordered[K, V]) oldest() (key K, value V, ok bool) {
	if o.first == 0 {
		return key, value, false
	}
	e := o.entry(o.first)
	return e.key, e.value, true
}

// all iterates over the entries, oldest first. The map must not be modified during the iteration.
func (o *ordered[K, V]) all() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for at := o.first; at != 0; {
			e := o.entry(at)
			at = e.next
			if !yield(e.key, e.value) {
				return
			}
		}
	}
}

// keys returns a copy of the keys, oldest first.
func (o *ordered[K, V]) keys() []K {
	keys := make([]K, 0, o.len())
	for key := range o.all() {
		keys = append(keys, key)
	}
	return keys
}

// clear removes everything.
func (o *ordered[K, V]) clear() { *o = ordered[K, V]{} }
