package keyspace

import (
	"bytes"
	"iter"
	"math"

	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
	"github.com/ember-cluster/ember/core/store/internal/library"
)

// Space is the data of one node. It is not safe for concurrent use.
type Space struct {
	// tables holds each slot's table, or nil if the slot is empty. No table is empty. The last
	// one has the staged values.
	tables [stagingSlot + 1]*table
	// occupied is the set of slots that have a table.
	occupied slots.Set
	store    store
	expiry   expiryIndex
	window   window
	access   access
	sizeHint
	eviction Eviction
	// candidates is the eviction pool.
	candidates candidates
	population population
	// dropped holds the segments of flushed slots, whose entries await lazy freeing.
	dropped []dropped
	// droppedExpiring counts the entries in dropped that are still in the expiry index.
	droppedExpiring int
	// freedAhead counts the entries that mutations have freed beyond their share.
	freedAhead int
	// bytes is the total footprint of the entries in tables. tableBytes is the size of the tables,
	// including dropped ones.
	bytes, tableBytes int64
	// hidden is the set of slots that clients must not see; see Hide.
	hidden slots.Set
	// visible counts the keys of the other slots. It is nil while no slot is hidden.
	visible *population
	// pinned selects the keys that must not expire now, or is nil; see Pin.
	pinned func(slots.Slot, []byte) bool
	// cursors lists the open copy cursors, which Apply notifies of some mutations.
	cursors []*CopyCursor
	// walked is the result of KeysWalked.
	walked uint64
	// progress is that of the copy that the Space follows, or nil; see FollowCopy.
	progress *copyProgress
	// spareCursor is the cursor that CopyKey reuses, or nil.
	spareCursor *CopyCursor
	// beforeLargePage is the function given to BeforeLargePage, or nil.
	beforeLargePage func()
	// libraries holds the function libraries.
	libraries library.Set
	// labels says which copy of each slot the keys are.
	labels Labels
	// databases is the state of standalone mode.
	databases databases
	// oldest speeds up OldestPending.
	oldest oldestDeliveries
	// nextChecked is the slot at which checkEmpty continues.
	nextChecked slots.Slot
}

// New returns an empty Space. The seed determines the order of keys within a slot. It should be
// secret if clients are untrusted, and may differ between nodes.
func New(hashSeed uint64) *Space {
	source := random.New(hashSeed)
	s := &Space{store: newStore(hashKey{first: source.Uint64(), second: source.Uint64()})}
	s.expiry.store = &s.store
	s.access.random = random.Derive(hashSeed, "access")
	return s
}

// SetMarks sets the coverage counters for rare code paths. set may be nil.
func (s *Space) SetMarks(set *marks.Set) { s.store.marks = set }

// SetScale makes size thresholds small, for a simulation. The Space must be empty.
func (s *Space) SetScale(scale marks.Scale) {
	s.store.scale = scale
}

// Scale returns the value given to SetScale. It also applies to code that works on the Space.
func (s *Space) Scale() marks.Scale { return s.store.scale }

// SetTableHomes makes a table segment split when it needs more than the given number of home
// buckets, each of which holds about ten keys. The default and maximum is MaxTableHomes. Tests
// lower it to exercise splits with few keys. The Space must be empty. It does not affect results.
func (s *Space) SetTableHomes(homes int) { s.store.maxHomes = homes }

// SetChunkUnits sets the size of the arena's chunks in 16-byte units, from MinChunkUnits to the
// default, MaxChunkUnits. Tests lower it to exercise compaction with few keys. The Space must be
// empty. It does not affect results.
func (s *Space) SetChunkUnits(units int) { s.store.arena.limit = uint32(units) }

// SetSmallCollections makes collections become trees at about ten elements, with leaves of that
// size and four children per inner node. It is for tests. The Space must be empty. It affects no
// results except the order of unordered collections.
func (s *Space) SetSmallCollections() { s.store.collectionSizes = smallSizes }

// The bounds of SetChunkUnits.
const (
	MinChunkUnits = firstChunkUnits
	MaxChunkUnits = chunkUnits
)

// OnAllocation registers a function that is called with new memory for keys before it is used: each
// full-size arena chunk, and long values while a large dataset grows. The function may use the
// address, but must not access the content.
func (s *Space) OnAllocation(allocated func(chunk []byte)) {
	s.store.arena.allocated = allocated
	s.store.outside.allocated = allocated
}

// largePage is the smallest element for which the function given to BeforeLargePage is called.
const largePage = 16 << 20

// BeforeLargePage registers a function that is called before a CopyCursor allocates the page for an
// element that has at least 16 MiB and is at least an eighth of all data.
func (s *Space) BeforeLargePage(call func()) { s.beforeLargePage = call }

// Lookup returns the value of a key. It reports a key that has expired at the wall time, in Unix
// milliseconds, as absent. The slot's owner can detect that case with Expired or Peek, and should
// then delete the key with a mutation.
func (s *Space) Lookup(slot slots.Slot, key []byte, wall int64) (Value, bool) {
	value, ok := s.Peek(slot, key)
	if !ok || value.Expired(wall) {
		return Value{}, false
	}
	return value, true
}

// Expired reports whether a key is still stored but has expired.
func (s *Space) Expired(slot slots.Slot, key []byte, wall int64) bool {
	value, ok := s.Peek(slot, key)
	return ok && value.Expired(wall)
}

