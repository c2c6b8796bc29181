package keyspace

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// Otherwise the floor would be cleared while a key that has just been imported is under it.
func TestPostponedKeyCountsOnceItIsVisible(t *testing.T) {
	s := New(1)
	s.Apply(set("a", "1", 1000))
	s.Apply(set("b", "1", 2500))
	var hidden slots.Set
	hidden.Add(slots.Of([]byte("a")))
	s.Hide(hidden)
	if expireKeys(s, 2000); s.MayHaveExpired(2000) {
		t.Error("a hidden key counts as expired")
	}
	s.Hide(slots.Set{})
	if !s.MayHaveExpired(2000) {
		t.Error("the visible key does not count as expired")
	}
	if err := s.Check(); err != nil {
		t.Error(err)
	}
	if keys := expireKeys(s, 2000); keys != "a" {
		t.Errorf("%q expire", keys)
	}
}
