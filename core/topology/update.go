package topology

import (
	"slices"

	"github.com/ember-cluster/ember/core/slots"
	"github.com/ember-cluster/ember/core/wire"
)

// An update carries a configuration from one node to another, either in full or as a delta from a
// state that the receiver has:
//
//	full   1, the encoded state (the rest)
//	delta  2, the base's version and hash, the result's hash, generation, version, epoch (8 each)
//	       removed nodes (count; 20 each)
//	       new or changed nodes (as in the nodes section, each followed by its shard (20))
//	       removed shards (count; 20 each)
//	       new or changed shards (count; ID (20), epoch, primary (20), in-sync (count; 20 each))
//	       slot owners, as runs that cover all slots: length, owner (0 unchanged, 1 unassigned,
//	       else the shard's position in the result plus two)
//	       open slots, voters, settings, joins, tombstones: 0 if unchanged, else 1 and the section
//	       the migrations section, if either state has migrations or revisions follow
//	       the revisions section for the changed shards, if any shard has a revision or
//	       placements follow
//	       the changed placements, if labels are enabled
//	       the section of the excluded nodes, if there are any
//
// Numbers are uvarints unless a width is given. Shard members are derived from the nodes. The
// format level is the base's, so a rise is sent in full.
const (
	updateFull byte = iota + 1
	updateDelta
)

// MaxUpdateBytes is the maximum size of an update. A delta spells out IDs, so it can be larger than
// the resulting state; the full state is then sent instead.
const MaxUpdateBytes = 1 + MaxStateBytes

// Stamp identifies one configuration. Every message between nodes carries the sender's.
type Stamp = wire.Stamp

// Stamp returns the state's stamp. It costs as much as Hash.
func (s *State) Stamp() Stamp {
	return Stamp{Generation: s.Generation, Version: s.Version, Hash: s.Hash()}
}

// Archive keeps recent configurations, so that a node that is a few versions behind can be sent a
// delta. It is not replicated. The zero value keeps nothing.
type Archive struct {
	// kept is in insertion order. Invariant: at most limit entries.
	kept  []archived
	limit int
	// pool shares the deltas with other archives, or is nil.
	pool *Pool
}

type archived struct {
	stamp Stamp
	state *State
}

// NewArchive returns an archive of at most limit configurations.
func NewArchive(limit int) *Archive { return &Archive{limit: limit} }

// Add adds a configuration, evicting the oldest if the archive is full.
func (a *Archive) Add(s *State) {
	a.kept = append(a.kept, archived{s.Stamp(), s})
	if len(a.kept) > a.limit {
		a.kept = slices.Delete(a.kept, 0, len(a.kept)-a.limit)
	}
}

// Has reports whether the archive has a configuration.
func (a *Archive) Has(stamp Stamp) bool {
	return slices.ContainsFunc(a.kept, func(k archived) bool { return k.stamp == stamp })
}

// AppendUpdate appends an update that brings a node from the configuration has to s. It is a delta
// if the archive contains has and the delta is smaller than the full state. Pass the zero Stamp for
// a node without a configuration.
func (a *Archive) AppendUpdate(dst []byte, has Stamp, s *State) []byte {
	start := len(dst)
	i := slices.IndexFunc(a.kept, func(k archived) bool { return k.stamp == has })
	if i >= 0 && a.kept[i].state.Cluster == s.Cluster && a.kept[i].state.format == s.format {
		dst = a.pool.appendDelta(dst, s, a.kept[i].state)
	}
	// appendDelta has hashed s, so its sections are encoded.
	if length := len(dst) - start; length > 0 && length < 1+headerBytes+len(s.sections) {
		return dst
	}
	return s.Append(append(dst[:start], updateFull))
}

