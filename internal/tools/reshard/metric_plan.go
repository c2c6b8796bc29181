package reshard

import (
	"cmp"
	"math"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

// This file chooses the slots that rebalance --by moves. It first places the few slots that are too
// costly to fill a gap with. It then levels the shards with runs of adjacent slots, each time with the
// run that removes the most excess for the data that it copies and the ranges that it adds.

// These are fractions of a shard's fair share.
const (
	// tolerated is the excess up to which a cluster is left alone. It is well above aimed, so that
	// noise in the next measurement moves nothing.
	tolerated = 0.05
	// aimed is the excess that a plan leaves to a shard.
	aimed = 0.02
	// promised is the excess above which the command names the slots that are in the way.
	promised = 0.10
	// leastGain is the smallest improvement that is worth a migration.
	leastGain = 0.005
	// rangePrice is the data that a plan would rather copy than add a range to the slot map.
	rangePrice = 0.03
)

// layout is an assignment of slots to shards while it is being planned.
type layout struct {
	*usage
	memory *memoryMap
	shards []*plannedShard
	// owner is nil for a slot that is unassigned, or whose primary takes no part.
	owner [slots.Count]*plannedShard
	// total is the cost of the slots that have an owner.
	total float64
	// slotSize is the mean size of a slot, and shardSize that of a shard. Neither is 0.
	slotSize, shardSize float64
}

// plannedShard is a primary with the slots that a layout gives it.
type plannedShard struct {
	node  *member
	slots slots.Set
	// cost is the sum over slots, and fair the shard's part of the total by its weight.
	cost, fair float64
	// arriving is the memory of the slots that it does not have yet, and full is set once it has
	// lacked room for a run.
	arriving float64
	full     bool
}

// excess returns by which fraction a cost would exceed the shard's fair share.
func (s *plannedShard) excess(cost float64) float64 { return cost/s.fair - 1 }

func byExcess(a, b *plannedShard) int { return cmp.Compare(a.excess(a.cost), b.excess(b.cost)) }

// newLayout returns the present assignment. All members must have a weight above 0.
func newLayout(members []*member, u *usage, memory *memoryMap) *layout {
	l := &layout{usage: u, memory: memory}
	weights, size := 0, 1.0
	for _, m := range members {
		shard := &plannedShard{node: m, slots: m.Slots}
		for slot, ok := m.Slots.Next(0); ok; slot, ok = m.Slots.Next(slot + 1) {
			l.owner[slot] = shard
			shard.cost += u.cost[slot]
			size += u.size[slot]
		}
		l.shards = append(l.shards, shard)
		l.total += shard.cost
		weights += m.weight
	}
	for _, shard := range l.shards {
		shard.fair = l.total * float64(shard.node.weight) / float64(weights)
	}
	l.slotSize, l.shardSize = size/slots.Count, size/float64(len(members))
	return l
}

func (l *layout) members() (members []*member) {
	for _, shard := range l.shards {
		members = append(members, shard.node)
	}
	return members
}

// worstExcess returns the excess of the busiest shard.
func (l *layout) worstExcess() float64 {
	busiest := slices.MaxFunc(l.shards, byExcess)
	return busiest.excess(busiest.cost)
}

// improvesOn reports whether the layout noticeably relieves a shard that an earlier one overloads.
func (l *layout) improvesOn(earlier *layout) bool {
	for i, shard := range earlier.shards {
		if excess := shard.excess(shard.cost); excess > tolerated && shard.excess(l.shards[i].cost) < excess-aimed {
			return true
		}
	}
	return false
}

func (l *layout) move(run slots.Range, to *plannedShard) {
	for slot := run.First; slot <= run.Last; slot++ {
		from := l.owner[slot]
		from.slots.Remove(slot)
		from.cost -= l.cost[slot]
		to.slots.Add(slot)
		to.cost += l.cost[slot]
		from.arriving -= l.bytesFor(from, slot)
		to.arriving += l.bytesFor(to, slot)
		l.owner[slot] = to
	}
}

// bytesFor returns the memory that a shard needs for a slot, beyond what it uses now.
func (l *layout) bytesFor(s *plannedShard, slot slots.Slot) float64 {
	if s.node.Slots.Contains(slot) {
		return 0
	}
	return l.memory.bytes[slot]
}

// hasRoom reports whether a shard can take more bytes, and records it if not.
func (l *layout) hasRoom(s *plannedShard, bytes float64) bool {
	fits := l.memory.fits(s.arriving+bytes, s.node)
	s.full = s.full || !fits
	return fits
}

// fullShards returns the primaries whose lack of memory may be why a shard stays overloaded.
func (l *layout) fullShards() (full []*member) {
	for _, shard := range l.shards {
		if shard.full && shard.cost < shard.fair && l.worstExcess() > tolerated {
			full = append(full, shard.node)
		}
	}
	return full
}

// level reassigns slots until no shard exceeds its share by more than aimed, as far as single slots
// and memory allow. A shard keeps at least one slot.
func (l *layout) level() {
	l.placeCostlySlots()
	open := slices.Clone(l.shards)
	for len(open) > 0 {
		from := slices.MaxFunc(open, byExcess)
		if from.excess(from.cost) <= aimed {
			return
		}
		if !l.moveRun(from) {
			open = slices.DeleteFunc(open, func(s *plannedShard) bool { return s == from })
		}
	}
}

// moveRun moves a run from a shard to the idlest one that has room, and reports whether that helps.
func (l *layout) moveRun(from *plannedShard) bool {
	for _, to := range slices.SortedStableFunc(slices.Values(l.shards), byExcess) {
		if run, found := l.bestRun(from, to); found {
			l.move(run, to)
			return true
		}
		if !to.full {
			break
		}
	}
	return false
}

// costlySlots returns the slots of a shard that no run can be relied on to move, and their cost.
func (l *layout) costlySlots(s *plannedShard) (costly []slots.Slot, sum float64) {
	for slot, ok := s.slots.Next(0); ok; slot, ok = s.slots.Next(slot + 1) {
		if l.cost[slot] > tolerated*l.total/float64(len(l.shards)) {
			costly = append(costly, slot)
			sum += l.cost[slot]
		}
	}
	return costly, sum
}

// placeCostlySlots moves or swaps costly slots until those of no shard exceed its share, if it can.
// It ignores all other slots, because runs of them can make room afterwards.
func (l *layout) placeCostlySlots() {
	for improved := true; improved; {
		improved = false
		for _, from := range l.shards {
			improved = l.relieve(from) || improved
		}
	}
}

// relieve makes the exchange of costly slots that helps an overfull shard most, and reports whether
// there is one. Of those that suffice, it takes the one that copies the least.
func (l *layout) relieve(from *plannedShard) bool {
	given, fromCost := l.costlySlots(from)
	if from.excess(fromCost) <= aimed || from.slots.Len() == 1 {
		return false
	}
	var exchange func()
	bestExcess, bestSize := from.excess(fromCost)-leastGain, 0.0
	for _, to := range l.shards {
		taken, toCost := l.costlySlots(to)
		consider := func(slot slots.Slot, returned ...slots.Slot) {
			cost, size, returnedBytes := l.cost[slot], l.size[slot]+l.slotSize, 0.0
			for _, other := range returned {
				cost, size = cost-l.cost[other], size+l.size[other]+l.slotSize
				returnedBytes += l.bytesFor(from, other)
			}
			excess := max(from.excess(fromCost-cost), to.excess(toCost+cost), aimed)
			if excess > bestExcess || excess == bestExcess && size >= bestSize {
				return
			}
			if !l.hasRoom(to, l.bytesFor(to, slot)) || !l.hasRoom(from, returnedBytes) {
				return
			}
			bestExcess, bestSize = excess, size
			exchange = func() {
				l.move(slots.Range{First: slot, Last: slot}, to)
				for _, other := range returned {
					l.move(slots.Range{First: other, Last: other}, from)
				}
			}
		}
		for _, slot := range given {
			consider(slot)
			for _, other := range taken {
				consider(slot, other)
			}
		}
	}
	if exchange != nil {
		exchange()
	}
	return exchange != nil
}

// bestRun returns the run of slots that it pays most to move between two shards, if any helps.
func (l *layout) bestRun(from, to *plannedShard) (best slots.Range, found bool) {
	wanted := min(from.cost-from.fair, to.fair*(1+aimed)-to.cost)
	bestYield, owned := 0.0, from.slots.Len()
	consider := func(run slots.Range, cost, size float64) {
		gain := wanted - math.Abs(wanted-cost)
		relieves := to.excess(to.cost+cost) < from.excess(from.cost)
		if gain < leastGain*min(from.fair, to.fair) || !relieves || run.Len() == owned {
			return
		}
		// A slot without keys has a price too, because it will get some. So has each migration.
		price := size + float64(run.Len())*l.slotSize/8 + float64(2+l.addedRanges(run, to))*rangePrice*l.shardSize
		if yield := gain / price; yield > bestYield {
			best, bestYield, found = run, yield, true
		}
	}
	for _, r := range from.slots.Ranges() {
		costs, sizes := runningSums(l.cost[r.First:r.Last+1]), runningSums(l.size[r.First:r.Last+1])
		bytes := runningSums(l.memory.bytes[r.First : r.Last+1])
		// The candidates are each single slot, and the two runs from it that cost about what is wanted,
		// or fill the memory.
		for first, end := 0, 0; first < r.Len(); first++ {
			for end < r.Len() && costs[end+1]-costs[first] <= wanted && l.hasRoom(to, bytes[end+1]-bytes[first]) {
				end++
			}
			for _, end := range [...]int{first + 1, max(end, first+1), min(max(end, first)+1, r.Len())} {
				run := slots.Range{First: r.First + slots.Slot(first), Last: r.First + slots.Slot(end-1)}
				if l.memory.fits(to.arriving+bytes[end]-bytes[first], to.node) {
					consider(run, costs[end]-costs[first], sizes[end]-sizes[first])
				}
			}
		}
	}
	return best, found
}

// runningSums returns the sum of the first i values at index i.
func runningSums(values []float64) []float64 {
	sums := make([]float64, len(values)+1)
	for i, value := range values {
		sums[i+1] = sums[i] + value
	}
	return sums
}

// addedRanges returns by how many ranges the slot map grows if a run moves, from -2 to 2.
func (l *layout) addedRanges(run slots.Range, to *plannedShard) (added int) {
	for _, neighbor := range [...]int{int(run.First) - 1, int(run.Last) + 1} {
		switch {
		case neighbor < 0 || neighbor >= slots.Count:
		case l.owner[neighbor] == l.owner[run.First]:
			added++
		case l.owner[neighbor] == to:
			added--
		}
	}
	return added
}

// transfers returns the migrations that lead from the members' slots to the layout.
func (l *layout) transfers() (all []transfer) {
	for _, from := range l.shards {
		leaving := from.node.Slots.Subtract(from.slots)
		for _, to := range l.shards {
			if moving := leaving.Intersect(to.slots); !moving.Empty() {
				all = append(all, transfer{from: from.node, to: to.node, slots: moving, density: l.density(moving, from.node.Slots)})
			}
		}
	}
	return all
}

// density returns the mean size of some slots of a shard, relative to that of all its slots.
func (l *layout) density(some, all slots.Set) float64 {
	mean := func(set slots.Set) float64 {
		sum := 1.0
		for slot, ok := set.Next(0); ok; slot, ok = set.Next(slot + 1) {
			sum += l.size[slot]
		}
		return sum / float64(set.Len())
	}
	return mean(some) / mean(all)
}

// obstacles returns the slots that keep a shard further above its share than promised.
func (l *layout) obstacles() (found []slots.Slot) {
	for _, shard := range l.shards {
		if costly, sum := l.costlySlots(shard); shard.excess(shard.cost) > promised && (len(l.fullShards()) == 0 || sum > shard.fair) {
			found = append(found, costly...)
		}
	}
	slices.SortStableFunc(found, func(a, b slots.Slot) int { return cmp.Compare(l.cost[b], l.cost[a]) })
	return found
}
