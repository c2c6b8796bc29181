package sim

import (
	"math/bits"

	"github.com/ember-cluster/ember/transport/netsim"
)

// itemKind is the type of a queue item.
type itemKind uint8

const (
	itemDelivery   itemKind = iota // the network delivers delivery
	itemBoot                       // host boots, if token still equals Host.starts
	itemDeadline                   // host checks its deadline
	itemTimer                      // the host's timer identified by token fires
	itemInput                      // the input with index token is due
	itemFaultBegin                 // the fault with index token begins
	itemFaultEnd                   // the fault with index token ends
	itemWake                       // host handles the next item in its backlog
	itemBusy                       // the second thread of a busy host runs
)

// item is one entry of the queue. It is a value the size of half a cache line, so pushing allocates
// nothing once the queue has grown, and sifting copies little.
type item struct {
	// at is the virtual time in nanoseconds. It is never negative, so it can be compared as
	// unsigned.
	at int64
	// order holds a sequence number, which orders the items of one instant, and the kind in its low
	// bits.
	order    uint64
	token    uint64
	host     int32 // index of the host
	delivery netsim.Delivery
}

// kindBits is the number of bits of item.order that hold the kind.
const kindBits = 4

func (it *item) kind() itemKind { return itemKind(it.order & (1<<kindBits - 1)) }

// before returns 1 if it precedes other and 0 otherwise. Items are ordered by time and then by
// sequence number. Sequence numbers are unique, so the order of pops does not depend on the shape
// of the heap.
//
// The result is the borrow of a 128-bit subtraction. This avoids a branch, which would be
// mispredicted half of the time because the times in a heap are effectively random.
func (it *item) before(other *item) uint64 {
	_, borrow := bits.Sub64(it.order, other.order, 0)
	_, borrow = bits.Sub64(uint64(it.at), uint64(other.at), borrow)
	return borrow
}

// queue is a 4-ary min-heap of items. Four children share two cache lines, and the heap is half as
// deep as a binary one (LaMarca and Ladner, "The influence of caches on the performance of heaps",
// 1996).
//
// Invariant: items[i] precedes items[4i+1] … items[4i+4], except for the root while rootPopped is
// set.
type queue struct {
	items []item
	next  uint64 // next sequence number
	// rootPopped is set while the root's slot is vacant. Handling an item usually pushes another,
	// which can then take the slot directly.
	rootPopped bool
}

func (q *queue) len() int {
	if q.rootPopped {
		return len(q.items) - 1
	}
	return len(q.items)
}

// due reports whether there is an item at or before limit.
func (q *queue) due(limit int64) bool {
	q.fill()
	return len(q.items) > 0 && q.items[0].at <= limit
}

// push adds an item with the next sequence number.
func (q *queue) push(kind itemKind, it item) {
	it.order = q.number(kind)
	q.insert(it)
}

// number allocates a sequence number and returns the value for item.order.
func (q *queue) number(kind itemKind) uint64 {
	order := q.next<<kindBits | uint64(kind)
	q.next++
	return order
}

// insert adds an item whose order is already set.
func (q *queue) insert(it item) {
	if q.rootPopped {
		q.rootPopped = false
		q.sink(it)
		return
	}
	q.items = append(q.items, it)
	items, hole := q.items, len(q.items)-1
	for hole > 0 {
		parent := (hole - 1) / 4
		if it.before(&items[parent]) == 0 {
			break
		}
		items[hole] = items[parent]
		hole = parent
	}
	items[hole] = it
}

// pop removes and returns the first item. The queue must not be empty.
func (q *queue) pop() item {
	q.fill()
	q.rootPopped = true
	return q.items[0]
}

// fill moves the last item into the slot of a popped root.
func (q *queue) fill() {
	if !q.rootPopped {
		return
	}
	q.rootPopped = false
	last := len(q.items) - 1
	moved := q.items[last]
	q.items = q.items[:last]
	if last > 0 {
		q.sink(moved)
	}
}

// sink puts the item at the root and sifts it down.
func (q *queue) sink(it item) {
	items, hole := q.items, 0
	for {
		child := 4*hole + 1
		if child >= len(items) {
			break
		}
		least := leastChild(items, child)
		if it.before(&items[least]) == 1 {
			break
		}
		items[hole] = items[least]
		hole = least
	}
	items[hole] = it
}

// leastChild returns the index of the earliest of up to four siblings, starting at child.
func leastChild(items []item, child int) int {
	if child+4 <= len(items) {
		four := items[child : child+4 : child+4]
		left := four[1].before(&four[0])      // 0 or 1
		right := 2 + four[3].before(&four[2]) // 2 or 3
		other := four[right&3].before(&four[left&3])
		return child + int(left^(left^right)&-other)
	}
	least := child
	for sibling := child + 1; sibling < len(items); sibling++ {
		if items[sibling].before(&items[least]) == 1 {
			least = sibling
		}
	}
	return least
}
