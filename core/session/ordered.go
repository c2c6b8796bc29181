package session

import "iter"

// ordered is a map that iterates in insertion order. Lookup, insertion and removal take amortized
// constant time. The zero value is an empty map.
type ordered[K comparable, V any] struct {
	// index is nil until there are more than unindexed entries, because most maps have one, and an
	// index would be most of their memory.
	index *orderedIndex[K]
	// entries are in insertion order, and include tombstones for removed keys. Invariant:
	// entries.len() <= 2*count+slack.
	entries paged[orderedEntry[K, V]]
	// first is a position before which there are only tombstones.
	first int
	// count is the number of keys.
	count int
}

// orderedIndex maps a key to base plus its position in the entries, modulo 2³². Its maps are never
// ranged over.
type orderedIndex[K comparable] struct {
	// byHash has no pointers, so it is small and the garbage collector skips it.
	byHash map[uint32]uint32
	// collided has the keys whose hash was taken. So a client gains nothing by choosing such keys.
	collided map[K]uint32
	// base is the number of leading tombstones that compaction has dropped.
	base uint32
}

func (x *orderedIndex[K]) add(key K, at int) {
	hash := hashOf(key)
	if _, taken := x.byHash[hash]; taken {
		x.collided[key] = x.base + uint32(at)
	} else {
		x.byHash[hash] = x.base + uint32(at)
	}
}

func (x *orderedIndex[K]) move(key K, to int) {
	if _, ok := x.collided[key]; ok {
		x.collided[key] = x.base + uint32(to)
	} else {
		x.byHash[hashOf(key)] = x.base + uint32(to)
	}
}

func (x *orderedIndex[K]) remove(key K) {
	if _, ok := x.collided[key]; ok {
		delete(x.collided, key)
	} else {
		delete(x.byHash, hashOf(key))
	}
}

// hashedBytes is how much of the end of a string hashOf reads.
const hashedBytes = 64

// hashOf hashes a session ID, or a string with FNV-1a.
func hashOf[K comparable](key K) uint32 {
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

type orderedEntry[K comparable, V any] struct {
	key     K
	value   V
	present bool
}

const (
	// slack is the number of tombstones that are always tolerated before compaction.
	slack = 16
	// unindexed is the most entries that are searched one by one.
	unindexed = 8
)

func (o *ordered[K, V]) len() int { return o.count }

// find returns the position of a key in entries.
func (o *ordered[K, V]) find(key K) (at int, ok bool) {
	if x := o.index; x != nil {
		number, ok := x.byHash[hashOf(key)]
		if !ok || o.entries.at(int(number-x.base)).key != key {
			number, ok = x.collided[key]
		}
		return int(number - x.base), ok
	}
	for at := range o.entries.len() {
		if e := o.entries.at(at); e.present && e.key == key {
			return at, true
		}
	}
	return 0, false
}

func (o *ordered[K, V]) get(key K) (value V, ok bool) {
	at, ok := o.find(key)
	if !ok {
		return value, false
	}
	return o.entries.at(at).value, true
}

func (o *ordered[K, V]) has(key K) bool {
	_, ok := o.find(key)
	return ok
}

// put sets the value of a key. An existing key keeps its position.
func (o *ordered[K, V]) put(key K, value V) {
	if at, ok := o.find(key); ok {
		o.entries.at(at).value = value
		return
	}
	o.add(key, value)
}

// add is put for a key that is not in the map.
func (o *ordered[K, V]) add(key K, value V) {
	if o.index == nil && o.entries.len() == unindexed {
		o.index = &orderedIndex[K]{byHash: map[uint32]uint32{}, collided: map[K]uint32{}}
		for at := range unindexed {
			if e := o.entries.at(at); e.present {
				o.index.add(e.key, at)
			}
		}
	}
	if o.index != nil {
		o.index.add(key, o.entries.len())
	}
	o.entries.append(orderedEntry[K, V]{key: key, value: value, present: true})
	o.count++
}

// remove removes a key and reports whether it was present.
func (o *ordered[K, V]) remove(key K) bool {
	at, ok := o.find(key)
	if !ok {
		return false
	}
	if o.index != nil {
		o.index.remove(key)
	}
	*o.entries.at(at) = orderedEntry[K, V]{}
	o.count--
	for o.first < o.entries.len() && !o.entries.at(o.first).present {
		o.first++
	}
	if o.entries.len() > 2*o.count+slack {
		o.compact()
	}
	return true
}

// compact drops the tombstones. Those at the front cost no update of the index.
func (o *ordered[K, V]) compact() {
	var left paged[orderedEntry[K, V]]
	o.index.base += uint32(o.first)
	for at := o.first; at < o.entries.len(); at++ {
		e := o.entries.at(at)
		if !e.present {
			continue
		}
		if at-o.first != left.len() {
			o.index.move(e.key, left.len())
		}
		left.append(*e)
	}
	o.entries, o.first = left, 0
	if o.count <= unindexed { // a Go map never shrinks
		o.index = nil
	}
}

// oldest returns the entry that was inserted first.
func (o *ordered[K, V]) oldest() (key K, value V, ok bool) {
	if o.first == o.entries.len() {
		return key, value, false
	}
	e := o.entries.at(o.first)
	return e.key, e.value, true
}

// all iterates over the entries, oldest first. The map must not be modified during the iteration.
func (o *ordered[K, V]) all() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for i := o.first; i < o.entries.len(); i++ {
			if e := o.entries.at(i); e.present && !yield(e.key, e.value) {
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
