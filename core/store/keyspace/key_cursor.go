package keyspace

import (
	"bytes"
	"cmp"

	"github.com/ember-cluster/ember/core/slots"
)

// keyWalk iterates over the keys of some slots, slot by slot in hash order, while they change. At
// any time every possible key, existing or not, is either passed or ahead.
type keyWalk struct {
	space *Space
	slots slots.Set
	// slot is the current slot, or slots.Count at the end. All earlier slots are passed.
	slot slots.Slot
	// begun is set once a key of the slot has been passed. hash and key then identify the last such
	// key.
	begun bool
	hash  uint64
	key   []byte
	// walked is set once all keys of the slot are passed.
	walked bool
}

func (s *Space) walk(set slots.Set) keyWalk {
	w := keyWalk{space: s, slots: set}
	w.nextSlot(0)
	return w
}

// KeysWalked returns how many keys the cursors of the Space have visited in all. It measures the
// work of copies and snapshots.
func (s *Space) KeysWalked() uint64 { return s.walked }

// Done reports whether all keys have been passed.
func (w *keyWalk) Done() bool { return !w.slot.Valid() }

// Passed reports whether the walk has passed a key's position. The key need not exist.
func (w *keyWalk) Passed(slot slots.Slot, key []byte) bool {
	if slot != w.slot {
		return slot < w.slot && w.slots.Contains(slot)
	}
	return w.walked || w.begun && w.order(w.space.store.hash(key), key) <= 0
}

// order compares a key of the cursor's slot with the last one that was passed.
func (w *keyWalk) order(hash uint64, key []byte) int {
	return cmp.Or(cmp.Compare(hash, w.hash), bytes.Compare(key, w.key))
}

// visit continues within the current slot. It stops before a key if room returns false, and after a
// key if take returns false. The key and value are borrowed.
func (w *keyWalk) visit(room func() bool, take func(key []byte, value Value) bool) {
	s := &w.space.store
	t := w.space.tables[w.slot]
	if t == nil {
		w.walked = true
		return
	}
	from := uint64(0)
	if w.begun {
		from = w.hash
	}
	w.walked = s.walk(&t.segment, 0, from, func(e hashedRef) bool {
		key := s.key(e.ref)
		if w.begun && w.order(e.hash, key) <= 0 {
			return true
		}
		if !room() {
			return false
		}
		w.space.walked++
		w.begun, w.hash, w.key = true, e.hash, append(w.key[:0], key...)
		return take(key, s.value(e.ref))
	})
}

// nextSlot advances to the first non-empty slot of the walk at or after from.
func (w *keyWalk) nextSlot(from slots.Slot) {
	w.begun, w.walked = false, false
	for w.slot = slots.Count; from.Valid(); from++ {
		wanted, ok := w.slots.Next(from)
		if !ok {
			return
		}
		if from, ok = w.space.occupied.Next(wanted); !ok {
			return
		}
		if w.slots.Contains(from) {
			w.slot = from
			return
		}
	}
}

// KeyCursor iterates over the keys of some slots while they change.
type KeyCursor struct{ keyWalk }

// Walk returns a cursor over the keys of the given slots.
func (s *Space) Walk(set slots.Set) *KeyCursor { return &KeyCursor{s.walk(set)} }

// Slot returns the current slot, or slots.Count at the end.
func (c *KeyCursor) Slot() slots.Slot { return c.slot }

// Visit visits keys of the current slot, and advances to the next slot once it has visited them
// all. It stops before a key if room returns false, and after a key if take returns false. The key
// and value are borrowed.
func (c *KeyCursor) Visit(room func() bool, take func(key []byte, value Value) bool) {
	if c.visit(room, take); c.walked {
		c.nextSlot(c.slot + 1)
	}
}
