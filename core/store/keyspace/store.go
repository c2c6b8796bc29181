package keyspace

import (
	"bytes"
	"math"

	"github.com/ember-cluster/ember/core/step/marks"
)

// store owns the memory of all entries: their blocks and their external data.
type store struct {
	secret hashKey
	// hashBits masks every key's hash. Tests clear bits to force collisions.
	hashBits uint64
	// maxHomes is the largest size of a segment that can still be split; see SetTableHomes.
	maxHomes int
	// expectedKeys is the likely final size of each table during a load; see ExpectKeys.
	expectedKeys int
	arena        arena
	outside      externalTable
	collections
	// touched counts the entries moved or rehashed as a side effect of other operations. Tests use
	// it to measure work.
	touched uint64
	// marks counts rare paths; it may be nil.
	marks *marks.Set
	// scale is the value given to Space.SetScale.
	scale marks.Scale
}

func newStore(secret hashKey) store {
	return store{
		secret:   secret,
		hashBits: math.MaxUint64,
		maxHomes: MaxTableHomes,
		arena:    arena{limit: chunkUnits},

		collections: collections{collectionSizes: defaultSizes},
	}
}

// reset removes all entries.
func (s *store) reset() {
	fresh := arena{limit: s.arena.limit, allocated: s.arena.allocated}
	*s = store{
		secret: s.secret, hashBits: s.hashBits, maxHomes: s.maxHomes, arena: fresh, marks: s.marks, scale: s.scale,
		collections: collections{collectionSizes: s.collectionSizes}, outside: externalTable{allocated: s.outside.allocated},
	}
}

// hash returns the keyed hash of a key.
func (s *store) hash(key []byte) uint64 { return s.secret.sum(key) & s.hashBits }

// hashAt returns the keyed hash of an entry's key.
func (s *store) hashAt(ref reference) uint64 { return s.hash(s.key(ref)) }

// key returns an entry's key.
func (s *store) key(ref reference) []byte {
	h := s.arena.header(ref)
	if h.keyExternal() {
		return s.outside.at(s.arena.at(ref).index(h)).key
	}
	return s.arena.slice(ref, h.keyOffset(), h.keyLength())
}

// holds reports whether an entry has the given key.
func (s *store) holds(ref reference, key []byte) bool {
	h := s.arena.header(ref)
	if h.keyExternal() {
		return bytes.Equal(s.outside.at(s.arena.at(ref).index(h)).key, key)
	}
	return h.keyLength() == len(key) && string(s.arena.slice(ref, h.keyOffset(), len(key))) == string(key)
}

// value returns an entry's value, borrowed.
func (s *store) value(ref reference) Value {
	return Value{store: s, header: s.arena.header(ref), ref: ref}
}

// footprint returns the size in bytes of an entry's block, external data, tree nodes and expiry
// item.
func (s *store) footprint(ref reference) int64 {
	b := s.arena.at(ref)
	h := b.header()
	size := int64(h.units()) * unitBytes
	if h.hasExternal() {
		size += s.outside.at(b.index(h)).length()
	}
	if h.hasExpiry() {
		size += expiryItemBytes
	}
	if h.kind() != String {
		size += s.collectionBytes(b, h)
	}
	return size
}

// create allocates an entry with the given header and key. The caller writes the value and expiry
// time.
func (s *store) create(h header, key []byte) reference {
	ref := s.arena.allocate(h.units())
	b := s.arena.at(ref)
	b.setHeader(h)
	if h.hasExternal() {
		index := s.outside.add()
		b.setIndex(h, index)
		if h.keyExternal() {
			s.outside.setKey(index, key)
			return ref
		}
	}
	copy(b.inlineKey(h), key)
	return ref
}

// release frees an entry and everything that it owns.
func (s *store) release(ref reference) {
	b := s.arena.at(ref)
	h := b.header()
	if h.kind() != String {
		s.releaseCollection(b, h)
	}
	if h.hasExternal() {
		s.outside.release(b.index(h))
	}
	s.arena.free(ref, h.units())
}

// reshape changes an entry's header and moves its fields to match, reallocating the block if it is
// too small. If keep is set, it preserves as much of the value as fits. It returns the entry's new
// reference.
func (s *store) reshape(ref reference, to header, keep bool) reference {
	source := s.arena.at(ref)
	from := source.header()
	if from.withAccess(0) == to.withAccess(0) {
		source.setHeader(to)
		return ref
	}
	heapIndex, expireAt, index := 0, source.expireAt(from), s.reindex(source, from, to)
	if from.hasExpiry() {
		heapIndex = source.heapIndex()
	}
	before, after := from.units(), to.units()
	target := ref
	if after > before {
		target = s.arena.allocate(after)
		source = s.arena.at(ref)
	}
	kept := from.keyLength()
	if keep {
		kept += min(from.valueLength(), to.valueLength())
	}
	destination := s.arena.at(target)
	if target != ref || from.keyOffset() != to.keyOffset() {
		copy(within(destination, to.keyOffset(), kept), within(source, from.keyOffset(), kept))
	}
	destination.setHeader(to)
	if from.hasExpiry() && to.hasExpiry() {
		destination.setHeapIndex(heapIndex)
		destination.setExpireAt(expireAt)
	}
	if to.hasExternal() {
		destination.setIndex(to, index)
	}
	if target == ref {
		s.arena.shrink(ref, before, after)
	} else {
		s.arena.free(ref, before)
	}
	return target
}

// reindex allocates or frees an entry's external data for a change of header, and returns the
// external index, if any.
func (s *store) reindex(b block, from, to header) uint32 {
	switch {
	case from.hasExternal() && to.hasExternal():
		index := b.index(from)
		if to.encoding() != external {
			s.outside.dropValue(index)
		}
		return index
	case from.hasExternal():
		s.outside.release(b.index(from))
	case to.hasExternal():
		return s.outside.add()
	}
	return 0
}

// setText writes a string into an entry whose header already has the matching length.
func (s *store) setText(ref reference, h header, value []byte) {
	if h.encoding() == external {
		s.outside.setValue(s.arena.at(ref).index(h), value)
		return
	}
	copy(s.arena.slice(ref, h.valueOffset(), len(value)), value)
}
