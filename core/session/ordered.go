package session

import (
	"iter"
	"slices"
)

// ordered is a map that iterates in insertion order. Lookup, insertion and removal take amortized
// constant time. The zero value is an empty map.
type ordered[K comparable, V any] struct {
	// index maps a key to base plus its position in entries. It is never ranged over. It is nil
	// until there are more than unindexed entries, because most maps have one, and an index would
	// be most of their memory.
	index map[K]int
	// entries are in insertion order, and include tombstones for removed keys. Invariant:
	// len(entries) <= 2*count+slack.
	entries []orderedEntry[K, V]
	// first is a position before which there are only tombstones.
	first int
	// base is the number of leading tombstones that compaction has dropped.
	base int
	// count is the number of keys.
	count int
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
	if o.index != nil {
		at, ok = o.index[key]
		return at - o.base, ok
	}
	for at := range o.entries {
		if e := &o.entries[at]; e.present && e.key == key {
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
	return o.entries[at].value, true
}

func (o *ordered[K, V]) has(key K) bool {
	_, ok := o.find(key)
	return ok
}

// put sets the value of a key. An existing key keeps its position.
func (o *ordered[K, V]) put(key K, value V) {
	if at, ok := o.find(key); ok {
		o.entries[at].value = value
		return
	}
	o.add(key, value)
}

// add is put for a key that is not in the map.
func (o *ordered[K, V]) add(key K, value V) {
	if o.index == nil && len(o.entries) == unindexed {
		o.index = map[K]int{}
		for at, e := range o.entries {
			if e.present {
				o.index[e.key] = o.base + at
			}
		}
	}
	if o.index != nil {
		o.index[key] = o.base + len(o.entries)
	}
	if len(o.entries) == cap(o.entries) { // append would copy a long list many times
		o.entries = slices.Grow(o.entries, len(o.entries))
	}
	o.entries = append(o.entries, orderedEntry[K, V]{key: key, value: value, present: true})
	o.count++
}

// remove removes a key and reports whether it was present.
func (o *ordered[K, V]) remove(key K) bool {
	at, ok := o.find(key)
	if !ok {
		return false
	}
	delete(o.index, key)
	o.entries[at] = orderedEntry[K, V]{}
	o.count--
	for o.first < len(o.entries) && !o.entries[o.first].present {
		o.first++
	}
	if len(o.entries) > 2*o.count+slack {
		o.compact()
	}
	return true
}

// compact drops the tombstones. Those at the front cost no update of the index.
func (o *ordered[K, V]) compact() {
	left := make([]orderedEntry[K, V], 0, o.count)
	o.base += o.first
	for at, e := range o.entries[o.first:] {
		if !e.present {
			continue
		}
		if at != len(left) {
			o.index[e.key] = o.base + len(left)
		}
		left = append(left, e)
	}
	o.entries, o.first = left, 0
}

// oldest returns the entry that was inserted first.
func (o *ordered[K, V]) oldest() (key K, value V, ok bool) {
	if o.first == len(o.entries) {
		return key, value, false
	}
	e := &o.entries[o.first]
	return e.key, e.value, true
}

// all iterates over the entries, oldest first. The map must not be modified during the iteration.
func (o *ordered[K, V]) all() iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for i := o.first; i < len(o.entries); i++ {
			if e := &o.entries[i]; e.present && !yield(e.key, e.value) {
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