// Peek returns the value of a key, even if it has expired.
func (s *Space) Peek(slot slots.Slot, key []byte) (Value, bool) {
	_, p, found := s.find(slot, key)
	if !found {
		return Value{}, false
	}
	return s.store.value(*p.reference()), true
}

// Len returns the number of keys, expired ones included.
func (s *Space) Len() int { return s.population.keys }

// Volatile returns the number of keys that have an expiry time of their own.
func (s *Space) Volatile() int { return s.Expiring() - s.expiry.allFieldsOnly }

// Expiring returns the number of keys that have an expiry time, or a field with one.
func (s *Space) Expiring() int {
	expiring := s.expiry.size() - s.droppedExpiring
	if staged := s.tables[stagingSlot]; staged != nil {
		expiring -= int(staged.expiring)
	}
	return expiring
}

// HasExpiring reports whether a slot has a key or a hash field with an expiry time.
func (s *Space) HasExpiring(slot slots.Slot) bool {
	t := s.tables[slot]
	return t != nil && t.expiring > 0
}

// Count returns the number of keys of a slot, expired ones included.
func (s *Space) Count(slot slots.Slot) int {
	if t := s.tables[slot]; t != nil {
		return t.count
	}
	return 0
}

// SlotBytes returns a slot's share of Bytes.
func (s *Space) SlotBytes(slot slots.Slot) int64 {
	if t := s.tables[slot]; t != nil {
		return t.bytes
	}
	return 0
}

// Occupied returns the slots that hold a key.
func (s *Space) Occupied() slots.Set { return s.occupied }

// Bytes returns the memory used by keys and values: their blocks, external data and expiry items.
// It depends only on the content, not on history, except for the slack in large collections. Memory
// also covers tables and unused space.
func (s *Space) Bytes() int64 { return s.bytes }

// NextExpiry returns a wall time, in Unix milliseconds, before which Expirations yields nothing. It
// returns false if no key will ever expire. Expirations yields a key at that time, unless its slot
// was flushed or its expiry time was extended.
func (s *Space) NextExpiry() (wall int64, ok bool) {
	item, ok := s.expiry.earliest()
	// A key expires after the millisecond of its expiry time, so MaxInt64 never expires.
	if !ok || item.at == math.MaxInt64 {
		return 0, false
	}
	return item.at + 1, true
}

// Expirations implements active expiry. It yields a Delete for each expired key and a Remove for
// expired hash fields, in (time, slot, key) order. The caller must apply each mutation before it
// continues; otherwise the iteration stops. Unlike borrowed data, the mutation's key survives Apply
// and is valid until the next iteration.
//
// Expirations examines at most limit keys and fields, including keys whose expiry time turns out to
// have been extended, and those of flushed slots, which it frees first. More may remain if
// NextExpiry is then still at or before wall.
func (s *Space) Expirations(wall int64, limit int) iter.Seq[Mutation] {
	return func(yield func(Mutation) bool) {
		s.restorePostponed()
		var last []byte
		first, lastSlot := true, slots.Slot(0)
		lastFields := 0 // the number of fields in the previous key, if only some had expired
		for ; limit > 0; limit-- {
			item, ok := s.expiry.earliest()
			if !ok || item.at >= wall {
				return
			}
			if s.droppedExpiring > 0 { // the item may belong to a flushed slot
				limit -= s.freeDropped(1)
				continue
			}
			if item.slot == stagingSlot || s.hidden.Contains(item.slot) || s.Pinned(item.slot, s.store.key(item.ref)) {
				s.expiry.postpone(wall+hiddenExpiryDelay, s.hidden.Contains(item.slot))
				continue
			}
			if s.expiry.refreshFront() {
				continue
			}
			value, fields := s.store.value(item.ref), 0
			if value.HasFieldTimes() && !value.Expired(wall) {
				fields = value.Count()
			}
			key := s.store.key(item.ref)
			if !first && item.slot == lastSlot && bytes.Equal(key, last) && fields == lastFields {
				return
			}
			first, lastSlot, lastFields = false, item.slot, fields
			last = append(last[:0], key...)
			mutation := Mutation{Kind: Delete, Slot: item.slot, Key: last}
			if fields > 0 {
				mutation, _ = value.removeExpiredFields(item.slot, last, wall, limit)
				limit -= mutation.Elements() - 1
			}
			if !yield(mutation) {
				return
			}
		}
	}
}

// Libraries returns the function libraries as the Value of a SetLibraries. It is valid until they
// change.
func (s *Space) Libraries() []byte { return s.libraries.Encoded() }

// LibraryBytes returns the length of Libraries in constant time.
func (s *Space) LibraryBytes() int { return s.libraries.Size() }

// Detach moves all keys into a new Space and leaves s empty.
func (s *Space) Detach() *Space {
	detached := *s
	detached.expiry.store, detached.cursors = &detached.store, nil
	detached.libraries = library.NewSet(s.Libraries())
	s.reset()
	return &detached
}

// Attach replaces s's keys with those of a Space returned by Detach. s keeps its current time,
// eviction settings, hidden slots, pins and cursors.
func (s *Space) Attach(detached *Space) {
	access, eviction, hidden, cursors := s.access, s.eviction, s.hidden, s.cursors
	pinned := s.pinned
	*s = *detached
	s.expiry.store = &s.store
	s.access, s.eviction, s.hidden, s.cursors = access, eviction, hidden, cursors
	s.countVisible()
	s.Pin(pinned)
}
