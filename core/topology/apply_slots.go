package topology

import (
	"slices"

	"github.com/ember-cluster/ember/core/slots"
)

func (c TransferSlots) apply(s *State) (*State, *Refusal) {
	source, target, refusal := s.expectPair(c.Source, c.SourceEpoch, c.Target, c.TargetEpoch)
	if refusal != nil {
		return nil, refusal
	}
	moving := c.Slots
	for slot, ok := c.Slots.Next(0); ok; slot, ok = c.Slots.Next(slot + 1) {
		open, isOpen := s.OpenSlotOf(slot)
		switch owner := int(s.owners[slot]); {
		case owner == target+1:
			moving.Remove(slot)
		case owner != source+1:
			return nil, &Refusal{Reason: SlotNotOwned, Slot: slot}
		case !isOpen || open.Target != c.Target || open.Version > c.Version:
			return nil, &Refusal{Reason: SlotNotMigrating, Slot: slot}
		}
	}
	return s.withOwner(moving, uint16(target+1)), nil
}

// expectPair is expectShard for a source and a target.
func (s *State) expectPair(source ShardID, sourceEpoch uint64, target ShardID, targetEpoch uint64) (int, int, *Refusal) {
	from, refusal := s.expectShard(source, sourceEpoch)
	if refusal != nil {
		return 0, 0, refusal
	}
	to, refusal := s.expectShard(target, targetEpoch)
	if refusal != nil {
		return 0, 0, refusal
	}
	return from, to, nil
}

func (c MarkMigrating) apply(s *State) (*State, *Refusal) {
	source, refusal := s.expectShard(c.Source, c.Epoch)
	if refusal != nil {
		return nil, refusal
	}
	target, ok := s.shardIndex(c.Target)
	if !ok {
		return nil, &Refusal{Reason: UnknownShard, Shard: c.Target}
	}
	openSlots, opened := slices.Clone(s.openSlots), slots.Set{}
	for slot, ok := c.Slots.Next(0); ok; slot, ok = c.Slots.Next(slot + 1) {
		open, isOpen := s.OpenSlotOf(slot)
		switch {
		case int(s.owners[slot]) != source+1:
			return nil, &Refusal{Reason: SlotNotOwned, Slot: slot}
		case source == target:
			return nil, &Refusal{Reason: SlotOwned, Slot: slot}
		case isOpen && open.Target != c.Target, s.MigrationOf(slot) != nil:
			return nil, &Refusal{Reason: SlotMigrating, Slot: slot}
		case !isOpen:
			openSlots = append(openSlots, OpenSlot{
				Slot: slot, Source: c.Source, Target: c.Target, Version: s.Version + 1,
			})
			opened.Add(slot)
		}
	}
	if opened.Empty() {
		return s, nil
	}
	slices.SortFunc(openSlots, func(a, b OpenSlot) int { return int(a.Slot) - int(b.Slot) })
	next := s.copy()
	next.openSlots = openSlots
	next.place(opened, func(p *Placement) { p.Incoming = p.newCopy(c.Target, s.Generation) })
	return next, nil
}

func (c CloseImports) apply(s *State) (*State, *Refusal) {
	i, refusal := s.expectShard(c.Target, c.Epoch)
	if refusal != nil {
		return nil, refusal
	}
	if refusal := s.expectBoot(s.shards[i].Primary, c.Boot); refusal != nil {
		return nil, refusal
	}
	var closed slots.Set
	for _, m := range s.openSlots {
		if c.Slots.Contains(m.Slot) && m.Target == c.Target && m.Version <= c.Version {
			closed.Add(m.Slot)
		}
	}
	if closed.Empty() {
		return s, nil
	}
	next := s.copy()
	next.openSlots = s.openSlotsWithout(closed)
	next.place(closed, (*Placement).clearIncoming)
	return next, nil
}

// openSlotsWithout returns the open slots that are not in set.
func (s *State) openSlotsWithout(set slots.Set) []OpenSlot {
	if !slices.ContainsFunc(s.openSlots, func(m OpenSlot) bool { return set.Contains(m.Slot) }) {
		return s.openSlots
	}
	return slices.DeleteFunc(slices.Clone(s.openSlots), func(m OpenSlot) bool { return set.Contains(m.Slot) })
}
