package keyspace

import "github.com/ember-cluster/ember/core/slots"

// Memory is a breakdown of a Space's memory usage, in bytes.
type Memory struct {
	// Live is the size of all live blocks. Arena is the size of the chunks that contain them.
	Live, Arena int64
	// Outside is the capacity of the long keys and values stored outside the arena.
	Outside int64
	// Tables is the size of the slots' hash tables.
	Tables int64
	// Expiry is the size of the expiry index.
	Expiry int64
	// Parts is the size of the table that locates the tree nodes of large collections.
	Parts int64
}

// Used returns Total minus the free space in the arena.
func (m Memory) Used() int64 { return m.Live + m.Outside + m.Tables + m.Expiry + m.Parts }

// Total returns all memory held by the Space.
func (m Memory) Total() int64 { return m.Arena + m.Outside + m.Tables + m.Expiry + m.Parts }

// Memory returns the Space's memory usage.
func (s *Space) Memory() Memory {
	m := Memory{
		Live:    int64(s.store.arena.live) * unitBytes,
		Arena:   s.store.arena.held,
		Outside: s.store.outside.memory(),
		Tables:  s.tableBytes,
		Expiry:  int64(s.expiry.items.room) * expiryItemBytes,
		Parts:   int64(s.store.nodes.references.room+s.store.nodes.garbage.room) * 4,
	}
	return m
}

// externalDataBytes is the size of externalData on a 64-bit machine.
const externalDataBytes = 48

// Usage returns the bytes that a key uses: its block, its tree nodes and external data, its expiry
// item, and its share of the slot's table. It returns 0 if the key does not exist.
func (s *Space) Usage(slot slots.Slot, key []byte) int64 {
	t := s.tables[slot]
	_, p, found := s.find(slot, key)
	if !found {
		return 0
	}
	count := int64(t.count)
	return s.store.footprint(*p.reference()) + (t.memory()+count-1)/count
}
