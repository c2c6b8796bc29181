package keyspace

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// expireKeys deletes and returns the expired keys.
func expireKeys(s *Space, wall int64) (keys string) {
	for mutation := range s.Expirations(wall, 10) {
		keys += string(mutation.Key)
		s.Apply(mutation)
	}
	return keys
}

func TestHiddenKeysAreNotScannedOrExpired(t *testing.T) {
	s := New(1)
	s.Apply(set("a", "1", 1000))
	s.Apply(set("b", "1", 1000))
	var hidden slots.Set
	hidden.Add(slots.Of([]byte("a")))
	s.Hide(hidden)
	scanned := ""
	s.Scan(0, 10, func(key []byte, _ Value) { scanned += string(key) })
	if scanned != "b" || s.Visible() != 1 {
		t.Errorf("clients see %q, and a count of %d keys", scanned, s.Visible())
	}
	if keys := expireKeys(s, 2000); keys != "b" {
		t.Errorf("%q expire while a is hidden", keys)
	}
	if err := s.Check(); err != nil {
		t.Error(err)
	}
	s.Hide(slots.Set{})
	if keys := expireKeys(s, 2000+hiddenExpiryDelay+1); keys != "a" {
		t.Errorf("%q expire when none is hidden", keys)
	}
}

func TestAttachChangesKeysOnly(t *testing.T) {
	s := New(1)
	s.Apply(set("a", "1", 1000))
	detached := s.Detach()
	if s.Len() != 0 {
		t.Errorf("%d keys are left", s.Len())
	}
	s.Apply(set("b", "1", 0))
	eviction := Eviction{Policy: AllKeysLFU, Samples: 5}
	s.SetEviction(eviction)
	s.Hide(detached.Occupied())
	s.Attach(detached)
	if _, found := s.Peek(slots.Of([]byte("a")), []byte("a")); !found || s.Len() != 1 {
		t.Errorf("a is there: %t, of %d keys", found, s.Len())
	}
	if s.eviction != eviction || !s.access.byFrequency || s.Visible() != 0 {
		t.Errorf("Attach lost later settings: %+v, %d keys are visible", s.eviction, s.Visible())
	}
	if err := s.Check(); err != nil {
		t.Error(err)
	}
}
