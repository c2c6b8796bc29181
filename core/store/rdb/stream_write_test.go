package rdb

import (
	"testing"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

func TestPendingEntriesAreWrittenInSteps(t *testing.T) {
	pending := make([]keyspace.PendingEntry, 5000)
	for i := range pending {
		pending[i].ID.Milliseconds = uint64(i + 1)
	}
	var change keyspace.StreamChange
	change.State(keyspace.StreamState{})
	change.Group(nil, keyspace.StreamID{}, 0)
	change.Consumer(nil, nil, 0, 0)
	change.Pending(nil, nil, pending)
	space, key := keyspace.New(7), []byte("s")
	space.Apply(keyspace.Mutation{Kind: keyspace.ChangeStream, Slot: slots.Of(key), Key: key, Value: change})
	value, _ := space.Peek(slots.Of(key), key)
	const limit = 4 << 10
	var w streamWriter
	total := 0
	for part, done := []byte(nil), false; !done; total += len(part) {
		if part, done = w.appendStream(&Encoder{}, nil, value.Stream(), limit); len(part) > limit {
			t.Fatalf("one step wrote %d bytes", len(part))
		}
	}
	if least := len(pending) * (2*rawIDBytes + 9); total < least {
		t.Errorf("wrote %d bytes, want at least %d", total, least)
	}
}
