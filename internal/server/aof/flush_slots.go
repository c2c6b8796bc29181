package aof

import (
	"bytes"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Redis logs TRIMSLOTS, and Valkey CLUSTER FLUSHSLOT, to delete the keys of hash slots. The replay's
// keyspace is not divided by hash slot, so finding them takes a walk over all keys. A migration can
// log one such command for each slot. The replay therefore collects the slots, and deletes their
// keys when a command may use one of them, or at the end.

// trimSlots runs TRIMSLOTS RANGES. args are the number of ranges and their bounds.
func (r *replay) trimSlots(args [][]byte) error {
	if len(args)%2 == 0 {
		return errUnsupported
	}
	for bounds := range slices.Chunk(args[1:], 2) {
		if err := r.flushRange(bounds[0], bounds[1]); err != nil {
			return err
		}
	}
	return nil
}

// flushRange adds a range of slots to those whose keys are to be deleted.
func (r *replay) flushRange(first, last []byte) error {
	span, err := slots.ParseRange(string(first) + "-" + string(last))
	if err != nil {
		return err
	}
	r.flushed.AddRange(span)
	r.hasFlushed = true
	return nil
}

// isFlushed reports whether a key is in a slot that awaits its deletion.
func (r *replay) isFlushed(key []byte) bool { return r.flushed.Contains(slots.Of(key)) }

// deleteFlushed deletes the keys of the collected slots, in all databases.
func (r *replay) deleteFlushed() {
	if !r.hasFlushed {
		return
	}
	space := r.context.Space
	for number := range keyspace.MaxDatabases {
		database := space.DatabaseSlot(number)
		var keys [][]byte
		for key := range space.Keys(database, space.Len()) {
			if r.isFlushed(key) {
				keys = append(keys, bytes.Clone(key))
			}
		}
		for _, key := range keys {
			space.Apply(keyspace.Mutation{Kind: keyspace.Delete, Slot: database, Key: key})
		}
	}
	r.flushed, r.hasFlushed = slots.Set{}, false
}
