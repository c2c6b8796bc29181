package keyspace

import (
	"github.com/ember-cluster/ember/core/random"
	"github.com/ember-cluster/ember/core/slots"
)

// population counts keys per group of slots, so that a uniformly random key can be chosen without
// visiting every slot:
//
//	all keys ──► 32 regions of 32 groups ──► 1024 groups of 16 slots ──► the slots' tables
type population struct {
	keys    int
	regions [regionCount]int
	groups  [groupCount]int
}

const (
	slotsPerGroup   = 16
	groupsPerRegion = 32
	groupCount      = slots.Count / slotsPerGroup
	regionCount     = groupCount / groupsPerRegion
)

// add records a change in a slot's number of keys.
func (p *population) add(slot slots.Slot, keys int) {
	group := int(slot) / slotsPerGroup
	p.keys += keys
	p.groups[group] += keys
	p.regions[group/groupsPerRegion] += keys
}

// count records a change in a slot's number of keys.
func (s *Space) count(slot slots.Slot, keys int) {
	s.population.add(slot, keys)
	if s.visible != nil && !s.hidden.Contains(slot) {
		s.visible.add(slot, keys)
	}
}

// populationOf counts the keys of some slots.
func (s *Space) populationOf(counted slots.Set) *population {
	p := new(population)
	for slot, ok := counted.Next(0); ok; slot, ok = counted.Next(slot + 1) {
		p.add(slot, s.Count(slot))
	}
	return p
}

// skip returns the index of the count that contains item number, and the item's position within
// that count.
func skip(counts []int, number int) (index, left int) {
	for number >= counts[index] {
		number -= counts[index]
		index++
	}
	return index, number
}

// slotOf returns the slot of key number, counting keys in slot order. countIn returns how many keys
// of a slot the population has.
func (p *population) slotOf(number int, countIn func(slots.Slot) int) slots.Slot {
	region, number := skip(p.regions[:], number)
	first := region * groupsPerRegion
	group, number := skip(p.groups[first:first+groupsPerRegion], number)
	for slot := slots.Slot((first + group) * slotsPerGroup); ; slot++ {
		number -= countIn(slot)
		if number < 0 {
			return slot
		}
	}
}

// drawSlot returns the slot of a uniformly random key. The Space must not be empty.
func (s *Space) drawSlot(source *random.Stream) slots.Slot {
	return s.population.slotOf(source.IntN(s.Len()), s.Count)
}

// RandomKey returns a uniformly random key, which may have expired. The Space must not be empty.
func (s *Space) RandomKey(source *random.Stream) (slots.Slot, []byte) {
	slot := s.drawSlot(source)
	return slot, s.RandomKeyIn(slot, source)
}

// drawSegment returns the segment of a uniformly random key. The table must not be empty.
func (t *table) drawSegment(source *random.Stream) *segment {
	a := &t.segment
	for a.branch != nil {
		a = a.branch.segmentOf(source.IntN(a.count))
	}
	return a
}

// segmentOf returns the segment of key number, counting keys in segment order.
func (f *branch) segmentOf(number int) *segment {
	i := 0
	for ; number >= f[i].count; i++ {
		number -= f[i].count
	}
	return &f[i]
}

// drawBucket returns a random bucket.
func (a *segment) drawBucket(source *random.Stream) *bucket {
	return &a.buckets[source.IntN(len(a.buckets))]
}
