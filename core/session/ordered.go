package session

import "iter"

// ordered is a map that iterates in insertion order. Lookup, insertion and removal take amortized
// constant time. The zero value is an empty map.
type ordered[K comparable, V any] struct {
	// index maps a key to its position in entries. It is never ranged over.
	index map[K]int
	// entries are in insertion order, and include tombstones for removed keys. Invariant:
	// len(entries) <= 2*len(index)+slack.
	entries []orderedEntry[K, V]
	// first is a position before which there are only tombstones.
	first int
}

type orderedEntry[K comparable, V any] struct {
	key     K
	value   V
	present bool
}

// slack is the number of tombstones that are always tolerated before compaction.
const slack = 16

func (o *ordered[K, V]) len() int { return len(o.index) }

func (o *ordered[K, V]) get(key K) (value V, ok bool) {
	at, ok := o.index[key]
	if !ok {
		return value, false
	}
	return o.entries[at].value, true
}

func (o *ordered[K, V]) has(key K) bool {
	_, ok := o.index[key]
	return ok
}

// put sets the value of a key. An existing key keeps its position.
func (o *ordered[K, V]) put(key K, value V) {
	if at, ok := o.index[key]; ok {
		o.entries[at].value = value
		return
	}
	if o.index == nil {
		o.index = map[K]int{}
	}
	o.index[key] = len(o.entries)
	o.entries = append(o.entries, orderedEntry[K, V]{key: key, value: value, present: true})
}

// remove removes a key and reports whether it was present.
func (o *ordered[K, V]) remove(key K) bool {
	at, ok := o.index[key]
	if !ok {
		return false
	}
	delete(o.index, key)
	o.entries[at] = orderedEntry[K, V]{}
	for o.first < len(o.entries) && !o.entries[o.first].present {
		o.first++
	}
	if len(o.entries) > 2*len(o.index)+slack {
		o.compact()
	}
	return true
}

func (o *ordered[K, V]) compact() {
	left := make([]orderedEntry[K, V], 0, len(o.index))
	for _, e := range o.entries[o.first:] {
		if e.present {
			o.index[e.key] = len(left)
			left = append(left, e)
		}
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
