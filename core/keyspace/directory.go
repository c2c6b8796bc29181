package keyspace

import "github.com/ember-cluster/ember/core/slots"

// directory maps each slot to the home buckets of its table, if that is a single segment. An empty
// slice means that the table must be consulted. The directory saves Prefetch a cache miss per key,
// because it fits in the CPU cache and the tables of all slots do not.
//
// A non-nil entry equals homeBuckets of the slot's table.
type directory [slots.Count][]bucket

// manyKeys is the number of keys at which most slots have a table.
const manyKeys = slots.Count

// updateDirectory records a change to a slot's table, and creates the directory once there are
// enough keys.
func (s *Space) updateDirectory(slot slots.Slot, t *table) {
	if s.directory == nil && s.population.keys >= s.directoryKeys {
		s.directory = &directory{}
	}
	s.directory.update(slot, t)
}

// update must be called after each change to a slot's table. t is nil if the table was removed.
func (d *directory) update(slot slots.Slot, t *table) {
	switch {
	case d == nil:
	case t == nil:
		d[slot] = nil
	default:
		d[slot] = t.homeBuckets()
	}
}

// bucket returns the home bucket of a hash, or nil if the directory does not have it.
func (d *directory) bucket(slot slots.Slot, hash uint64) *bucket {
	if homes := d[slot]; len(homes) > 0 {
		return &homes[homeOf(hash, len(homes))]
	}
	return nil
}

// homeBuckets returns a segment's home buckets. A segment that was split has none.
func (a *segment) homeBuckets() []bucket { return a.buckets[:a.homes:a.homes] }
