package replies

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/store/keyspace"
)

// Invariant: a read of a key would wait while the key's last write is not committed. This is
// checked after each step, so that no read has to fall into that short time.

// uncommittedKeys has the keys whose last write may not be committed.
type uncommittedKeys struct {
	// keys are in the order of their writes.
	keys [][]byte
	// offset is how much of the ledger keys covers.
	offset int
}

// checkUncommitted checks that a read would wait for each key that this step has written. Of the
// keys of earlier steps it checks only the oldest and the newest, to bound the cost.
func (b *boot) checkUncommitted() {
	u := &b.uncommitted
	from := u.offset
	u.offset = b.Ledger.Len()
	if from == u.offset && len(u.keys) == 0 {
		return
	}
	if b.IsReplica() || b.Driver.Loads() {
		u.keys = nil
		return
	}
	for len(u.keys) > 0 && !b.mustWait(u.keys[0]) {
		u.keys = u.keys[1:]
	}
	fresh := len(u.keys)
	for _, mutation := range b.Ledger.Mutations(from, u.offset) {
		if mutation.Kind == keyspace.Rename || mutation.Kind == keyspace.Copy {
			u.keys = append(u.keys, mutation.Value)
		}
		u.keys = append(u.keys, mutation.Key) // a flush has the empty key, which it changes too
	}
	for i, key := range u.keys {
		if (i == 0 || i >= fresh-1) && b.mustWait(key) && b.DataLog().LastWrite(key) == 0 {
			b.Failf("committed reply", "would answer a read of %q at once, but its last write is not committed", key)
			return
		}
	}
}

// mustWait reports whether a reply that shows a key must wait for the disk or for replicas.
func (b *boot) mustWait(key []byte) bool {
	w, log := b.Writes.Of(slots.Of(key), string(key)), b.Disk.Log
	if w.Record > 0 && b.LogOpen() && w.Gaps == log.Gaps {
		if (w.Count > b.unsynced && log.Synced.Record < w.Record) || (b.Disk.Failed && !b.logHas(w)) {
			return true
		}
	}
	needsReplicas := w.Count > b.unreplicated && w.Term > 0 && w.Term == b.Now.Term && !b.Alone()
	return needsReplicas && !b.History.Committed(w.Entry)
}
