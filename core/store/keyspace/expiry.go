package keyspace

import (
	"bytes"
	"cmp"
	"math/bits"

	"github.com/ember-cluster/ember/core/slots"
)

// expiryIndex is a 4-ary min-heap of the keys that expire, ordered by (time, slot, key). The order
// is total, so the next key to expire depends only on the data. The slot is compared before the key
// because it is stored in the item, which avoids loading entries when many keys expire in the same
// millisecond.
//
// Extending a key's expiry time, as session stores and caches do on every access, touches only the
// entry. The item keeps the old time until it reaches the front and refreshFront corrects it.
//
// Invariants: item i does not sort before its parent, item (i-1)/4. Its entry has heap index i and,
// unless the item was postponed, an expiry time no earlier than the item's.
type expiryIndex struct {
	store *store
	items pages[expiryItem]
	// postponed is set once an item may have a later time than its entry.
	postponed bool
	// postponedKeys are the keys whose items restorePostponed must correct once they are neither
	// hidden nor pinned. postponedSlots are the slots of the hidden ones.
	postponedKeys  []postponedKey
	postponedSlots slots.Set
	// released is set if some of them may no longer be pinned.
	released bool
	// floor is the expiry floor, or 0.
	floor int64
	// fieldsOnly counts, by slot, the hashes that are indexed only because of their fields.
	// allFieldsOnly is the sum. Neither includes flushed slots or staged values.
	fieldsOnly    map[slots.Slot]int
	allFieldsOnly int
}

// expiryItem is a key that expires.
type expiryItem struct {
	// at is the expiry time in Unix milliseconds. It may be earlier than the entry's, which is
	// authoritative. The copy lets most comparisons avoid loading the entry.
	at   int64
	ref  reference
	slot slots.Slot
}

const (
	expiryArity     = 4
	expiryItemBytes = 16
)

func (x *expiryIndex) compare(a, b expiryItem) int {
	if order := cmp.Compare(a.at, b.at); order != 0 {
		return order
	}
	if a.slot != b.slot {
		return int(a.slot) - int(b.slot)
	}
	return bytes.Compare(x.store.key(a.ref), x.store.key(b.ref))
}

func (x *expiryIndex) size() int { return x.items.length }

// earliest returns the front item. No key expires before its time.
func (x *expiryIndex) earliest() (expiryItem, bool) {
	if x.size() == 0 {
		return expiryItem{}, false
	}
	return *x.items.at(0), true
}

// add indexes an entry, whose header must have headerExpires set, and writes its expiry time.
func (x *expiryIndex) add(item expiryItem) {
	x.store.arena.at(item.ref).setExpireAt(item.at)
	x.items.push(item)
	x.siftUp(x.size()-1, item)
}

// reschedule changes the expiry time of an indexed entry.
func (x *expiryIndex) reschedule(ref reference, from, to int64) {
	b := x.store.arena.at(ref)
	b.setExpireAt(to)
	if to >= from {
		return
	}
	i := b.heapIndex()
	if item := *x.items.at(i); to < item.at {
		item.at = to
		x.siftUp(i, item)
	}
}

// refreshFront updates the front item to its entry's expiry time and reports whether that differed.
func (x *expiryIndex) refreshFront() bool {
	item := *x.items.at(0)
	b := x.store.arena.at(item.ref)
	at := b.expireAt(b.header())
	if at == item.at {
		return false
	}
	item.at = at
	x.siftDown(0, item)
	return true
}

// postpone moves the front item to a time after its entry's, which delays the key's active expiry.
// hidden says that the key's slot is hidden.
func (x *expiryIndex) postpone(to int64, hidden bool) {
	item := *x.items.at(0)
	listed := item.at > x.store.value(item.ref).nextExpiry()
	if !listed && item.slot != stagingSlot { // Publish indexes a staged value again
		x.postponedKeys = append(x.postponedKeys, postponedKey{item.slot, bytes.Clone(x.store.key(item.ref))})
	}
	if hidden {
		x.postponedSlots.Add(item.slot)
	}
	item.at = to
	x.postponed = true
	x.siftDown(0, item)
}

// remove removes item i by moving the last item into its position.
func (x *expiryIndex) remove(i int) {
	last := x.size() - 1
	item := *x.items.at(last)
	x.items.pop()
	if i < last {
		x.fix(i, item)
	}
}

// fix stores item at position i and restores the heap order.
func (x *expiryIndex) fix(i int, item expiryItem) {
	if i > 0 && x.compare(item, *x.items.at((i - 1) / expiryArity)) < 0 {
		x.siftUp(i, item)
		return
	}
	x.siftDown(i, item)
}

// siftUp stores item at position i or, if the heap order requires it, nearer the root.
func (x *expiryIndex) siftUp(i int, item expiryItem) {
	for i > 0 {
		parent := (i - 1) / expiryArity
		if x.compare(item, *x.items.at(parent)) >= 0 {
			break
		}
		x.put(i, *x.items.at(parent))
		i = parent
	}
	x.put(i, item)
}

// siftDown stores item at position i or, if the heap order requires it, nearer the leaves.
func (x *expiryIndex) siftDown(i int, item expiryItem) {
	for {
		child := x.earliestChild(i)
		if child < 0 || x.compare(item, *x.items.at(child)) <= 0 {
			break
		}
		x.put(i, *x.items.at(child))
		i = child
	}
	x.put(i, item)
}

// earliestChild returns the index of the earliest child of i, or -1 if i is a leaf.
func (x *expiryIndex) earliestChild(i int) int {
	first := i*expiryArity + 1
	if first >= x.size() {
		return -1
	}
	best := first
	for child := first + 1; child < min(first+expiryArity, x.size()); child++ {
		if x.compare(*x.items.at(child), *x.items.at(best)) < 0 {
			best = child
		}
	}
	return best
}

func (x *expiryIndex) put(i int, item expiryItem) {
	*x.items.at(i) = item
	x.store.arena.at(item.ref).setHeapIndex(i)
}

// maxMeanSamples limits the keys that MeanExpiry samples.
const maxMeanSamples = 1000

// MeanExpiry returns the mean expiry time in Unix milliseconds, or false if no key expires. With
// many keys it is an estimate.
func (s *Space) MeanExpiry() (wall int64, ok bool) {
	return s.meanExpiry(slots.Slot.Valid), s.expiry.size() > 0
}

// meanExpiry returns the mean expiry time of the sampled keys whose slot is wanted, or 0.
func (s *Space) meanExpiry(wanted func(slots.Slot) bool) (wall int64) {
	var high, low, seen uint64 // the sum needs more than 64 bits
	size := s.expiry.size()
	step := max((size+maxMeanSamples-1)/maxMeanSamples, 1)
	for i := 0; i < size; i += step {
		item := s.expiry.items.at(i)
		if !wanted(item.slot) {
			continue
		}
		if at := s.store.value(item.ref).ExpireAt(); at != 0 {
			sum, carry := bits.Add64(low, uint64(at), 0)
			high, low = high+carry, sum
			seen++
		}
	}
	mean, _ := bits.Div64(high, low, max(seen, 1))
	return int64(mean)
}
