package model

import (
	"maps"

	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// KeyTable is which keys there are by the effects so far, and when each ends, in Unix milliseconds, 0 if it does not. It is kept
// by rules of its own, so that it can judge the keyspace. A collection stays in it that has lost its last element.
type KeyTable map[string]int64

// Keys returns the table of these contents.
func (c Contents) Keys() KeyTable {
	t := make(KeyTable, len(c))
	//unordered: a table comes of it
	for key, held := range c {
		t[key] = held.ExpireAt
	}
	return t
}

// Apply updates the table for one mutation.
func (t KeyTable) Apply(e *keyspace.Effect) {
	key := string(e.Key)
	switch e.Kind {
	case keyspace.Set:
		t[key] = e.ExpireAt
	case keyspace.Append, keyspace.Overwrite, keyspace.Add, keyspace.Insert, keyspace.ChangeStream:
		t[key] += 0 // the end stays
	case keyspace.Delete:
		delete(t, key)
	case keyspace.ExpireAt, keyspace.Persist:
		if t.Has(key) {
			t[key] = e.ExpireAt
		}
	case keyspace.FlushSlot:
		//unordered: what remains does not depend on the order
		maps.DeleteFunc(t, func(key string, _ int64) bool { return slots.Of([]byte(key)) == e.Slot })
	case keyspace.FlushAll:
		clear(t)
	}
}

// Has reports whether the table contains key.
func (t KeyTable) Has(key string) bool {
	_, there := t[key]
	return there
}

// Expired reports whether a key with this end counts as gone, though nothing may have removed it yet.
func Expired(end, wall int64) bool { return end != 0 && end < wall }
