package keyspace

import (
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/step/marks"
)

// Flushing a slot and deleting a collection take constant time: the table or the tree is detached,
// and freed lazily. Freeing keeps up with any load, because each mutation frees more entries and
// nodes than it adds. Compaction pauses until all is freed, because it would encounter those
// blocks. Active expiry waits only for flushed entries that are in its index, and helps to free
// them.

const (
	// droppedPerMutation is the number of entries that each mutation frees on average.
	// A mutation adds at most one entry, so freeing keeps up. The number is small because a
	// migration applies hundreds of mutations in one Step while clients wait. Work frees the rest.
	droppedPerMutation = 2
	// garbagePerNode is the number of tree nodes that a mutation frees for each one that it adds.
	garbagePerNode = 2
	// droppedPerWork is the number of entries that one call of Work frees, in about 100 µs.
	droppedPerWork = 256
)

// dropped is a segment of a detached table. It is kept small, because the end of a migration adds
// thousands in one Step.
type dropped struct {
	*segment
	// from is the first bucket whose entries have not been freed.
	from int
}

func (s *Space) flushSlot(slot slots.Slot) {
	t := s.tables[slot]
	switch {
	case t == nil:
		return
	case t.count == s.Len() && s.tables[stagingSlot] == nil:
		// The floor stays, because a full sync or a rewrite may not have brought all keys yet.
		floor := s.expiry.floor
		s.reset()
		s.expiry.floor = floor
		return
	}
	s.window.onTablesChanged()
	s.bytes -= t.bytes
	s.count(slot, -t.count)
	s.droppedExpiring += int(t.expiring)
	s.expiry.allFieldsOnly -= s.expiry.fieldsOnly[slot]
	delete(s.expiry.fieldsOnly, slot)
	s.detach(slot)
	s.tableBytes += t.held()
	s.dropped = append(s.dropped, dropped{segment: &t.segment})
}

// detach removes a slot's table.
func (s *Space) detach(slot slots.Slot) {
	s.store.marks.Hit(marks.SlotEmptied)
	s.tableBytes -= s.tables[slot].memory()
	s.tables[slot] = nil
	if slot != stagingSlot {
		s.occupied.Remove(slot)
	}
}

// Working reports whether flushed slots or deleted collections await lazy freeing by Work.
func (s *Space) Working() bool { return len(s.dropped) > 0 || s.store.nodes.garbage.length > 0 }

// WorkIsUrgent reports whether Work should be called without pauses at the given wall time. That is
// so if active expiry waits for it, or if it frees collections, because a single mutation can
// delete any amount of those.
func (s *Space) WorkIsUrgent(wall int64) bool {
	next, expires := s.NextExpiry()
	return s.store.nodes.garbage.length > 0 || len(s.dropped) > 0 && expires && next <= wall
}

// Work does a bounded amount of lazy freeing. It affects only Memory and Expirations.
func (s *Space) Work() { s.freeDropped(droppedPerWork) }

// upkeep does one mutation's share of lazy freeing or compaction.
func (s *Space) upkeep() {
	switch {
	case s.Working():
		s.store.freeGarbage(garbagePerNode * s.store.nodes.added)
		s.store.nodes.added = 0
		if s.freedAhead -= droppedPerMutation; s.freedAhead < 0 {
			s.freedAhead = s.freeDropped(droppedPerMutation)
		}
	case s.store.arena.freed != 0:
		s.compactAfterMutation()
	}
}

// needsUpkeep reports whether upkeep has work. It is inlined, which saves most mutations a call.
func (s *Space) needsUpkeep() bool { return s.store.arena.freed != 0 || s.Working() }

// freeDropped frees about limit entries or tree nodes, always finishing a bucket. An empty bucket
// and a segment each count as one entry. It returns by how many entries it exceeded the limit.
func (s *Space) freeDropped(limit int) (excess int) {
	for ; limit > 0 && len(s.dropped) > 0; limit-- {
		last := len(s.dropped) - 1
		d := &s.dropped[last]
		if d.from < len(d.buckets) {
			limit -= max(1, s.freeBucket(&d.buckets[d.from])) - 1
			d.from++
			continue
		}
		finished := d.segment
		s.tableBytes -= finished.memory()
		*d = dropped{}
		s.dropped = s.dropped[:last]
		if finished.branch != nil {
			for i := range finished.branch {
				s.dropped = append(s.dropped, dropped{segment: &finished.branch[i]})
			}
		}
	}
	if len(s.dropped) == 0 {
		s.dropped = nil
	}
	limit = s.store.freeGarbage(limit)
	s.store.arena.evacuated = 0
	return max(-limit, 0)
}

// freeBucket frees the entries of a bucket and returns how many there were.
func (s *Space) freeBucket(b *bucket) int {
	s.store.prefetchEntries(b)
	freed := 0
	for used := b.used(); used != 0; used = used.rest() {
		ref := b.references[used.first()]
		if s.store.arena.at(ref).header().hasExpiry() {
			s.droppedExpiring--
		}
		s.forget(ref)
		freed++
	}
	return freed
}
