package reshard

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

// transfer is a set of slots to migrate from one node to another.
type transfer struct {
	from, to *member
	slots    slots.Set
	// density is the mean size of the slots relative to that of all the source's, or 0 if unknown.
	density float64
}

// weightUnit is the default weight. Weights are integers in thousandths, so that shares are exact.
const weightUnit = 1000

// balance returns each node's number of slots in proportion to the weights. It rounds so that the
// fewest slots move.
func balance(members []*member) []int {
	total, weights := 0, 0
	for _, m := range members {
		total, weights = total+m.Slots.Len(), weights+m.weight
	}
	want, left := make([]int, len(members)), total
	var rounded []int
	for i, m := range members {
		want[i] = total * m.weight / weights
		left -= want[i]
		if total*m.weight%weights != 0 {
			rounded = append(rounded, i)
		}
	}
	// Round up for the nodes that already have the extra slot, then by largest remainder.
	slices.SortStableFunc(rounded, func(a, b int) int {
		return cmp.Or(
			-compareBools(members[a].Slots.Len() > want[a], members[b].Slots.Len() > want[b]),
			-cmp.Compare(total*members[a].weight%weights, total*members[b].weight%weights))
	})
	for _, i := range rounded[:left] {
		want[i]++
	}
	return want
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// spread returns each node's number of slots after the leaving nodes are drained. Only their slots
// move, each to the node that has the fewest for its weight.
func spread(members []*member) []int {
	want, left := make([]int, len(members)), 0
	for i, m := range members {
		if m.leaving {
			left += m.Slots.Len()
		} else {
			want[i] = m.Slots.Len()
		}
	}
	assign(members, want, left, func(*member) bool { return true })
	return want
}

// assign adds a number of slots to want, each for the node that has the fewest for its weight. It
// considers only the nodes that take slots and have room, and reports whether there are any.
func assign(members []*member, want []int, count int, hasRoom func(*member) bool) bool {
	var takers []int
	for i, m := range members {
		if m.takesSlots() && hasRoom(m) {
			takers = append(takers, i)
		}
	}
	if len(takers) == 0 {
		return false
	}
	for range count {
		least := slices.MinFunc(takers, func(a, b int) int {
			return cmp.Compare((want[a]+1)*members[b].weight, (want[b]+1)*members[a].weight)
		})
		want[least]++
	}
	return true
}

// transfers returns the minimal migrations that give each node want[i] slots. A node gives up its
// highest slots.
func transfers(members []*member, want []int) []transfer {
	var all []transfer
	to, missing := -1, 0
	for from, m := range members {
		ranges := m.Slots.Ranges()
		for spare := m.Slots.Len() - want[from]; spare > 0; {
			for missing == 0 {
				to++
				missing = max(want[to]-members[to].Slots.Len(), 0)
			}
			count := min(spare, missing)
			all = append(all, transfer{from: m, to: members[to], slots: takeLast(&ranges, count)})
			spare, missing = spare-count, missing-count
		}
	}
	return all
}

// takeLast removes count slots from the end of ascending ranges, and returns them.
func takeLast(ranges *[]slots.Range, count int) (taken slots.Set) {
	for count > 0 {
		last := &(*ranges)[len(*ranges)-1]
		part := slots.Range{First: last.Last - slots.Slot(min(count, last.Len())-1), Last: last.Last}
		taken.AddRange(part)
		count -= part.Len()
		if part.First == last.First {
			*ranges = (*ranges)[:len(*ranges)-1]
		} else {
			last.Last = part.First - 1
		}
	}
	return taken
}

// split divides a transfer into parts of at most most slots.
func (t transfer) split(most int) []transfer {
	var parts []transfer
	ranges := t.slots.Ranges()
	for left := t.slots.Len(); left > 0; left -= most {
		parts = append(parts, transfer{from: t.from, to: t.to, slots: takeLast(&ranges, min(most, left))})
	}
	return parts
}
