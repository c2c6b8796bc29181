// Package slotlock stores which slots a shard keeps from its clients, because a restore is filling
// them. The set is a staged value of the keyspace, so it is logged and replicated in order with the
// restored keys, and survives a restart or a failover as they do.
package slotlock

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// name names the staged value. It is a string with one bit for each slot, the lowest bit first, and
// exists only while a slot is locked.
var name = []byte("locked slots")

func bitmap(space *keyspace.Space) []byte {
	value, found := space.Staged(name)
	if !found || value.Type() != keyspace.String || value.Len() != slots.Count/8 {
		return nil
	}
	return value.Bytes(nil) // it is too long for an integer
}

// Any reports whether any slot is locked.
func Any(space *keyspace.Space) bool { return bitmap(space) != nil }

// Has reports whether a slot is locked.
func Has(space *keyspace.Space, slot slots.Slot) bool {
	bits := bitmap(space)
	return bits != nil && bits[slot/8]&(1<<(slot%8)) != 0
}

// Locked returns the locked slots.
func Locked(space *keyspace.Space) (locked slots.Set) {
	for i, bits := range bitmap(space) {
		for bit := range 8 {
			if bits&(1<<bit) != 0 {
				locked.Add(slots.Slot(8*i + bit))
			}
		}
	}
	return locked
}

// Set returns the mutation after which exactly the given slots are locked.
func Set(locked slots.Set) keyspace.Mutation {
	change := keyspace.Mutation{Kind: keyspace.Delete}
	if !locked.Empty() {
		change = keyspace.Mutation{Kind: keyspace.Set, Value: make([]byte, slots.Count/8)}
	}
	for slot, ok := locked.Next(0); ok; slot, ok = locked.Next(slot + 1) {
		change.Value[slot/8] |= 1 << (slot % 8)
	}
	return keyspace.StageOf(name, &change)
}
