package planner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// form begins a new shard by giving a spare its first replica, if there are spares for a whole
// shard and no existing shard is waiting for one.
func (l *Layout) form() *Change {
	waits := func(s *shard) bool { return (s.primary.up || s.forming) && l.short(s) }
	if kept := l.kept(); l.policy.Members == 1 || len(kept) >= l.wanted || len(l.spares) < l.policy.Members ||
		slices.ContainsFunc(kept, waits) {
		return nil
	}
	return l.fillShard(l.takePrimary())
}

// takePrimary chooses the primary of a new shard, removes it from the spares, and returns its
// shard.
func (l *Layout) takePrimary() *shard {
	n := best(l.spares, func(n *node) []int {
		if l.policy.Members == 1 {
			return []int{l.primariesIn[n.domain]}
		}
		return []int{-l.sparesIn[n.domain], l.primariesIn[n.domain]}
	})
	l.spares = slices.DeleteFunc(l.spares, func(other *node) bool { return other == n })
	l.sparesIn[n.domain]--
	l.primariesIn[n.domain]++
	return n.shard
}

// tolerance is the difference between two shards, in percent of an even share, that causes no
// migration.
const tolerance = 2

// smallMove is a number of slots that is not worth several migrations.
const smallMove = slots.Count / 16

// balance moves slots from a shard that is to be dissolved, or from the one that has the most, to
// the one that has the fewest. It runs one migration at a time, and none while a member is
// restarting or syncing.
func (l *Layout) balance() *Change {
	unstable := func(s *shard) bool { return !s.stable() }
	if l.wanted == 0 || l.state.Migrating() || l.state.AssignedSlots() < slots.Count ||
		slices.ContainsFunc(l.kept(), unstable) {
		return nil
	}
	targets := slices.Concat(l.active, slices.DeleteFunc(slices.Clone(l.forming), l.short))
	for l.policy.Members == 1 && len(targets) < l.wanted && len(l.spares) > 0 {
		targets = append(targets, l.takePrimary())
	}
	// Slots never move to a shard with fewer copies, so the shards with the fewest are dissolved.
	// Any other choice could wait for the very nodes that it would free.
	size := func(s *shard) int { return min(len(s.members), l.policy.Members) }
	lasting := func(s *shard) int { return min(len(s.staying), l.policy.Members) }
	slices.SortStableFunc(targets, func(a, b *shard) int { return cmp.Or(size(b)-size(a), lasting(b)-lasting(a), b.slots-a.slots) })
	last, dissolves := targets[len(targets)-1], len(targets) > l.wanted
	targets = targets[:min(len(targets), l.wanted)]
	slices.SortStableFunc(targets, func(a, b *shard) int { return b.slots - a.slots })
	source, target := targets[0], targets[len(targets)-1]
	least, most := slots.Count/len(targets), (slots.Count+len(targets)-1)/len(targets)
	excess := source.slots - least
	if dissolves {
		source = last
		// A full cache cannot evict the keys that are arriving, so they must be fewer than its own.
		excess = min(last.slots, max(target.slots*2/3, smallMove))
	} else if source.slots-target.slots <= max(1, least*tolerance/100) {
		return nil
	}
	// A lost member counts while it is in sync, because its primary may still reach it.
	copies := max(len(source.members), len(source.InSync))
	if source.primary.pinned || target.primary.pinned || len(target.members) < min(copies, l.policy.Members) {
		return nil
	}
	move := topology.BeginMigration{
		Name: l.freshID(), Attempt: 1, Source: source.ID, SourceEpoch: source.Epoch, SourceBoot: source.primary.Boot,
		Target: target.ID, TargetEpoch: target.Epoch,
		Slots: highest(l.state.SlotsOf(source.ID), min(excess, most-target.slots)),
	}
	return change(move, target.primary, fmt.Sprintf("%d slots migrate from %v to %v",
		move.Slots.Len(), source.primary, target.primary), source)
}

// highest returns the count highest slots of a set.
func highest(set slots.Set, count int) (some slots.Set) {
	for _, r := range slices.Backward(set.Ranges()) {
		if taken := min(count, r.Len()); taken > 0 {
			some.AddRange(slots.Range{First: r.Last + 1 - slots.Slot(taken), Last: r.Last})
			count -= taken
		}
	}
	return some
}
