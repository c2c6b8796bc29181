package keyspace

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

// candidates is the eviction pool: keys that were sampled but not evicted. Keeping the best of
// earlier samples lets a few new samples per eviction approximate a choice among all keys.
// Candidates are identified by hash and may since have been deleted or accessed, so the caller of
// take must recheck them.
type candidates struct {
	// The first count items are sorted by ascending coldness.
	items [maxCandidates]candidate
	count int
}

const maxCandidates = 16

type candidate struct {
	coldness int64
	hash     uint64
	slot     slots.Slot
}

func (c *candidates) clear() { c.count = 0 }

// add inserts a candidate in order. If the pool is full, it drops the hottest one.
func (c *candidates) add(fresh candidate) {
	known := c.items[:c.count]
	at := 0
	for i := range known {
		if known[i].hash == fresh.hash && known[i].slot == fresh.slot {
			return
		}
		if known[i].coldness < fresh.coldness {
			at = i + 1
		}
	}
	switch {
	case c.count < maxCandidates:
		c.count++
		copy(c.items[at+1:c.count], c.items[at:])
	case at == 0:
		return
	default:
		at--
		copy(c.items[:at], c.items[1:])
	}
	c.items[at] = fresh
}

// take removes and returns the coldest candidate.
func (c *candidates) take() (candidate, bool) {
	if c.count == 0 {
		return candidate{}, false
	}
	c.count--
	return c.items[c.count], true
}

// sorted reports whether the candidates are in order.
func (c *candidates) sorted() bool {
	return slices.IsSortedFunc(c.items[:c.count], func(a, b candidate) int { return cmp.Compare(a.coldness, b.coldness) })
}
