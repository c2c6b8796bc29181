package keyspace

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
)

// The floor relies on MayHaveExpired, so a key must count again as soon as it is released.
func TestPinnedKeyExpiresOnceItIsReleased(t *testing.T) {
	s := New(1)
	for _, key := range []string{"{a}pinned", "{a}other"} {
		s.Apply(Mutation{Kind: Set, Slot: slots.Of([]byte(key)), Key: []byte(key), Value: []byte("v"), ExpireAt: 10})
	}
	expire := func() {
		for mutation := range s.Expirations(20, 10) {
			s.Apply(mutation)
		}
	}
	s.Pin(func(_ slots.Slot, key []byte) bool { return string(key) == "{a}pinned" })
	expire()
	if s.Len() != 1 || s.MayHaveExpired(20) {
		t.Fatalf("%d keys are left, and one may have expired: %t", s.Len(), s.MayHaveExpired(20))
	}
	s.Pin(nil)
	if !s.MayHaveExpired(20) {
		t.Error("the released key does not count as expired")
	}
	expire()
	if s.Len() != 0 {
		t.Error("the released key is not deleted")
	}
}
