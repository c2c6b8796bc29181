package keyspace

import (
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

// Floor returns the expiry floor in Unix milliseconds, or 0 if there is none. Every key and field
// with an earlier expiry time has expired, whatever the wall clock says, so the caller must not
// pass an earlier wall time to the Space. SetFloor changes the floor and FlushAll clears it.
func (s *Space) Floor() int64 { return s.expiry.floor }

// AppendFloor appends the encoded SetFloor that a copy of the whole Space begins with, if there is
// a floor.
func (s *Space) AppendFloor(dst []byte) []byte {
	if s.expiry.floor == 0 {
		return dst
	}
	return (&Mutation{Kind: SetFloor, ExpireAt: s.expiry.floor}).Append(dst)
}

// MayHaveExpired reports whether a key or field that is neither hidden nor pinned may have expired
// at the given wall time. If it returns false, none has.
func (s *Space) MayHaveExpired(wall int64) bool {
	s.restorePostponed()
	item, ok := s.expiry.earliest()
	return ok && item.at < wall
}

// postponedKey is a key whose active expiry was postponed because it was hidden or pinned.
type postponedKey struct {
	slot slots.Slot
	key  []byte
}

// restorePostponed returns the postponed keys that may expire again to their place in the expiry
// index.
func (s *Space) restorePostponed() {
	x := &s.expiry
	if len(x.postponedKeys) == 0 {
		return
	}
	if !x.released && x.postponedSlots.Intersect(s.hidden) == x.postponedSlots {
		return
	}
	x.postponedSlots = slots.Set{}
	x.released = false
	x.postponedKeys = slices.DeleteFunc(x.postponedKeys, func(p postponedKey) bool {
		if s.hidden.Contains(p.slot) {
			x.postponedSlots.Add(p.slot)
			return false
		}
		if s.Pinned(p.slot, p.key) {
			return false
		}
		if value, found := s.Peek(p.slot, p.key); found && value.header.hasExpiry() {
			i := s.store.arena.at(value.ref).heapIndex()
			x.fix(i, expiryItem{at: value.nextExpiry(), ref: value.ref, slot: p.slot})
		}
		return true
	})
	if len(x.postponedKeys) == 0 {
		x.postponedKeys = nil
	}
}
