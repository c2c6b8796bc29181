package topology

import (
	"iter"
	"slices"

	"github.com/ember-cluster/ember/core/internal/slotmap"
	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// Placement says which copies of a slot's keys must be kept. All other copies are stale. An epoch
// that has left a slot's placement never returns, so a node needs only one configuration to
// recognize a stale copy, however many it has missed.
//
//	change                                  result
//	a migration begins, a slot is opened    Incoming is the target, with a new epoch
//	it is committed, SETSLOT NODE           Home becomes Incoming
//	it is cancelled, SETSLOT STABLE         Incoming is cleared
//	DELSLOTS                                Home stays, and so does the Incoming of an open slot
//	ADDSLOTS at one of these two shards     that copy is Home
//	ADDSLOTS at another shard               Home is that shard, with a new epoch
//	the home shard is removed               Home has no shard, and a new epoch
type Placement struct {
	// Home is the copy that the owner serves, or served last. A slot whose Home has no shard is
	// vacant: the next shard to get it takes over that epoch.
	Home SlotCopy
	// Incoming is the copy at the target of a migration, or zero.
	Incoming SlotCopy
	// Staged is set if Incoming belongs to an atomic migration, so that clients must not see it.
	Staged bool
	// Assigned is the change that last gave the slot an owner.
	Assigned slots.Epoch
}

// SlotCopy is the copy of a slot's keys that one shard has.
type SlotCopy struct {
	Shard ShardID
	Epoch slots.Epoch
}

// Labeled reports whether the cluster uses slot labels. Until it does, the state has the encoding
// of earlier releases, all slot epochs are zero, and every unassigned slot is vacant.
func (s *State) Labeled() bool { return s.labeled }

// WithLabels returns the same version with slot labels enabled. It is for the first configuration
// of a new cluster, which must have no migrations. A running cluster commits EnableLabels.
func (s *State) WithLabels() *State {
	next := s.copy()
	next.labeled, next.placements, next.migrations = true, s.currentPlacements(), nil
	return next
}

// Placement returns a slot's placement.
func (s *State) Placement(slot slots.Slot) Placement { return s.currentPlacements().At(slot) }

// Placements yields the placements of all slots, in ascending order.
func (s *State) Placements() iter.Seq2[slots.Range, Placement] { return s.currentPlacements().All() }

// Now returns the state's generation and version. The state knows of no later slot epoch.
func (s *State) Now() slots.Epoch { return slots.Epoch{Generation: s.Generation, Version: s.Version} }

// nextEpoch returns the slot epoch of a command that is applied to s.
func (s *State) nextEpoch() slots.Epoch {
	return slots.Epoch{Generation: s.Generation, Version: s.Version + 1}
}

func (s *State) currentPlacements() slotmap.Map[Placement] {
	if s.labeled {
		return s.placements
	}
	return s.impliedPlacements()
}

// impliedPlacements returns the placements that follow from the owners and the migrations alone.
func (s *State) impliedPlacements() slotmap.Map[Placement] {
	var homes, open slotmap.Patch[Placement]
	for _, run := range findRuns(s.owners) {
		if run.shard >= 0 {
			homes.Add(run.Range, Placement{Home: SlotCopy{Shard: s.shards[run.shard].ID}})
		}
	}
	for _, o := range s.openSlots {
		open.Add(slots.Range{First: o.Slot, Last: o.Slot}, Placement{Home: SlotCopy{Shard: o.Source}, Incoming: SlotCopy{Shard: o.Target}})
	}
	all := slotmap.Map[Placement]{}.With(homes).With(open)
	for i := range s.migrations {
		if m := &s.migrations[i]; !m.Committed {
			all = all.Update(m.Slots, func(p *Placement) { p.Incoming.Shard, p.Staged = m.Target, true })
		}
	}
	return all
}

// place edits the placements of some slots, in a state that a command is building.
func (s *State) place(set slots.Set, change func(*Placement)) {
	if s.labeled {
		s.placements = s.placements.Update(set, change)
	}
}

func (p *Placement) clearIncoming() { p.Incoming, p.Staged = SlotCopy{}, false }

// assign makes a shard the home, by the change now.
func (p *Placement) assign(shard ShardID, now slots.Epoch) {
	switch {
	case p.Incoming.Shard == shard:
		p.Home = p.Incoming
	case p.Home.Shard == shard, p.Home.Shard.IsZero():
		p.Home.Shard = shard
	default:
		p.Home = SlotCopy{shard, now}
	}
	p.Assigned = now
	p.clearIncoming()
}

// removeShard forgets the copies of a shard that the change now removes.
func (p *Placement) removeShard(shard ShardID, now slots.Epoch) {
	switch {
	case p.Incoming.Shard == shard:
	case p.Home.Shard != shard:
		return
	case p.Incoming.Shard.IsZero():
		p.Home = SlotCopy{Epoch: now}
	default:
		p.Home = p.Incoming
	}
	p.clearIncoming()
}

// checkPlacements verifies that the placements agree with the owners and the migrations.
func (s *State) checkPlacements() error {
	if !s.labeled {
		return nil
	}
	if slices.ContainsFunc(s.migrations, func(m Migration) bool { return m.Committed }) {
		return broken("a committed migration is listed although labels are enabled")
	}
	exists := func(id ShardID) bool { _, ok := s.shardIndex(id); return ok || id.IsZero() }
	for r, implied := range s.impliedPlacements().All() {
		for part, p := range s.placements.In(r) {
			assigned, incoming := !implied.Home.Shard.IsZero(), !p.Incoming.Shard.IsZero()
			switch now := s.Now(); {
			case !exists(p.Home.Shard) || !exists(p.Incoming.Shard):
				return broken("slots %v are placed in an unknown shard", part)
			case now.Before(p.Home.Epoch) || now.Before(p.Incoming.Epoch) || now.Before(p.Assigned):
				return broken("slots %v have an epoch after version %v", part, now)
			case incoming && (p.Home.Shard.IsZero() || p.Home.Shard == p.Incoming.Shard || !p.Home.Epoch.Before(p.Incoming.Epoch)),
				!incoming && !p.Incoming.Epoch.IsZero():
				return broken("slots %v have an invalid incoming copy", part)
			case p.Staged != implied.Staged, assigned && (p.Home.Shard != implied.Home.Shard || p.Incoming.Shard != implied.Incoming.Shard):
				return broken("the placement of slots %v disagrees with their owner or migration", part)
			}
		}
	}
	return nil
}

// maxPlacementsBytes is the maximum size of the placements section.
const maxPlacementsBytes = 3 + slots.Count*(2*2+2*2+1+3*20)

// appendPlacements appends the placements that differ from base, as a slotmap.Patch. A placement is
// the home, the incoming copy, staged (1) and the assignment's epoch. A copy is its shard's
// position plus one, or 0, and its epoch.
func (s *State) appendPlacements(dst []byte, base slotmap.Map[Placement]) []byte {
	appendCopy := func(dst []byte, c SlotCopy) []byte {
		position := 0
		if !c.Shard.IsZero() {
			position = s.shardPosition(c.Shard) + 1
		}
		return slotmap.AppendEpoch(wire.AppendUvarint(dst, uint64(position)), c.Epoch)
	}
	patch := s.placements.Diff(base)
	return patch.Append(dst, func(dst []byte, p Placement) []byte {
		return slotmap.AppendEpoch(wire.AppendBool(appendCopy(appendCopy(dst, p.Home), p.Incoming), p.Staged), p.Assigned)
	})
}

// placements is the inverse of appendPlacements.
func (d *decoder) placements(s *State, base slotmap.Map[Placement]) {
	readCopy := func() (c SlotCopy) {
		if position := d.below(len(s.shards) + 1); position > 0 {
			c.Shard = s.shards[position-1].ID
		}
		c.Epoch = slotmap.ReadEpoch(&d.Reader)
		return c
	}
	patch := slotmap.ReadPatch(&d.Reader, func() Placement {
		return Placement{Home: readCopy(), Incoming: readCopy(), Staged: d.Bool(), Assigned: slotmap.ReadEpoch(&d.Reader)}
	})
	s.labeled, s.placements = true, base.With(patch)
	if !slices.Equal(patch, s.placements.Diff(base)) { // the encoding is canonical
		d.Fail(wire.Malformed)
	}
}
