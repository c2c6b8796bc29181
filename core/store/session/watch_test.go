package session

import "testing"

// FLUSHALL marks exactly the sessions that watch a key that existed.
func TestFlushMarksWatchersOfExistingKeys(t *testing.T) {
	for _, c := range []struct {
		present []bool // for each watched key
		marked  bool
	}{{[]bool{false, true}, true}, {[]bool{true, false}, true}, {[]bool{false, false}, false}, {nil, false}} {
		r, s := NewRegistry(outbox{}), &Session{ID: 1, Protocol: 3}
		r.Open(s)
		for i, present := range c.present {
			r.Watch(s, string(rune('a'+i)), present)
		}
		r.Flushed(func(string) bool { return true })
		if s.Transaction.Changed != c.marked {
			t.Errorf("watched keys present %v: marked %v", c.present, s.Transaction.Changed)
		}
	}
}
