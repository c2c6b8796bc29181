package planner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/topology"
)

// This file decides which shards exchange how many slots, and ranges.go which slots those are.
//
// Migrations run together, but a shard takes part in one at a time, so its load does not grow with
// the cluster. The planner counts the slots of a running migration as the target's.

const (
	// maxMigrations limits the running migrations. It leaves most of topology.MaxMigrations to operators.
	maxMigrations = 64
	// tolerance is the difference between two shards, in percent of an even share, that causes no
	// migration.
	tolerance = 2
	// smallMove is a number of slots that is not worth several migrations.
	smallMove = slots.Count / 16
)

// balance begins a migration that brings two shards closer to their shares. It begins none while a
// member is restarting or syncing, or a slot is open.
func (l *Layout) balance() *Change {
	unstable := func(s *shard) bool { return !s.stable() }
	busy := len(l.state.OpenSlots()) > 0 || len(l.state.Migrations()) >= maxMigrations
	if l.wanted == 0 || busy || l.state.AssignedSlots() < slots.Count || slices.ContainsFunc(l.kept(), unstable) {
		return nil
	}
	lasting, dissolved := l.chooseShards()
	if l.state.ManualSlots() {
		return cmp.Or(l.scatter(dissolved, lasting), l.split(lasting))
	}
	return l.even(lasting, dissolved)
}

// chooseShards returns the shards that are to have slots, the largest first, and those that are to
// give up theirs.
func (l *Layout) chooseShards() (lasting, dissolved []*shard) {
	all := slices.Concat(l.active, slices.DeleteFunc(slices.Clone(l.forming), l.short))
	for l.policy.Members == 1 && len(all) < l.wanted && len(l.spares) > 0 {
		all = append(all, l.takePrimary())
	}
	// Slots never move to a shard with fewer copies, so the shards with the fewest are dissolved.
	// Any other choice could wait for the very nodes that it would free.
	size := func(s *shard) int { return min(len(s.members), l.policy.Members) }
	staying := func(s *shard) int { return min(len(s.staying), l.policy.Members) }
	slices.SortStableFunc(all, func(a, b *shard) int { return cmp.Or(size(b)-size(a), staying(b)-staying(a), b.slots-a.slots) })
	count := min(len(all), l.wanted)
	lasting, dissolved = all[:count], all[count:]
	slices.SortStableFunc(lasting, func(a, b *shard) int { return b.slots - a.slots })
	return lasting, dissolved
}

// even moves slots to the smallest shard that can take some, from one that has more than its share.
// It prefers a source that is to be dissolved, and then one whose slots border on the target's.
func (l *Layout) even(lasting, dissolved []*shard) *Change {
	setExcess(lasting, dissolved)
	tolerated := max(1, slots.Count/len(lasting)*tolerance/100)
	sources := slices.DeleteFunc(slices.Concat(dissolved, lasting), func(s *shard) bool { return s.excess <= 0 })
	dissolves := func(s *shard) bool { return s.excess == s.slots }
	for _, target := range slices.Backward(lasting) {
		if target.excess >= 0 || !target.mayMigrate() {
			continue
		}
		suitable := slices.DeleteFunc(slices.Clone(sources), func(s *shard) bool {
			nearlyEqual := !dissolves(s) && s.slots-target.slots <= tolerated
			return nearlyEqual || !l.mayMove(s, target)
		})
		if len(suitable) == 0 {
			continue
		}
		neighbours := l.neighbours(target)
		source := slices.MinFunc(suitable, func(a, b *shard) int {
			return cmp.Or(rank(dissolves(a))-rank(dissolves(b)), rank(neighbours[a])-rank(neighbours[b]))
		})
		count := min(source.excess, -target.excess)
		if dissolves(source) {
			count = min(count, target.room())
		} else if max(source.excess, -target.excess)-count <= 2*tolerated {
			count = (source.excess - target.excess) / 2 // they share the small rest, which may save a migration
		}
		return l.migrate(source, target, count)
	}
	return nil
}

// setExcess sets by how many slots each shard exceeds its share. Some shares have one slot more than
// others. They go to the shards that are closest above them, and then to the smallest, so that no
// migration is needed for that one slot.
func setExcess(lasting, dissolved []*shard) {
	for _, s := range dissolved {
		s.excess = s.slots
	}
	share, larger := slots.Count/len(lasting), slots.Count%len(lasting)
	above := 0
	for _, s := range lasting {
		s.excess = s.slots - share
		if s.excess > 0 {
			above++
		}
	}
	below := max(larger-above, 0)
	for _, s := range slices.Concat(lasting[max(above-larger, 0):above], lasting[len(lasting)-below:]) {
		s.excess--
	}
}

// scatter dissolves shards under topology.State.ManualSlots. Slot counts then say nothing about
// load, so the lasting shards take small parts in turn. The source's remaining slots say whose turn it is.
func (l *Layout) scatter(dissolved, lasting []*shard) *Change {
	targets := slices.SortedFunc(slices.Values(lasting), func(a, b *shard) int { return a.ID.Compare(b.ID) })
	const turns = 4 // of each target, if the source has an even share
	part := max(slots.Count/(len(targets)+1)/len(targets)/turns, 1)
	for _, source := range dissolved {
		for i := range targets {
			target := targets[(source.slots/part+i)%len(targets)]
			if source.slots > 0 && l.mayMove(source, target) {
				return l.migrate(source, target, min(source.slots, part, target.room()))
			}
		}
	}
	return nil
}

// split fills a new shard under topology.State.ManualSlots, with half of the slots of the largest
// shard that is free, up to an even share.
func (l *Layout) split(lasting []*shard) *Change {
	for _, target := range lasting {
		if target.active {
			continue
		}
		if i := slices.IndexFunc(lasting, func(s *shard) bool { return s.slots > 1 && l.mayMove(s, target) }); i >= 0 {
			return l.migrate(lasting[i], target, min(lasting[i].slots/2, slots.Count/len(lasting)))
		}
	}
	return nil
}

// Evens reports whether a migration of self-repair would neither fill a new shard nor dissolve one.
func (l *Layout) Evens(move *topology.BeginMigration) bool {
	return l.state.HasCopies(move.Target) && !l.hasExtraShards()
}

func (s *shard) mayMigrate() bool { return !s.migrating && !s.primary.pinned }

// room returns how many slots a shard takes from a dissolved one in one migration. A full cache
// cannot evict the keys that are arriving, so they must be fewer than its own.
func (s *shard) room() int { return max(s.slots*2/3, smallMove) }

// mayMove reports whether a migration can begin now, and would leave its slots with enough copies.
func (l *Layout) mayMove(source, target *shard) bool {
	// A lost member counts while it is in sync, because its primary may still reach it.
	copies := max(len(source.members), len(source.InSync))
	return source.mayMigrate() && target.mayMigrate() && len(target.members) >= min(copies, l.policy.Members)
}

func (l *Layout) migrate(source, target *shard, count int) *Change {
	move := topology.BeginMigration{
		Name: l.freshID(), Attempt: 1, Source: source.ID, SourceEpoch: source.Epoch, SourceBoot: source.primary.Boot,
		Target: target.ID, TargetEpoch: target.Epoch, Slots: l.chooseSlots(source, target, count),
	}
	return change(move, target.primary, fmt.Sprintf("%d slots migrate from %v to %v", count, source.primary, target.primary), source)
}
