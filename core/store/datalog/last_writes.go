package datalog

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// lastWrites maps each key to the position of its last write, so that a read can wait for that
// write to commit. Keys share hash buckets, so a key may appear to have been written later than it
// was. That is safe: the read only waits a little longer.
type lastWrites struct {
	// positions is nil until the first write.
	positions []uint64
	// all is the position of the last flush of a slot or of the whole shard, or of the last change
	// of the function libraries.
	all uint64
}

// writeBuckets is a power of two, and large compared with the number of uncommitted writes.
const writeBuckets = 1 << 14

// note records the keys that a mutation writes.
func (w *lastWrites) note(e *keyspace.Mutation, position uint64) {
	if w.positions == nil {
		w.positions = make([]uint64, writeBuckets)
	}
	switch e.Kind {
	case keyspace.FlushSlot, keyspace.FlushAll, keyspace.SwapDatabases,
		keyspace.SetLibraries, keyspace.PutLibrary, keyspace.DeleteLibrary:
		w.all = position // FCALL shows the libraries
		return
	case keyspace.Rename:
		w.positions[bucketOf(e, e.Value)] = position
	case keyspace.Copy:
		w.positions[bucketOf(e, e.Value)] = position
		return
	}
	w.positions[bucketOf(e, e.Key)] = position
}

// bucketOf returns the bucket of one of a mutation's keys. A name has the same bucket in all
// databases, because a command may use it in another database than its client has selected.
func bucketOf(e *keyspace.Mutation, key []byte) int {
	if e.Standalone {
		return bucket(slots.Of(key), key)
	}
	return bucket(e.Slot, key)
}

// of returns a position at or after the key's last write, or 0.
func (w *lastWrites) of(slot slots.Slot, key []byte) uint64 {
	if w.positions == nil {
		return w.all
	}
	return max(w.all, w.positions[bucket(slot, key)])
}

// bucket hashes only a key's slot, length and last bytes, because keys that share a hash tag
// usually differ at the end.
func bucket(slot slots.Slot, key []byte) int {
	hash := uint64(len(key))
	for _, b := range key[max(0, len(key)-8):] {
		hash = hash<<8 ^ hash>>56 ^ uint64(b)
	}
	return int((hash*0x9e3779b97f4a7c15>>50 ^ uint64(slot)) % writeBuckets)
}