func (s *State) appendDelta(dst []byte, base *State) []byte {
	dst = append(dst, updateDelta)
	for _, n := range [...]uint64{base.Version, base.Hash(), s.Hash(), s.Generation, s.Version, s.epoch} {
		dst = wire.AppendUint64(dst, n)
	}
	dst = s.appendNodeDelta(dst, base)
	dst = s.appendShardDelta(dst, base)
	dst = s.appendOwnerDelta(dst, base)
	for number := sectionOpenSlots; number < sectionEnd; number++ {
		section := s.appendSection(nil, number)
		same := slices.Equal(section, base.appendSection(nil, number)) && number != sectionOpenSlots &&
			number != sectionVoters
		dst = wire.AppendBool(dst, !same)
		if !same {
			dst = append(dst, section...)
		}
	}
	revised := s.hasRevisions() || s.Labeled()
	if len(s.migrations)+len(base.migrations) > 0 || revised {
		dst = s.appendMigrations(dst)
	}
	if revised {
		dst = s.appendRevisionDelta(dst, base)
	}
	if s.Labeled() {
		dst = s.appendPlacements(dst, base.placements)
	}
	if len(s.excluded) > 0 {
		dst = s.appendSection(dst, sectionExcluded)
	}
	return dst
}

func (s *State) appendNodeDelta(dst []byte, base *State) []byte {
	var removed []NodeID
	var changed []Node
	for before, now := range pairNodes(base, s) {
		switch {
		case now == nil:
			removed = append(removed, before.ID)
		case before == nil || *before != *now:
			changed = append(changed, *now)
		}
	}
	dst = wire.AppendUvarint(dst, uint64(len(removed)))
	for _, id := range removed {
		dst = append(dst, id[:]...)
	}
	dst = wire.AppendUvarint(dst, uint64(len(changed)))
	for i := range changed {
		dst = appendNode(dst, &changed[i])
		dst = append(dst, changed[i].Shard[:]...)
	}
	return dst
}

func (s *State) appendShardDelta(dst []byte, base *State) []byte {
	var removed []ShardID
	var changed []Shard
	for before, now := range pairShards(base, s) {
		switch {
		case now == nil:
			removed = append(removed, before.ID)
		case before == nil || now.differs(before):
			changed = append(changed, *now)
		}
	}
	dst = wire.AppendUvarint(dst, uint64(len(removed)))
	for _, id := range removed {
		dst = append(dst, id[:]...)
	}
	dst = wire.AppendUvarint(dst, uint64(len(changed)))
	for i := range changed {
		shard := &changed[i]
		dst = wire.AppendUvarint(append(dst, shard.ID[:]...), shard.Epoch)
		dst = append(dst, shard.Primary[:]...)
		dst = wire.AppendUvarint(dst, uint64(len(shard.InSync)))
		for _, id := range shard.InSync {
			dst = append(dst, id[:]...)
		}
	}
	return dst
}

// differs reports whether a delta must include the shard.
func (shard *Shard) differs(before *Shard) bool {
	return before.Epoch != shard.Epoch || before.Primary != shard.Primary || !slices.Equal(before.InSync, shard.InSync)
}

// appendOwnerDelta appends the slot owners as runs of a code: 0 if unchanged, 1 if now unassigned,
// otherwise the new owner's index plus two.
func (s *State) appendOwnerDelta(dst []byte, base *State) []byte {
	length, code := 0, uint64(0)
	next, before := s.runs, base.runs
	for first := slots.Slot(0); first < slots.Count; {
		last := min(next[0].Last, before[0].Last)
		if c := ownerCode(s, next[0], base, before[0]); c == code {
			length += int(last-first) + 1
		} else {
			dst = appendOwnerRun(dst, length, code)
			length = int(last-first) + 1
			code = c
		}
		if next[0].Last == last {
			next = next[1:]
		}
		if before[0].Last == last {
			before = before[1:]
		}
		first = last + 1
	}
	return appendOwnerRun(dst, length, code)
}

// ownerCode returns the delta code for slots that were in run before and are in run now.
func ownerCode(s *State, now run, base *State, before run) uint64 {
	switch {
	case now.shard < 0 && before.shard < 0,
		now.shard >= 0 && before.shard >= 0 && s.shards[now.shard].ID == base.shards[before.shard].ID:
		return 0
	case now.shard < 0:
		return 1
	}
	return uint64(now.shard) + 2
}

func appendOwnerRun(dst []byte, length int, code uint64) []byte {
	if length == 0 {
		return dst
	}
	return wire.AppendUvarint(wire.AppendUvarint(dst, uint64(length)), code)
}
