package cluster

import (
	"github.com/ember-cluster/ember/core/keyspace"
	"github.com/ember-cluster/ember/core/slots"
)

// Invariant: the node knows which of its data are not safe yet. A read of a key would wait while
// the key's last write is not committed, and a rewrite is under way while the data log has a gap.
// Both are checked after each step, so that no read or crash has to fall into that short time.

// uncommittedKeys has the keys whose last write may not be committed.
type uncommittedKeys struct {
	// keys are in the order of their writes.
	keys [][]byte
	// offset is how much of the ledger keys covers.
	offset int
}

// checkUncommitted checks that a read would wait for each key that this step has written. Of the
// keys of earlier steps it checks only the oldest and the newest, to bound the cost.
func (d *driver) checkUncommitted() {
	m, u := d.monitor, &d.uncommitted
	from := u.offset
	u.offset = d.ledger.Len()
	if m == nil || d.facts.IsReplica() || d.data.loading {
		u.keys = nil
		return
	}
	for len(u.keys) > 0 && !m.mustWait(u.keys[0]) {
		u.keys = u.keys[1:]
	}
	fresh := len(u.keys)
	for _, mutation := range d.ledger.Mutations(from, u.offset) {
		if mutation.Kind == keyspace.Rename || mutation.Kind == keyspace.Copy {
			u.keys = append(u.keys, mutation.Value)
		}
		u.keys = append(u.keys, mutation.Key) // a flush has the empty key, which it changes too
	}
	for i, key := range u.keys {
		if (i == 0 || i >= fresh-1) && m.mustWait(key) && d.node.DataLog().LastWrite(key) == 0 {
			m.fail("committed reply", "would answer a read of %q at once, but its last write is not committed", key)
			return
		}
	}
}

// mustWait reports whether a reply that shows a key must wait for the disk or for replicas.
func (m *monitor) mustWait(key []byte) bool {
	w, log := m.writes.of(slots.Of(key), string(key)), m.disk.log
	if w.record > 0 && m.logOpen() && w.gaps == log.Gaps {
		if (w.count > m.clients.unsynced && log.Synced.Record < w.record) || (m.disk.failed && !m.logHas(w)) {
			return true
		}
	}
	needsReplicas := w.count > m.clients.unreplicated && w.term > 0 && w.term == m.now.term && !m.alone()
	return needsReplicas && !m.history.Committed(w.entry)
}

// checkGap checks that the node is closing the gap in its data log, if there is one.
func (d *driver) checkGap() {
	m := d.monitor
	if m == nil || !m.logOpen() || m.disk.failed || d.data.failure != nil {
		return
	}
	if v := &m.disk.log.Written; v.Gap && v.Record == d.node.DataLog().Last() && !d.node.Outdated() {
		m.fail("recoverable", "has no rewrite under way, but a restart would ignore its data log from a gap up to record %d",
			v.Record)
	}
}
