package keyspace

import "github.com/ember-cluster/ember/core/slots"

// Hide sets the slots whose keys clients must not see yet, such as those being imported. Scan and
// Visible skip them. So does Expirations, because the node that owns a slot decides when its keys
// expire.
func (s *Space) Hide(hidden slots.Set) { s.hidden = hidden }

// hiddenExpiryDelay is how long Expirations postpones an expired key that is hidden or pinned, in
// milliseconds. It bounds the delay of active expiry after that has ended.
const hiddenExpiryDelay = 1000

// Hidden returns the slots that are hidden.
func (s *Space) Hidden() slots.Set { return s.hidden }

// Hides reports whether a slot is hidden.
func (s *Space) Hides(slot slots.Slot) bool { return s.hidden.Contains(slot) }

// Visible returns the number of keys that are not hidden, expired ones included.
func (s *Space) Visible() int {
	visible := s.Len()
	if s.hidden.Empty() {
		return visible
	}
	hidden := s.hidden.Intersect(s.occupied)
	for slot, ok := hidden.Next(0); ok; slot, ok = hidden.Next(slot + 1) {
		visible -= s.Count(slot)
	}
	return visible
}
