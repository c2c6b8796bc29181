package model

import (
	"strconv"
	"strings"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// In standalone mode several slots may have the same key, so the model adds the slot to the name of
// a key outside slot 0. The ordinary workload uses database 0, which no run swaps.

// Name returns the model's name for a key of standalone mode.
func Name(slot slots.Slot, key []byte) []byte {
	if slot == 0 {
		return key
	}
	return append([]byte("@"+strconv.Itoa(int(slot))+"/"), key...)
}

// Named returns a mutation with the model's names in place of its keys.
func Named(e *keyspace.Mutation) *keyspace.Mutation {
	if !e.Standalone || e.Kind == keyspace.FlushSlot {
		return e
	}
	named := *e
	named.Key = Name(e.Slot, e.Key)
	if e.Kind == keyspace.Rename || e.Kind == keyspace.Copy {
		named.Value = Name(e.Destination(), e.Value)
	}
	return &named
}

// InFirstDatabase reports whether a name is that of a key in database 0.
func InFirstDatabase(name string) bool { return !strings.HasPrefix(name, "@") }

// Changes reports whether a mutation with the model's names writes or deletes a key.
func Changes(e *keyspace.Mutation, name string) bool {
	switch e.Kind {
	case keyspace.FlushAll, keyspace.FlushSlot:
		return Flushes(e, name)
	case keyspace.Copy:
		return string(e.Value) == name
	case keyspace.Rename:
		return string(e.Key) == name || string(e.Value) == name
	}
	return string(e.Key) == name
}

// Flushes reports whether a FlushAll or FlushSlot deletes the key with the given name.
func Flushes(e *keyspace.Mutation, name string) bool {
	switch {
	case e.Kind == keyspace.FlushAll:
		return true
	case !e.Standalone:
		return slots.Of([]byte(name)) == e.Slot
	case e.Slot == 0:
		return InFirstDatabase(name)
	}
	return strings.HasPrefix(name, string(Name(e.Slot, nil)))
}
