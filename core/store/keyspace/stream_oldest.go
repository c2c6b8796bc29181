package keyspace

import (
	"cmp"
	"encoding/binary"
	"maps"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

// A group's pending entries are ordered by ID, but XREADGROUP CLAIM wants them by delivery time. An
// index would slow down every delivery of every group. Instead, one pass over a large group finds
// its oldest deliveries, which then serve many commands.

// delivery is a pending entry as of one delivery. It is stale once the entry has been acknowledged
// or has another time.
type delivery struct {
	at int64
	id StreamID
}

func (d delivery) compare(other delivery) int {
	if d.at != other.at {
		return cmp.Compare(d.at, other.at)
	}
	return d.id.Compare(other.id)
}

type groupName struct {
	slot       slots.Slot
	key, group string
}

// oldestDeliveries has sorted lists of deliveries. Invariant: a group's list is not empty, and has
// every pending entry up to the last one in it.
type oldestDeliveries map[groupName][]delivery

const (
	// In addition to what was asked for, a pass keeps minOldest deliveries and 1/oldestShare of the
	// group, up to maxOldest.
	minOldest, oldestShare, maxOldest = 16, 16, 4096
	// maxOldestGroups limits the number of lists.
	maxOldestGroups = 128
)

// onDelivery keeps the invariant when an entry gets a delivery time.
func (o oldestDeliveries) onDelivery(name groupName, d delivery) {
	list := o[name]
	at, found := slices.BinarySearchFunc(list, d, delivery.compare)
	switch {
	case found || at == len(list):
	case len(list) > 2*maxOldest:
		delete(o, name)
	default:
		o[name] = slices.Insert(list, at, d)
	}
}

// forget keeps the invariant when a key gets another value at once.
func (o oldestDeliveries) forget(slot slots.Slot, key []byte) {
	if len(o) > 0 {
		//unordered: each list is judged by itself
		maps.DeleteFunc(o, func(name groupName, _ []delivery) bool { return name.slot == slot && name.key == string(key) })
	}
}

// OldestPending returns count pending entries of a group, or all if it has fewer: the first by
// delivery time, and then by ID. slot and key say where the group is. Over many calls it takes
// about the time of count lookups each.
func (s *Space) OldestPending(slot slots.Slot, key []byte, group StreamGroup, count int) []PendingEntry {
	total := group.PendingCount()
	count = min(count, total)
	known := s.oldest[groupName{slot, string(key), string(group.Name)}]
	entries, list := group.resolve(known, count)
	if len(entries) == count && len(list) == len(known) {
		return entries // the list is unchanged
	}
	name := groupName{slot, string(key), string(group.Name)}
	if len(entries) < count {
		entries, list = group.resolve(group.oldestDeliveries(count+min(minOldest+total/oldestShare, maxOldest)), count)
	}
	if delete(s.oldest, name); len(list) > count && len(list) <= 2*maxOldest {
		if s.oldest == nil || len(s.oldest) >= maxOldestGroups {
			s.oldest = oldestDeliveries{}
		}
		s.oldest[name] = list
	}
	return entries
}

// resolve returns the entries of the first count deliveries that are not stale, and the list
// without the stale ones among them.
func (g StreamGroup) resolve(list []delivery, count int) (entries []PendingEntry, rest []delivery) {
	passed, pending, previous := 0, g.pending(), Row{}
	entries = slices.Grow(entries, min(count, len(list)))
	for ; passed < len(list) && len(entries) < count; passed++ {
		key := list[passed].id.key()
		row, found := pending.findAfter(previous, key.bytes())
		if !found {
			continue
		}
		previous = row
		if e := pendingOf(row); e.Delivered == list[passed].at {
			entries = append(entries, e)
		}
	}
	rest = list[passed-len(entries):]
	for i, e := range entries {
		rest[i] = delivery{e.Delivered, e.ID}
	}
	return entries, rest
}

// oldestDeliveries returns the first count deliveries of a group that has some, in order.
func (g StreamGroup) oldestDeliveries(count int) (list []delivery) {
	keepFirst := func() {
		slices.SortFunc(list, delivery.compare)
		list = list[:min(count, len(list))]
	}
	// No delivery after latest can be among the first.
	pending, latest := g.pending(), int64(math.MaxInt64)
	p, _ := pending.toRow(0, pending.count())
	for more := true; more; more = pending.next(&p) {
		leaf := pending.leaf(&p)
		for at := skipLater(leaf.data, headBytes, latest); at < len(leaf.data); at = skipLater(leaf.data, leaf.row(at).next, latest) {
			if e := pendingOf(leaf.rowAt(at)); e.Delivered <= latest {
				list = append(list, delivery{e.Delivered, e.ID})
			}
			if len(list) >= 2*count {
				keepFirst()
				latest = list[count-1].at - 1 // on a tie, the earlier ID wins
			}
		}
	}
	keepFirst()
	return list
}

// skipLater skips the rows of a leaf of pending entries that were delivered after latest, though
// not those of consumers with long names. It returns the offset reached. Like the searches in
// run_search.go, it keeps a fixed stride while the rows have the same codes.
func skipLater(data []byte, at int, latest int64) int {
	for at < len(data) && data[at+1] <= maxShortText {
		codes, timeAt := uint16At(data, at), 2+int(data[at])
		for stride := timeAt + int(data[at+1]); at < len(data) && uint16At(data, at) == codes; at += stride {
			if int64(binary.LittleEndian.Uint64(within(data, at+timeAt, 8))) <= latest {
				return at
			}
		}
	}
	return at
}
