package keyspace

import (
	"iter"

	"github.com/ember-cluster/ember/core/slots"
)

// A scan cursor is a position in the order of all keys: the slot, then the leading bits of the
// hash.
//
//	52       39 38                                 0
//	┌──────────┬────────────────────────────────────┐
//	│ slot     │ leading 39 bits of the hash        │    0 is the start, and also the end
//	└──────────┴────────────────────────────────────┘
//
// Keys whose cursors agree in the leading stopBits are always returned by the same call; see
// cursor_tag.go.
const (
	// CursorBits is the width of a cursor of SCAN, HSCAN, SSCAN and ZSCAN. Many clients store
	// cursors in a signed integer or, as in JavaScript and Lua, in a float64, which is exact only
	// up to 2⁵³.
	CursorBits   = 53
	slotBits     = 14
	positionBits = CursorBits - slotBits
	// restBits is the number of low hash bits that a cursor omits.
	restBits = hashWidth - positionBits
)

const _ = -uint(slots.Count - 1<<slotBits) // fails to compile unless slotBits matches slots.Count

// Scan visits keys from cursor on, including expired ones, and returns the next cursor, or 0 at the
// end. It visits at least one key if any remain, and exceeds limit only to finish the keys with the
// same position. Any number is a valid cursor: the next cursor is always greater or 0, so every
// scan terminates.
//
// A key that exists throughout the scan is visited exactly once. A key that is added or removed
// once during the scan is visited at most once. visit must not modify the Space.
func (s *Space) Scan(cursor uint64, limit int, visit func(key []byte, value Value)) (next uint64) {
	return s.scanSlots(cursor, limit, nil, visit)
}

// ScanMatching is like Scan, but in standalone mode scans only one database. It saves time by
// skipping most keys for which wanted is false, but counts them towards limit. wanted may be nil.
func (s *Space) ScanMatching(database int, cursor uint64, limit int, wanted func(key []byte) bool, visit func([]byte, Value)) uint64 {
	if s.Standalone() {
		return s.scanSlot(s.DatabaseSlot(database), cursor, limit, wanted, visit)
	}
	return s.scanSlots(cursor, limit, wanted, visit)
}

func (s *Space) scanSlots(cursor uint64, limit int, wanted func([]byte) bool, visit func([]byte, Value)) (next uint64) {
	if cursor>>CursorBits != 0 {
		return 0 // Scan never returns such a cursor
	}
	limit = max(limit, 1)
	from := cursor << restBits
	for slot := slots.Slot(cursor >> positionBits); ; {
		first := slot
		occupied, ok := s.occupied.Next(slot)
		if !ok {
			return 0
		}
		if slot = occupied; slot != first {
			from = 0
		}
		if s.hidden.Contains(slot) {
			if slot++; !slot.Valid() {
				return 0
			}
			from = 0
			continue
		}
		if limit == 0 {
			return makeCursor(slot, from)
		}
		var stopped bool
		if limit, from, stopped = s.store.scan(s.tables[slot], from, limit, stopShift+slotBits, wanted, visit); stopped {
			return makeCursor(slot, from)
		}
		if slot++; !slot.Valid() {
			return 0
		}
		from = 0
	}
}

func makeCursor(slot slots.Slot, hash uint64) uint64 {
	return uint64(slot)<<positionBits | hash>>restBits
}

// scan visits about limit keys of t whose hash is at least from. It returns the hash at which it
// stopped or, if it reached the end of the table, the unused part of limit. It stops only between
// hashes that differ in more than their low ignoredBits.
func (s *store) scan(
	t *table, from uint64, limit int, ignoredBits uint, wanted func([]byte) bool, visit func([]byte, Value),
) (left int, next uint64, stopped bool) {
	var position uint64
	s.walkSifted(&t.segment, 0, from, &sieve{wanted, &limit}, func(e hashedRef) bool {
		if limit == 0 && e.hash>>ignoredBits != position {
			next, stopped = e.hash, true
			return false
		}
		position = e.hash >> ignoredBits
		visit(s.key(e.ref), s.value(e.ref))
		limit = max(limit-1, 0)
		return true
	})
	return limit, next, stopped
}

// Keys iterates over up to limit keys of a slot in order, including expired ones. The Space must
// not be modified during the iteration.
func (s *Space) Keys(slot slots.Slot, limit int) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		t := s.tables[slot]
		if t == nil || limit <= 0 {
			return
		}
		s.store.walk(&t.segment, 0, 0, func(e hashedRef) bool {
			limit--
			return yield(s.store.key(e.ref)) && limit > 0
		})
	}
}
