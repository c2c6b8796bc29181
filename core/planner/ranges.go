package planner

import (
	"cmp"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

// This file keeps the ranges of slots few, because CLUSTER SLOTS lists a shard's nodes for each.

// borders is a range of slots, with the owners of the slots just below and above it. Either may be nil.
type borders struct {
	slots.Range
	below, above *shard
}

// rangesOf returns the ranges of a shard.
func (l *Layout) rangesOf(s *shard) (all []borders) {
	owner := func(slot int) *shard {
		if slot < 0 || slot >= slots.Count {
			return nil
		}
		owner, _ := l.state.Owner(slots.Slot(slot))
		return l.shard(owner.ID)
	}
	for _, r := range l.state.SlotsOf(s.ID).Ranges() {
		all = append(all, borders{r, owner(int(r.First) - 1), owner(int(r.Last) + 1)})
	}
	return all
}

// neighbours returns the shards whose slots border on those of s.
func (l *Layout) neighbours(s *shard) map[*shard]bool {
	all := map[*shard]bool{}
	for _, r := range l.rangesOf(s) {
		all[r.below] = true
		all[r.above] = true
	}
	return all
}

// chooseSlots returns count slots of the source. It takes the ranges that border on the target's
// first, and then the shortest. It cuts only the last one, at the end that is most likely to merge.
func (l *Layout) chooseSlots(source, target *shard, count int) (chosen slots.Set) {
	// merges rates a border. A neighbour that has too many slots may give the target the next ones.
	merges := func(neighbour *shard) int {
		switch {
		case neighbour == target:
			return 3
		case neighbour != nil && neighbour.excess > 0:
			return 1
		}
		return 0
	}
	ranges := l.rangesOf(source)
	slices.SortStableFunc(ranges, func(a, b borders) int {
		return cmp.Or(merges(b.below)+merges(b.above)-merges(a.below)-merges(a.above), a.Len()-b.Len())
	})
	for _, r := range ranges {
		if count == 0 {
			break
		}
		taken := min(count, r.Len())
		if merges(r.below) > merges(r.above) {
			r.Last = r.First + slots.Slot(taken-1)
		} else {
			r.First = r.Last - slots.Slot(taken-1)
		}
		chosen.AddRange(r.Range)
		count -= taken
	}
	return chosen
}
