package keyspace

import "github.com/ember-cluster/ember/core/slots"

// Pin sets the function that selects the pinned keys. Expirations skips them, even under the expiry
// floor. The caller must call Pin again whenever a key may have been released.
func (s *Space) Pin(pinned func(slot slots.Slot, key []byte) bool) {
	s.pinned = pinned
	s.expiry.released = true
}

// Pinned reports whether a key must count as present even after its expiry time; see Pin.
func (s *Space) Pinned(slot slots.Slot, key []byte) bool {
	return s.pinned != nil && s.pinned(slot, key)
}
