package redis

import (
	"slices"
	"time"
)

// entry is the value of one key. It is immutable.
type entry struct {
	value string
	// hash is the hash of value.
	hash uint64
	// expires is set if the key has a TTL.
	expires bool
	// low and high bound the deadline on the history's clock. The interval includes the error of
	// the server's clock.
	low, high time.Duration
}

// arena allocates worlds and entries in blocks, because they are numerous, small and short-lived. A
// nil arena allocates each one separately.
type arena struct {
	positions []*entry
	entries   []entry
}

// The block sizes of an arena.
const (
	positionsPerBlock = 512
	entriesPerBlock   = 64
)

// copy returns a copy of w.
func (m *arena) copy(w world) world {
	if m == nil || len(w) > positionsPerBlock {
		return slices.Clone(w)
	}
	if cap(m.positions)-len(m.positions) < len(w) {
		m.positions = make([]*entry, 0, positionsPerBlock)
	}
	start := len(m.positions)
	m.positions = append(m.positions, w...)
	return m.positions[start:len(m.positions):len(m.positions)]
}

// alloc returns a pointer to a copy of e.
func (m *arena) alloc(e entry) *entry {
	if m == nil {
		kept := e // &e would make e escape on every call
		return &kept
	}
	if len(m.entries) == 0 {
		m.entries = make([]entry, entriesPerBlock)
	}
	kept := &m.entries[0]
	m.entries = m.entries[1:]
	*kept = e
	return kept
}

// entry returns an entry without a deadline.
func (m *arena) entry(value string) *entry {
	return m.alloc(entry{value: value, hash: hashOf(value)})
}

func hashOf(value string) uint64 { return extendHash(0xcbf29ce484222325, value) } // FNV-1a

// extendHash returns the hash of a string with value appended, given the hash of the string.
func extendHash(hash uint64, value string) uint64 {
	for i := 0; i < len(value); i++ {
		hash = (hash ^ uint64(value[i])) * 0x100000001b3
	}
	return hash
}

// until returns a copy of e with the deadline d.
func (m *arena) until(e *entry, d interval) *entry {
	return m.alloc(entry{value: e.value, hash: e.hash, expires: true, low: d.Low, high: d.High})
}

// forever returns a copy of e without a deadline.
func (m *arena) forever(e *entry) *entry {
	return m.alloc(entry{value: e.value, hash: e.hash})
}

// withValue returns an entry with the given value and e's deadline. The entry e may be nil.
func (m *arena) withValue(e *entry, value string) *entry {
	next := entry{value: value, hash: hashOf(value)}
	if e != nil && e.expires {
		next.expires, next.low, next.high = true, e.low, e.high
	}
	return m.alloc(next)
}

// appended returns a copy of e with more appended to its value. The entry e may be nil.
func (m *arena) appended(e *entry, more string) *entry {
	if e == nil {
		return m.entry(more)
	}
	next := *e
	next.value, next.hash = e.value+more, extendHash(e.hash, more)
	return m.alloc(next)
}

func (e *entry) equal(other *entry) bool {
	if e == other || e == nil || other == nil {
		return e == other
	}
	return e.hash == other.hash && e.expires == other.expires && e.low == other.low && e.high == other.high && e.value == other.value
}

// world holds the value of each key in a partition, by position, with nil for a missing key. It is
// immutable.
type world []*entry

// with returns a world like w in which the key at pos holds e.
func (m *arena) with(w world, pos int, e *entry) world {
	if w[pos].equal(e) {
		return w
	}
	next := m.copy(w)
	next[pos] = e
	return next
}
