package model

import (
	"maps"

	"github.com/ember-cluster/ember/core/keyspace"
)

// KeyTable maps the existing keys to their expiry times, in Unix milliseconds or 0. It is cheaper
// than Contents, but keeps a collection that has lost its last element.
type KeyTable map[string]int64

// Keys returns the key table of c.
func (c Contents) Keys() KeyTable {
	t := make(KeyTable, len(c))
	//unordered: the result is a map
	for key, held := range c {
		t[key] = held.ExpireAt
	}
	return t
}

// Apply updates the table for one mutation.
func (t KeyTable) Apply(e *keyspace.Mutation) {
	key := string(e.Key)
	switch e.Kind {
	case keyspace.Set:
		t[key] = e.ExpireAt
	case keyspace.Append, keyspace.Overwrite, keyspace.Add, keyspace.Insert, keyspace.ChangeStream:
		t[key] += 0 // keep the expiry time
	case keyspace.Delete:
		delete(t, key)
	case keyspace.ExpireAt, keyspace.Persist:
		if t.Has(key) {
			t[key] = e.ExpireAt
		}
	case keyspace.FlushSlot:
		//unordered: the remaining keys do not depend on the order
		maps.DeleteFunc(t, func(key string, _ int64) bool { return Flushes(e, key) })
	case keyspace.FlushAll:
		clear(t)
	}
}

// Has reports whether the table contains key.
func (t KeyTable) Has(key string) bool {
	_, there := t[key]
	return there
}

// Expired reports whether a key with the given expiry time has expired at the given wall time.
func Expired(expireAt, wall int64) bool { return expireAt != 0 && expireAt < wall }
