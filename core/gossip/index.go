package gossip

import (
	"encoding/binary"
	"math/bits"

	"github.com/ember-cluster/ember/core/wire"
)

// index maps node IDs to slots. It is a hash table with linear probing that stores only slots,
// because the members already hold the IDs. Every machine in a simulation has an index and looks up
// every claim in it, so it must fit in the CPU cache; a map with its own copy of the IDs would not.
type index struct {
	// table holds 0 for an empty bucket. Otherwise the low log2(len(table)) bits are slot+1 and the
	// high bits come from the ID's hash, so that a lookup can skip other IDs without loading their
	// members, which would probably miss the cache.
	//
	// Invariant: the length is a power of two and at least twice the number of slots.
	table []uint32
	seed  uint64 // prevents an attacker from choosing IDs that collide
}

// words splits an ID into integers.
func words(id *wire.NodeID) (first, second uint64, third uint32) {
	return binary.LittleEndian.Uint64(id[:]), binary.LittleEndian.Uint64(id[8:]), binary.LittleEndian.Uint32(id[16:])
}

func sameID(a, b *wire.NodeID) bool {
	a1, a2, a3 := words(a)
	b1, b2, b3 := words(b)
	return a1^b1|a2^b2|uint64(a3^b3) == 0
}

// hash folds an ID into 32 bits with two 128-bit multiplications.
func (x *index) hash(id *wire.NodeID) uint32 {
	first, second, third := words(id)
	high, low := bits.Mul64(first^x.seed, second^0x9e3779b97f4a7c15)
	high, low = bits.Mul64(high^low^x.seed, uint64(third)^0xbf58476d1ce4e5b9)
	return uint32(high ^ low)
}

// prefetch is the first half of a lookup: an ID's hash and the content of its first bucket.
type prefetch struct{ hash, entry uint32 }

// prefetch starts a lookup. To look up many IDs, call prefetch for all of them before find. In a
// large group each bucket is a separate cache miss, and the CPU overlaps the misses as long as no
// branch depends on them.
func (x *index) prefetch(id *wire.NodeID) prefetch {
	hash := x.hash(id)
	return prefetch{hash, x.table[hash&uint32(len(x.table)-1)]}
}

// find completes a lookup. It returns none if no member has the ID.
func (x *index) find(id *wire.NodeID, g prefetch, members []member) slot {
	mask := uint32(len(x.table) - 1)
	at := g.hash & mask
	for entry := g.entry; entry != 0; entry = x.table[at] {
		if (entry^g.hash)&^mask == 0 && sameID(&members[entry&mask-1].id, id) {
			return slot(entry&mask) - 1
		}
		at = (at + 1) & mask
	}
	return none
}

// insert adds a new member, growing the table if it would become more than half full.
func (x *index) insert(s slot, members []member) {
	if 2*len(members) > len(x.table) {
		x.rebuild(members)
		return
	}
	mask := uint32(len(x.table) - 1)
	hash := x.hash(&members[s].id)
	at := hash & mask
	for x.table[at] != 0 {
		at = (at + 1) & mask
	}
	x.table[at] = hash&^mask | uint32(s+1)
}

// rebuild indexes all members in use.
func (x *index) rebuild(members []member) {
	x.table = make([]uint32, 1<<bits.Len(uint(2*len(members))))
	for s := range members {
		if members[s].health != Unknown {
			x.insert(slot(s), members)
		}
	}
}
