package keyspace

import (
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
)

// Hide sets the slots whose keys clients must not see yet, such as those being imported. Scan and
// Visible skip them. So does Expirations, because the node that owns a slot decides when its keys
// expire.
func (s *Space) Hide(hidden slots.Set) {
	if hidden != s.hidden {
		s.hidden = hidden
		s.countVisible()
	}
}

// hiddenExpiryDelay is how long Expirations postpones an expired key that is hidden or pinned, in
// milliseconds. It bounds the delay of active expiry after that has ended.
const hiddenExpiryDelay = 1000

// Hidden returns the slots that are hidden.
func (s *Space) Hidden() slots.Set { return s.hidden }

// Hides reports whether a slot is hidden.
func (s *Space) Hides(slot slots.Slot) bool { return s.hidden.Contains(slot) }

// Visible returns the number of keys that are not hidden, expired ones included.
func (s *Space) Visible() int {
	if s.visible == nil {
		return s.Len()
	}
	return s.visible.keys
}

// RandomVisibleKey is RandomKey for the keys that are not hidden. There must be one.
func (s *Space) RandomVisibleKey(source *random.Stream) (slots.Slot, []byte) {
	if s.visible == nil {
		return s.RandomKey(source)
	}
	slot := s.visible.slotOf(source.IntN(s.visible.keys), s.visibleIn)
	return slot, s.RandomKeyIn(slot, source)
}

func (s *Space) visibleIn(slot slots.Slot) int {
	if s.Hides(slot) {
		return 0
	}
	return s.Count(slot)
}

// countVisible counts the visible keys again, after the hidden slots or all keys have changed.
func (s *Space) countVisible() {
	s.visible = nil
	if !s.hidden.Empty() {
		s.visible = s.populationOf(s.occupied.Subtract(s.hidden))
	}
}
