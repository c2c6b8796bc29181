package topology

import (
	"slices"

	"github.com/ember-cluster/ember/core/wire"
)

// InSyncReplica is a shard member, possibly the primary, that had every acknowledged write during
// the given boot. After a restart it may have lost the tail of its log.
type InSyncReplica struct {
	Node NodeID
	Boot uint64
}

// MaxInSync is the maximum size of the in-sync set in a Reconfigure.
const MaxInSync = 64

const (
	minRevisionBytes = 1 + 1 + 1
	// maxRevisionsBytes is the maximum size of the revisions section: a header per shard and a boot
	// number per node.
	maxRevisionsBytes = 3 + MaxShards*(2+10+2) + MaxNodes*10
)

// InSyncReplica returns a member's entry in the in-sync set, or false if it has none. Boot is 0 in
// a shard without a revision.
func (shard *Shard) InSyncReplica(id NodeID) (InSyncReplica, bool) {
	// Search linearly: the set is small, and this runs for every replication message.
	i := slices.Index(shard.InSync, id)
	switch {
	case i < 0:
		return InSyncReplica{}, false
	case shard.Revision == 0:
		return InSyncReplica{Node: id}, true
	}
	return InSyncReplica{Node: id, Boot: shard.Starts[i]}, true
}

// withoutInSync returns the shard with id removed from the in-sync set.
func (shard Shard) withoutInSync(id NodeID) Shard {
	i, ok := slices.BinarySearchFunc(shard.InSync, id, NodeID.Compare)
	if !ok {
		return shard
	}
	shard.InSync = slices.Delete(slices.Clone(shard.InSync), i, i+1)
	if shard.Revision > 0 { // fence the commands proposed for the old set
		shard.Starts = slices.Delete(slices.Clone(shard.Starts), i, i+1)
		shard.Revision++
	}
	return shard
}

// refuseRevised refuses a command without a revision once the shard has one.
func (shard *Shard) refuseRevised() *Refusal {
	if shard.Revision > 0 {
		return &Refusal{Reason: StaleRevision, Shard: shard.ID, Actual: shard.Revision}
	}
	return nil
}

func (shard *Shard) checkRevision() error {
	switch {
	case shard.Revision == 0 && len(shard.Starts) > 0:
		return broken("shard %v has boot numbers but no revision", shard.ID)
	case shard.Revision > 0 && len(shard.Starts) != len(shard.InSync):
		return broken("shard %v has %d in-sync members but %d boot numbers",
			shard.ID, len(shard.InSync), len(shard.Starts))
	case shard.Unsynced && len(shard.Starts) != 1:
		return broken("shard %v is unsynced, but has %d boot numbers", shard.ID, len(shard.Starts))
	}
	return nil
}

func (s *State) hasRevisions() bool {
	return slices.ContainsFunc(s.shards, func(shard Shard) bool { return shard.Revision > 0 })
}

// appendRevisions appends the revisions section: the number of shards that have a revision, then
// for each its position (as a gap), a zero if it is Unsynced, its revision and the boot number of
// each in-sync member.
func (s *State) appendRevisions(dst []byte) []byte {
	return s.appendRevisionsOf(dst, func(shard *Shard) bool { return shard.Revision > 0 })
}

// appendRevisionDelta is like appendRevisions but covers only the shards that have a new revision
// or that the delta resends.
func (s *State) appendRevisionDelta(dst []byte, base *State) []byte {
	return s.appendRevisionsOf(dst, func(shard *Shard) bool {
		before, ok := base.Shard(shard.ID)
		return shard.Revision > 0 && (!ok || before.Revision != shard.Revision || shard.differs(&before))
	})
}

func (s *State) appendRevisionsOf(dst []byte, wanted func(*Shard) bool) []byte {
	count := 0
	for i := range s.shards {
		if wanted(&s.shards[i]) {
			count++
		}
	}
	dst = wire.AppendUvarint(dst, uint64(count))
	next := 0
	for i := range s.shards {
		shard := &s.shards[i]
		if !wanted(shard) {
			continue
		}
		dst = wire.AppendUvarint(dst, uint64(i-next))
		if shard.Unsynced {
			dst = append(dst, 0)
		}
		dst = wire.AppendUvarint(dst, shard.Revision)
		for _, start := range shard.Starts {
			dst = wire.AppendUvarint(dst, start)
		}
		next = i + 1
	}
	return dst
}

// revisions reads what appendRevisionsOf wrote into shards that are otherwise complete.
func (d *decoder) revisions(s *State) {
	next := 0
	for range d.Count(MaxShards, minRevisionBytes) {
		at := next + d.below(len(s.shards)-next)
		revision := d.Uvarint()
		unsynced := revision == 0
		if unsynced {
			revision = d.Uvarint()
		}
		if d.Err() == nil && revision == 0 {
			d.Fail(wire.Malformed)
		}
		if d.Err() != nil {
			return
		}
		shard := &s.shards[at]
		shard.Revision = revision
		shard.Unsynced = unsynced
		shard.Starts = make([]uint64, len(shard.InSync))
		for i := range shard.Starts {
			shard.Starts[i] = d.Uvarint()
		}
		next = at + 1
	}
}
